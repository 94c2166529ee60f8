import { assert, present } from '../../../lib/base/assert.ts';
import type { LogContents } from '../log-storage.ts';
import type { FileSystem } from './file-system.ts';
import { LogReader, type LogEnd } from './log-reader.ts';
import { UNKNOWN_TERM } from './log-summary.ts';
import type { LogTail } from './log-tail.ts';
import { findSeal } from './seal.ts';
import type { Corruption, Segment } from './segment.ts';
import { corrupt, describeCorruption, openSegment, segmentPaths } from './segment.ts';

/** A log as it was read from the disk. */
export interface RecoveredLog extends LogEnd {
  readonly contents: LogContents;
  readonly tail: LogTail;
  /** The usable segments, in ascending order. Writing continues in the last one, unless `end` is undefined. */
  readonly segments: readonly Segment[];
  /** Highest segment number in the directory, usable or not. */
  readonly lastSegment: number;
}

/**
 * Crash recovery of the write-ahead log: reads the whole log without changing it. Undefined if there is no log.
 *
 * Writes go to the disk one at a time. Each is one frame, and waits for the previous write. So only the very last frame
 * can be torn. A torn frame was never acknowledged, and is discarded.
 *
 * Any other data that fails its check was acknowledged, as a later valid frame, segment or seal (the record of the last
 * durable frame) proves. Truncating the log there would lose what this node acknowledged (FAST '18, "Protocol-Aware
 * Recovery"). So the corrupt entries are reported as a gap, which Raft fills from the other nodes.
 *
 * @throws StoreError LOG_CORRUPT if the corruption cannot be repaired that way, as when the term and the vote are lost;
 *   DIRECTORY_MISMATCH if another release wrote the log
 */
export function recoverLog(fileSystem: FileSystem, directory: string): RecoveredLog | undefined {
  const segments: Segment[] = [];
  const corruptions: Corruption[] = [];
  const paths = segmentPaths(fileSystem, directory);
  try {
    for (const { path, sequence } of paths) {
      const segment = openSegment(fileSystem, path, sequence);
      if (segment === undefined) corruptions.push({ path, offset: 0, what: 'both headers are invalid' });
      else segments.push(segment);
    }
    const lastPath = paths.at(-1);
    const seal = findSeal(fileSystem, directory);
    if (lastPath === undefined) {
      if (seal === undefined) return undefined;
      throw corrupt(directory, 0, `segment ${seal.segment} is missing`);
    }
    checkNewest(lastPath, segments.at(-1), seal?.segment ?? 0);
    const reader = new LogReader(segments, seal, corruptions);
    const read = reader.read();
    return {
      contents: contentsOf(reader, directory),
      tail: reader.tail,
      segments,
      lastSegment: lastPath.sequence,
      ...read,
    };
  } catch (error) {
    for (const segment of segments) segment.file.close();
    throw error;
  }
}

/**
 * Checks that the newest segment is readable. It may hold the only copy of the latest term and vote, without which this
 * node cannot safely take part in Raft.
 */
function checkNewest(
  last: { readonly path: string; readonly sequence: number },
  newest: Segment | undefined,
  sealed: number,
): void {
  if (newest?.header.sequence !== last.sequence) throw corrupt(last.path, 0, 'both headers are invalid');
  if (sealed > last.sequence) throw corrupt(last.path, 0, `the later segment ${sealed} is missing`);
}

function contentsOf({ tail, recovered, corruptions }: LogReader, directory: string): LogContents {
  const { hardState, compacted: base, last: anchor } = tail;
  const { entries, beyond } = recovered.split();
  assert(recovered.lastIndex === tail.lastIndex, 'entries reach the end of the log');
  // Report the corruption that caused the first remaining gap. A later write may have repaired other gaps.
  const corruption = corruptions.findLast(({ first }) => first === recovered.firstGap) ?? {
    path: directory,
    offset: 0,
    what: 'a segment is missing',
  };
  if (base.term === UNKNOWN_TERM || (beyond !== undefined && !tail.isKnown)) {
    throw corrupt(
      corruption.path,
      corruption.offset,
      `${corruption.what}; the log around it is not known well enough to repair it`,
    );
  }
  if (beyond === undefined) return { hardState, base, entries };
  const first = base.index + entries.length + 1;
  const { terms } = tail;
  return {
    hardState,
    base,
    entries,
    damage: { first, anchor, beyond, terms, what: describeCorruption(corruption) },
  };
}

/** Returns the raw bytes of the last frame; undefined if the last segment has no frame. */
export function lastFrameBytes({ lastFrameAt, end, segments }: RecoveredLog): Uint8Array | undefined {
  if (lastFrameAt === undefined || end === undefined) return undefined;
  const bytes = new Uint8Array(end - lastFrameAt);
  const { file } = present(segments.at(-1), 'a log that was recovered has a segment');
  const count = file.read(bytes, lastFrameAt);
  assert(count === bytes.length, 'a frame that was read can be read again');
  return bytes;
}
