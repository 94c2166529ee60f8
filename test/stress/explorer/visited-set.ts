import { assert } from '../../../src/lib/base/assert.ts';

/** Level of an empty slot. */
const FREE = 255;

/**
 * The visited states, as 64-bit hashes, in 17 bytes each. With a hundred million states, the probability of a hash
 * collision is below one in three thousand. For each state, the set stores the run with the fewest decisions: the
 * previous state, the action, and the number of decisions.
 */
export class VisitedSet {
  readonly #low: Uint32Array;
  readonly #high: Uint32Array;
  readonly #levels: Uint8Array;
  readonly #parents: Uint32Array;
  readonly #actions: Uint32Array;
  readonly #mask: number;
  #size = 0;

  /** @param sizeMax - maximum number of states; a quarter of the slots stay free */
  constructor(sizeMax: number) {
    const slots = 2 ** Math.ceil(Math.log2(sizeMax / 0.75));
    this.#low = new Uint32Array(slots);
    this.#high = new Uint32Array(slots);
    this.#levels = new Uint8Array(slots).fill(FREE);
    this.#parents = new Uint32Array(slots);
    this.#actions = new Uint32Array(slots);
    this.#mask = slots - 1;
  }

  get size(): number {
    return this.#size;
  }

  levelOf(slot: number): number {
    return this.#levels[slot] ?? FREE;
  }

  /** Returns the state from which this one was reached, and the action. A start is its own parent. */
  originOf(slot: number): { readonly parent: number; readonly action: number } {
    return { parent: this.#parents[slot] ?? slot, action: this.#actions[slot] ?? 0 };
  }

  /** Adds a state, and returns its slot. Returns -1 if it was already reached with as few decisions. */
  reach(low: number, high: number, level: number, parent: number, action: number): number {
    assert(level < FREE, 'a level is a byte');
    let slot = low & this.#mask;
    while (this.#levels[slot] !== FREE) {
      if (this.#low[slot] === low && this.#high[slot] === high) {
        if (level >= this.levelOf(slot)) return -1;
        this.#note(slot, level, parent, action);
        return slot;
      }
      slot = (slot + 1) & this.#mask;
    }
    this.#low[slot] = low;
    this.#high[slot] = high;
    this.#size += 1;
    this.#note(slot, level, parent === -1 ? slot : parent, action);
    return slot;
  }

  #note(slot: number, level: number, parent: number, action: number): void {
    this.#levels[slot] = level;
    this.#parents[slot] = parent;
    this.#actions[slot] = action;
  }
}
