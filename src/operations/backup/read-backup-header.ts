import { createReadStream } from 'node:fs';
import { lstat } from 'node:fs/promises';
import { StoreError } from '../../lib/base/errors.ts';
import { OperationError } from '../../lib/base/operation-error.ts';
import { type BackupHeader, readBackup } from '../../node/backup/backup-file.ts';
import { decryptStream, type Identities } from './age-stream.ts';

/**
 * Reads the header of a backup file. Returns undefined if the file is not a backup, so that callers leave it alone, and
 * `encrypted` if it is encrypted and none of the identities opens it.
 */
export async function readBackupHeader(
  path: string,
  identities: Identities = [],
): Promise<BackupHeader | 'encrypted' | undefined> {
  if (!(await lstat(path)).isFile()) return undefined;
  const file = createReadStream(path);
  try {
    return (await readBackup(decryptStream(file, identities, path))).header;
  } catch (error) {
    if (error instanceof OperationError) return 'encrypted';
    if (error instanceof StoreError) return undefined;
    throw error;
  } finally {
    file.destroy();
  }
}
