import { open, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { StoreError } from '../base/errors.ts';
import { trySyncDirectory } from '../platform/sync-directory.ts';
import { systemCode } from './disk-error.ts';

export interface NewFile {
  readonly path: string;
  readonly text: string;
  readonly mode: number;
}

/**
 * Creates a set of related files: all of them or none. They survive a power failure once the promise resolves.
 *
 * @throws StoreError CONFIG_INVALID if one of them exists, since it may be the only copy of a key
 */
export async function writeNewFiles(files: readonly NewFile[]): Promise<void> {
  const written: string[] = [];
  try {
    for (const { path, text, mode } of files) {
      const file = await open(path, 'wx', mode);
      written.push(path);
      try {
        await file.writeFile(text);
        await file.sync();
      } finally {
        await file.close();
      }
    }
    for (const folder of new Set(files.map(({ path }) => dirname(path)))) await trySyncDirectory(folder);
  } catch (error) {
    await Promise.all(written.map((path) => rm(path, { force: true })));
    if (systemCode(error) !== 'EEXIST') throw error;
    const taken = files[written.length]?.path;
    throw new StoreError('CONFIG_INVALID', `${taken} already exists, and is never overwritten`, {
      cause: error,
      advice: 'Choose another name, or move the file away first.',
    });
  }
}
