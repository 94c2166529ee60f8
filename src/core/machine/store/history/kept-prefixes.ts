/**
 * The rules of the kept history (see `kept-history.ts`). The space `kvorum-kept` maps each kept prefix to its limits,
 * and holds nothing else, so that its cache stays valid. No kept prefix begins with another.
 */

import type { RecordTree } from '../../../records/record-tree.ts';
import type { ReadRecords } from '../../../records/records.ts';
import { KEPT } from './mvcc-requests.ts';

/**
 * Finds the kept prefix of a key. Every put asks, so a search allocates nothing, and usually reads two bytes of the key:
 * the first selects the candidates, and the last candidate is compared from its end, since neighbours begin alike.
 */
export class KeptPrefixes {
  readonly #sorted: readonly string[];
  /** For each byte, the number of prefixes that begin with a lower one. */
  readonly #starts = new Uint16Array(257);

  constructor(rules: ReadRecords) {
    this.#sorted = Array.from(rules.range('', undefined), ([prefix]) => prefix);
    for (const [at, prefix] of this.#sorted.entries()) this.#starts.fill(at + 1, prefix.charCodeAt(0) + 1);
  }

  /** Returns the kept prefix of a key; undefined if it has none. */
  prefixOf(key: string): string | undefined {
    const first = key.charCodeAt(0);
    let low = this.#starts[first] as number;
    let high = this.#starts[first + 1] as number;
    if (low === high) return undefined;
    while (high - low > 1) {
      const middle = (low + high) >>> 1;
      if ((this.#sorted[middle] as string) <= key) low = middle;
      else high = middle;
    }
    const prefix = this.#sorted[low] as string;
    if (prefix.length > key.length) return undefined;
    for (let at = prefix.length - 1; at > 0; at--)
      if (key.charCodeAt(at) !== prefix.charCodeAt(at)) return undefined;
    return prefix;
  }

  /** Whether the key in `bytes`, from `from` up to `to`, has a kept prefix. */
  covers(bytes: Uint8Array, from: number, to: number): boolean {
    const first = bytes[from] as number;
    for (let low = this.#starts[first] as number, high = this.#starts[first + 1] as number; low < high;) {
      const middle = (low + high) >>> 1;
      const prefix = this.#sorted[middle] as string;
      let at = 1;
      while (at < prefix.length && from + at < to && bytes[from + at] === prefix.charCodeAt(at)) at++;
      if (at === prefix.length) return true;
      if (from + at === to || (bytes[from + at] as number) < prefix.charCodeAt(at)) high = middle;
      else low = middle + 1;
    }
    return false;
  }
}

/** Returns the cached kept prefixes; undefined if there are none. */
export function readKeptPrefixes(tree: RecordTree): KeptPrefixes | undefined {
  const rules = tree.space(KEPT);
  return rules.size === 0 ? undefined : ((rules.derived ??= new KeptPrefixes(rules)) as KeptPrefixes);
}

/** Like `KeptPrefixes.prefixOf`, for a single lookup in records that have no cache. */
export function findKeptPrefix(rules: ReadRecords, key: string): string | undefined {
  const [found] = rules.range('', `${key}\0`, { limit: 1, reverse: true });
  return found !== undefined && key.startsWith(found[0]) ? found[0] : undefined;
}
