import { assert } from '../../lib/base/assert.ts';
import { powerOfTwo } from '../../lib/base/buffer-pool.ts';
import type { ByteRange } from '../../lib/base/byte-range.ts';
import { hashOf, hashOfBytes } from '../../lib/base/hash.ts';
import type { IntList } from '../../lib/base/int-list.ts';
import type { KeyNumbers } from './key-numbers.ts';
import { type Handle, NOWHERE, PREFETCH_SINK } from './record-arena.ts';
import type { RecordChunks } from './record-chunks.ts';

/** Flags of a row, one bit each: */

/** The row changed since the last `RecordTree.takeChanges`. */
export const CHANGED = 1;
/** The row is waiting to be inserted into the sorted index. */
export const IN_BACKLOG = 2;
/** The row is in the sorted index. */
export const IN_ORDER = 4;
/** The row's value is packed, and also cached in decoded form. */
export const OPEN = 8;
/** Reference bit for cache eviction: the row's value was read since `OpenRows` last considered evicting it. */
export const RECENTLY_READ = 16;
/** The row changed while open views may still read it, so it must not be freed until they are closed. */
export const VIEWED = 32;

/** Number of a row in the table. */
export type Row = number;

export const NO_ROW: Row = -1;

const FIRST_ROWS = 16;
const SLOT_WORDS = 2;
/** Arena chunk with the key, and the value if it is packed; NOWHERE for a free row. */
const CHUNK = 0;
/** Approximate size of the value when stored; 0 if there is none. */
const BYTES = 1;
/** Version stamp (see `RecordChange.stamp`) of the key's record in storage; 0 if storage has none. */
const STAMP = 2;
/** Index of the row's value in `#values`, plus 1; 0 if `#values` does not hold the value. */
const VALUE = 3;
/** The row's flags (`CHANGED` to `VIEWED`), its `SWEPT` bit, and its storage generation (`AGE_MASK`). */
const FLAGS = 4;
const ROW_WORDS = 5;
/** Visited bit for the incremental checksum (sweep): the latest sweep has visited a row if this bit equals `#swept`. */
const SWEPT = 0x100;
/** Bit offset, within `FLAGS`, of the storage generation ("age") in which the record was last stored; see `StorageAges`. */
const AGE_SHIFT = 16;
const AGE_MASK: number = 0xff << AGE_SHIFT;
/** Number of rows that are prefetched at once. With more, rows would leave the CPU cache before they are used. */
export const ROWS_AT_ONCE = 64;
/** Maximum growth factor of the table while it is smaller than `expect` announced. Each resize copies all rows. */
const EXPECTED_GROWTH = 16;

/**
 * The rows of a space's records, found by key. They consist of numbers in typed arrays, so a million of them cost the
 * garbage collector next to nothing.
 *
 * An open-addressed hash table (linear probing, at most half full) finds the row of a key. Keys and packed values are
 * stored in `RecordChunks`. The table also holds values that are cached in decoded form or not packed.
 */
export class RecordTable {
  readonly #chunks: RecordChunks;
  readonly #freeRows: Row[] = [];
  /** Exclusive upper bound of the row numbers that have ever been used. */
  #rows = 0;
  /**
   * Two numbers for each slot: its row plus 1, or 0 for none, and the hash of the row's key. Comparing the
   * hashes first avoids reading the keys of other rows.
   */
  #slots: Int32Array = new Int32Array(2 * FIRST_ROWS * SLOT_WORDS);
  /** For each row, the words from `CHUNK` to `FLAGS`. They are adjacent, because most callers need several of them. */
  #cells: Int32Array = new Int32Array(FIRST_ROWS * ROW_WORDS);
  readonly #values: unknown[] = [];
  readonly #freeValues: number[] = [];
  #swept = 0;
  /** Row count that was passed to `expect`, rounded to a power of two. */
  #expected = 0;

  constructor(chunks: RecordChunks) {
    this.#chunks = chunks;
  }

