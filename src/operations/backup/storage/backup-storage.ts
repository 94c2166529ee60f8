import { join, resolve } from 'node:path';
import { isS3Address } from '../../../lib/text/s3-address.ts';

/** The file system or the S3 service that holds backups. A path is that of a file, or an `s3://` address. */
export interface BackupStorage {
  /** Returns the names in a directory, and none if it is missing. */
  list(directory: string): Promise<readonly string[]>;
  isDirectory(path: string): Promise<boolean>;
  /** Returns undefined if there is no file at this path. */
  stat(path: string): Promise<FileStatus | undefined>;
  /** Streams a file. Return the generator to release it early. */
  read(path: string, signal?: AbortSignal): AsyncGenerator<Uint8Array, void, undefined>;
  /** Reads a small file, faster than `read`. Returns undefined if it is missing. */
  readWhole(path: string): Promise<Buffer | undefined>;
  /** Stores a file durably and atomically, in a directory that is created if its parent exists. */
  write(path: string, bytes: AsyncIterable<Uint8Array>, options: WriteOptions): Promise<void>;
  /** Deletes a file, if it exists. */
  remove(path: string): Promise<void>;
  /**
   * Checks that a directory can be used as a destination.
   *
   * @param wasUsed - whether this host has stored files there before. Omit it to check only that the destination exists.
   */
  check(directory: string, wasUsed?: () => Promise<boolean>): Promise<void>;
}

export interface FileStatus {
  readonly bytes: number;
  readonly modifiedMs: number;
}

export interface WriteOptions {
  readonly signal: AbortSignal;
  /** Receives what was stored. If it throws, the file does not stay. */
  readonly verify?: (stored: AsyncIterable<Uint8Array>) => Promise<void>;
}

/** Returns the one spelling of a directory by which the cluster records it. */
export function placeOf(directory: string): string {
  return isS3Address(directory)
    ? `s3://${directory.slice('s3://'.length).replace(/\/+$/, '')}`
    : resolve(directory);
}

export function childPath(directory: string, name: string): string {
  return isS3Address(directory) ? `${placeOf(directory)}/${name}` : join(directory, name);
}
