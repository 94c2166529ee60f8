import { present } from '../../../../lib/base/assert.ts';
import { fromOrderedKey, orderedKey } from '../../../../lib/base/binary-string.ts';
import type { ReadRecords, Records } from '../../../records/records.ts';
import { sizeOf } from '../../../records/size-of.ts';
import { REMOVAL_INTERVAL_MS } from './shop-limits.ts';

interface Item<T> {
  /** Log time at which the item was added. */
  readonly timeMs: number;
  readonly bytes: number;
  readonly value: T;
}

interface Count {
  /** Size of all items. */
  readonly bytes: number;
  /** Number of the last item that was removed; 0 if there is none. */
  readonly removed: number;
}

/** An item of an `ExpiringList`: its sequence number and its value. */
export type Numbered<T> = readonly [number: number, value: T];

/**
 * Numbered records with a retention period and a size limit. The oldest are evicted first. `<name>/<number>` stores an
 * item, and `n/<name>` the total size.
 */
export class ExpiringList<T> {
  readonly #name: string;
  readonly #retentionMs: number;
  readonly #bytesMax: number;

  constructor(name: string, limits: { readonly retentionMs: number; readonly bytesMax: number }) {
    this.#name = name;
    this.#retentionMs = limits.retentionMs;
    this.#bytesMax = limits.bytesMax;
  }

  /** Adds an item, whose number must be higher than all existing ones. Returns the items evicted from a full list. */
  add(records: Records, number: number, value: T, timeMs: number): readonly T[] {
    const bytes = sizeOf(value);
    const count = this.#count(records);
    records.put(this.#key(number), { timeMs, bytes, value } satisfies Item<T>);
    this.#write(records, { ...count, bytes: count.bytes + bytes });
    const removed: T[] = [];
    while (this.#count(records).bytes > this.#bytesMax) {
      removed.push(present(this.#removeOldest(records, Infinity), 'a list with bytes has items'));
    }
    return removed;
  }

  /** Removes the oldest item if it has expired, and returns its value. */
  takeExpired(records: Records, timeMs: number): T | undefined {
    return this.#removeOldest(records, timeMs);
  }

  /** Log time at which the oldest item is to be removed; undefined if there is none. */
  dueMs(records: ReadRecords): number | undefined {
    const [oldest] = records.range<Item<T>>(`${this.#name}/`, `${this.#name}0`, { limit: 1 });
    return oldest === undefined ? undefined : this.#expiryMs(oldest[1]);
  }

  /** Reads an item; undefined if it was removed. */
  get(records: ReadRecords, number: number): T | undefined {
    return records.get<Item<T>>(this.#key(number))?.value;
  }

  /** Yields the items with numbers above `after`. */
  *after(records: ReadRecords, after: number): Generator<Numbered<T>> {
    const from = this.#key(after + 1);
    for (const [key, { value }] of records.range<Item<T>>(from, `${this.#name}0`))
      yield [fromOrderedKey(key.slice(this.#name.length + 1)), value];
  }

  /** Number of the last item that was removed; 0 if there is none. */
  removed(records: ReadRecords): number {
    return this.#count(records).removed;
  }

  /** Treats all item numbers up to `removed` as already removed, without deleting any records. */
  beginAfter(records: Records, removed: number): void {
    this.#write(records, { ...this.#count(records), removed });
  }

  #removeOldest(records: Records, timeMs: number): T | undefined {
    const [oldest] = records.range<Item<T>>(`${this.#name}/`, `${this.#name}0`, { limit: 1 });
    if (oldest === undefined) return undefined;
    const [key, item] = oldest;
    if (this.#expiryMs(item) > timeMs) return undefined;
    records.delete(key);
    const removed = fromOrderedKey(key.slice(this.#name.length + 1));
    this.#write(records, { bytes: this.#count(records).bytes - item.bytes, removed });
    return item.value;
  }

  /** Returns the expiry time of an item, rounded up so that many items expire in one batch. */
  #expiryMs({ timeMs }: Item<T>): number {
    return Math.ceil((timeMs + this.#retentionMs) / REMOVAL_INTERVAL_MS) * REMOVAL_INTERVAL_MS;
  }

  #key(number: number): string {
    return `${this.#name}/${orderedKey(number)}`;
  }

  #count(records: ReadRecords): Count {
    return records.get<Count>(`n/${this.#name}`) ?? { bytes: 0, removed: 0 };
  }

  #write(records: Records, count: Count): void {
    records.put(`n/${this.#name}`, count);
  }
}
