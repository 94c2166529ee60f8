import type { Client } from '../../client/client.ts';
import type { CallOptions } from '../../client/options.ts';
import { isVerifiable } from '../../core/machine/features/backup/backup-requests.ts';
import { OperationError } from '../../lib/base/operation-error.ts';
import { uniqueClusterId } from '../../lib/text/cluster-name.ts';
import type { Identities } from './age-stream.ts';
import { BackupsClient } from './backups-client.ts';
import { listBackups } from './read-backup-header.ts';
import { childPath } from './storage/backup-storage.ts';
import { openStorage } from './storage/open-storage.ts';

/** The newest backup in a directory. */
export interface NewestBackup {
  readonly file: string;
  /** The cluster that the backup was taken from. */
  readonly cluster: string;
  /** Number of clusters that have backups in the directory. */
  readonly clusters: number;
}

/**
 * Finds the newest backup in a directory, whichever cluster it belongs to. A backup that the identities do not open
 * counts by its modification time, so that a drill fails on it instead of testing an older one.
 *
 * @throws OperationError NOT_FOUND
 */
export async function findNewestInDirectory(
  folder: string,
  identities: Identities = [],
): Promise<NewestBackup> {
  const clusters = new Set<string>();
  let newest: { readonly file: string; readonly cluster: string; readonly takenMs: number } | undefined;
  const storage = await openStorage(folder);
  await storage.check(folder);
  for (const { path: file, header } of await listBackups(storage, folder, identities)) {
    if (header === undefined) continue;
    if (header === 'encrypted') {
      const takenMs = (await storage.stat(file))?.modifiedMs ?? -1;
      if (takenMs > (newest?.takenMs ?? -1)) newest = { file, cluster: 'an unknown cluster', takenMs };
      continue;
    }
    const { clusterId, clusterNumber, takenMs } = header;
    const cluster = uniqueClusterId(clusterId, clusterNumber);
    clusters.add(cluster);
    if (takenMs > (newest?.takenMs ?? -1)) newest = { file, cluster, takenMs };
  }
  if (newest === undefined) throw new OperationError('NOT_FOUND', `there is no backup in ${folder}`);
  const { file, cluster } = newest;
  return { file, cluster, clusters: clusters.size };
}

/**
 * Finds the newest good backup that the cluster has recorded and that this host can read.
 *
 * @throws OperationError NOT_FOUND
 */
export async function findNewestKnownToCluster(client: Client, call: CallOptions): Promise<string> {
  const { good, runs } = await new BackupsClient(client).list(call);
  const known = [...good, ...runs.filter(({ fault }) => fault === undefined)].toSorted(
    (one, other) => other.id - one.id,
  );
  for (const { place, file } of known.filter(isVerifiable)) {
    const path = childPath(place, file);
    if ((await (await openStorage(place)).stat(path)) !== undefined) return path;
  }
  const [last] = known;
  throw new OperationError(
    'NOT_FOUND',
    last === undefined
      ? 'the cluster has recorded no backup: name a file, or a directory with --to'
      : `this host has no backup: the newest one is ${last.file} at ${last.host}, ${last.place}`,
  );
}
