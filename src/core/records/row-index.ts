import { assert } from '../../lib/base/assert.ts';
import type { RecordMemory } from './record-memory.ts';

/** Words of a slot: its row plus 1, or 0 for none, and the hash of the row's key. */
const SLOT_WORDS = 2;
const FIRST_WORDS: number = 32 * SLOT_WORDS;
/** The low bits of a hash select the slot within a shard, and the bits above them select the shard. */
const SHARD_BITS = 18;
const SHARD_WORDS: number = SLOT_WORDS << SHARD_BITS;
/** Average number of rows per shard. A shard that is next to be split has twice as many, and is 70 % full. */
const SHARD_ROWS: number = 0.35 * 2 ** SHARD_BITS;
/** The last shard is merged once the others would have less than this share of `SHARD_ROWS`. */
const MERGE_SHARE = 3 / 4;
const NONE: Int32Array = new Int32Array(SLOT_WORDS);

/**
 * The hash index of a `RecordTable`. It consists of shards, which are open-addressed hash tables with linear probing.
 * It grows and shrinks by splitting or merging one shard at a time, so no call rehashes more than two shards.
 * (Litwin, Linear Hashing: A New Tool for File and Table Addressing.)
 */
export class RowIndex {
  readonly #memory: RecordMemory;
  #shards: Int32Array[] = [];
  /** Number of rows in each shard. */
  #counts: number[] = [];
  /** Covers the numbers of all shards. */
  #mask = 0;
  #size = 0;

  constructor(memory: RecordMemory) {
    this.#memory = memory;
    this.clear();
  }

  /** Forgets all rows, without releasing their buffers. */
  clear(): void {
    this.#shards = [this.#memory.allocateWords(FIRST_WORDS)];
    this.#counts = [0];
    this.#mask = 0;
    this.#size = 0;
  }

  /** Returns the slots among which to search for a hash, from `homeOf` on. */
  shardOf(hash: number): Int32Array {
    return this.#shards[this.#numberOf(hash)] ?? NONE;
  }

  add(hash: number, row: number): void {
    this.#insert(hash, row + 1);
    const shards = this.#shards.length;
    if (++this.#size <= shards * SHARD_ROWS) return;
    this.#mask |= shards;
    this.#shards.push(this.#memory.allocateWords(SHARD_WORDS));
    this.#counts.push(0);
    this.#rebuild(shards & (this.#mask >> 1), SHARD_WORDS);
  }

  /** Makes the entry of a row point to another row. */
  replace(hash: number, row: number, other: number): void {
    const slots = this.shardOf(hash);
    slots[slotOf(hash, row, slots)] = other + 1;
  }

  remove(hash: number, row: number): void {
    const number = this.#numberOf(hash);
    const slots = this.#shards[number] ?? NONE;
    clearSlot(slotOf(hash, row, slots), slots);
    this.#counts[number] = (this.#counts[number] ?? 0) - 1;
    const last = this.#shards.length - 1;
    if (--this.#size < last * SHARD_ROWS * MERGE_SHARE) {
      if (last === (this.#mask >> 1) + 1) this.#mask >>= 1;
      this.#counts.pop();
      this.#reinsert(this.#shards.pop() ?? NONE);
    } else if (last === 0 && slots.length > FIRST_WORDS && 16 * this.#size * SLOT_WORDS < slots.length) {
      this.#rebuild(0, slots.length / 2);
    }
  }

  #numberOf(hash: number): number {
    const number = (hash >>> SHARD_BITS) & this.#mask;
    return number < this.#shards.length ? number : number & (this.#mask >> 1);
  }

  #insert(hash: number, entry: number): void {
    const number = this.#numberOf(hash);
    const slots = this.#shards[number] ?? NONE;
    let slot = homeOf(hash, slots);
    while (slots[slot] !== 0) slot = nextSlot(slot, slots);
    slots[slot] = entry;
    slots[slot + 1] = hash;
    const count = (this.#counts[number] ?? 0) + 1;
    this.#counts[number] = count;
    // A shard of full size grows only if the hashes are skewed.
    const loadMax = slots.length < SHARD_WORDS ? 1 / 2 : 7 / 8;
    if (count * SLOT_WORDS > loadMax * slots.length) this.#rebuild(number, 2 * slots.length);
  }

  #rebuild(number: number, words: number): void {
    const old = this.#shards[number] ?? NONE;
    this.#shards[number] = this.#memory.allocateWords(words);
    this.#counts[number] = 0;
    this.#reinsert(old);
  }

  #reinsert(old: Int32Array): void {
    for (let slot = 0; slot < old.length; slot += SLOT_WORDS) {
      const entry = old[slot] ?? 0;
      if (entry !== 0) this.#insert(old[slot + 1] ?? 0, entry);
    }
    this.#memory.release(old);
  }
}

/** Returns the home slot for a hash, where probing starts. */
export function homeOf(hash: number, slots: Int32Array): number {
  return (hash * SLOT_WORDS) & (slots.length - 1);
}

export function nextSlot(slot: number, slots: Int32Array): number {
  return (slot + SLOT_WORDS) & (slots.length - 1);
}

function slotOf(hash: number, row: number, slots: Int32Array): number {
  let slot = homeOf(hash, slots);
  while (slots[slot] !== row + 1) {
    assert(slots[slot] !== 0, 'a row that is unlinked was linked');
    slot = nextSlot(slot, slots);
  }
  return slot;
}

/** Shifts back the entries after the slot that would otherwise become unreachable (Knuth, TAOCP 3, 6.4, algorithm R). */
function clearSlot(cleared: number, slots: Int32Array): void {
  const mask = slots.length - 1;
  let hole = cleared;
  for (let slot = nextSlot(hole, slots); slots[slot] !== 0; slot = nextSlot(slot, slots)) {
    const home = homeOf(slots[slot + 1] ?? 0, slots);
    if (((slot - home) & mask) < ((slot - hole) & mask)) continue;
    slots[hole] = slots[slot] ?? 0;
    slots[hole + 1] = slots[slot + 1] ?? 0;
    hole = slot;
  }
  slots[hole] = 0;
}
