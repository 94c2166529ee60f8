import { readFile } from 'node:fs/promises';
import { resolve, sep } from 'node:path';
import { poll } from '../../lib/process/retry.ts';
import type { EventLog } from '../../node/event-log.ts';
import { readIdentity } from '../../node/storage/identity.ts';

/** Files in which Linux lists the configured mounts and the active mounts. */
const MOUNT_TABLES = { wanted: '/etc/fstab', mounted: '/proc/self/mounts' } as const;
const RETRY_MS = 1_000;

/**
 * If the data directory has no node identity, waits until the disk that /etc/fstab lists for it is mounted. Otherwise a
 * new, empty node would replace the node stored on that disk, and the cluster would lose one replica of all records.
 */
export async function waitForDisk(
  directory: string,
  log: EventLog,
  tables: { readonly wanted: string; readonly mounted: string } = MOUNT_TABLES,
): Promise<void> {
  await poll({ delayMs: RETRY_MS }, async (attempt) => {
    if ((await readIdentity(directory)) !== undefined) return true;
    const [wanted, mounted] = await Promise.all([
      mountPointsIn(tables.wanted),
      mountPointsIn(tables.mounted),
    ]);
    const path = resolve(directory);
    const missing = wanted.find((place) => isWithin(path, place) && !mounted.includes(place));
    // Other operating systems have no such tables, so no mount is known to be missing.
    if (missing === undefined || mounted.length === 0) return true;
    if (attempt === 1) {
      const message = `${tables.wanted} lists a disk for ${missing}, which is not mounted`;
      log.warn('waiting for its disk', { message, next: `mount ${missing}` });
    }
    return undefined;
  });
}

/** Returns the mount points (second column) of an fstab(5) table, skipping comments and swap. */
async function mountPointsIn(file: string): Promise<readonly string[]> {
  const text = await readFile(file, 'utf8').catch(() => '');
  return text.split('\n').flatMap((line) => {
    const [device = '', place = ''] = line.trim().split(/\s+/);
    if (device.startsWith('#') || !place.startsWith(sep)) return [];
    const plain = place.replaceAll(/\\([0-7]{3})/g, (_, code: string) =>
      String.fromCharCode(Number.parseInt(code, 8)),
    );
    return [plain.replace(/(?<=.)\/+$/, '')];
  });
}

function isWithin(path: string, folder: string): boolean {
  return folder !== sep && (path === folder || path.startsWith(`${folder}${sep}`));
}
