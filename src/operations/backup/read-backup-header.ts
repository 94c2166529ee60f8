import { type Identities, lacksIdentity } from '../../lib/age/age-stream.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { systemCode } from '../../lib/files/disk-error.ts';
import { type BackupHeader, readBackup } from '../../node/backup/backup-file.ts';
import { decodeStream } from './backup-encoding.ts';
import { type BackupStorage, childPath, type FileStatus, isAccessFailure } from './storage/backup-storage.ts';

/** A file that is named like a backup. */
export interface ListedBackup {
  readonly path: string;
  readonly bytes: number;
  /** Undefined if the storage does not say. */
  readonly modifiedMs: number | undefined;
  /**
   * Undefined if the file is not a backup, so that callers leave it alone; `encrypted` if none of the identities opens
   * it; or the error by which the storage has refused or failed to read it.
   */
  readonly header: BackupHeader | 'encrypted' | Error | undefined;
}

/** Number of headers that are read concurrently, so that an outage is not waited out for each one. */
const READS_AT_ONCE = 16;

export function isReadable(header: ListedBackup['header']): header is BackupHeader {
  return typeof header === 'object' && !(header instanceof Error);
}

/** Reads the headers of all files in a directory that are named like a backup. */
export async function listBackups(
  storage: BackupStorage,
  directory: string,
  identities: Identities,
): Promise<readonly ListedBackup[]> {
  const listed: ListedBackup[] = [];
  const names = (await storage.list(directory)).filter((each) => /\.backup(?:\.age)?$/.test(each));
  for (let at = 0; at < names.length; at += READS_AT_ONCE) {
    const paths = names.slice(at, at + READS_AT_ONCE).map((name) => childPath(directory, name));
    listed.push(...(await Promise.all(paths.map((path) => describeBackup(storage, path, identities)))));
  }
  const unread = listed.filter(({ header }) => header === undefined || header instanceof Error);
  if (unread.length === 0) return listed;
  // A file that was pruned meanwhile has a successor, which the first listing may lack.
  const present = new Set((await storage.list(directory)).map((name) => childPath(directory, name)));
  return unread.every(({ path }) => present.has(path)) ? listed : listBackups(storage, directory, identities);
}

/** Reads the size and the header of a backup file. */
export async function describeBackup(
  storage: BackupStorage,
  path: string,
  identities: Identities = [],
): Promise<ListedBackup> {
  let status: FileStatus | undefined;
  let header: ListedBackup['header'];
  try {
    status = await storage.stat(path);
    // An empty file is no backup, and a named pipe, which counts as empty, would block the read.
    if (status !== undefined && status.bytes > 0) header = await readHeader(storage, path, identities);
  } catch (error) {
    // Pruning may have deleted the file meanwhile.
    if (isAccessFailure(error)) header = error;
    else if (systemCode(error) !== 'NOT_FOUND') throw error;
  }
  return { path, bytes: status?.bytes ?? 0, modifiedMs: status?.modifiedMs, header };
}

async function readHeader(
  storage: BackupStorage,
  path: string,
  identities: Identities,
): Promise<ListedBackup['header']> {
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
