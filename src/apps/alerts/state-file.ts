import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { makeDataDirectoryFor } from '../../lib/files/git-ignore.ts';

/** Reads a JSON file that preserves state across restarts. Returns undefined if it is missing or damaged. */
export function readStateFile<T>(path: string | undefined, isValid: (value: T) => boolean): T | undefined {
  if (path === undefined) return undefined;
  try {
    const value = JSON.parse(readFileSync(path, 'utf8')) as T;
    return isValid(value) ? value : undefined;
  } catch {
    return undefined;
  }
}

/** Writes the file, or deletes it if the value is undefined. Never throws, since a full disk must not block notifications. */
export function writeStateFile(path: string | undefined, value: object | undefined): void {
  if (path === undefined) return;
  try {
    if (value === undefined) return rmSync(path, { force: true });
    makeDataDirectoryFor(path, 0o700);
    writeFileSync(path, JSON.stringify(value), { mode: 0o600 });
  } catch {
    // A failed write is ignored. The state then lasts only until this process restarts.
  }
}
