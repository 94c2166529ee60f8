import type { KvQueryResult } from '../../../store/keys/kv-types.ts';

const COUNT_MAX = 1_000_000;

/** Before `SINCE.wholeCounts`, a count in a transaction stopped at a million keys. */
export function capCount(result: KvQueryResult): KvQueryResult {
  return result.kind === 'range' && result.count > COUNT_MAX
    ? { ...result, count: COUNT_MAX, more: true }
    : result;
}
