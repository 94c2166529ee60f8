import type { Client } from '../../client/client.ts';
import type { CallOptions } from '../../client/options.ts';
import { isVerifiable } from '../../core/machine/features/backup/backup-requests.ts';
import { OperationError } from '../../lib/base/operation-error.ts';
import type { BackupReading } from './backup-input.ts';
import { BackupsClient } from './backups-client.ts';
import { chooseHistory, type LineageChoice } from './lineage/choose-history.ts';
import { childPath } from './storage/backup-storage.ts';
import { openStorage } from './storage/open-storage.ts';

/**
 * Finds the newest backup of the history that `--latest` would restore. A backup that cannot be read or decrypted is
 * dated by its modification time, so that a drill fails on it instead of testing an older backup.
 *
 * @throws OperationError NOT_FOUND, AMBIGUOUS_HISTORY
 */
export async function findNewestInDirectory(
  directory: string,
  reading: BackupReading,
  cluster?: LineageChoice,
): Promise<string> {
  await reading.storage.check(directory);
  const { backups, unread } = await chooseHistory(
    directory,
    { revision: Infinity, wallMs: Infinity },
    cluster,
    reading,
  );
  const others = unread.filter(({ header }) => header !== undefined);
  const [newest] = [
    ...backups,
    ...others.map(({ path, modifiedMs = Date.now() }) => ({ path, takenMs: modifiedMs })),
  ].sort((one, other) => other.takenMs - one.takenMs);
  if (newest === undefined)
    throw new OperationError('NOT_FOUND', `there is no intact backup of that cluster in ${directory}`);
  return newest.path;
}

/**
 * Finds the newest good backup that the cluster has recorded and that this host can read.
 *
 * @throws OperationError NOT_FOUND
 */
export async function findNewestKnownToCluster(client: Client, call: CallOptions): Promise<string> {
  const { good, runs } = await new BackupsClient(client).list(call);
  const goodRuns = [...good, ...runs.filter(({ fault }) => fault === undefined)].toSorted(
    (one, other) => other.id - one.id,
  );
  for (const { place, file } of goodRuns.filter(isVerifiable)) {
    const path = childPath(place, file);
    if ((await (await openStorage(place)).stat(path)) !== undefined) return path;
  }
  const [last] = goodRuns;
  throw new OperationError(
    'NOT_FOUND',
    last === undefined
      ? 'the cluster has recorded no backup: name a file, or a directory with --to'
      : `this host has no backup: the newest one is ${last.file} at ${last.host}, ${last.place}`,
  );
}
