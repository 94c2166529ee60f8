import { join, resolve } from 'node:path';
import { StoreError } from '../../../lib/base/errors.ts';
import { OperationError } from '../../../lib/base/operation-error.ts';
import { systemCode } from '../../../lib/files/disk-error.ts';
import { isS3Address } from '../../../lib/text/s3-address.ts';
import { S3Error } from './s3-errors.ts';

/** The file system or the S3 service that holds backups. A path is that of a file, or an `s3://` address. */
export interface BackupStorage {
  /** Returns the same storage, whose requests and retries this signal aborts. */
  withSignal(signal: AbortSignal): BackupStorage;
  /** Returns all names in a directory, and none if it is missing. Some services list a new file only after a while. */
  list(directory: string, options?: { readonly skipsArchived: boolean }): Promise<readonly string[]>;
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
  /** Whether the file is in an archive storage class, from which it must be retrieved before it can be read. */
  readonly isArchived?: boolean;
}

export interface WriteOptions {
  readonly signal: AbortSignal;
  /** Receives the stored bytes, as they are read back. If it throws BACKUP_CORRUPT, the file is deleted. */
  readonly verify?: (stored: AsyncIterable<Uint8Array>) => Promise<void>;
}

/** Returns the canonical form of a directory or S3 address, under which the cluster records it. */
export function normalizeDirectory(directory: string): string {
  return isS3Address(directory)
    ? `s3://${directory.slice('s3://'.length).replace(/\/+$/, '')}`
    : resolve(directory);
}

export function childPath(directory: string, name: string): string {
  return isS3Address(directory) ? `${normalizeDirectory(directory)}/${name}` : join(directory, name);
}

/** Whether a file's contents are damaged. */
export function isDamage(error: unknown): error is StoreError {
  return error instanceof StoreError && error.code === 'BACKUP_CORRUPT';
}

/** Whether a storage has failed to read or delete a file, which says nothing about the file's contents. */
export function isAccessFailure(error: unknown): error is Error {
  if (error instanceof S3Error) return error.code !== 'NOT_FOUND';
  return error instanceof Error && 'syscall' in error;
}

/** Whether a storage has refused a request. A destination may allow writing, but not listing. */
export function isDenial(error: unknown): boolean {
  return systemCode(error) === 'S3_DENIED' || systemCode(error) === 'EACCES';
}

/**
 * Wraps a storage's error in an error with a new message. An OperationError keeps its code and advice; any other error
 * becomes DISK_FAILED.
 */
export function accessFailure(cause: Error, message: string, advice = ''): Error {
  if (cause instanceof OperationError)
    return new OperationError(cause.code, message, `${cause.advice} ${advice}`.trim());
  return new StoreError('DISK_FAILED', message, {
    cause,
    advice: `Check the file and its permissions. ${advice}`.trim(),
  });
}
