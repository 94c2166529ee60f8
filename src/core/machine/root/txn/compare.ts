import { unreachable } from '../../../../lib/base/assert.ts';
import type { CountedRecords } from '../../../records/records.ts';
import { everyInSteps, type Steps } from '../../framework/steps.ts';
import { countParts, coveredParts, readParts } from '../../store/keys/gateway-secrets.ts';
import type { KeyBounds } from '../../store/keys/kv-limits.ts';
import { compareBytes, getKv, rangeKv } from '../../store/keys/kv-records.ts';
import type { KvRecord } from '../../store/keys/kv-types.ts';
import type { Comparator, KeyComparison } from './txn-requests.ts';

/** Lease id of a key that is not attached to a lease. */
export const NO_LEASE = '\0\0\0\0\0\0\0\0';

/**
 * Whether a comparison is true.
 *
 * @param records - the records of `kv`
 * @param onKey - called for each key of a range
 */
export function evaluateComparison(
  comparison: KeyComparison,
  records: CountedRecords,
  onKey: () => void,
  { includesSecrets }: { readonly includesSecrets: boolean },
): boolean | Steps<boolean> {
  if ('key' in comparison) return meets(comparison, getKv(records, comparison.key));
  const { from, to, target, is, than } = comparison;
  const parts: readonly KeyBounds[] = includesSecrets ? [[from, to]] : coveredParts([from, to]);
  const count = countParts(records, parts);
  if (target === 'count') return isOrdered(is, count - than);
  if (count === 0) return meets(comparison, undefined);
  const entries = readParts(parts, (first, end) => rangeKv(records, first, end, {}));
  return everyInSteps(entries, ([, record]) => {
    onKey();
    return meets(comparison, record);
  });
}

function meets(comparison: KeyComparison, record: KvRecord | undefined): boolean {
  const { is } = comparison;
  switch (comparison.target) {
    case 'value':
      return record !== undefined && isOrdered(is, compareBytes(record.value, comparison.than));
    case 'version':
    case 'createRevision':
    case 'modRevision':
      return isOrdered(is, (record?.[comparison.target] ?? 0) - comparison.than);
    case 'lease': {
      const lease = typeof record?.life === 'string' ? record.life : NO_LEASE;
      return isOrdered(is, orderOfIds(lease, comparison.than));
    }
    case 'count':
      return isOrdered(is, (record === undefined ? 0 : 1) - comparison.than);
    default:
      return unreachable(comparison);
  }
}

/**
 * Whether `left <is> right` is true, given the result of comparing the two sides.
 *
 * @param order - negative if left < right, 0 if both are equal, positive if left > right
 */
function isOrdered(is: Comparator, order: number): boolean {
  switch (is) {
    case '=':
      return order === 0;
    case '!=':
      return order !== 0;
    case '<':
      return order < 0;
    case '>':
      return order > 0;
    default:
      return unreachable(is);
  }
}

/** Compares lease ids as signed integers: ids with the high bit set come first. */
function orderOfIds(left: string, right: string): number {
  if (left === right) return 0;
  const isLeftNegative = left.charCodeAt(0) > 0x7f;
  if (isLeftNegative !== right.charCodeAt(0) > 0x7f) return isLeftNegative ? -1 : 1;
  return left < right ? -1 : 1;
}
