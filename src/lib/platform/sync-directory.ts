/**
 * Fsyncs directories, which makes file creations, renames and removals in them durable. A node's data needs the strict
 * functions. Users' files may be on any file system, so commands sync their directories only if that is possible.
 */

import { closeSync, fsyncSync, openSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { systemCode } from '../files/disk-error.ts';

/**
 * Error codes of a directory sync that the system does not support, or that fails because the user cannot read the
 * directory.
 */
const CANNOT_SYNC: ReadonlySet<string> = new Set(['EACCES', 'EPERM', 'EINVAL', 'EISDIR', 'ENOTSUP']);
/** Windows flushes only through a handle with write access, which POSIX denies for a directory. */
const OPEN_FLAGS = process.platform === 'win32' ? 'r+' : 'r';

/** Fsyncs a directory off the main thread, since that may take seconds on a busy disk. */
export async function syncDirectory(directory: string): Promise<void> {
  let handle: FileHandle | undefined;
  try {
    handle = await open(directory, OPEN_FLAGS);
    await handle.sync();
  } catch (error) {
    ignoreShareRefusal(error);
  } finally {
    await handle?.close();
  }
}

/** Synchronous version of `syncDirectory`. */
export function syncDirectorySync(directory: string): void {
  let descriptor: number | undefined;
  try {
    descriptor = openSync(directory, OPEN_FLAGS);
    fsyncSync(descriptor);
  } catch (error) {
    ignoreShareRefusal(error);
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}

/** Flushes a file to stable storage, off the main thread. */
export async function syncFile(path: string): Promise<void> {
  const file = await open(path, OPEN_FLAGS);
  try {
    await file.sync();
  } finally {
    await file.close();
  }
}

/** Makes the names of LevelDB's files durable. Except on Windows, LevelDB does that itself. */
export async function syncLevelDirectory(directory: string): Promise<void> {
  if (process.platform === 'win32') await syncDirectory(directory);
}

/** Fsyncs a directory if the system allows it. Still throws if the disk fails. */
export function trySyncDirectory(directory: string): Promise<void> {
  return syncDirectory(directory).catch(ignoreCannotSync);
}

/** Synchronous version of `trySyncDirectory`. */
export function trySyncDirectorySync(directory: string): void {
  try {
    syncDirectorySync(directory);
  } catch (error) {
    ignoreCannotSync(error);
  }
}

/** A network share of Windows refuses to sync a directory. Commands may write there, whereas nodes do not start there. */
function ignoreShareRefusal(error: unknown): void {
  if (process.platform !== 'win32') throw error;
  ignoreCannotSync(error);
}

function ignoreCannotSync(error: unknown): void {
  if (!CANNOT_SYNC.has(systemCode(error) ?? '')) throw error;
}
