import { realpathSync, statSync } from 'node:fs';

/** Tells a directory from its copies. */
export interface DirectoryIdentity {
  readonly path: string;
  readonly device: string;
  readonly inode: string;
}

export function identifyDirectory(directory: string): DirectoryIdentity {
  const { dev, ino } = statSync(directory, { bigint: true });
  return { path: realpathSync(directory), device: String(dev), inode: String(ino) };
}

/** Whether a directory is a copy of the identified one. A move changes only the path, and a remount only the device. */
export function isCopyOf(directory: string, original: DirectoryIdentity): boolean {
  const { path, device, inode } = identifyDirectory(directory);
  return inode !== original.inode || (path !== original.path && device !== original.device);
}
