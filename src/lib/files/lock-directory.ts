import { closeSync } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Level } from 'level';
import { HAS_EXCLUSIVE_OPEN, openExclusively } from '../platform/files.ts';
import { causes, systemCode } from './disk-error.ts';
import { loadLevel } from './load-level.ts';
import { makeDirectory } from './persist-file.ts';

/** A lock on a directory. The kernel releases it when the process exits, even after a crash. */
export interface ExclusiveLock {
  release(): Promise<void>;
}

/** The file that LevelDB locks with fcntl. Never remove it: a process could be left holding a lock on the removed file. */
const LOCK_NAME = 'LOCK';
/** Matches the system error messages for a lock that is held by another process, or by other code in this process. */
const HELD = /temporarily unavailable|permission denied|already held/i;

/**
 * Directories that this process has locked. They are tracked here because an fcntl lock does not exclude other code in
 * the same process, and the kernel releases the lock when the process closes any other descriptor of the file.
 */
const lockedDirectories = new Set<string>();

/**
 * Locks a directory. Returns undefined if another process holds the lock, on this host or in another container.
 *
 * @param directory - real path of a directory that contains nothing else; it is created if missing
 * @throws the error from LevelDB or the file system
 */
export async function lockDirectory(directory: string): Promise<ExclusiveLock | undefined> {
  const processLock = lockInProcess(directory);
  if (processLock === undefined) return undefined;
  let lock: ExclusiveLock | undefined;
  try {
    makeDirectory(directory, 0o700);
    lock = HAS_EXCLUSIVE_OPEN ? openLockFile(directory) : await openDatabase(directory);
  } finally {
    if (lock === undefined) await processLock.release();
  }
  if (lock === undefined) return undefined;
  let released: Promise<void> | undefined;
  return { release: () => (released ??= lock.release().then(() => processLock.release())) };
}

/** Locks a directory only against other code in this process. Returns undefined if it is already locked. */
export function lockInProcess(directory: string): ExclusiveLock | undefined {
  if (lockedDirectories.has(directory)) return undefined;
  lockedDirectories.add(directory);
  return {
    release: () => {
      lockedDirectories.delete(directory);
      return Promise.resolve();
    },
  };
}

/** Takes LevelDB's lock directly. On Windows, its errors do not tell a held lock from a damaged database. */
function openLockFile(directory: string): ExclusiveLock | undefined {
  try {
    const descriptor = openExclusively(join(directory, LOCK_NAME));
    return { release: () => Promise.resolve(closeSync(descriptor)) };
  } catch (error) {
    if (systemCode(error) === 'EBUSY') return undefined;
    throw error;
  }
}

/** Opens an empty LevelDB database, since Node has no API for fcntl locks. */
async function openDatabase(directory: string): Promise<ExclusiveLock | undefined> {
  const Database = await loadLevel();
  try {
    return await openOnce(new Database(directory));
  } catch {
    // A power failure can leave a database that does not open. The database is empty, so delete its files and recreate
    // it. This is safe even if another process has just created the database: that process keeps its lock and needs
    // none of the deleted files.
    for (const name of await readdir(directory)) {
      if (name !== LOCK_NAME) await rm(join(directory, name), { recursive: true, force: true });
    }
    return openOnce(new Database(directory));
  }
}

async function openOnce(level: Level): Promise<ExclusiveLock | undefined> {
  try {
    await level.open();
    return { release: () => level.close() };
  } catch (error) {
    const locked = causes(error).find((cause) => systemCode(cause) === 'LEVEL_LOCKED');
    if (locked === undefined) throw error;
    if (HELD.test(locked.message)) return undefined;
    throw error;
  }
}
