import type { Codec } from '../../../lib/base/codec.ts';
import type { Index } from '../../../lib/base/flavor.ts';
import { decodeLogged } from '../../machine/framework/logged-command.ts';
import type { RaftInspection } from '../../raft/inspection.ts';
import { isSkipEntry } from '../shared/is-skip-entry.ts';

/** Returns the cluster's wall-clock time at the last command up to `lastIndex`; 0 if the log has none. */
export function lastCommandWallMs(log: RaftInspection, lastIndex: Index, codec: Codec): number {
  for (let index = lastIndex; index > log.base.index; index--) {
    const entry = log.entryAt(index);
    const logged = entry?.kind === 'command' ? decodeLogged(codec, entry.data) : undefined;
    if (logged !== undefined && !isSkipEntry(logged)) return Math.ceil(logged.wallMs);
  }
  return 0;
}
