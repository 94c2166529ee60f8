/** Notices a disk that is not mounted. Its mount point is then an empty directory on the system disk. */

import { readdir, readFile, realpath, stat, writeFile } from 'node:fs/promises';
import { dirname, join, resolve, sep } from 'node:path';
import { StoreError } from '../base/errors.ts';
import { unlessMissing } from './disk-error.ts';

/** Files in which Linux lists the configured mounts and the active mounts. */
export interface MountTables {
  readonly configured: string;
  readonly mounted: string;
}

export const MOUNT_TABLES: MountTables = { configured: '/etc/fstab', mounted: '/proc/self/mounts' };

/** An empty file that keeps a destination from looking like a mount point when its files have been moved away. */
export const DESTINATION_MARKER = '.kvorum-destination';

/**
 * Checks that a directory exists, and returns what identifies it while it stays mounted. It is never created, because
 * files would then go to the system disk whenever its own disk is not mounted.
 *
 * @throws StoreError CONFIG_INVALID
 */
export async function requireDirectory(path: string): Promise<string> {
  const found = await unlessMissing(stat(path));
  if (found?.isDirectory() === true) return `${found.dev}/${found.ino}/${found.birthtimeMs}`;
  const what = found === undefined ? 'there is no directory' : 'not a directory:';
  const advice = `Mount its disk, or create it: mkdir -m 700 ${path}`;
  throw new StoreError('CONFIG_INVALID', `${what} ${path}`, { advice });
}

/**
 * Checks that the disk of an existing directory is mounted, and marks the directory as a destination, except in a dry run.
 *
 * @param wasUsed - whether this host has stored files there before
 * @throws StoreError CONFIG_INVALID
 */
export async function requireMounted(
  path: string,
  wasUsed: () => Promise<boolean>,
  { isDryRun = false }: { readonly isDryRun?: boolean } = {},
): Promise<void> {
  const real = await realpath(path);
  const missing = await findUnmounted(real);
  if (missing !== undefined) {
    const message = `${MOUNT_TABLES.configured} lists a disk for ${missing}, which is not mounted`;
    throw new StoreError('CONFIG_INVALID', message, { advice: `Mount it: mount ${missing}` });
  }
  const marker = join(path, DESTINATION_MARKER);
  const [names, own, parent] = await Promise.all([readdir(real), stat(real), stat(dirname(real))]);
  if (names.length === 0 && own.dev === parent.dev && (await wasUsed())) {
    const message = `${path} is empty although files were stored there, so its disk is probably not mounted`;
    const advice = `Mount its disk. To use the empty directory instead: touch ${marker}`;
    throw new StoreError('CONFIG_INVALID', message, { advice });
  }
  // If the disk is full or read-only, the caller's own write reports that.
  if (!isDryRun && !names.includes(DESTINATION_MARKER))
    await writeFile(marker, '', { mode: 0o600 }).catch(() => undefined);
}

/** Returns the mount point above a path that is configured, but not mounted. */
export async function findUnmounted(
  path: string,
  tables: MountTables = MOUNT_TABLES,
): Promise<string | undefined> {
  const [configured, mounted] = await Promise.all([
    mountPointsIn(tables.configured),
    mountPointsIn(tables.mounted),
  ]);
  // Other operating systems have no such tables, so no mount is known to be missing.
  if (mounted.length === 0) return undefined;
  return configured.find(
    (mountPoint) => isWithin(resolve(path), mountPoint) && !mounted.includes(mountPoint),
  );
}

/** Returns the mount points (second column) of an fstab(5) table, skipping comments and swap. */
async function mountPointsIn(file: string): Promise<readonly string[]> {
  const text = await readFile(file, 'utf8').catch(() => '');
  return text.split('\n').flatMap((line) => {
    const [device = '', mountPoint = ''] = line.trim().split(/\s+/);
    if (device.startsWith('#') || !mountPoint.startsWith(sep)) return [];
    const plain = mountPoint.replaceAll(/\\([0-7]{3})/g, (_, code: string) =>
      String.fromCharCode(Number.parseInt(code, 8)),
    );
    return [plain.replace(/(?<=.)\/+$/, '')];
  });
}

function isWithin(path: string, directory: string): boolean {
  return directory !== sep && (path === directory || path.startsWith(`${directory}${sep}`));
}
