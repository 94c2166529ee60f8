import type { PermissionCheck } from '../../framework/requests.ts';
import { SINCE } from '../../framework/since.ts';
import { LOG_RECIPIENT_PREFIX } from '../keys/kv-limits.ts';
import { KV } from '../keys/kv-types.ts';
import { AUTH } from './auth-requests.ts';

/** Requires the permissions to write one key. Every command that stores a key of the caller's choice must call it. */
export function requireWritePermission({ key }: { readonly key: string }, check: PermissionCheck): void {
  check.key(KV, 'write', key);
  if (key.startsWith(LOG_RECIPIENT_PREFIX) && check.clusterVersion >= SINCE.restartLogs)
    check.part('write', AUTH);
}
