import type { Codec } from '../../../lib/base/codec.ts';
import type { Index } from '../../../lib/base/flavor.ts';
import { CLOCK, type Command } from '../../machine/framework/command.ts';
import { decodeWhole, isChunk, stageChunk } from '../../machine/root/txn/txn-chunks.ts';
import { TXN } from '../../machine/root/txn/txn-requests.ts';
import { commandsIn } from '../../machine/root/txn/txn.ts';
import { AUTH } from '../../machine/store/auth/auth-requests.ts';
import type { AuthCommand } from '../../machine/store/auth/auth-types.ts';
import type { RaftInspection } from '../../raft/inspection.ts';
import { RecordTree } from '../../records/record-tree.ts';

/** Whether the log has a command that enables authentication after the entry `applied`, which `tree` reflects. */
export function logEnablesAuth(log: RaftInspection, applied: Index, tree: RecordTree, codec: Codec): boolean {
  const staged = new RecordTree();
  for (const [key, chunk] of tree.space(TXN).range('', undefined)) staged.space(TXN).put(key, chunk);
  for (let index = applied + 1; index <= log.lastIndex; index++) {
    const entry = log.entryAt(index);
    if (entry?.kind !== 'command') continue;
    const logged = decodeWhole(codec, entry.data, staged);
    if (logged.machine === CLOCK && isChunk(logged.body)) stageChunk(staged, logged.body);
    if (enablesAuth(logged) || commandsIn(logged).some(enablesAuth)) return true;
  }
  return false;
}

function enablesAuth({ machine, body }: Pick<Command, 'machine' | 'body'>): boolean {
  const command = body as AuthCommand;
  return machine === AUTH && command.kind === 'set-mode' && command.mode === 'on';
}
