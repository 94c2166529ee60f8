/** Number of symbols that a key can have at each position: 256 byte values, plus the end of the key. */
const SYMBOLS = 257;
/** Number of key positions that are examined together. */
const POSITIONS = 32;
/** Upper bound that keeps the integer sort keys within 32 bits. Wider integers take twice as long to sort. */
const LIMIT_MAX: number = 2 ** 32;

/**
 * Encodes several byte positions of each key as one integer, for radix sort. The integers sort like the keys do at
 * these positions.
 *
 * Each symbol (a byte, or the end of the key) is replaced by its rank among the symbols that occur at the same
 * position. So a position at which all keys are equal takes no bits in the integer, and a decimal digit takes few.
 */
export class KeyNumbers {
  /** First byte position of the keys that is encoded in the integers. */
  #depth = 0;
  /** Number of byte positions of the keys that are encoded in the integers. */
  #positions = 0;
  #limit = 1;
  /**
   * One cell per byte position and symbol. `see` sets a cell to 1 if the symbol occurs at that position, and
   * `rank` then replaces the 1 with the symbol's rank.
   */
  readonly #ranks: Uint16Array = new Uint16Array(POSITIONS * SYMBOLS);
  /** Number of distinct symbols at each position. */
  readonly #symbols: Uint16Array = new Uint16Array(POSITIONS);
  /** Positions at which the keys differ. */
  readonly #differing: number[] = [];
  #shortest = POSITIONS;
  #longest = 0;

  /** First byte position of the keys after those that are encoded in the integers. */
  get end(): number {
    return this.#depth + this.#positions;
  }

  /** Exclusive upper bound of the integers that `numberOf` returns; at most 2^32. */
  get limit(): number {
    return this.#limit;
  }

  /** Resets for a new set of keys, which are all equal before the position `depth`. */
  begin(depth: number): void {
    this.#depth = depth;
    this.#ranks.fill(0);
    this.#shortest = POSITIONS;
    this.#longest = 0;
  }

  /** Records the symbols of a key. Call this for every key before `rank`. */
  see(bytes: Uint8Array, from: number, to: number): void {
    const ranks = this.#ranks;
    const first = from + this.#depth;
    const length = Math.min(to - first, POSITIONS);
    for (let position = 0; position < length; position++)
      ranks[position * SYMBOLS + (bytes[first + position] ?? 0) + 1] = 1;
    if (length < this.#shortest) this.#shortest = length;
    if (length > this.#longest) this.#longest = length;
  }

  /** Ranks the symbols. Call this after every key has been recorded, and before `numberOf`. */
  rank(): void {
    this.#limit = 1;
    this.#differing.length = 0;
    for (this.#positions = 0; this.#positions < this.#longest; this.#positions++) {
      if (this.#positions >= this.#shortest) this.#ranks[this.#positions * SYMBOLS] = 1;
      const signs = this.#rankPosition(this.#positions * SYMBOLS);
      if (this.#limit * signs > LIMIT_MAX) return;
      if (signs > 1) this.#differing.push(this.#positions);
      this.#limit *= signs;
      this.#symbols[this.#positions] = signs;
    }
  }

  numberOf(bytes: Uint8Array, from: number, to: number): number {
    const first = from + this.#depth;
    let number = 0;
    for (const position of this.#differing) {
      const at = first + position;
      const sign = at < to ? (bytes[at] ?? 0) + 1 : 0;
      number = number * (this.#symbols[position] ?? 0) + (this.#ranks[position * SYMBOLS + sign] ?? 0);
    }
    return number;
  }

  /** Ranks the symbols at one position, and returns how many there are. */
  #rankPosition(from: number): number {
    let signs = 0;
    for (let at = from; at < from + SYMBOLS; at++) if (this.#ranks[at] === 1) this.#ranks[at] = signs++;
    return signs;
  }
}
