import type { Codec } from '../../../lib/base/codec.ts';
import type { Index } from '../../../lib/base/flavor.ts';
import { CLOCK } from '../../machine/framework/command.ts';
import { decodeWhole, isChunk, stageChunk } from '../../machine/root/txn/txn-chunks.ts';
import { TXN } from '../../machine/root/txn/txn-requests.ts';
import { commandsIn } from '../../machine/root/txn/txn.ts';
import { AUTH } from '../../machine/store/auth/auth-requests.ts';
import type { AuthCommand, AuthMode } from '../../machine/store/auth/auth-types.ts';
import type { RaftInspection } from '../../raft/inspection.ts';
import { RecordTree } from '../../records/record-tree.ts';

type Log = Pick<RaftInspection, 'lastIndex' | 'entryAt'>;

/**
 * Returns the modes that commands request after the entry `applied`, which `tree` reflects. Any of those commands may be
 * uncommitted, or be refused when it applies.
 */
export function requestedAuthModes(
  log: Log,
  applied: Index,
  tree: RecordTree,
  codec: Codec,
): readonly AuthMode[] {
  const modes: AuthMode[] = [];
  const staged = new RecordTree();
  for (const [key, chunk] of tree.space(TXN).range('', undefined)) staged.space(TXN).put(key, chunk);
  for (let index = applied + 1; index <= log.lastIndex; index++) {
    const entry = log.entryAt(index);
    if (entry?.kind !== 'command') continue;
    const logged = decodeWhole(codec, entry.data, staged);
    if (logged.machine === CLOCK && isChunk(logged.body)) stageChunk(staged, logged.body);
    for (const { machine, body } of [logged, ...commandsIn(logged)]) {
      const command = machine === AUTH ? (body as AuthCommand) : undefined;
      if (command?.kind === 'set-mode') modes.push(command.mode);
    }
  }
  return modes;
}
