import type { Client } from '../../src/client/client.ts';
import { ifAllowed } from '../../src/client/if-allowed.ts';
import type { DeletedRange } from '../../src/client/kv/key-types.ts';
import { boundsOf } from '../../src/client/kv/read-range.ts';
import type { CallOptions } from '../../src/client/options.ts';
import { sparedPrefixes } from '../../src/core/machine/store/keys/kv-limits.ts';

/** A key range: either a prefix, or a start key and an exclusive end key. */
export type TextRange = { readonly prefix: string } | { readonly from: string; readonly to?: string };

/** Returns a range as the client deletes it. The client refuses an empty bound. */
export function toDeletedRange(range: TextRange): DeletedRange {
  if (('prefix' in range ? range.prefix : range.from) !== '') return range;
  return 'to' in range && range.to !== undefined ? { to: range.to } : { all: true };
}

/** Counts the internal keys that a deletion spares, and names their prefixes. `left` is undefined if the user may not read all. */
export async function countSparedKeys(
  client: Client,
  range: TextRange,
  options: CallOptions,
): Promise<{ readonly left: number | undefined; readonly prefixes: string }> {
  const spared = sparedPrefixes(boundsOf(range));
  const counts = await Promise.all(spared.map((prefix) => ifAllowed(client.kv.count({ prefix }, options))));
  const left = counts.includes(undefined)
    ? undefined
    : counts.reduce<number>((sum, count = 0) => sum + count, 0);
  return { left, prefixes: spared.filter((_, at) => counts[at] !== 0).join(' and ') };
}
