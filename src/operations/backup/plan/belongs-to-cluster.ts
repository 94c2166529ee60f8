import type { BackupReport } from '../../../core/machine/features/backup/backup-requests.ts';
import { AGE_SUFFIX } from '../../../lib/age/age-stream.ts';
import { systemCode } from '../../../lib/files/disk-error.ts';
import { hasIdentity } from '../lineage/lineage.ts';
import { describeBackup, isReadable } from '../read-backup-header.ts';
import { childPath } from '../storage/backup-storage.ts';
import type { BackupNames } from './backup-names.ts';
import type { Inventory } from './inventory.ts';

/** File name, size and revision of a backup that the cluster has recorded. */
export type StoredRun = Pick<BackupReport, 'file' | 'bytes' | 'revision'>;

/**
 * Whether a backup belongs to this cluster. A backup without a cluster number qualifies only if this cluster has a
 * record of it, because another cluster with the same id may have written the file. The header of an encrypted or
 * archived backup cannot be read here, so the cluster number in its name decides. If the header is unreadable for
 * another reason, returns that error.
 */
export async function belongsToCluster(
  { storage, directory }: Inventory,
  names: BackupNames,
  name: string,
  runs: readonly StoredRun[],
): Promise<boolean | Error> {
  const { header, bytes: size } = await describeBackup(storage, childPath(directory, name));
  if (header === 'encrypted' && !name.endsWith(AGE_SUFFIX)) return false;
  if (header === 'encrypted' || systemCode(header) === 'S3_ARCHIVED')
    return !names.lacksClusterNumber(name) || runs.some(({ file, bytes }) => file === name && bytes === size);
  if (!isReadable(header)) return header ?? false;
  if (header.clusterId !== names.cluster.clusterId) return false;
  if (!names.lacksClusterNumber(name) || header.clusterNumber !== undefined)
    return hasIdentity(names.generation, header);
  return runs.some(({ file, revision }) => file === name && revision === header.revision);
}
