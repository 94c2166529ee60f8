import type { Client } from '../../src/client/client.ts';
import { ifAllowed } from '../../src/client/if-allowed.ts';
import type { DeletedRange } from '../../src/client/kv/key-types.ts';
import type { CallOptions } from '../../src/client/options.ts';
import { INTERNAL_KEY_PREFIX } from '../../src/core/machine/store/keys/kv-limits.ts';

/** A key range: either a prefix, or a start key and an exclusive end key. */
export type TextRange = { readonly prefix: string } | { readonly from: string; readonly to?: string };

/** Returns a range as the client deletes it. The client refuses an empty bound. */
export function toDeletedRange(range: TextRange): DeletedRange {
  if (('prefix' in range ? range.prefix : range.from) !== '') return range;
  return 'to' in range && range.to !== undefined ? { to: range.to } : { all: true };
}

/** Counts the internal keys; undefined if the user may not read them. */
export function countInternalKeys(client: Client, options: CallOptions): Promise<number | undefined> {
  return ifAllowed(client.kv.count({ prefix: INTERNAL_KEY_PREFIX }, options));
}
