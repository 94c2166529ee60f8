const BYTES = 12;
const LOW_FACTOR = 0x01000193;
const HIGH_FACTOR = 0x2c1b3c6d;

/**
 * An order-independent checksum of records: their count, and two sums of hashes. It detects accidental differences, but
 * does not resist deliberate collisions.
 */
export class RecordChecksum {
  readonly #checksum: ((bytes: Uint8Array) => number) | undefined;
  #count = 0;
  #low = 0;
  #high = 0;

  /**
   * @param checksum - hashes the bytes of a record. Without it, they are hashed here byte by byte, which takes several
   *   times as long. All nodes of a cluster must use the same method.
   */
  constructor(checksum?: (bytes: Uint8Array) => number) {
    this.#checksum = checksum;
  }

  /** @param keyHash - hash of the record's key and of its space */
  add(keyHash: number, encoded: Uint8Array): void {
    this.#add(keyHash, this.#checksum === undefined ? encoded : [this.#checksum(encoded)]);
  }

  /** Like `add`, for a value whose checksum is known. Returns false if the bytes are hashed in another way. */
  addKnown(keyHash: number, checksum: number): boolean {
    if (this.#checksum !== undefined) this.#add(keyHash, [checksum]);
    return this.#checksum !== undefined;
  }

  #add(keyHash: number, parts: ArrayLike<number>): void {
    let low = keyHash;
    let high = ~low;
    for (let at = 0; at < parts.length; at++) {
      const part = parts[at] ?? 0;
      low = Math.imul(low ^ part, LOW_FACTOR);
      high = Math.imul(high + part, HIGH_FACTOR);
    }
    this.#count++;
    this.#low = (this.#low + (low ^ (low >>> 15))) | 0;
    this.#high = (this.#high + (high ^ (high >>> 16))) | 0;
  }

  /** Adds all records of another checksum. */
  addAll(other: RecordChecksum): void {
    this.#count += other.#count;
    this.#low = (this.#low + other.#low) | 0;
    this.#high = (this.#high + other.#high) | 0;
  }

  get isEmpty(): boolean {
    return this.#count === 0;
  }

  get bytes(): Uint8Array {
    const bytes = new DataView(new ArrayBuffer(BYTES));
    for (const [at, part] of [this.#count, this.#low, this.#high].entries()) bytes.setInt32(4 * at, part);
    return new Uint8Array(bytes.buffer);
  }
}
