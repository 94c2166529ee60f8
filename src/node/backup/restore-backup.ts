import { access, constants, rm, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import type { AuthMode } from '../../core/machine/store/auth/auth-types.ts';
import { stampOf } from '../../core/records/stamp.ts';
import type { StagedChange } from '../../core/replica/shared/output.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { msgpackCodec } from '../../lib/codec/msgpack-codec.ts';
import { exists } from '../../lib/files/disk-error.ts';
import { persistFile } from '../../lib/files/persist-file.ts';
import { syncDirectory } from '../../lib/platform/sync-directory.ts';
import type { NewClusterIdentity } from '../disk/recover-directory.ts';
import { requireEmpty } from '../peers/join-directory.ts';
import { acquireDirectoryLock } from '../storage/directory-lock.ts';
import { readIdentity, RESTORING_FILE, writeIdentity } from '../storage/identity.ts';
import { LogStore } from '../storage/log/log-store.ts';
import { COLD_VALUE_LIMITS } from '../storage/state/cold/values-on-disk.ts';
import { LevelState } from '../storage/state/level-state.ts';
import { type Backup, type BackupHeader, type BackupRecord, readBackup } from './backup-file.ts';
import { NewCluster } from './new-cluster.ts';
import { TrialNode } from './trial-node.ts';

/** The new cluster, and the backup from which it was restored. */
export interface RestoredBackup extends NewClusterIdentity {
  readonly header: BackupHeader;
  readonly authMode: AuthMode;
}

export interface RestoreOptions {
  /** Called before anything is written. It may throw. */
  readonly checkHeader?: (header: BackupHeader) => Promise<void>;
  /** Called with all records of the backup, part by part. */
  readonly onRecords?: (part: readonly BackupRecord[]) => void;
}

/**
 * Restores a backup into the data directory of a new cluster's first node. The directory must be empty, or hold an
 * interrupted restore. The node's identity file is written last, and only if a node can start from the backup. After an
 * error, the directory is empty again.
 *
 * @throws StoreError BACKUP_CORRUPT, DIRECTORY_MISMATCH, DIRECTORY_LOCKED, DISK_FULL, DISK_FAILED
 */
export async function restoreBackup(
  bytes: AsyncIterable<Uint8Array>,
  directory: string,
  { checkHeader, onRecords = () => undefined }: RestoreOptions = {},
): Promise<RestoredBackup> {
  await requireFree(directory);
  const backup = await readTested(bytes);
  await checkHeader?.(backup.header);
  const lock = await acquireDirectoryLock(directory);
  const clear = async (): Promise<void> => {
    for (const name of ['log', 'state', RESTORING_FILE])
      await rm(join(directory, name), { recursive: true, force: true });
  };
  try {
    await requireFree(directory);
    await clear();
    let restored: RestoredBackup;
    try {
      await persistFile(join(directory, RESTORING_FILE), '', { draft: join(directory, RESTORING_FILE) });
      restored = await fill(directory, backup, onRecords);
      await rm(join(directory, RESTORING_FILE));
    } catch (error) {
      await clear();
      throw error;
    }
    await syncDirectory(directory);
    return restored;
  } finally {
    await lock.release();
  }
}

/** Makes the checks of `restoreBackup`, and writes nothing. Returns the backup's header. */
export async function testRestore(
  bytes: AsyncIterable<Uint8Array>,
  directory: string,
  { checkHeader }: Pick<RestoreOptions, 'checkHeader'> = {},
): Promise<BackupHeader> {
  await requireFree(directory);
  const { header, records } = await readTested(bytes);
  await checkHeader?.(header);
  for await (const _ of records());
  return header;
}

/** Reads a backup whose records end only once a node has started from them in memory. */
async function readTested(bytes: AsyncIterable<Uint8Array>): Promise<Backup> {
  const { header, records } = await readBackup(bytes);
  const trial = new TrialNode();
  async function* tested(): AsyncGenerator<readonly BackupRecord[], void, undefined> {
    for await (const part of records()) {
      trial.add(part);
      yield part;
    }
    await trial.run(header);
  }
  return { header, records: tested };
}

/** Rejects an unsuitable directory before anything is written there. */
async function requireFree(directory: string): Promise<void> {
  let existing = resolve(directory);
  while ((await stat(existing).catch(() => undefined)) === undefined) existing = dirname(existing);
  const isNew = existing !== resolve(directory);
  if (!(await stat(existing)).isDirectory())
    throw wrongDirectory(`${isNew ? existing : directory} is a file, not a directory`);
  await access(existing, constants.W_OK | constants.X_OK);
  if (isNew) return;
  const identity = await readIdentity(directory);
  if (identity !== undefined) {
    throw wrongDirectory(`${directory} holds node ${identity.nodeId} of cluster ${identity.clusterId}`);
  }
  if (await exists(join(directory, RESTORING_FILE))) return;
  await requireEmpty(directory).catch((error: unknown) => {
    throw error instanceof StoreError ? wrongDirectory(`${directory} is not empty`, error) : error;
  });
}

function wrongDirectory(message: string, cause?: unknown): StoreError {
  const advice = 'Specify an empty directory, or one that does not exist yet.';
  return new StoreError('DIRECTORY_MISMATCH', message, { advice, cause });
}

async function fill(
  directory: string,
  { header, records }: Backup,
  onRecords: (part: readonly BackupRecord[]) => void,
): Promise<RestoredBackup> {
  const cluster = new NewCluster();
  const packing = { codec: msgpackCodec, openRecordsMax: 1 };
  const valuesOnDisk = header.valuesOnDisk === true ? COLD_VALUE_LIMITS : undefined;
  const state = new LevelState({ directory: join(directory, 'state'), packing, valuesOnDisk });
  const log = new LogStore({ directory: join(directory, 'log') });
  try {
    await state.open();
    let count = 0;
    for await (const part of records()) {
      onRecords(part);
      await state.stage(
        cluster
          .recordsFrom(part)
          .map((record): StagedChange => ({ ...record, stamp: stampOf(0, count++), stampBefore: 0 })),
      );
    }
    await state.replace(header.position);
    await log.open();
    const hardState = { term: header.position.term, vote: undefined };
    await log.write({ id: 0, hardState, reset: header.position, entries: [] });
  } finally {
    await Promise.allSettled([log.close(), state.close()]);
  }
  const identity = cluster.identity(header);
  await writeIdentity(directory, identity);
  return { header, clusterId: identity.clusterId, nodeId: identity.nodeId, authMode: cluster.authMode };
}
