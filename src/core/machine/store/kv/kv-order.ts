import { unreachable } from '../../../../lib/base/assert.ts';
import { byteOrder } from '../../../../lib/base/binary-string.ts';
import type { Steps } from '../../framework/steps.ts';
import { RANGE_BYTES_MAX } from '../keys/kv-limits.ts';
import { compareBytes, entryOf, type RangeScan } from '../keys/kv-records.ts';
import type { KvQueryResult, KvEntry, KvOrder, KvRange } from '../keys/kv-types.ts';

type SortedRange = Pick<KvRange, 'limit' | 'reverse' | 'keysOnly'> & { readonly sortBy: KvOrder };

/** Sorts entries by `sortBy` and returns the first `limit`, up to RANGE_BYTES_MAX. Memory use is about twice the result. */
export function* sorted(
  scan: RangeScan,
  { limit, reverse, keysOnly, sortBy }: SortedRange,
): Steps<KvQueryResult> {
  const compare = comparison(sortBy);
  const order = reverse ? (left: KvEntry, right: KvEntry) => compare(right, left) : compare;
  let first: readonly KvEntry[] = [];
  let others: KvEntry[] = [];
  let bytes = 0;
  let more = false;
  const merge = (): void => {
    const all = [...first, ...others].sort(order);
    first = fittingPart(all, limit);
    more ||= first.length < all.length;
    others = [];
    bytes = 0;
  };
  for (const each of scan) {
    yield;
    if (each === undefined) continue;
    const entry = entryOf(each[0], each[1], { keysOnly: keysOnly && sortBy !== 'value' });
    others.push(entry);
    bytes += entry.key.length + entry.value.length;
    if (others.length >= limit || bytes > RANGE_BYTES_MAX) merge();
  }
  merge();
  const entries = keysOnly ? first.map((entry) => entryOf(entry.key, entry, { keysOnly })) : first;
  return { kind: 'range', entries, count: entries.length, more };
}

function fittingPart(entries: readonly KvEntry[], limit: number): readonly KvEntry[] {
  let bytes = 0;
  const end = entries.findIndex(({ key, value }, at) => {
    bytes += key.length + value.length;
    return at === limit || (at > 0 && bytes > RANGE_BYTES_MAX);
  });
  return end < 0 ? entries : entries.slice(0, end);
}

function comparison(sortBy: KvOrder): (left: KvEntry, right: KvEntry) => number {
  switch (sortBy) {
    case 'version':
    case 'createRevision':
    case 'modRevision':
      return (left, right) => left[sortBy] - right[sortBy] || byteOrder(left.key, right.key);
    case 'value':
      return (left, right) => compareBytes(left.value, right.value) || byteOrder(left.key, right.key);
    default:
      return unreachable(sortBy);
  }
}
