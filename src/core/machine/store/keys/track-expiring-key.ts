import type { At } from '../../framework/machine.ts';
import { trackIdempotencyRecord } from './idempotency-bytes.ts';
import { trackJobResult } from './job-results.ts';
import type { KvRecord } from './kv-types.ts';

/** Counts the change of a key that expires towards the budget that it belongs to. A record is undefined if the key does not exist. */
export function trackExpiringKey(
  at: At,
  key: string,
  before: KvRecord | undefined,
  after: KvRecord | undefined,
): void {
  trackJobResult(at, key, before, after);
  trackIdempotencyRecord(at, key, before, after);
}
