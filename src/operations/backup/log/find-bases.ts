import { OperationError } from '../../../lib/base/operation-error.ts';
import { clusterName } from '../../../lib/text/cluster-name.ts';
import { formatTimestamp } from '../../../lib/text/timestamp.ts';
import type { BackupHeader } from '../../../node/backup/backup-file.ts';
import type { RecoveryTarget } from '../../../node/backup/log-replay.ts';
import type { BackupReading } from '../backup-input.ts';
import { type BackupClusterIdentity, isSameCluster } from '../plan/backup-names.ts';
import { listBackups } from '../read-backup-header.ts';

interface FullBackup extends BackupHeader {
  readonly path: string;
}

/**
 * Returns the full backups in a directory from which a replay can reach the target, newest first. They belong to one
 * cluster: a restored cluster shares the directory with its predecessor, and the target decides between them.
 *
 * @param cluster - ignores the backups of all other clusters
 * @throws OperationError NOT_FOUND, BAD_USAGE
 */
export async function findBases(
  directory: string,
  target: RecoveryTarget,
  { storage, identities, notify }: BackupReading,
  cluster?: BackupClusterIdentity,
): Promise<readonly string[]> {
  const backups: FullBackup[] = [];
  const encrypted: string[] = [];
  for (const { path, header } of await listBackups(storage, directory, identities)) {
    if (header === 'encrypted') encrypted.push(path);
    else if (header === undefined) notify(`${path} is not readable as a backup, and is skipped`);
    else if (cluster === undefined || isSameCluster(header, cluster)) backups.push({ ...header, path });
  }
  backups.sort((one, other) => other.takenMs - one.takenMs);
  const names = [...new Set(backups.map(({ clusterId }) => clusterName(clusterId)))];
  if (names.length > 1)
    throw new OperationError(
      'BAD_USAGE',
      `${directory} has backups of the clusters ${names.join(', ')}: name the backup to start from`,
    );
  const usable = backups.filter((backup) => precedes(backup, target));
  const [newest] = usable;
  // Opening an encrypted backup reports which key is missing.
  if (newest === undefined && encrypted.length > 0) return encrypted;
  if (newest === undefined) throw tooEarly(directory, backups.at(-1));
  if (encrypted.length > 0)
    notify(`${encrypted.length} backups are skipped, because no --identity opens them`);
  if (backups.some((backup) => !isSameCluster(backup, newest)))
    notify(
      `${directory} has backups of several clusters. This is from ${newest.clusterId}; to select another, name the backup to start from`,
    );
  return usable
    .filter((backup) => isSameCluster(backup, newest))
    .toSorted((one, other) => other.position.index - one.position.index)
    .map(({ path }) => path);
}

/** Whether a backup contains nothing from after the target. */
export function precedes({ revision, takenMs }: BackupHeader, target: RecoveryTarget): boolean {
  return revision <= target.revision && takenMs <= target.wallMs;
}

/** Creates the failure for a target before the oldest backup in a directory, or before a named backup. */
export function tooEarly(source: string, oldest: BackupHeader | undefined): Error {
  if (oldest === undefined) return new OperationError('NOT_FOUND', `there is no backup in ${source}`);
  const time = formatTimestamp(Math.ceil(oldest.takenMs / 1_000) * 1_000);
  return new OperationError(
    'NOT_FOUND',
    `the earliest moment that ${source} can restore is revision ${oldest.revision}, at ${time}`,
    'Choose a later moment, or an older backup.',
  );
}
