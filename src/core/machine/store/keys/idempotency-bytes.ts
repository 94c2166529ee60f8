/**
 * Counts the size of the HTTP API's idempotency records, which are the keys under `IDEMPOTENCY_KEY_PREFIX` that expire.
 * The record `bytes` of the space `IDEMPOTENCY_USAGE` holds their size, and the revision from which they are counted.
 */

import type { ReadSpaces } from '../../../records/spaces.ts';
import { AppliedAt } from '../../framework/applied-at.ts';
import type { At } from '../../framework/machine.ts';
import { SINCE } from '../../framework/since.ts';
import { expiringKeyBytes, IDEMPOTENCY_KEY_PREFIX, IDEMPOTENCY_USAGE } from './kv-limits.ts';
import type { KvRecord } from './kv-types.ts';

type UsageRow = readonly [bytes: number, fromRevision: number];

const ROW = 'bytes';

/** Updates the size of the idempotency records if the key is one. A record is undefined if the key does not exist. */
export function trackIdempotencyRecord(
  at: At,
  key: string,
  before: KvRecord | undefined,
  after: KvRecord | undefined,
): void {
  if (!key.startsWith(IDEMPOTENCY_KEY_PREFIX) || at.clusterVersion < SINCE.idempotencyBudget) return;
  const records = AppliedAt.space(at, IDEMPOTENCY_USAGE);
  const [bytes, fromRevision] = records.get<UsageRow>(ROW) ?? [0, at.revision];
  // The records of earlier cluster versions expire uncounted, since one entry cannot read them all.
  const sizeOf = (record: KvRecord | undefined): number =>
    record?.life === undefined || record.modRevision < fromRevision ? 0 : expiringKeyBytes(key, record.value);
  const next = bytes - sizeOf(before) + sizeOf(after);
  if (next === bytes) return;
  if (next === 0) records.delete(ROW);
  else records.put(ROW, [next, fromRevision]);
}

/** Returns the size of the idempotency records in bytes. */
export function idempotencyBytes(spaces: ReadSpaces): number {
  return spaces.space(IDEMPOTENCY_USAGE).get<UsageRow>(ROW)?.[0] ?? 0;
}
