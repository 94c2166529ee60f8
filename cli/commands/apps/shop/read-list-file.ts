import { createReadStream } from 'node:fs';
import { FILE_BYTES_MAX } from '../../../../src/apps/shop/csv/csv-limits.ts';
import { unreadableList } from '../../../../src/apps/shop/csv/list-error.ts';
import { context } from '../../../context.ts';

/** Reads a list from a file, or from standard input for `-`. Throws CommandFailure LIST_INVALID if it is too large. */
export async function readListFile(file: string): Promise<Uint8Array> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of file === '-' ? context().stdin : createReadStream(file)) {
    chunks.push(chunk as Buffer);
    length += (chunk as Buffer).length;
    if (length > FILE_BYTES_MAX) {
      const most = `${FILE_BYTES_MAX / 1024 / 1024} MiB`;
      throw unreadableList(`the list is larger than ${most}`, 'Import it in several files.');
    }
  }
  return Buffer.concat(chunks);
}
