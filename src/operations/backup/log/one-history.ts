/**
 * A cluster that was rolled back has two histories with the same log indexes. These checks keep a restore from mixing
 * them, or from silently choosing one.
 */

import type { Entry } from '../../../core/raft/entry.ts';
import { equalBytes } from '../../../lib/base/equal-bytes.ts';
import type { Index } from '../../../lib/base/flavor.ts';
import { OperationError } from '../../../lib/base/operation-error.ts';
import type { BackupHeader } from '../../../node/backup/backup-file.ts';
import { digestInChunk, digestsDiffer } from '../../../node/backup/command-digest.ts';
import { firstCommandWallMs } from '../../../node/backup/describe-entries.ts';
import type { LogChunk } from '../../../node/backup/log-chunk.ts';
import type { LogReplay } from '../../../node/backup/log-replay.ts';
import type { FullBackup } from '../lineage/histories.ts';
import type { SegmentFile } from './segment-names.ts';
import type { SegmentReader } from './segment-reader.ts';

/** The first entries of two segments that differ. */
interface Conflict {
  readonly index: Index;
  /** For each segment that has a command from that index on, the time of the first one. */
  readonly wallMs: readonly number[];
}

/**
 * Checks that a chunk and a state belong to the same history, by comparing their command digests at the state's log
 * position. Does nothing if the chunk is from another cluster, or does not cover that position.
 *
 * @param paths - the files that the state and the chunk come from
 * @throws OperationError AMBIGUOUS_HISTORY
 */
export function requireSameHistory(
  state: BackupHeader,
  chunk: LogChunk,
  paths: readonly [string, string],
): void {
  const { index } = state.position;
  const { clusterId, clusterNumber, afterIndex, lastIndex } = chunk.header;
  if (
    clusterId !== state.clusterId ||
    clusterNumber !== state.clusterNumber ||
    index < afterIndex ||
    index > lastIndex
  )
    return;
  if (digestsDiffer(state.commandDigest, digestInChunk(chunk, index))) throw twoHistories(paths, index);
}

/**
 * Checks that full backups belong to the same history as the segments that cover their log positions.
 *
 * @throws OperationError AMBIGUOUS_HISTORY
 */
export async function requireMatchingBackups(
  backups: readonly FullBackup[],
  segments: readonly SegmentFile[],
  reader: SegmentReader,
): Promise<void> {
  for (const backup of backups) {
    const { index } = backup.position;
    for (const segment of segments.filter((each) => each.afterIndex <= index && index <= each.lastIndex))
      for (const chunk of (await reader.tryRead(segment)) ?? [])
        requireSameHistory(backup, chunk, [backup.path, segment.path]);
  }
}

/**
 * Checks that overlapping segments agree up to the moment that a replay has reached. Segments may differ before a full
 * backup that was taken after the rollback, because that backup belongs to the history that has continued.
 *
 * @param base - the full backup from which the replay started
 * @throws OperationError AMBIGUOUS_HISTORY
 */
export async function requireMatchingSegments(
  { header, target }: LogReplay,
  base: BackupHeader,
  segments: readonly SegmentFile[],
  reader: SegmentReader,
): Promise<void> {
  // If the replay has stopped at a time and not at a revision, check one more entry: in the other history, that entry
  // may be before the target time.
  const upTo = header.position.index + (header.revision < target.revision ? 1 : 0);
  for (const [one, other] of overlappingPairs(segments.filter(({ afterIndex }) => afterIndex < upTo))) {
    const isBeforeBase = Math.min(one.lastIndex, other.lastIndex) <= base.position.index;
    // The logs of two plans overlap from beginning to end, so comparing them before the base would read both in full.
    if (isBeforeBase && one.files !== other.files) continue;
    const conflict = await findConflict(one, other, reader);
    if (conflict === undefined || conflict.index > upTo || Math.min(...conflict.wallMs) > target.wallMs)
      continue;
    if (!isBeforeBase || base.takenMs < Math.max(...conflict.wallMs))
      throw twoHistories([one.path, other.path], conflict.index);
  }
}

/** @param segments - ordered by their first entry */
function* overlappingPairs(segments: readonly SegmentFile[]): Generator<readonly [SegmentFile, SegmentFile]> {
  let open: SegmentFile[] = [];
  for (const segment of segments) {
    open = open.filter(({ lastIndex }) => lastIndex > segment.afterIndex);
    for (const earlier of open) yield [earlier, segment];
    open.push(segment);
  }
}

async function findConflict(
  earlier: SegmentFile,
  later: SegmentFile,
  reader: SegmentReader,
): Promise<Conflict | undefined> {
  const entriesOf = async (segment: SegmentFile): Promise<readonly Entry[]> =>
    ((await reader.tryRead(segment)) ?? [])
      .flatMap((chunk) => [...chunk.entries()])
      .filter(({ index }) => index > later.afterIndex);
  const [ones, others] = await Promise.all([entriesOf(earlier), entriesOf(later)]);
  const first = ones.find(
    ({ index, term, data }, at) =>
      others[at]?.index === index && (others[at].term !== term || !equalBytes(others[at].data, data)),
  );
  if (first === undefined) return undefined;
  return {
    index: first.index,
    wallMs: [ones, others].flatMap((entries) => firstCommandWallMs(entries, first.index) ?? []),
  };
}

function twoHistories([one, other]: readonly [string, string], index: Index): Error {
  const message = `${one} and ${other} differ at log entry ${index}: the cluster was rolled back to an earlier copy, and has two histories`;
  const advice =
    'Move the files of the unwanted history away, or choose a moment before that copy. The abandoned history has the older files. See src/docs/reference/backup-histories.md.';
  return new OperationError('AMBIGUOUS_HISTORY', message, advice);
}
