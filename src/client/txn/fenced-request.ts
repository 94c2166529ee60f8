import { KEY_BYTES_MAX } from '../../core/machine/store/keys/kv-limits.ts';
import type { Fence } from '../../core/machine/store/keys/kv-types.ts';
import { withOwnFields } from '../calls/with-own-fields.ts';

/**
 * Returns an operation that runs `request` if all the locks are held, and otherwise has the whole transaction refused, as
 * a fenced put does. Its failure branch consists of deletions with these fences, so the cluster refuses one of them.
 *
 * @param key - a key that `request` writes, or the start of such a range
 */
export function fencedRequest(request: object, fences: readonly Fence[], key: string): object {
  const validKey = key.slice(0, KEY_BYTES_MAX) || '\0';
  return {
    kind: 'txn',
    compare: fences.map((fence) => withOwnFields({ target: 'fence' }, fence)),
    success: [request],
    failure: fences.map((fence) => ({ kind: 'delete', key: validKey, fence })),
  };
}
