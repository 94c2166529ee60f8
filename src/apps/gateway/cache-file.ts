import { readFile } from 'node:fs/promises';
import { parseJsonOr } from '../../lib/base/parse-json.ts';
import { makeDataDirectoryFor } from '../../lib/files/git-ignore.ts';
import { persistFile } from '../../lib/files/persist-file.ts';

/** Reads a value that the gateway persisted on disk; undefined if the file is missing or unreadable. */
export async function readCacheFile(file: string): Promise<unknown> {
  return parseJsonOr<unknown>(await readFile(file, 'utf8').catch(() => ''), undefined);
}

/** Persists a value on disk, so that the gateway can start without the store. The file is replaced atomically. */
export async function writeCacheFile(file: string, value: unknown): Promise<void> {
  makeDataDirectoryFor(file);
  await persistFile(file, `${JSON.stringify(value)}\n`);
}
