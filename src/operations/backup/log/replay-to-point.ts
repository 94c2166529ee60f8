import { basename, dirname } from 'node:path';
import { lacksIdentity } from '../../../lib/age/age-stream.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { OperationError } from '../../../lib/base/operation-error.ts';
import { formatTimestamp } from '../../../lib/text/timestamp.ts';
import { type BackupHeader, readBackup } from '../../../node/backup/backup-file.ts';
import { LogReplay, type RecoveryTarget } from '../../../node/backup/log-replay.ts';
import { loadMachines } from '../../../node/load-machines.ts';
import { type BackupReading, openBackupFile, PROGRESS_INTERVAL_MS } from '../backup-input.ts';
import { type KnownErasure } from '../erasure-notes.ts';
import { type ChosenHistory, chooseHistory, type LineageChoice } from '../lineage/choose-history.ts';
import { hasFileName, ownGeneration } from '../lineage/lineage.ts';
import { Inventory } from '../plan/inventory.ts';
import type { ListedBackup } from '../read-backup-header.ts';
import { accessFailure, childPath, isAccessFailure, isDamage } from '../storage/backup-storage.ts';
import { requireMatchingBackups, requireMatchingSegments, requireSameHistory } from './one-history.ts';
import { indexInName, listSegments, LOG_DIRECTORY, type SegmentFile } from './segment-names.ts';
import { SegmentReader } from './segment-reader.ts';

/** The moment to restore. */
export interface RestorePoint {
  readonly target: RecoveryTarget;
  /** Whether the end of the shipped log suffices, if it is before the target. */
  readonly isLatest: boolean;
  /** Paths of the modules with custom state machines. */
  readonly modules: readonly string[];
  /** The lineage to restore. Without it, the restore fails if the files at the destination are ambiguous. */
  readonly cluster?: LineageChoice;
}

/** A full backup in memory, and the log that may follow it. */
export interface LoadedBase {
  readonly replay: LogReplay;
  /** Path of the full backup from which the replay started. */
  readonly base: string;
  /** The segments of the backup's cluster, ordered by their first entry. */
  readonly segments: readonly SegmentFile[];
  /** The cluster's other full backups that could not be read. */
  readonly skipped: readonly SkippedBackup[];
}

type SkippedBackup = Pick<ListedBackup, 'path' | 'modifiedMs'> & { readonly error: Error };

export interface Replayed extends LoadedBase {
  /** The latest erasure that the shipped log knows of. */
  readonly erasure: KnownErasure | undefined;
}

/** The failure for a moment before the oldest backup in a directory, or before a named backup. */
export class MomentTooEarlyError extends OperationError {
  readonly earliestRevision: number;

  constructor(source: string, { revision, takenMs }: BackupHeader) {
    const time = formatTimestamp(Math.ceil(takenMs / 1_000) * 1_000);
    const message = `the earliest moment that ${source} can restore is revision ${revision}, at ${time}`;
    super('NOT_FOUND', message, 'Choose a later moment, or an older backup.');
    this.earliestRevision = revision;
  }
}

/** Number of newest segments that are searched for a later erasure, in case some are damaged. */
const NEWEST_SEGMENTS = 3;

