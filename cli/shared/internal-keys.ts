import type { Client } from '../../src/client/client.ts';
import { ifAllowed } from '../../src/client/if-allowed.ts';
import type { CallOptions } from '../../src/client/options.ts';
import { INTERNAL_KEY_PREFIX } from '../../src/core/machine/store/keys/kv-limits.ts';

/** The first key after all keys with the internal prefix. */
const INTERNAL_KEYS_END = 'kvorum0';

/** A key range: either a prefix, or a start key and an exclusive end key. */
export type TextRange = { readonly prefix: string } | { readonly from: string; readonly to?: string };

/** Whether a range would include internal keys implicitly, that is, without starting at the internal key prefix. */
export function touchesInternalKeys(range: TextRange): boolean {
  return withoutInternalKeys(range)[0] !== range;
}

/** Returns the parts of a range outside the internal keys. A range that starts with `kvorum/` is returned unchanged. */
export function withoutInternalKeys(range: TextRange): readonly TextRange[] {
  const { from, to } = 'prefix' in range ? boundsOf(range.prefix) : range;
  if (from >= INTERNAL_KEY_PREFIX || (to !== undefined && to <= INTERNAL_KEY_PREFIX)) return [range];
  const before = { from, to: INTERNAL_KEY_PREFIX };
  if (to !== undefined && to <= INTERNAL_KEYS_END) return [before];
  return [before, { from: INTERNAL_KEYS_END, ...(to !== undefined && { to }) }];
}

/** Returns the parts of a range that a deletion covers. The client refuses an empty bound, so the first key is omitted. */
export function deletedParts(range: TextRange): readonly (TextRange | { readonly to: string })[] {
  return withoutInternalKeys(range).map((part) =>
    'from' in part && part.from === '' && part.to !== undefined ? { to: part.to } : part,
  );
}

/** Counts the internal keys; undefined if the user may not read them. */
export function countInternalKeys(client: Client, options: CallOptions): Promise<number | undefined> {
  return ifAllowed(client.kv.count({ prefix: INTERNAL_KEY_PREFIX }, options));
}

/**
 * Converts a prefix to a key range. The end is exact only for an ASCII prefix. That suffices, because the range of any
 * other prefix lies entirely above or below `kvorum/`.
 */
function boundsOf(prefix: string): { readonly from: string; readonly to?: string } {
  const last = prefix.length - 1;
  if (last < 0) return { from: '' };
  return { from: prefix, to: `${prefix.slice(0, last)}${String.fromCharCode(prefix.charCodeAt(last) + 1)}` };
}
