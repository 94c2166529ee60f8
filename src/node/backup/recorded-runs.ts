import { type BackupRun, BACKUPS } from '../../core/machine/features/backup/backup-requests.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { msgpackCodec } from '../../lib/codec/msgpack-codec.ts';
import { readBackup } from './backup-file.ts';

/** Key range of the backup runs, with an exclusive end: see `backup-records.ts`. */
const FROM = `${BACKUPS}/r`;
const TO = `${BACKUPS}/s`;

/** Returns the successful backup runs that are recorded inside this backup file. A corrupt file yields none. */
export async function recordedRuns(file: AsyncIterable<Uint8Array>): Promise<readonly BackupRun[]> {
  const runs: BackupRun[] = [];
  try {
    const { records } = await readBackup(file);
    for await (const part of records()) {
      const found = part.filter(({ key }) => key >= FROM && key < TO);
      runs.push(...found.map(({ encoded }) => msgpackCodec.decode(encoded) as BackupRun));
      if ((part.at(-1)?.key ?? '') >= TO) break;
    }
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
  }
  return runs.filter(({ fault }) => fault === undefined);
}
