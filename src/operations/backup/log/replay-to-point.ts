import { dirname } from 'node:path';
import { StoreError } from '../../../lib/base/errors.ts';
import { OperationError } from '../../../lib/base/operation-error.ts';
import { formatTimestamp } from '../../../lib/text/timestamp.ts';
import { type BackupHeader, readBackup } from '../../../node/backup/backup-file.ts';
import { LogReplay, type RecoveryTarget } from '../../../node/backup/log-replay.ts';
import { loadMachines } from '../../../node/load-machines.ts';
import { lacksIdentity } from '../age-stream.ts';
import { type BackupReading, openBackupFile, PROGRESS_INTERVAL_MS } from '../backup-input.ts';
import { type KnownErasure } from '../erasure-notes.ts';
import { type BackupClusterIdentity, clusterPrefix } from '../plan/backup-names.ts';
import { childPath } from '../storage/backup-storage.ts';
import { findBases, precedes, tooEarly } from './find-bases.ts';
import { indexInName, listSegments, LOG_DIRECTORY, type SegmentFile } from './segment-names.ts';
import { SegmentReader } from './segment-reader.ts';

/** The moment to restore. */
export interface RestorePoint {
  readonly target: RecoveryTarget;
  /** Whether the end of the shipped log suffices, if it is before the target. */
  readonly isLatest: boolean;
  /** Paths of the modules with custom state machines. */
  readonly modules: readonly string[];
  /** Selects the backups of one cluster. By default, the target decides. */
  readonly cluster?: BackupClusterIdentity;
}

/** A full backup in memory, and the log that may follow it. */
export interface LoadedBase {
  readonly replay: LogReplay;
  /** Path of the full backup from which the replay started. */
  readonly base: string;
  /** The segments of the backup's cluster, ordered by their first entry. */
  readonly segments: readonly SegmentFile[];
}

export interface Replayed extends LoadedBase {
  /** The latest erasure that the shipped log knows of. */
  readonly erasure: KnownErasure | undefined;
}

/** Number of newest segments that are searched for a later erasure, in case some are damaged. */
const NEWEST_SEGMENTS = 3;

/**
 * Point-in-time restore: loads the newest full backup before the moment, and replays the log
 * segments up to that moment. It reaches exactly that moment, or fails and names the latest one that it can reach.
 *
 * @param source - a backup directory, or the full backup to start from; the segments are beside it or in `log`
 * @throws OperationError NOT_FOUND if the moment is outside the recoverable range
 * @throws StoreError BACKUP_CORRUPT if a segment is damaged or missing; CONFIG_INVALID if a state machine is missing
 */
export async function replayToPoint(
  source: string,
  point: RestorePoint,
  options: BackupReading,
): Promise<Replayed> {
  const { target, isLatest } = point;
  const loaded = await loadBase(source, target, point, options);
  const { base, replay, segments } = loaded;
  await replaySegments(replay, segments, options);
  const { header } = replay;
  if (!replay.hasReachedTarget && !isLatest)
    throw new OperationError(
      'NOT_FOUND',
      `the shipped log ends before that moment. ${describeLatest(header)}`,
      // With the directory, `--latest` could start from a backup that is later than the requested moment.
      `To restore it, give ${base} with --latest.`,
    );
  if (header.revision > target.revision)
    throw new OperationError(
      'NOT_FOUND',
      `the cluster never had revision ${target.revision}: it jumped to ${header.revision}`,
    );
  return { ...loaded, erasure: await latestErasureIn(segments, options) };
}

/** Loads the newest intact full backup that contains nothing from after `start`, for a replay up to the point. */
export async function loadBase(
  source: string,
  start: RecoveryTarget,
  point: RestorePoint,
  options: BackupReading,
): Promise<LoadedBase> {
  const { storage } = options;
  const isDirectory = await storage.isDirectory(source);
  const bases = isDirectory ? await findBases(source, start, options, point.cluster) : [source];
  const { base, replay } = await loadFirstIntact(bases, start, point, options);
  const directory = isDirectory ? source : dirname(source);
  const all = await listSegments(storage, directory, childPath(directory, LOG_DIRECTORY));
  const { clusterId, clusterNumber } = replay.header;
  // A restored cluster keeps its predecessor's number, and reuses its log indexes for other entries.
  const segments = all.filter(
    (each) => each.clusterNumber === clusterNumber && each.files.startsWith(clusterPrefix(clusterId)),
  );
  return { base, replay, segments };
}

