import { constants, createReadStream } from 'node:fs';
import { access, stat } from 'node:fs/promises';
import { systemCode } from '../../../src/lib/files/disk-error.ts';
import type { BackupHeader } from '../../../src/node/backup/backup-file.ts';
import type { BackupTimes } from '../../../src/node/backup/backup-times.ts';
import type { TrialNode } from '../../../src/node/backup/trial-node.ts';
import { context } from '../../context.ts';
import { EXIT } from '../../output/exit-status.ts';
import { badUsage, CommandFailure } from '../../output/failure.ts';
import { formatTimestamp } from '../../output/format-timestamp.ts';
import { note, printJson } from '../../output/output.ts';
import { decryptStream, type Identities } from './encryption/age-stream.ts';

/** Size and origin of a backup that has been read completely. */
export interface CheckedBackup {
  readonly header: BackupHeader;
  readonly records: number;
  readonly bytes: number;
  readonly times: Pick<BackupTimes, 'timeMs' | 'leases' | 'timedKeys'>;
}

/** Interval between progress lines of a long-running command, in ms. */
export const PROGRESS_INTERVAL_MS = 5_000;

/**
 * Opens a backup: a file, or standard input for `-`. Decrypts it if it is encrypted, and prints progress to stderr
 * while a large file is read.
 *
 * @throws CommandFailure if the file does not exist
 */
export async function openBackupInput(
  file: string,
  { json, identities }: { readonly json: boolean; readonly identities: Identities },
): Promise<AsyncIterable<Uint8Array>> {
  if (file !== '-')
    return decryptStream(readWithProgress(file, await sizeOfFile(file), json), identities, file);
  if (context().stdin.isTTY) throw badUsage('a backup is binary: name a file, or pipe one in');
  return decryptStream(context().stdin, identities, 'standard input');
}

async function sizeOfFile(file: string): Promise<number> {
  const found = await stat(file).catch((error: unknown) => {
    if (systemCode(error) !== 'ENOENT') throw error;
    const advice = 'Check the name of the backup. `npx kvorum backup save FILE` creates one.';
    throw new CommandFailure('ENOENT', EXIT.badUsage, `there is no file ${file}`, advice);
  });
  if (found.isDirectory()) {
    const advice =
      'Name the file that `npx kvorum backup save` has written. A restore from a directory needs --latest, --time or --revision.';
    throw new CommandFailure('EISDIR', EXIT.badUsage, `${file} is a directory, not a backup`, advice);
  }
  await access(file, constants.R_OK);
  return found.size;
}

async function* readWithProgress(file: string, size: number, json: boolean): AsyncGenerator<Uint8Array> {
  let read = 0;
  let reportedMs = performance.now();
  for await (const bytes of createReadStream(file) as AsyncIterable<Uint8Array>) {
    yield bytes;
    read += bytes.length;
    if (json || size === 0 || performance.now() - reportedMs < PROGRESS_INTERVAL_MS) continue;
    reportedMs = performance.now();
    note(`read ${Math.floor((100 * read) / size)} % of ${file}`);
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
  const { readBackup } = await import('../../../src/node/backup/backup-file.ts');
  const { BackupTimes } = await import('../../../src/node/backup/backup-times.ts');
  const { header, records } = await readBackup(input);
  const times = new BackupTimes();
  let [count, bytes] = [0, 0];
  for await (const part of records()) {
    count += part.length;
    for (const { key, encoded } of part) bytes += key.length + encoded.length;
    times.add(part);
    trial?.add(part);
  }
  await trial?.run(header);
  return { header, records: count, bytes, times };
}

/** Prints a summary of a valid backup: as JSON on stdout, or as text on stderr. */
export function printBackupSummary(
  what: string,
  { header, records, bytes, times }: CheckedBackup,
  json: boolean,
): void {
  const { clusterId, revision, takenMs } = header;
  const taken = new Date(takenMs).toISOString();
  const { leases, timedKeys } = times;
  if (json) return printJson({ clusterId, revision, taken, records, bytes, leases, timedKeys });
  note(`${what}: revision ${revision} of cluster ${clusterId}, taken at ${formatTimestamp(takenMs)}`);
  note(`${records} records with ${bytes} bytes`);
  if (leases + timedKeys > 0)
    note(`${leases} leases and ${timedKeys} keys with a TTL: after a restore, they keep their remaining TTL`);
}
