import { existsSync, realpathSync } from 'node:fs';
import { dirname, resolve, toNamespacedPath } from 'node:path';
import { StoreError } from '../base/errors.ts';

const SHARE_PREFIX = '\\\\?\\UNC\\';

/**
 * Refuses a feature that needs a POSIX system. Call it before anything starts.
 *
 * @throws StoreError CONFIG_INVALID
 */
export function requirePosix(feature: string): void {
  if (process.platform !== 'win32') return;
  throw new StoreError('CONFIG_INVALID', `${feature} is not supported on Windows: use WSL 2`, { advice: '' });
}

/**
 * Refuses a data directory on a network share or mapped drive of Windows, which cannot be synced. It need not exist yet.
 *
 * @throws StoreError CONFIG_INVALID
 */
export function refuseNetworkShare(directory: string): void {
  if (process.platform !== 'win32') return;
  const path = resolve(directory);
  if (isShare(path) || isShare(realAncestorOf(path))) requirePosix(`data on a network share (${path})`);
}

function isShare(path: string): boolean {
  return toNamespacedPath(path).startsWith(SHARE_PREFIX);
}

function realAncestorOf(path: string): string {
  if (existsSync(path)) return realpathSync.native(path);
  return path === dirname(path) ? path : realAncestorOf(dirname(path));
}
