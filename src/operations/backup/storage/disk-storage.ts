import { createReadStream, readFile } from 'node:fs';
import { mkdir, readdir, rm, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import { systemCode, unlessMissing } from '../../../lib/files/disk-error.ts';
import { requireDirectory, requireMounted } from '../../../lib/files/mounted-disk.ts';
import { persistFileBy } from '../../../lib/files/persist-file.ts';
import { trySyncDirectory } from '../../../lib/platform/sync-directory.ts';
import { writeSynced } from '../write-synced.ts';
import { type BackupStorage, type FileStatus, isDamage, type WriteOptions } from './backup-storage.ts';

/** Suffix of the name of a file that is still being written. */
export const DRAFT_SUFFIX = '.partial';

/** Backups in a file system. Only complete files appear under their final name. */
export class DiskStorage implements BackupStorage {
  /** Identifies the directory that was last found to be mounted. */
  #mounted: string | undefined;

  withSignal(): BackupStorage {
    return this;
  }

  async list(directory: string): Promise<readonly string[]> {
    return (await unlessMissing(readdir(directory))) ?? [];
  }

  async isDirectory(path: string): Promise<boolean> {
    return (await stat(path).catch(() => undefined))?.isDirectory() === true;
  }

  async stat(path: string): Promise<FileStatus | undefined> {
    const found = await unlessMissing(stat(path));
    return found === undefined || found.isDirectory()
      ? undefined
      : { bytes: found.size, modifiedMs: found.mtimeMs };
  }

  async *read(path: string, signal?: AbortSignal): AsyncGenerator<Uint8Array, void, undefined> {
    yield* createReadStream(path, signal && { signal }) as AsyncIterable<Uint8Array>;
  }

  readWhole(path: string): Promise<Buffer | undefined> {
    // The callback API needs half the CPU time of `fs/promises` for a small file.
    return unlessMissing(promisify(readFile)(path));
  }

  async write(
    path: string,
    bytes: AsyncIterable<Uint8Array>,
    { signal, verify }: WriteOptions,
  ): Promise<void> {
    const directory = dirname(path);
    try {
      await mkdir(directory, { mode: 0o700 });
      await trySyncDirectory(dirname(directory));
    } catch (error) {
      if (systemCode(error) !== 'EEXIST') throw error;
    }
    let isComplete = false;
    await persistFileBy(
      path,
      async (output) => {
        const write = writeSynced(output);
        for await (const chunk of bytes) {
          signal.throwIfAborted();
          await write(chunk);
        }
      },
      {
        draft: path + DRAFT_SUFFIX,
        // Keep a complete draft that could not be read back: it may be intact, and the last backup that the cluster
        // ever produces. The next backup deletes it.
        keepsDraft: (error) => isComplete && verify !== undefined && !isDamage(error),
        verify: async (draft) => {
          isComplete = true;
          await verify?.(this.read(draft, signal));
          // If the signal is aborted, another process may hold the lock, so the file must not get its final name.
          signal.throwIfAborted();
        },
      },
    );
  }

  remove(path: string): Promise<void> {
    return rm(path, { force: true });
  }

  async check(directory: string, wasUsed?: () => Promise<boolean>): Promise<void> {
    const identity = await requireDirectory(directory);
    if (wasUsed === undefined || identity === this.#mounted) return;
    await requireMounted(directory, wasUsed);
    this.#mounted = identity;
  }
}
