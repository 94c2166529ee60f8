import { toBinary } from '../../../client/bytes.ts';
import type { KeyRange } from '../../../client/kv/key-types.ts';
import { deletedParts } from '../../../core/machine/store/keys/kv-limits.ts';
import { EtcdError } from '../calls/etcd-error.ts';

/** Keys that a message selects. */
interface Selection {
  readonly key: Uint8Array;
  readonly range_end: Uint8Array;
}

/** Returns the key range of a message; undefined if it selects a single key. */
export function rangeOf({ key, range_end: end }: Selection): KeyRange | undefined {
  if (key.length === 0) throw new EtcdError('invalid-argument', 'key is not provided');
  if (end.length === 0) return undefined;
  if (isUnbounded(end)) return { from: key };
  // A range whose end precedes its start is treated as empty, not as an error.
  return { from: key, to: Buffer.compare(end, key) < 0 ? key : end };
}

/** Whether a key is in the range of a message. */
export function isWithin(candidate: Uint8Array, { key, range_end: end }: Selection): boolean {
  return Buffer.compare(key, candidate) <= 0 && (isUnbounded(end) || Buffer.compare(candidate, end) < 0);
}

/** Returns the ranges that the deletion of a message's range covers. It spares Kvorum's own keys. */
export function deletedSelections({ key, range_end: end }: Selection): readonly Selection[] {
  return deletedParts([toBinary(key), isUnbounded(end) ? undefined : toBinary(end)]).map(
    ([from, to = '\0']) => ({
      key: Buffer.from(from, 'latin1'),
      range_end: Buffer.from(to, 'latin1'),
    }),
  );
}

/** One zero byte means no upper bound. */
function isUnbounded(end: Uint8Array): boolean {
  return end.length === 1 && end[0] === 0;
}
