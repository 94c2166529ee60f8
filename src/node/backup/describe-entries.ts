import { BACKUPS } from '../../core/machine/features/backup/backup-requests.ts';
import { CLOCK } from '../../core/machine/framework/command.ts';
import { decodeLogged } from '../../core/machine/framework/logged-command.ts';
import { LEASES } from '../../core/machine/store/keys/lease-requests.ts';
import type { Entry } from '../../core/raft/entry.ts';
import { isSkipEntry } from '../../core/replica/shared/is-skip-entry.ts';
import { msgpackCodec } from '../../lib/codec/msgpack-codec.ts';
import type { LogChunk } from './log-chunk.ts';

export interface EntriesDescription {
  /** The leader's wall clock at the last command; undefined if there is no command. */
  readonly wallMs: number | undefined;
  /** Whether a command may change data even if it creates no revision, as those of custom state machines can. */
  readonly mayChangeData: boolean;
}

/** State machines that get commands on an idle cluster too: heartbeats, timers and the reports of backups. */
const ACTIVE_WHEN_IDLE: ReadonlySet<string> = new Set([CLOCK, 'sessions', 'registry', LEASES, BACKUPS]);

/** Describes a chunk's entries. It decodes them from the last one backwards, and only as far as needed. */
export function describeEntries(chunk: LogChunk): EntriesDescription {
  let wallMs: number | undefined;
  for (const { kind, data } of [...chunk.entries()].toReversed()) {
    const logged = kind === 'command' ? decodeLogged(msgpackCodec, data) : undefined;
    if (logged === undefined || isSkipEntry(logged)) continue;
    wallMs ??= logged.wallMs;
    if (!ACTIVE_WHEN_IDLE.has(logged.machine)) return { wallMs, mayChangeData: true };
  }
  return { wallMs, mayChangeData: false };
}

/** Returns the leader's wall clock at the first command from an index on; undefined if there is none. */
export function firstCommandWallMs(entries: readonly Entry[], fromIndex: number): number | undefined {
  for (const { index, kind, data } of entries) {
    const logged = index >= fromIndex && kind === 'command' ? decodeLogged(msgpackCodec, data) : undefined;
    if (logged !== undefined && !isSkipEntry(logged)) return logged.wallMs;
  }
  return undefined;
}