  /** Sets a capacity hint: the expected maximum number of rows. The actual number may be far lower, or higher. */
  expect(rows: number): void {
    this.#expected = powerOfTwo(rows);
  }

  find(key: string, hash: number = hashOf(key)): Row {
    const slots = this.#slots;
    for (let slot = homeOf(hash, slots); ; slot = nextSlot(slot, slots)) {
      const row = (slots[slot] ?? 0) - 1;
      if (row === NO_ROW) return row;
      if (slots[slot + 1] === hash && this.#chunks.is(this.pieceOf(row), key)) return row;
    }
  }

  /** Like `find`, for a key that is given as bytes. */
  findBytes(key: ByteRange, hash: number): Row {
    const slots = this.#slots;
    for (let slot = homeOf(hash, slots); ; slot = nextSlot(slot, slots)) {
      const row = (slots[slot] ?? 0) - 1;
      if (row === NO_ROW) return row;
      if (slots[slot + 1] === hash && this.#chunks.compareBytes(this.pieceOf(row), key) === 0) return row;
    }
  }

  /**
   * Prefetches the rows of the keys with these hashes, which will be looked up next. The memory accesses for many keys
   * overlap here, whereas each separate lookup would wait for several cache misses in turn.
   */
  lookAhead(hashes: Int32Array): void {
    const rows = new Int32Array(hashes.length);
    for (let at = 0; at < rows.length; at++) rows[at] = this.#firstWith(hashes[at] ?? 0);
    this.prefetch(rows);
  }

  /** Prefetches rows and their chunks. NO_ROW and free rows are skipped. */
  prefetch(rows: ArrayLike<Row>): void {
    for (let at = 0; at < rows.length; at++) this.#touch(rows[at] ?? NO_ROW);
  }

  /** Prefetches the table's metadata for the rows in the list from `from` up to `to`, or to the end of the list. */
  fetch(rows: IntList, from: number, to: number): void {
    for (let at = from; at < Math.min(to, rows.length); at++)
      PREFETCH_SINK[0] = this.#cell(rows.at(at), FLAGS);
  }

  /** Allocates a row for a key that has none. Call `place` next. */
  add(hash: number): Row {
    const row = this.#freeRows.pop() ?? this.#rows++;
    const at = row * ROW_WORDS;
    if (at === this.#cells.length) this.#grow();
    const cells = this.#cells;
    cells[at + CHUNK] = NOWHERE;
    cells[at + BYTES] = 0;
    cells[at + STAMP] = 0;
    cells[at + VALUE] = 0;
    cells[at + FLAGS] = this.#swept;
    this.#fillSlot(hash, row);
    return row;
  }

  /** Removes the key from the hash table. The row itself stays until it is freed. */
  unlink(row: Row): void {
    const slots = this.#slots;
    const mask = slots.length - 1;
    let hole = homeOf(this.hashOf(row), slots);
    while (slots[hole] !== row + 1) {
      assert(slots[hole] !== 0, 'a row that is unlinked was linked');
      hole = nextSlot(hole, slots);
    }
    // Shift back the entries after the hole that would otherwise become unreachable (Knuth, TAOCP 3, 6.4, algorithm R).
    for (let slot = nextSlot(hole, slots); slots[slot] !== 0; slot = nextSlot(slot, slots)) {
      const home = homeOf(slots[slot + 1] ?? 0, slots);
      if (((slot - home) & mask) < ((slot - hole) & mask)) continue;
      slots[hole] = slots[slot] ?? 0;
      slots[hole + 1] = slots[slot + 1] ?? 0;
      hole = slot;
    }
    slots[hole] = 0;
  }

  /** Frees a row, but does not release its chunk. */
  free(row: Row): void {
    this.place(row, NOWHERE, 0);
    this.#freeRows.push(row);
  }

  keyOf(row: Row): string {
    return this.#chunks.textOf(this.pieceOf(row));
  }

  /** Returns the byte range of the row's key. Valid until the chunk is released. */
  keyBytesOf(row: Row): ByteRange {
    return this.#chunks.keyOf(this.pieceOf(row));
  }

  /** Returns the chunk with the row's key, and with its value if that is packed. */
  pieceOf(row: Row): Handle {
    const chunk = this.#chunk(row);
    assert(chunk !== NOWHERE, 'a row that is read was not freed');
    return chunk;
  }

  /** Returns the hash of the row's key. */
  hashOf(row: Row): number {
    const { bytes, from, to } = this.#chunks.keyOf(this.pieceOf(row));
    return hashOfBytes(bytes, from, to);
  }

  /** Compares the keys of two rows: negative if the key of `left` sorts first, positive if last, 0 if equal. */
  compare(left: Row, right: Row): number {
    return this.#chunks.compare(this.pieceOf(left), this.pieceOf(right));
  }

  /** Like `compare`, for a text that may contain any characters. */
  compareKey(row: Row, key: string): number {
    return this.#chunks.compareText(this.pieceOf(row), key);
  }

  /** Passes the row's key to `numbers`, in preparation for a radix sort; see `KeyNumbers`. */
  see(row: Row, numbers: KeyNumbers): void {
    this.#chunks.see(this.pieceOf(row), numbers);
  }

  numberOf(row: Row, numbers: KeyNumbers): number {
    return this.#chunks.numberOf(this.pieceOf(row), numbers);
  }

  /** Returns the value, if the table holds it. */
  valueOf(row: Row): unknown {
    const place = this.#cell(row, VALUE);
    return place === 0 ? undefined : this.#values[place - 1];
  }

  /** Holds the value of a row until `letGo` is called. */
  hold(row: Row, value: unknown): void {
    assert(this.#cell(row, VALUE) === 0, 'a row has one value');
    const place = this.#freeValues.pop() ?? this.#values.length;
    this.#values[place] = value;
    this.#cells[row * ROW_WORDS + VALUE] = place + 1;
  }

  /** Stops holding the value of a row, if it was held. */
  letGo(row: Row): void {
    const place = this.#cell(row, VALUE) - 1;
    if (place < 0) return;
    this.#values[place] = undefined;
    this.#freeValues.push(place);
    this.#cells[row * ROW_WORDS + VALUE] = 0;
  }

  /** Whether the row contains a record. */
  isThere(row: Row): boolean {
    return this.#cell(row, BYTES) !== 0;
  }

  /** Like `isThere`, for any row number, even that of a free row. */
  isLive(row: Row): boolean {
    return this.#chunk(row) !== NOWHERE && this.isThere(row);
  }

  /** Whether the row's value is packed: stored in encoded form after the key in the row's arena chunk. */
  isPacked(row: Row): boolean {
    return this.isThere(row) && (this.#cell(row, VALUE) === 0 || this.has(row, OPEN));
  }

  has(row: Row, state: number): boolean {
    return (this.#cell(row, FLAGS) & state) !== 0;
  }

  mark(row: Row, state: number): void {
    this.#cells[row * ROW_WORDS + FLAGS] = this.#cell(row, FLAGS) | state;
  }

  unmark(row: Row, state: number): void {
    this.#cells[row * ROW_WORDS + FLAGS] = this.#cell(row, FLAGS) & ~state;
  }

  /** Approximate size of the value when stored; 0 if there is none. */
  bytesOf(row: Row): number {
    return this.#cell(row, BYTES);
  }

  stampOf(row: Row): number {
    return this.#cell(row, STAMP);
  }

  /**
   * Sets the chunk that contains the row's key, and its value if that is packed.
   *
   * @param bytes - approximate size of the value when stored; 0 for none
   */
  place(row: Row, chunk: Handle, bytes: number): void {
    this.#cells[row * ROW_WORDS + CHUNK] = chunk;
    this.#cells[row * ROW_WORDS + BYTES] = bytes;
  }

  /** Sets the version stamp (see `RecordChange.stamp`) of the row's record in storage. */
  stamp(row: Row, stamp: number): void {
    this.#cells[row * ROW_WORDS + STAMP] = stamp;
  }

  /** Exclusive upper bound of the row numbers that have ever been used. */
  get rows(): Row {
    return this.#rows;
  }

  /** Records the storage generation ("age", see `StorageAges`) in which the row's content is stored. */
  stored(row: Row, age: number): void {
    const flags = this.#cell(row, FLAGS) & ~AGE_MASK;
    this.#cells[row * ROW_WORDS + FLAGS] = flags | (age << AGE_SHIFT);
  }

  /** Whether the row must be rewritten to storage: it was last stored in generation `oldest`, or was never stored. */
  isDue(row: Row, oldest: number): boolean {
    const age = (this.#cell(row, FLAGS) & AGE_MASK) >>> AGE_SHIFT;
    return (age === oldest || age === 0) && this.#chunk(row) !== NOWHERE;
  }

  /**
   * Starts a sweep (a pass for the incremental checksum) that visits every row once. The previous sweep must have
   * finished. Rows that are added later count as visited. Returns the exclusive upper bound of the rows to visit.
   */
  beginSweep(): Row {
    this.#swept ^= SWEPT;
    return this.#rows;
  }

  /** Marks a row as visited by the current sweep. Returns true if the row has content and was not visited before. */
  sweep(row: Row): boolean {
    const flags = this.#cell(row, FLAGS);
    if ((flags & SWEPT) === this.#swept) return false;
    this.#cells[row * ROW_WORDS + FLAGS] = flags ^ SWEPT;
    return this.#chunk(row) !== NOWHERE;
  }

  #cell(row: Row, word: number): number {
    return this.#cells[row * ROW_WORDS + word] ?? 0;
  }

  /** Returns the row's chunk; NOWHERE if the row is free or does not exist. */
  #chunk(row: Row): Handle {
    return this.#cells[row * ROW_WORDS + CHUNK] ?? NOWHERE;
  }

  /** Returns the first row whose key has this hash, without checking for collisions, which are rare; NO_ROW if none. */
  #firstWith(hash: number): Row {
    const slots = this.#slots;
    for (let slot = homeOf(hash, slots); ; slot = nextSlot(slot, slots)) {
      const row = (slots[slot] ?? 0) - 1;
      if (row === NO_ROW || slots[slot + 1] === hash) return row;
    }
  }

  /** Prefetches the row and its chunk. */
  #touch(row: Row): void {
    const chunk = row === NO_ROW ? NOWHERE : this.#chunk(row);
    if (chunk !== NOWHERE) this.#chunks.touch(chunk);
  }

  #fillSlot(hash: number, row: Row): void {
    const slots = this.#slots;
    let slot = homeOf(hash, slots);
    while (slots[slot] !== 0) slot = nextSlot(slot, slots);
    slots[slot] = row + 1;
    slots[slot + 1] = hash;
  }

  #grow(): void {
    const before = this.#cells.length / ROW_WORDS;
    const rows = Math.max(2 * before, Math.min(EXPECTED_GROWTH * before, this.#expected));
    const cells = new Int32Array(rows * ROW_WORDS);
    cells.set(this.#cells);
    this.#cells = cells;
    const slots = this.#slots;
    this.#slots = new Int32Array(2 * rows * SLOT_WORDS);
    for (let slot = 0; slot < slots.length; slot += SLOT_WORDS) {
      const filled = slots[slot] ?? 0;
      if (filled !== 0) this.#fillSlot(slots[slot + 1] ?? 0, filled - 1);
    }
  }
}

/** Returns the home slot for a hash, where probing starts. */
function homeOf(hash: number, slots: Int32Array): number {
  return (hash * SLOT_WORDS) & (slots.length - 1);
}

function nextSlot(slot: number, slots: Int32Array): number {
  return (slot + SLOT_WORDS) & (slots.length - 1);
}
