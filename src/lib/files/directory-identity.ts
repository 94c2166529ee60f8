import { realpathSync, statSync } from 'node:fs';

/** Tells a directory from its copies, which have another path and another inode. */
export interface DirectoryIdentity {
  readonly path: string;
  readonly inode: string;
}

export function identifyDirectory(directory: string): DirectoryIdentity {
  const { dev, ino } = statSync(directory, { bigint: true });
  return { path: realpathSync(directory), inode: `${dev}:${ino}` };
}

/** Whether a directory is a copy of the identified one. A move keeps the inode, and a remount keeps the path. */
export function isCopyOf(directory: string, original: DirectoryIdentity): boolean {
  const { path, inode } = identifyDirectory(directory);
  return path !== original.path && inode !== original.inode;
}
