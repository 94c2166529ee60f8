import { createReadStream } from 'node:fs';
import { decodeStream } from '../../src/operations/backup/backup-encoding.ts';

/** Yields the contents of a backup file that is not encrypted. */
export function storedBackup(path: string): AsyncIterable<Uint8Array> {
  return decodeStream(createReadStream(path), [], path);
}
