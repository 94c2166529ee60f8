import { StoreError } from '../../lib/base/errors.ts';
import { type BackupHeader, readBackup } from '../../node/backup/backup-file.ts';
import { type Identities, lacksIdentity } from './age-stream.ts';
import { decodeStream } from './backup-encoding.ts';
import { type BackupStorage, childPath } from './storage/backup-storage.ts';

/** A file that is named like a backup. */
export interface ListedBackup {
  readonly path: string;
  readonly header: Awaited<ReturnType<typeof readBackupHeader>>;
}

/** Reads the headers of all files in a directory that are named like a backup. */
export async function listBackups(
  storage: BackupStorage,
  directory: string,
  identities: Identities,
): Promise<readonly ListedBackup[]> {
  const listed: ListedBackup[] = [];
  for (const name of (await storage.list(directory)).filter((each) => /\.backup(?:\.age)?$/.test(each))) {
    const path = childPath(directory, name);
    listed.push({ path, header: await readBackupHeader(storage, path, identities) });
  }
  return listed;
}

/**
 * Reads the header of a backup file. Returns undefined if the file is not a backup, so that callers leave it alone, and
 * `encrypted` if it is encrypted and none of the identities opens it.
 */
export async function readBackupHeader(
  storage: BackupStorage,
  path: string,
  identities: Identities = [],
): Promise<BackupHeader | 'encrypted' | undefined> {
  // An empty file is no backup, and a named pipe, which counts as empty, would block the read.
  if (((await storage.stat(path))?.bytes ?? 0) === 0) return undefined;
  const file = storage.read(path);
  try {
    return (await readBackup(decodeStream(file, identities, path))).header;
  } catch (error) {
    if (lacksIdentity(error)) return 'encrypted';
    if (error instanceof StoreError) return undefined;
    throw error;
  } finally {
    await file.return();
  }
}
