/** Keeps a restore from mixing, or choosing between, the two histories of a cluster that was rolled back. */

import type { Entry } from '../../../core/raft/entry.ts';
import { equalBytes } from '../../../lib/base/equal-bytes.ts';
import type { Index } from '../../../lib/base/flavor.ts';
import { groupBy } from '../../../lib/base/group-by.ts';
import { OperationError } from '../../../lib/base/operation-error.ts';
import type { BackupHeader } from '../../../node/backup/backup-file.ts';
import { digestInChunk, digestsDiffer } from '../../../node/backup/command-digest.ts';
import { firstCommandWallMs } from '../../../node/backup/describe-entries.ts';
import type { LogChunk } from '../../../node/backup/log-chunk.ts';
import type { LogReplay } from '../../../node/backup/log-replay.ts';
import type { BackupReading } from '../backup-input.ts';
import type { FullBackup } from '../lineage/histories.ts';
import type { SegmentFile } from './segment-names.ts';
import { SegmentReader } from './segment-reader.ts';

const STATS_AT_ONCE = 50;
const PROGRESS_SEGMENTS = 5_000;
/** Time in ms by which a storage's clock may be behind the cluster's. S3 refuses requests beyond that. */
const FILE_TIME_ERROR_MS = 900_000;

/** The first entries of two segments that differ. */
interface Conflict {
  readonly index: Index;
  /** For each segment that has a command from that index on, the time of the first one. */
  readonly wallMs: readonly number[];
}

/**
 * Checks that a chunk that reaches a state's position has the history of that state.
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

/** Checks that full backups have the history of the segments. @throws OperationError AMBIGUOUS_HISTORY */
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
 * Checks that overlapping segments agree up to the moment that a replay has reached. They may differ before a full backup
 * that was taken after the rollback, since that belongs to the history which has continued.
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
  // If the replay has stopped at a time, the next entry of the other history may be earlier.
  const upTo = header.position.index + (header.revision < target.revision ? 1 : 0);
  for (const [one, other] of overlappingPairs(segments.filter(({ afterIndex }) => afterIndex < upTo))) {
    const isBeforeBase = Math.min(one.lastIndex, other.lastIndex) <= base.position.index;
    // The logs of two plans overlap from beginning to end.
    if (isBeforeBase && one.files !== other.files) continue;
    const conflict = await findConflict(one, other, reader);
    if (conflict === undefined || conflict.index > upTo || Math.min(...conflict.wallMs) > target.wallMs)
      continue;
    if (!isBeforeBase || base.takenMs < Math.max(...conflict.wallMs))
      throw twoHistories([one.path, other.path], conflict.index);
  }
}

/**
 * Checks that no segment before a full backup was overwritten by a later history. A `--pipe` destination is never compared,
 * so after a rollback, new segments may replace those of the same names, and leave no overlap.
 *
 * @param untilMs - the moment to restore; a history that began after it does not count
 * @throws OperationError AMBIGUOUS_HISTORY
 */
export async function requireNoLaterHistory(
  base: FullBackup,
  untilMs: number,
  segments: readonly SegmentFile[],
  options: BackupReading,
): Promise<void> {
  const reader = new SegmentReader(options);
  const earlier = segments.filter(({ lastIndex }) => lastIndex <= base.position.index);
  const suspects = await storedSince(earlier, base.takenMs, options);
  const following = groupBy(segments, ({ afterIndex }) => afterIndex);
  let hasBegun = false;
  for (const [at, segment] of suspects.entries()) {
    if (at % PROGRESS_SEGMENTS === PROGRESS_SEGMENTS - 1)
      options.onProgress(`reading earlier segments: ${at + 1} of ${suspects.length}`);
    const chunks = (await reader.tryRead(segment, (count) => suspects.slice(at + 1, at + 1 + count))) ?? [];
    const entries = chunks.flatMap((chunk) => [...chunk.entries()]);
    const [last, wallMs = 0] = [chunks.at(-1), firstCommandWallMs(entries.toReversed(), 0)];
    // Times only select the segments to compare, since clocks may be wrong.
    hasBegun ||= wallMs > base.takenMs && (firstCommandWallMs(entries, 0) ?? 0) <= untilMs;
    if (last === undefined || !hasBegun) continue;
    requireSameHistory(base, last, [segment.path, base.path]);
    for (const next of following.get(segment.lastIndex) ?? []) {
      const [first] = (await reader.tryRead(next)) ?? [];
      if (digestsDiffer(digestInChunk(last), first?.header.commandDigest))
        throw twoHistories([segment.path, next.path], segment.lastIndex);
    }
  }
  if (hasBegun)
    options.notify(
      `earlier log entries have later times than ${base.path}: a clock was wrong, or the cluster was rolled back since`,
    );
}

/** Returns the segments that were stored or copied after a time. The others cannot have later entries. */
async function storedSince(
  segments: readonly SegmentFile[],
  wallMs: number,
  { storage, onProgress }: BackupReading,
): Promise<readonly SegmentFile[]> {
  const found: SegmentFile[] = [];
  for (let at = 0; at < segments.length; at += STATS_AT_ONCE) {
    if (at > 0 && at % PROGRESS_SEGMENTS === 0)
      onProgress(`checking earlier segments: ${at} of ${segments.length}`);
    const batch = segments.slice(at, at + STATS_AT_ONCE);
    const files = await Promise.all(batch.map(({ path }) => storage.stat(path).catch(() => undefined)));
    found.push(
      ...batch.filter((_, each) => (files[each]?.modifiedMs ?? Infinity) > wallMs - FILE_TIME_ERROR_MS),
    );
  }
  return found;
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
    'Move the files of the unwanted history away, or choose a moment before that copy. The abandoned history has the older files.';
  return new OperationError('AMBIGUOUS_HISTORY', message, advice);
}
