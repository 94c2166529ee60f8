/**
 * Durable writes of users' files and directories, such as backups, exports and keys. They survive a power failure once
 * these functions complete: first the contents are synced, then the directory entry.
 */

import { closeSync, fsyncSync, mkdirSync, openSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { type FileHandle, stat } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { StoreError } from '../base/errors.ts';
import { replaceFileBy, type ReplaceOptions, syncDirectory } from './atomic-file.ts';
import { systemCode, unlessMissing } from './disk-error.ts';

/**
 * Error codes of a directory sync that the system does not support, or that fails because the user cannot read the
 * directory.
 */
const CANNOT_SYNC: ReadonlySet<string> = new Set(['EACCES', 'EPERM', 'EINVAL', 'EISDIR', 'ENOTSUP']);

/**
 * Checks that a file can be created or replaced at this path. Returns whether it exists.
 *
 * @throws StoreError CONFIG_INVALID if the path is a directory or a device, or if its directory is missing
 */
export async function checkOutputPath(file: string): Promise<boolean> {
  if ((await unlessMissing(stat(dirname(file))))?.isDirectory() !== true)
    throw new StoreError('CONFIG_INVALID', `${file} cannot be written: its directory does not exist`);
  const found = await unlessMissing(stat(file));
  if (found?.isFile() === false) throw new StoreError('CONFIG_INVALID', `${file} is not a regular file`);
  return found !== undefined;
}

/** Replaces a file atomically and durably. */
export function persistFile(
  path: string,
  contents: string | Uint8Array,
  options: ReplaceOptions = {},
): Promise<void> {
  return persistFileBy(path, (file) => file.writeFile(contents), options);
}

/** Replaces a file atomically with the output of the `write` callback. On failure, the old file is unchanged. */
export function persistFileBy<Result>(
  path: string,
  write: (file: FileHandle) => Promise<Result>,
  options: ReplaceOptions = {},
): Promise<Result> {
  return replaceFileBy(path, write, { syncFolder, ...options });
}

/** Synchronous version of `persistFile`. */
export function persistFileSync(path: string, text: string, mode: number): void {
  const draft = `${path}.${process.pid}`;
  try {
    const file = openSync(draft, 'w', mode);
    try {
      writeFileSync(file, text);
      fsyncSync(file);
    } finally {
      closeSync(file);
    }
    renameSync(draft, path);
  } catch (error) {
    rmSync(draft, { force: true });
    throw error;
  }
  fsyncFolderSync(dirname(path));
}

/** Creates a directory and any missing parents. */
export function makeFolder(path: string, mode?: number): void {
  const first = mkdirSync(path, { recursive: true, mode });
  if (first === undefined) return;
  const above = dirname(resolve(first));
  for (let folder = resolve(path); folder !== above; folder = dirname(folder))
    fsyncFolderSync(dirname(folder));
}

/** Fsyncs a directory if the system allows it. Asynchronous, since the sync may take seconds on a busy disk. */
async function syncFolder(folder: string): Promise<void> {
  try {
    await syncDirectory(folder);
  } catch (error) {
    if (!CANNOT_SYNC.has(systemCode(error) ?? '')) throw error;
  }
}

function fsyncFolderSync(folder: string): void {
  let descriptor: number | undefined;
  try {
    descriptor = openSync(folder, 'r');
    fsyncSync(descriptor);
  } catch (error) {
    if (!CANNOT_SYNC.has(systemCode(error) ?? '')) throw error;
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}