async function loadFirstIntact(
  bases: readonly string[],
  start: RecoveryTarget,
  { target, modules }: RestorePoint,
  options: BackupReading,
): Promise<Omit<LoadedBase, 'segments'>> {
  const machines = await loadMachines(modules);
  for (let at = 0; ; at++) {
    const path = bases[at] ?? '';
    try {
      const backup = await readBackup(await openBackupFile(path, options));
      if (!precedes(backup.header, start)) throw tooEarly(path, backup.header);
      return { base: path, replay: await LogReplay.load(backup, machines, target) };
    } catch (error) {
      if (!isDamage(error) || at === bases.length - 1) throw error;
      options.notify(`${path}: ${error.message}; starting from an older backup`);
    }
  }
}

/** Applies segments until the target or their end. Segments may overlap, so another may replace a damaged one. */
export async function replaySegments(
  replay: LogReplay,
  segments: readonly SegmentFile[],
  options: BackupReading,
): Promise<void> {
  const reader = new SegmentReader(options);
  const index = (): number => replay.header.position.index;
  let damage: { readonly lastIndex: number; readonly message: string } | undefined;
  let missing: string | undefined;
  let reportedMs = performance.now();
  for (const [at, segment] of segments.entries()) {
    const { path, files, afterIndex, lastIndex } = segment;
    if (replay.hasReachedTarget) break;
    if (lastIndex <= index()) continue;
    if (afterIndex > index()) {
      const name = `${files}${indexInName(index() + 1)}-${indexInName(afterIndex)}.log`;
      missing = `log entries ${index() + 1} to ${afterIndex} are missing: no segment covers ${name}`;
      break;
    }
    try {
      const chunks = await reader.read(segment, (count) => segments.slice(at + 1, at + 1 + count));
      for (const chunk of chunks) replay.apply(chunk);
      if (index() < lastIndex && !replay.hasReachedTarget)
        throw new StoreError('BACKUP_CORRUPT', 'it is truncated');
    } catch (error) {
      if (!isDamage(error)) throw error;
      damage = { lastIndex, message: `the log segment ${path} is damaged: ${error.message}` };
    }
    if (performance.now() - reportedMs < PROGRESS_INTERVAL_MS) continue;
    reportedMs = performance.now();
    options.onProgress(
      `replaying the log: revision ${replay.header.revision}, ${formatTimestamp(replay.header.takenMs)}`,
    );
  }
  const problem = damage !== undefined && damage.lastIndex > index() ? damage.message : missing;
  if (problem === undefined || replay.hasReachedTarget) return;
  const advice = `Restore it with --revision ${replay.header.revision}, or choose a moment after the next full backup.`;
  throw new StoreError('BACKUP_CORRUPT', `${problem}. ${describeLatest(replay.header)}`, { advice });
}

/** Every chunk names the cluster's latest erasure, so the newest segment shows whether the restore undoes one. */
async function latestErasureIn(
  segments: readonly SegmentFile[],
  options: BackupReading,
): Promise<KnownErasure | undefined> {
  const reader = new SegmentReader(options);
  let erasure: KnownErasure | undefined;
  for (const segment of segments.slice(-NEWEST_SEGMENTS)) {
    try {
      for (const { header } of await reader.read(segment)) erasure = header.erasure ?? erasure;
    } catch (error) {
      if (!isDamage(error) && !lacksIdentity(error)) throw error;
    }
  }
  return erasure;
}

export function describeLatest({ revision, takenMs }: BackupHeader): string {
  return `The latest moment that can be restored is revision ${revision}, at ${formatTimestamp(takenMs)}`;
}

export function isDamage(error: unknown): error is StoreError {
  return error instanceof StoreError && error.code === 'BACKUP_CORRUPT';
}
