import { TTL_MAX_MS } from '../../core/machine/store/keys/kv-limits.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { describeType } from '../../lib/base/require-argument.ts';

/**
 * Converts a TTL to the form of a write, where 0 stands for none.
 *
 * @throws StoreError BAD_REQUEST
 */
export function ttlOf(ttlMs: number | undefined): number | undefined {
  if (ttlMs === undefined) return undefined;
  if (ttlMs === Infinity) return 0;
  if (typeof ttlMs === 'number' && ttlMs > 0 && ttlMs <= TTL_MAX_MS) return Math.ceil(ttlMs);
  throw new StoreError(
    'BAD_REQUEST',
    `ttlMs must be a positive number, or Infinity for no expiry, not ${typeof ttlMs === 'number' ? ttlMs : describeType(ttlMs)}`,
  );
}
