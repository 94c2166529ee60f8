/** Applies a retention policy to a destination: `planPruning` decides, and `prune` deletes. Neither writes a file. */

import { basename } from 'node:path';
import type {
  BackupReport,
  RecoveryPoint,
  RetentionPolicy,
} from '../../../core/machine/features/backup/backup-requests.ts';
import type { Index } from '../../../lib/base/flavor.ts';
import { OperationError } from '../../../lib/base/operation-error.ts';
import { recordedRuns } from '../../../node/backup/recorded-runs.ts';
import { AGE_SUFFIX, lacksIdentity } from '../age-stream.ts';
import { decodeStream } from '../backup-encoding.ts';
import { neededBases, oldestBase } from '../log/needed-bases.ts';
import type { SegmentFile } from '../log/segment-names.ts';
import { readBackupHeader } from '../read-backup-header.ts';
import { childPath } from '../storage/backup-storage.ts';
import type { BackupNames } from './backup-names.ts';
import { type Inventory, LABEL_SUFFIX, type LogBase } from './inventory.ts';
import { outdatedBackups } from './retention.ts';

/** File name, size and revision of a backup that the cluster has recorded. */
type StoredRun = Pick<BackupReport, 'file' | 'bytes' | 'revision'>;

/** What is left of a plan's segments after pruning. */
export interface PrunedLog {
  readonly files: string;
  /** No segment contains entries up to this index any more. */
  readonly index: Index;
  /** The oldest full backup that still has its log. */
  readonly from: RecoveryPoint;
}

/** The files that a retention policy does not keep. */
export interface Pruning {
  /** File names of full backups. */
  readonly backups: readonly string[];
  /** Number of full backups that stay. */
  readonly kept: number;
  readonly segments: readonly SegmentFile[];
  /** Undefined if there is no log. */
  readonly log: PrunedLog | undefined;
}

/** Number of concurrent deletions. S3 needs a round trip for each of a day's 43,200 segments. */
const DELETIONS_AT_ONCE = 32;

/**
 * @param runs - the good backups that the cluster has recorded, newest first
 * @throws OperationError BACKUP_CORRUPT if a label is damaged, so that nothing is deleted by mistake
 */
export async function planPruning(
  inventory: Inventory,
  names: BackupNames,
  retention: RetentionPolicy,
  runs: readonly StoredRun[],
): Promise<Pruning> {
  const { known, found: all } = await findClusterBackups(inventory, names, runs);
  const { bases: labelled, damaged } = await inventory.bases(names);
  // A truncated backup must not take the place of an older one.
  const [found, bases] = [await inventory.intact(all, runs), await inventory.intact(labelled, runs)];
  if (damaged.length > 0)
    throw new OperationError(
      'BACKUP_CORRUPT',
      `${damaged.join(', ')} is damaged, so nothing was pruned`,
      'Delete it.',
    );
  const segments = await inventory.segments(names);
  const needed = new Set(neededBases(bases, segments, retention.logMs).map(({ file }) => file));
  // The backup that was taken last stays, even if a clock that ran ahead has left files that look newer.
  const newest = runs.find((run) => found.some(({ file }) => file === run.file))?.file;
  const backups: string[] = [];
  for (const { file } of outdatedBackups(found, retention))
    if (file !== newest && !needed.has(file) && (await belongsToCluster(inventory, names, file, known)))
      backups.push(file);
  const left = bases.filter(({ file }) => !backups.includes(file));
  return {
    backups,
    kept: found.length - backups.length,
    ...planLogPruning(names, left, segments, retention.logMs),
  };
}

/**
 * Deletes the outdated files.
 *
 * @param record - tells the cluster what is left of the log, before it could name a moment that is gone
 */