/**
 * Point-in-time restore: loads the newest full backup before the moment, and replays the log
 * segments up to that moment. It reaches exactly that moment, or fails and names the latest one that it can reach.
 *
 * @param source - a backup directory, or the full backup to start from; the segments are beside it or in `log`
 * @throws OperationError NOT_FOUND if the moment is outside the recoverable range; AMBIGUOUS_HISTORY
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
  await replaySegments(loaded, options);
  const { header } = replay;
  if (isLatest && !replay.hasReachedTarget) await requireLatest(loaded, options);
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
  if (await storage.isDirectory(source)) {
    const history = await chooseHistory(source, start, point.cluster, options);
    const target = { ...point.target, revision: Math.min(point.target.revision, history.revisionMax) };
    const before = { ...start, revision: Math.min(start.revision, history.revisionMax) };
    const unread = history.unread.flatMap(({ header, ...file }) => {
      const error = header === 'encrypted' ? unopenedError(file.path, options) : header;
      return error instanceof Error ? [{ ...file, error }] : [];
    });
    const bases = basesOf(source, history, before);
    const loaded = await loadFirstIntact(bases, before, { ...point, target }, options);
    // A backup that is later in time than the base, but earlier in the log, indicates a rollback. Check that such
    // backups belong to the same history as the segments.
    const later = history.backups.filter(
      (each) => precedes(each, before) && each.takenMs > loaded.replay.header.takenMs,
    );
    await requireMatchingBackups(later, history.segments, new SegmentReader(options));
    return { ...loaded, segments: history.segments, skipped: [...unread, ...loaded.skipped] };
  }
  const loaded = await loadFirstIntact([source], start, point, options);
  const all = await listSegments(storage, dirname(source), childPath(dirname(source), LOG_DIRECTORY));
  const generation = ownGeneration({ ...loaded.replay.header, former: [] });
  return { ...loaded, segments: all.filter(({ files }) => hasFileName(generation, files)) };
}

function unopenedError(path: string, { identities }: BackupReading): Error {
  const code = identities.length === 0 ? 'IDENTITY_MISSING' : 'IDENTITY_MISMATCH';
  return new OperationError(
    code,
    `no --identity opens ${path}`,
    'Add --identity FILE, with its private key.',
  );
}

/** Returns the paths of the full backups from which a replay can reach a moment, newest first. */
function basesOf(
  directory: string,
  { backups, unread }: ChosenHistory,
  moment: RecoveryTarget,
): readonly string[] {
  const usable = backups.filter((backup) => precedes(backup, moment));
  if (usable.length > 0)
    return usable.sort((one, other) => other.position.index - one.position.index).map(({ path }) => path);
  // Return the unreadable backups instead of failing here: the caller opens one, and so reports why it is unreadable.
  const others = unread.filter(({ header }) => header !== undefined).map(({ path }) => path);
  if (others.length > 0) return others.toSorted();
  const oldest = backups.at(-1);
  if (oldest !== undefined) throw new MomentTooEarlyError(directory, oldest);
  throw new OperationError('NOT_FOUND', `there is no intact backup of that cluster in ${directory}`);
}

async function loadFirstIntact(
  bases: readonly string[],
  start: RecoveryTarget,
  { target, modules }: RestorePoint,
  options: BackupReading,
): Promise<Omit<LoadedBase, 'segments'>> {
  const machines = await loadMachines(modules);
  const skipped: SkippedBackup[] = [];
  for (let at = 0; ; at++) {
    const path = bases[at] ?? '';
    try {
      const backup = await readBackup(await openBackupFile(path, options));
      if (!precedes(backup.header, start)) throw new MomentTooEarlyError(path, backup.header);
      return { base: path, replay: await LogReplay.load(backup, machines, target), skipped };
    } catch (error) {
      if (!(isDamage(error) || isAccessFailure(error)) || at === bases.length - 1) throw error;
      if (!isDamage(error)) skipped.push({ path, modifiedMs: undefined, error });
      options.notify(`${path}: ${(error as Error).message}; starting from an older backup`);
    }
  }
}

/** For `--latest`: throws if a backup that could not be read may have a later state than the replay has reached. */
async function requireLatest(
  { base, replay, skipped }: LoadedBase,
  { storage }: BackupReading,
): Promise<void> {
  const inventory = new Inventory(storage, dirname(base));
  const { header } = replay;
  for (const { path, modifiedMs = Infinity, error } of skipped) {
    if (stampOf(path) < stampOf(base) || modifiedMs < header.takenMs) continue;
    const label = await inventory.readLabel(basename(path));
    if (label !== undefined && !(label instanceof Error) && label.index <= header.position.index) continue;
    const message = `${error.message}. That backup may be later than the others. ${describeLatest(header)}`;
    throw accessFailure(error, message, `To restore without it, give ${base} with --latest.`);
  }
}

