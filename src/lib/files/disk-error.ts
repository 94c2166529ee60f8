import { statfsSync } from 'node:fs';
import { access } from 'node:fs/promises';
import { dirname } from 'node:path';
import { StoreError } from '../base/errors.ts';
import { isObject } from '../base/is-object.ts';
import { tryOr } from '../base/try-or.ts';

const CAUSES_MAX = 5;
const QUOTA_CODES: ReadonlySet<string> = new Set(['EDQUOT']);
const FULL_CODES: ReadonlySet<string> = new Set(['ENOSPC', ...QUOTA_CODES]);
const READ_ONLY_CODES: ReadonlySet<string> = new Set(['EROFS']);
const DENIED_CODES: ReadonlySet<string> = new Set(['EACCES', 'EPERM']);

/** Advice for the user, by kind of error. The system's message names the file. */
const ADVICE = {
  denied: 'Give the user who runs this command access to the file or directory that the message names.',
  readOnly:
    'The file system is read-only, possibly because the disk failed. Check the disk, then remount it read-write.',
  quota: 'The quota of this user is used up: raise it, or remove files of this user.',
  inodes: 'The disk has space, but no inodes are left for new files: remove files, such as many small ones.',
} as const;

/** Returns advice for a system error, if its cause is known. */
export function diskAdvice(error: unknown): string | undefined {
  if (isDenied(error)) return ADVICE.denied;
  if (isCausedBy(error, READ_ONLY_CODES, /read-only file system/i)) return ADVICE.readOnly;
  if (isCausedBy(error, QUOTA_CODES, /quota exceeded/i)) return ADVICE.quota;
  return isDiskFull(error) && causes(error).some(lacksInodes) ? ADVICE.inodes : undefined;
}

/** Matches the path in a LevelDB message, such as `IO error: /data/state/000005.ldb: No space left on device`. */
const LEVEL_PATH = /^IO error: (.+?): /;

/**
 * Whether the file named in an error is on a file system that has run out of inodes. False if the file system has no
 * fixed number of inodes.
 */
function lacksInodes(error: Error): boolean {
  const path = 'path' in error ? String(error.path) : LEVEL_PATH.exec(error.message)?.[1];
  if (path === undefined) return false;
  const inodes = tryOr(() => statfsSync(dirname(path)), undefined);
  return inodes !== undefined && inodes.files > 0 && inodes.ffree === 0;
}

/** Returns the code that the system or a library has set on an error, or undefined. */
export function systemCode(error: unknown): string | undefined {
  return isObject(error) && typeof error['code'] === 'string' ? error['code'] : undefined;
}

/** Whether the disk is full, or this user's quota is exceeded. LevelDB reports that only in its message. */
export function isDiskFull(error: unknown): boolean {
  return isCausedBy(error, FULL_CODES, /no space left|quota exceeded|not enough space on the disk/i);
}

/** Whether the error is a denied permission for a file or directory. LevelDB reports that only in its message. */
export function isDenied(error: unknown): boolean {
  return isCausedBy(error, DENIED_CODES, /permission denied|operation not permitted|: access is denied/i);
}

/** Whether the error or one of its causes has one of these codes, or a message that matches the pattern. */
export function isCausedBy(error: unknown, codes: ReadonlySet<string>, message: RegExp): boolean {
  return causes(error).some((cause) => codes.has(systemCode(cause) ?? '') || message.test(cause.message));
}

/** Returns the error and its chain of causes. */
export function causes(error: unknown): readonly Error[] {
  const found: Error[] = [];
  for (let at = error; at instanceof Error && found.length < CAUSES_MAX; at = at.cause) found.push(at);
  return found;
}

/**
 * Wraps an error as DISK_FULL or DISK_FAILED, naming the failed operation. The operation may have partly completed, so
 * its outcome is `unknown`. The advice says what is known about the cause. A StoreError is returned unchanged.
 */
export function diskError(error: unknown, doing: string): StoreError {
  if (error instanceof StoreError) return error;
  // LevelDB's own error gives no reason. The last cause in the chain is the system's error, which names the file.
  const reason = causes(error).at(-1)?.message ?? String(error);
  const code = isDiskFull(error) ? 'DISK_FULL' : 'DISK_FAILED';
  const advice = diskAdvice(error);
  return new StoreError(code, `${doing}: ${reason}`, { cause: error, outcome: 'unknown', advice });
}

/** Whether a file or directory exists. Throws if that cannot be known, as without permission. */
export async function exists(path: string): Promise<boolean> {
  return (await unlessMissing(access(path).then(() => true))) ?? false;
}

/** Awaits a file operation. Returns undefined if the file or directory does not exist. */
export function unlessMissing<T>(operation: Promise<T>): Promise<T | undefined> {
  return operation.catch((error: unknown) => {
    if (systemCode(error) === 'ENOENT') return undefined;
    throw error;
  });
}
