import { hashOf } from '../lib/base/hash.ts';

/** The Bloom filter has 2^23 bits, so a million distinct keys cause false positives for about a tenth of all names. */
const FILTER_SHIFT = 32 - 23;

/**
 * The keys of wide objects that statements may have named, in lower case. Most such names are columns, as in `o.total`. So
 * a Bloom filter of the keys that the survey has skipped shows whether a new name needs another pass over the documents.
 */
export class NamedKeys {
  readonly #named = new Set<string>();
  #skipped: Uint8Array | undefined;

  /** Returns whether a key is named. Otherwise it notes that the survey skips it. */
  admit(key: string): boolean {
    if (this.#named.has(key)) return true;
    const bit = hashOf(key) >>> FILTER_SHIFT;
    this.#skipped ??= new Uint8Array(2 ** (32 - FILTER_SHIFT) / 8);
    this.#skipped[bit >>> 3] = (this.#skipped[bit >>> 3] ?? 0) | (1 << (bit & 7));
    return false;
  }

  /** Adds a name, and returns whether the survey may have skipped it. */
  add(name: string): boolean {
    if (this.#named.has(name)) return false;
    this.#named.add(name);
    const bit = hashOf(name) >>> FILTER_SHIFT;
    return ((this.#skipped?.[bit >>> 3] ?? 0) & (1 << (bit & 7))) !== 0;
  }
}
