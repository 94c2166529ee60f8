import { present } from '../../lib/base/assert.ts';
import type { Index, Term } from '../../lib/base/flavor.ts';
import type { Entry, EntryKind } from './entry.ts';

const KINDS: readonly EntryKind[] = ['noop', 'command', 'configuration'];
/** Maximum size in bytes of entry data that is copied into an `EntryPack`. Larger data is cheaper to keep by reference. */
const COPIED_BYTES_MAX = 4096;

/**
 * Consecutive entries that are rarely read, stored in columnar form. If every entry were an object, the garbage
 * collector would copy and scan the whole log again and again.
 */
export class EntryPack {
  readonly #terms: readonly Term[];
  readonly #kinds: Uint8Array;
  /**
   * Running total of the data size in bytes, up to and including each entry. A plain array, because V8 would treat the
   * values of a Float64Array as doubles.
   */
  readonly #bytesTo: number[] = [];
  /** Offset in `#data` at which the data of each entry ends. */
  readonly #ends: Uint32Array;
  readonly #data: Uint8Array;
  /** Data that is too long to copy, keyed by the entry's position in the pack. */
  readonly #long = new Map<number, Uint8Array>();
  readonly first: Index;
  readonly last: Index;

  constructor(entries: readonly Entry[]) {
    const count = entries.length;
    this.first = present(entries[0], 'a pack has entries').index;
    this.last = this.first + count - 1;
    this.#terms = entries.map(({ term }) => term);
    this.#kinds = new Uint8Array(count);
    this.#ends = new Uint32Array(count);
    this.#fillColumns(entries);
    this.#data = new Uint8Array(this.#ends[count - 1] ?? 0);
    this.#copy(entries);
  }

  termAt(index: Index): Term {
    return present(this.#terms[index - this.first], 'the pack holds the entry');
  }

  /** Bytes of data of the entries from `from` to `to`, both included. */
  bytesOf(from: Index, to: Index): number {
    const position = from - this.first;
    return (this.#bytesTo[to - this.first] ?? 0) - (position === 0 ? 0 : (this.#bytesTo[position - 1] ?? 0));
  }

  entryAt(index: Index): Entry {
    const position = index - this.first;
    const kind = present(KINDS[this.#kinds[position] ?? 0], 'an entry is of some kind');
    const data =
      this.#long.get(position) ?? this.#data.subarray(this.#startOf(position), this.#ends[position]);
    return { index, term: this.termAt(index), kind, data };
  }

  /** Fills all columns except `#data`. */
  #fillColumns(entries: readonly Entry[]): void {
    let bytes = 0;
    let end = 0;
    for (let position = 0; position < entries.length; position++) {
      const { kind, data } = present(entries[position], 'a pack has no holes');
      bytes += data.length;
      if (data.length > COPIED_BYTES_MAX) this.#long.set(position, data);
      else end += data.length;
      this.#kinds[position] = KINDS.indexOf(kind);
      this.#bytesTo.push(bytes);
      this.#ends[position] = end;
    }
  }

  #copy(entries: readonly Entry[]): void {
    for (let position = 0; position < entries.length; position++) {
      const { data } = present(entries[position], 'a pack has no holes');
      if (data.length <= COPIED_BYTES_MAX) this.#data.set(data, this.#startOf(position));
    }
  }

  #startOf(position: number): number {
    return position === 0 ? 0 : (this.#ends[position - 1] ?? 0);
  }
}