export async function prune(
  inventory: Inventory,
  names: BackupNames,
  { backups, segments, log }: Pruning,
  record: (log: PrunedLog) => Promise<void>,
): Promise<void> {
  const { storage, place, logPlace } = inventory;
  const [first, ...rest] = [
    ...backups.map((file) => childPath(place, file)),
    ...segments.map(({ path }) => path),
  ];
  // If the destination forbids deletion, this fails, and the cluster's record stays true.
  if (first !== undefined) await storage.remove(first);
  if (log !== undefined) await record(log);
  for (let at = 0; at < rest.length; at += DELETIONS_AT_ONCE)
    await Promise.all(rest.slice(at, at + DELETIONS_AT_ONCE).map((path) => storage.remove(path)));
  // A label is written after its backup, so it is listed first.
  const labels = (await storage.list(logPlace)).filter((name) => name.endsWith(LABEL_SUFFIX));
  const left = new Set(await storage.list(place));
  for (const file of labels.map((name) => basename(name, LABEL_SUFFIX)))
    if (names.slotOf(file) !== undefined && !left.has(file)) await storage.remove(inventory.labelPath(file));
}

/** Selects the segments before the oldest backup that needs its log. */
function planLogPruning(
  { prefix }: BackupNames,
  bases: readonly LogBase[],
  all: readonly SegmentFile[],
  keepMs: number,
): Pick<Pruning, 'segments' | 'log'> {
  const base = oldestBase(bases, keepMs);
  if (base === undefined || all.length === 0) return { segments: [], log: undefined };
  // The shipper may not have passed the newest backup yet, and checks that its last segment is still there.
  const last = base === bases.at(-1) ? all.at(-1) : undefined;
  const isOutdated = (segment: SegmentFile): boolean => segment.lastIndex <= base.index && segment !== last;
  const index = Math.min(base.index, all.find((segment) => !isOutdated(segment))?.afterIndex ?? Infinity);
  const from = { revision: base.revision, wallMs: base.wallMs };
  return { segments: all.filter(isOutdated), log: { files: prefix, index, from } };
}

/**
 * Finds this cluster's backups. File names from earlier releases do not identify the cluster, so such a file counts
 * only if a recorded backup run refers to it. The cluster records only recent runs; older runs are recovered from the
 * records inside the oldest known backup.
 */
async function findClusterBackups(
  inventory: Inventory,
  names: BackupNames,
  runs: readonly StoredRun[],
): Promise<{
  readonly known: readonly StoredRun[];
  readonly found: Awaited<ReturnType<Inventory['backups']>>;
}> {
  const all = await inventory.backups(names);
  const known = [...runs];
  for (let read: string | undefined; ;) {
    const files = new Set(known.map(({ file }) => file));
    const found = all.filter(({ file }) => !names.lacksClusterNumber(file) || files.has(file));
    const [oldest] = found.toSorted((one, other) => one.slotMs - other.slotMs);
    if (found.length === all.length || oldest === undefined || oldest.file === read) return { known, found };
    read = oldest.file;
    if (await belongsToCluster(inventory, names, read, known))
      known.push(...(await runsInside(inventory, read)));
  }
}

async function runsInside({ storage, place }: Inventory, file: string): Promise<readonly StoredRun[]> {
  const stored = storage.read(childPath(place, file));
  try {
    return await recordedRuns(decodeStream(stored, [], file));
  } catch (error) {
    if (lacksIdentity(error)) return [];
    throw error;
  } finally {
    await stored.return();
  }
}

/**
 * Whether a backup belongs to this cluster. A backup without a cluster number qualifies only if this cluster has a
 * record of it, because another cluster with the same id may have written the file. The header of an encrypted backup
 * cannot be read here, so the cluster number in its name decides.
 */
async function belongsToCluster(
  { storage, place }: Inventory,
  names: BackupNames,
  name: string,
  runs: readonly StoredRun[],
): Promise<boolean> {
  const { clusterId, clusterNumber } = names.cluster;
  const path = childPath(place, name);
  const header = await readBackupHeader(storage, path);
  if (header === 'encrypted') {
    if (!name.endsWith(AGE_SUFFIX)) return false;
    if (!names.lacksClusterNumber(name)) return true;
    const size = (await storage.stat(path))?.bytes;
    return runs.some(({ file, bytes }) => file === name && bytes === size);
  }
  if (header?.clusterId !== clusterId) return false;
  if (header.clusterNumber !== undefined) return header.clusterNumber === clusterNumber;
  return runs.some(({ file, revision }) => file === name && revision === header.revision);
}