/** Returns the time in a backup's name as a number that sorts; NaN if it has none. */
function stampOf(path: string): number {
  return Number(/(\d{8})T(\d{6})Z\.backup/.exec(basename(path))?.slice(1).join(''));
}

/** Whether a backup contains nothing from after the target. */
function precedes({ revision, takenMs }: BackupHeader, target: RecoveryTarget): boolean {
  return revision <= target.revision && takenMs <= target.wallMs;
}

/**
 * Applies the segments until the target or their end.
 *
 * @throws OperationError AMBIGUOUS_HISTORY, which explains any other failure; StoreError BACKUP_CORRUPT
 */
export async function replaySegments(loaded: LoadedBase, options: BackupReading): Promise<void> {
  const { replay, segments } = loaded;
  const base = replay.header;
  try {
    await applySegments(loaded, options);
  } finally {
    // This also runs after a failed replay. If two histories caused the failure, that error replaces it.
    await requireMatchingSegments(replay, base, segments, new SegmentReader(options));
  }
}

/**
 * Applies the segments in order. A damaged or unreadable segment fails the replay only if no overlapping segment covers
 * its entries.
 */
async function applySegments({ replay, base, segments }: LoadedBase, options: BackupReading): Promise<void> {
  let previous = base;
  const reader = new SegmentReader(options);
  const index = (): number => replay.header.position.index;
  let damage: { readonly lastIndex: number; readonly message: string; readonly cause?: Error } | undefined;
  let missing: typeof damage;
  let reportedMs = performance.now();
  for (const [at, segment] of segments.entries()) {
    const { path, files, afterIndex, lastIndex } = segment;
    if (replay.hasReachedTarget) break;
    if (lastIndex <= index()) continue;
    if (afterIndex > index()) {
      const name = `${files}${indexInName(index() + 1)}-${indexInName(afterIndex)}.log`;
      missing = {
        lastIndex,
        message: `log entries ${index() + 1} to ${afterIndex} are missing: no segment covers ${name}`,
      };
      break;
    }
    try {
      const chunks = await reader.read(segment, (count) => segments.slice(at + 1, at + 1 + count));
      for (const chunk of chunks) {
        if (!replay.hasReachedTarget) requireSameHistory(replay.header, chunk, [previous, path]);
        replay.apply(chunk);
      }
      previous = path;
      if (index() < lastIndex && !replay.hasReachedTarget)
        throw new StoreError('BACKUP_CORRUPT', 'it is truncated');
    } catch (error) {
      if (isDamage(error))
        damage = { lastIndex, message: `the log segment ${path} is damaged: ${error.message}` };
      else if (isAccessFailure(error)) damage = { lastIndex, message: error.message, cause: error };
      else throw error;
    }
    if (performance.now() - reportedMs < PROGRESS_INTERVAL_MS) continue;
    reportedMs = performance.now();
    options.onProgress(
      `replaying the log: revision ${replay.header.revision}, ${formatTimestamp(replay.header.takenMs)}`,
    );
  }
  const problem = damage !== undefined && damage.lastIndex > index() ? damage : missing;
  if (problem === undefined || replay.hasReachedTarget) return;
  const advice = `Restore it with --revision ${replay.header.revision}, or choose a moment after the next full backup.`;
  const message = `${problem.message}. ${describeLatest(replay.header)}`;
  if (problem.cause !== undefined) throw accessFailure(problem.cause, message);
  throw new StoreError('BACKUP_CORRUPT', message, { advice });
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
      if (isAccessFailure(error)) options.notify(`a later erasure may go unnoticed: ${error.message}`);
      else if (!isDamage(error) && !lacksIdentity(error)) throw error;
    }
  }
  return erasure;
}

export function describeLatest({ revision, takenMs }: BackupHeader): string {
  return `The latest moment that can be restored is revision ${revision}, at ${formatTimestamp(takenMs)}`;
}
