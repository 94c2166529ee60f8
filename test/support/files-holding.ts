import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { systemCode } from '../../src/lib/files/disk-error.ts';
import { decompressStart } from '../../src/operations/backup/backup-encoding.ts';

/**
 * Returns a text to search for, such as `q1q2…q9`. LevelDB's compression replaces only four or more bytes that occurred
 * before. No other data shares four bytes with a mark, so its first occurrence in each block is stored as it is.
 */
export function markOf(letter: 'j' | 'q' | 'v' | 'w' | 'z'): string {
  return Array.from({ length: 9 }, (_, at) => `${letter}${at + 1}`).join('');
}

/** Searches all files below a directory for these bytes, also compressed backups, and returns the relative paths of those that hold any. */
export function filesHolding(directory: string, marks: readonly string[]): readonly string[] {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((name) => {
    try {
      const stored = readFileSync(join(directory, name));
      const bytes = /\.(backup|log)$/.test(name) ? Buffer.from(decompressStart(stored)) : stored;
      return marks.some((mark) => bytes.includes(mark));
    } catch (error) {
      // A running node may remove a file meanwhile.
      if (systemCode(error) === 'EISDIR' || systemCode(error) === 'ENOENT') return false;
      throw error;
    }
  });
}
