import { statfs } from 'node:fs/promises';
import { fundamentalBlockBytes } from '../../lib/platform/files.ts';

/** Space that an unprivileged process may still use on a file system. */
export interface FreeSpace {
  readonly bytes: number;
  /** Files that can still be created; Infinity if the file system has no fixed number of inodes. */
  readonly files: number;
}

/** The result of `statfs`. Node.js reports `frsize` only in its latest versions. */
interface FileSystemStatus {
  readonly bavail: number;
  readonly bsize: number;
  readonly frsize?: number;
  readonly files: number;
  readonly ffree: number;
}

/** Up to this size in bytes, `bsize` is taken as the block size without asking. */
const USUAL_BLOCK_BYTES = 4_096;

/**
 * Returns a function that reads the free space of one file system. Blocks are counted in `frsize`; on virtiofs and other
 * FUSE mounts, `bsize` is a transfer size that may be 256 times larger (nodejs/node#62277).
 */
export function freeSpaceReader(
  status: (path: string) => Promise<FileSystemStatus> = statfs,
): (directory: string) => Promise<FreeSpace> {
  let cachedBlockBytes: Promise<number | undefined> | undefined;
  return async (directory) => {
    const { bavail, bsize, frsize, files, ffree } = await status(directory);
    if (frsize === undefined && bsize > USUAL_BLOCK_BYTES)
      cachedBlockBytes ??= fundamentalBlockBytes(directory);
    return {
      bytes: bavail * (frsize ?? (await cachedBlockBytes) ?? bsize),
      files: files > 0 ? ffree : Infinity,
    };
  };
}
