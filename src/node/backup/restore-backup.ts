import { rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { stampOf } from '../../core/records/stamp.ts';
import type { StagedChange } from '../../core/replica/shared/output.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { msgpackCodec } from '../../lib/codec/msgpack-codec.ts';
import type { NewClusterIdentity } from '../disk/recover-directory.ts';
import { requireEmpty } from '../peers/join-directory.ts';
import { acquireDirectoryLock } from '../storage/directory-lock.ts';
import { readIdentity, writeIdentity } from '../storage/identity.ts';
import { LogStore } from '../storage/log/log-store.ts';
import { LevelState } from '../storage/state/level-state.ts';
import { type BackupHeader, type BackupRecord, readBackup } from './backup-file.ts';
import { NewCluster } from './new-cluster.ts';

/** The new cluster, and the backup from which it was restored. */
export interface RestoredBackup extends NewClusterIdentity {
  readonly header: BackupHeader;
}

/**
 * Restores a backup into the data directory of a new cluster's first node. The directory must be empty. The node's
 * identity file is written last, and only if the backup's hashes match. After an error, the directory is empty again.
 *
 * @param onRecords - called with all records of the backup, part by part
 * @throws StoreError BACKUP_CORRUPT, DIRECTORY_MISMATCH, DIRECTORY_LOCKED, DISK_FULL, DISK_FAILED
 */
export async function restoreBackup(
  bytes: AsyncIterable<Uint8Array>,
  directory: string,
  onRecords: (part: readonly BackupRecord[]) => void = () => undefined,
): Promise<RestoredBackup> {
  await requireFree(directory);
  const lock = await acquireDirectoryLock(directory);
  try {
    await requireEmpty(directory);
    try {
      return await fill(directory, bytes, onRecords);
    } catch (error) {
      for (const name of ['log', 'state']) await rm(join(directory, name), { recursive: true, force: true });
      throw error;
    }
  } finally {
    await lock.release();
  }
}

/** Rejects an unsuitable directory before anything is written there. */
async function requireFree(directory: string): Promise<void> {
  const found = await stat(directory).catch(() => undefined);
  if (found === undefined) return;
  if (!found.isDirectory()) throw wrongDirectory(`${directory} is a file, not a directory`);
  const identity = await readIdentity(directory);
  if (identity !== undefined) {
    throw wrongDirectory(`${directory} holds node ${identity.nodeId} of cluster ${identity.clusterId}`);
  }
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
  bytes: AsyncIterable<Uint8Array>,
  onRecords: (part: readonly BackupRecord[]) => void,
): Promise<RestoredBackup> {
  const { header, records } = await readBackup(bytes);
  const cluster = new NewCluster();
  const packing = { codec: msgpackCodec, openRecordsMax: 1 };
  const state = new LevelState({ directory: join(directory, 'state'), packing });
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
  const identity = cluster.identity(header.clusterId);
  await writeIdentity(directory, identity);
  return { header, clusterId: identity.clusterId, nodeId: identity.nodeId };
}
