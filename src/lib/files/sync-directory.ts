/**
 * Fsyncs directories, which makes file creations, renames and removals in them durable. A node's data needs the strict
 * functions. Users' files may be on any file system, so commands sync their directories only if that is possible.
 */

import { closeSync, fsyncSync, openSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { systemCode } from './disk-error.ts';

/**
 * Error codes of a directory sync that the system does not support, or that fails because the user cannot read the
 * directory.
 */
const CANNOT_SYNC: ReadonlySet<string> = new Set(['EACCES', 'EPERM', 'EINVAL', 'EISDIR', 'ENOTSUP']);

/** Fsyncs a directory off the main thread, since that may take seconds on a busy disk. */
export async function syncDirectory(directory: string): Promise<void> {
  // Windows has no such call. Only clients run there.
  if (process.platform === 'win32') return;
  const handle = await open(directory, 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

/** Synchronous version of `syncDirectory`. */
export function syncDirectorySync(directory: string): void {
  if (process.platform === 'win32') return;
  const descriptor = openSync(directory, 'r');
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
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

function ignoreCannotSync(error: unknown): void {
  if (!CANNOT_SYNC.has(systemCode(error) ?? '')) throw error;
}
