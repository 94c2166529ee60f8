const BYTES = 12;
const LOW_FACTOR = 0x01000193;
const HIGH_FACTOR = 0x2c1b3c6d;

/**
 * An order-independent checksum of records: their count, and two sums of hashes. It detects accidental differences, but
 * does not resist deliberate collisions.
 */
export class RecordChecksum {
  #count = 0;
  #low = 0;
  #high = 0;

  /**
   * @param keyHash - hash of the record's key and of its space
   * @param valueChecksum - `Codec.checksum` of the encoded value
   */
  add(keyHash: number, valueChecksum: number): void {
    const low = Math.imul(keyHash ^ valueChecksum, LOW_FACTOR);
    const high = Math.imul(~keyHash + valueChecksum, HIGH_FACTOR);
    this.#count++;
    this.#low = (this.#low + (low ^ (low >>> 15))) | 0;
    this.#high = (this.#high + (high ^ (high >>> 16))) | 0;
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
