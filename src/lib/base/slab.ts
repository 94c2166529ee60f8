export const SLAB_BYTES: number = 16 * 1024;
export const COPY_MAX_BYTES = 1024;

/**
 * Slab allocator for copies of bytes. Small copies share slabs, because a separate backing store costs ten times as
 * much as the copying.
 *
 * A slab stays in memory as long as any copy in it. So use one instance for long-lived copies and another for
 * short-lived ones.
 */
export class Slab {
  #bytes: Uint8Array = new Uint8Array(SLAB_BYTES);
  #used = 0;

  copy(view: Uint8Array): Uint8Array {
    // Avoids `slice`, which on a Buffer returns a view instead of a copy.
    if (view.length > COPY_MAX_BYTES) return new Uint8Array(view);
    const copy = this.take(view.length);
    copy.set(view);
    return copy;
  }

  /** Returns `length` zeroed bytes. */
  take(length: number): Uint8Array {
    if (length > COPY_MAX_BYTES) return new Uint8Array(length);
    if (this.#used + length > SLAB_BYTES) {
      this.#bytes = new Uint8Array(SLAB_BYTES);
      this.#used = 0;
    }
    const from = this.#used;
    this.#used += length;
    return this.#bytes.subarray(from, this.#used);
  }
}
