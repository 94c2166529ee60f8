import { findUnmounted, MOUNT_TABLES, type MountTables } from '../../lib/files/mounted-disk.ts';
import { poll } from '../../lib/process/retry.ts';
import type { EventLog } from '../../node/event-log.ts';
import { readIdentity } from '../../node/storage/identity.ts';

const RETRY_MS = 1_000;

/**
 * If the data directory has no node identity, waits until the disk that /etc/fstab lists for it is mounted. Otherwise a
 * new, empty node would replace the node stored on that disk, and the cluster would lose one replica of all records.
 */
export async function waitForDisk(
  directory: string,
  log: EventLog,
  tables: MountTables = MOUNT_TABLES,
): Promise<void> {
  await poll({ delayMs: RETRY_MS }, async (attempt) => {
    if ((await readIdentity(directory)) !== undefined) return true;
    const missing = await findUnmounted(directory, tables);
    if (missing === undefined) return true;
    if (attempt === 1) {
      const message = `${tables.configured} lists a disk for ${missing}, which is not mounted`;
      log.warn('waiting for its disk', { message, next: `mount ${missing}` });
    }
    return undefined;
  });
}
