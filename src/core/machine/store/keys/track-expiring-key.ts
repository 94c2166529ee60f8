import type { At } from '../../framework/machine.ts';
import { trackIdempotencyRecord } from './idempotency-bytes.ts';
import { trackJobResult } from './job-results.ts';
import { INTERNAL_KEY_PREFIX } from './kv-limits.ts';
import type { KvRecord } from './kv-types.ts';

/** Whether a key may count towards a budget while it expires. */
export function mayHaveBudget(key: string): boolean {
  return key.startsWith(INTERNAL_KEY_PREFIX);
}

/** Counts the change of a key that expires towards the budget that it belongs to. A record is undefined if the key does not exist. */
export function trackExpiringKey(
  at: At,
  key: string,
  before: KvRecord | undefined,
  after: KvRecord | undefined,
): void {
  if (!mayHaveBudget(key)) return;
  trackJobResult(at, key, before, after);
  trackIdempotencyRecord(at, key, before, after);
}
