import type { Identities } from '../../lib/age/age-stream.ts';
import { OperationError } from '../../lib/base/operation-error.ts';
import type { BackupHeader } from '../../node/backup/backup-file.ts';
import type { BackupTimes } from '../../node/backup/backup-times.ts';
import type { TrialNode } from '../../node/backup/trial-node.ts';
import { decodeStream } from './backup-encoding.ts';
import type { BackupStorage } from './storage/backup-storage.ts';

/** Size and origin of a backup that has been read completely. */
export interface CheckedBackup {
  readonly header: BackupHeader;
  readonly records: number;
  readonly bytes: number;
  readonly times: Pick<BackupTimes, 'timeMs' | 'leases' | 'timedKeys'>;
}

/** How to read backups, and where to report on it. */
export interface BackupReading {
  readonly storage: BackupStorage;
  readonly identities: Identities;
  /** Receives a message for each file that is skipped. */
  readonly notify: (message: string) => void;
  /** Receives a progress message every `PROGRESS_INTERVAL_MS`. */
  readonly onProgress: (message: string) => void;
}

/** Interval between progress reports of a long-running operation, in ms. */
export const PROGRESS_INTERVAL_MS = 5_000;

/**
 * Opens a backup file, and decrypts and decompresses it.
 *
 * @throws OperationError if the file does not exist
 */
export async function openBackupFile(
  file: string,
  { storage, identities, onProgress }: BackupReading,
): Promise<AsyncIterable<Uint8Array>> {
  const found = await storage.stat(file);
  if (found !== undefined)
    return decodeStream(withProgress(storage.read(file), file, found.bytes, onProgress), identities, file);
  if (await storage.isDirectory(file)) {
    const advice =
      'Name the file that `npx kvorum backup save` has written. A restore from a directory needs --latest, --time or --revision.';
    throw new OperationError('EISDIR', `${file} is a directory, not a backup`, advice);
  }
  const advice = 'Check the name of the backup. `npx kvorum backup save FILE` creates one.';
  throw new OperationError('ENOENT', `there is no file ${file}`, advice);
}

async function* withProgress(
  stored: AsyncIterable<Uint8Array>,
  file: string,
  size: number,
  report: (message: string) => void,
): AsyncGenerator<Uint8Array> {
  let read = 0;
  let reportedMs = performance.now();
  for await (const bytes of stored) {
    yield bytes;
    read += bytes.length;
    if (size === 0 || performance.now() - reportedMs < PROGRESS_INTERVAL_MS) continue;
    reportedMs = performance.now();
    report(`read ${Math.floor((100 * read) / size)} % of ${file}`);
  }
}

/**
 * Reads a whole backup and verifies it.
 *
 * @param trial - an in-memory node that tests the backup, by loading all its records and starting from them
 * @throws StoreError BACKUP_CORRUPT
 */
export async function checkBackup(
  input: AsyncIterable<Uint8Array>,
  trial?: Pick<TrialNode, 'add' | 'run'>,
): Promise<CheckedBackup> {
  const { readBackup } = await import('../../node/backup/backup-file.ts');
  const { BackupTimes } = await import('../../node/backup/backup-times.ts');
  const { header, records } = await readBackup(input);
  const times = new BackupTimes();
  let count = 0;
  let bytes = 0;
  for await (const part of records()) {
    count += part.length;
    for (const { key, encoded } of part) bytes += key.length + encoded.length;
    times.add(part);
    trial?.add(part);
  }
  await trial?.run(header);
  return { header, records: count, bytes, times };
}
