/** Key expiry: a key expires either at its own log time or with a lease. */

import { present } from '../../../../lib/base/assert.ts';
import { AppliedAt } from '../../framework/applied-at.ts';
import type { At } from '../../framework/machine.ts';
import { SINCE } from '../../framework/since.ts';
import { LEASE_KEY_BYTES_MAX, LEASE_KEYS_MAX } from '../keys/kv-limits.ts';
import type { KvLife, KvExpiryOptions, KvRefusal } from '../keys/kv-types.ts';
import { attachKey, detachKey, cancelKeyExpiry, getLease, scheduleKeyExpiry } from '../keys/lease-records.ts';
import { LEASES } from '../keys/lease-requests.ts';

/**
 * Returns a key's deadline or lease after a put; undefined if the key never expires.
 *
 * @param before - the key's previous deadline or lease
 */
export function expiryAfterPut(
  { ttlMs, lease, keepTtl }: KvExpiryOptions,
  before: KvLife | undefined,
  at: At,
): KvLife | undefined {
  if (lease !== undefined) return lease;
  if (ttlMs !== undefined) return at.timeMs + ttlMs;
  return keepTtl === true ? before : undefined;
}

/** Returns why a key cannot have this deadline or lease; undefined if it can. */
export function expiryRefusal(
  key: string,
  expiry: KvLife | undefined,
  before: KvLife | undefined,
  at: At,
): KvRefusal | undefined {
  if (typeof expiry !== 'string' || expiry === before) return undefined;
  const lease = getLease(AppliedAt.space(at, LEASES), expiry);
  if (lease === undefined || lease.deadlineMs <= at.timeMs) return 'lease-gone';
  const keysMax = at.clusterVersion >= SINCE.largeLeases ? LEASE_KEYS_MAX : 10_000;
  const isFull = lease.keys >= keysMax || lease.keyBytes + key.length > LEASE_KEY_BYTES_MAX;
  return isFull ? 'lease-full' : undefined;
}

/** Replaces a key's deadline or lease. */
export function changeExpiry(
  key: string,
  before: KvLife | undefined,
  expiry: KvLife | undefined,
  at: At,
): void {
  if (expiry === before) return;
  const records = AppliedAt.space(at, LEASES);
  if (typeof before === 'number') cancelKeyExpiry(records, before, key);
  else if (before !== undefined)
    detachKey(records, present(getLease(records, before), 'a lease outlives its keys'), key);
  if (typeof expiry === 'number') scheduleKeyExpiry(records, expiry, key);
  else if (expiry !== undefined)
    attachKey(records, present(getLease(records, expiry), 'the lease was checked before'), key);
}
