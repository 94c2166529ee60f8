/** Lists of the HTTP API hide its idempotency records, so the explanation of a full store names them. */

import { IDEMPOTENCY_KEY_PREFIX } from '../../machine/store/keys/kv-limits.ts';
import type { RecordTree } from '../../records/record-tree.ts';
import { prefixEnd } from '../../records/records.ts';

/** Counts the records, in a time that does not depend on their number. */
export function countIdempotencyRecords(tree: RecordTree): number {
  return tree.space('kv').count(IDEMPOTENCY_KEY_PREFIX, prefixEnd(IDEMPOTENCY_KEY_PREFIX));
}

/** Returns the sentence to append to such an explanation; empty if there are no records. */
export function describeIdempotencyRecords(count: number): string {
  return count > 0
    ? `. The store has ${count} idempotency records below ${IDEMPOTENCY_KEY_PREFIX}, whose time \`npx kvorum api --idempotency-ttl\` sets`
    : '';
}
