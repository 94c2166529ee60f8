/**
 * A cluster whose nodes were all rolled back to an earlier copy repeats its log indexes and even its terms. Its commands
 * differ, since each has a timestamp. So the last command up to an index shows which history a file belongs to.
 */

import type { Entry } from '../../core/raft/entry.ts';
import type { Replica } from '../../core/replica/replica.ts';
import type { Index } from '../../lib/base/flavor.ts';
import { crc32 } from '../../lib/codec/crc32.ts';
import type { LogChunk } from './log-chunk.ts';
import { redactEntry } from './redact-secrets.ts';

/** Returns the digest of the last command up to an index, as it is shipped; undefined if the log no longer has it. */
export function digestInLog(replica: Replica, upTo: Index): string | undefined {
  const log = replica.inspect();
  for (let index = upTo; index > log.base.index; index--) {
    const entry = log.entryAt(index);
    if (entry?.kind === 'command') return digestOf(redactEntry(entry));
  }
  return undefined;
}

/** Like `digestInLog`, for an index from the start of a chunk to its end. */
export function digestInChunk(chunk: LogChunk, upTo: Index = Infinity): string | undefined {
  let last: Entry | undefined;
  for (const entry of chunk.entries()) {
    if (entry.index > upTo) break;
    if (entry.kind === 'command') last = entry;
  }
  return last === undefined ? chunk.header.commandDigest : digestOf(last);
}

/** Whether two digests for the same index show different histories. A file from before cluster version 16 has none. */
export function digestsDiffer(one: string | undefined, other: string | undefined): boolean {
  return one !== undefined && other !== undefined && one !== other;
}

function digestOf({ index, data }: Entry): string {
  return `${index}:${(crc32(data) >>> 0).toString(16)}`;
}
