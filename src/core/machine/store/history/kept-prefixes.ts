/**
 * The rules of the kept history (see `kept-history.ts`). The space `kvorum-kept` maps each kept prefix to its limits,
 * and holds nothing else, so that its cache stays valid. No kept prefix begins with another.
 */

import type { RecordTree } from '../../../records/record-tree.ts';
import type { ReadRecords } from '../../../records/records.ts';
import { KEPT } from './mvcc-requests.ts';

/** Finds the kept prefix of a key. Every put asks, so a search allocates nothing. */
export class KeptPrefixes {
  readonly #sorted: readonly string[];

  constructor(rules: ReadRecords) {
    this.#sorted = Array.from(rules.range('', undefined), ([prefix]) => prefix);
  }

  /** Returns the kept prefix of a key; undefined if it has none. */
  prefixOf(key: string): string | undefined {
    const sorted = this.#sorted;
    for (let low = 0, high = sorted.length; low < high;) {
      const middle = (low + high) >>> 1;
      const prefix = sorted[middle] as string;
      let at = 0;
      while (at < prefix.length && at < key.length && key.charCodeAt(at) === prefix.charCodeAt(at)) at++;
      if (at === prefix.length) return prefix;
      if (at === key.length || key.charCodeAt(at) < prefix.charCodeAt(at)) high = middle;
      else low = middle + 1;
    }
    return undefined;
  }

  /** Whether the key in `bytes`, from `from` up to `to`, has a kept prefix. */
  covers(bytes: Uint8Array, from: number, to: number): boolean {
    const sorted = this.#sorted;
    for (let low = 0, high = sorted.length; low < high;) {
      const middle = (low + high) >>> 1;
      const prefix = sorted[middle] as string;
      let at = 0;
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
