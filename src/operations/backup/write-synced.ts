import type { FileHandle } from 'node:fs/promises';

/** Number of bytes written between two syncs. It limits unsynced data, because a node may be using the same disk. */
const UNSYNCED_BYTES_MAX: number = 8 * 1024 * 1024;

/** Returns a function that appends bytes to a large file and syncs it at regular byte intervals. */
export function writeSynced(output: FileHandle): (bytes: Uint8Array) => Promise<void> {
  let unsynced = 0;
  return async (bytes) => {
    await output.writeFile(bytes);
    unsynced += bytes.length;
    if (unsynced < UNSYNCED_BYTES_MAX) return;
    unsynced = 0;
    await output.datasync();
  };
}
