/** Smaller buffers are left to the garbage collector. */
const FREED_BYTES_MIN = 64 * 1024;

/** Frees the memory of buffers that are never read again, without waiting for the garbage collector. */
export type FreeBuffers = (buffers: readonly ArrayBufferLike[]) => void;

/** Allocates, counts and frees the buffers of a tree's arena and tables. */
export class RecordMemory {
  /** Size of the allocated buffers, and of the leaves of the sorted indexes. */
  bytes = 0;
  readonly #free: FreeBuffers | undefined;
  readonly #large = new Set<ArrayBufferLike>();
  /** Buffers for the next `flush`; undefined before the first, since a tree without ticks would collect them for ever. */
  #released: ArrayBufferLike[] | undefined;

  constructor(free?: FreeBuffers) {
    this.#free = free;
  }

  /** Returns a zeroed buffer. */
  allocate(bytes: number): ArrayBuffer {
    const buffer = new ArrayBuffer(bytes);
    if (bytes >= FREED_BYTES_MIN) this.#large.add(buffer);
    this.bytes += bytes;
    return buffer;
  }

  /** Returns zeroed 32-bit integers. */
  allocateWords(length: number): Int32Array {
    return new Int32Array(this.allocate(length * Int32Array.BYTES_PER_ELEMENT));
  }

  /** Stops counting a buffer. It stays readable until the next `flush`. */
  release({ buffer }: ArrayBufferView): void {
    this.bytes -= buffer.byteLength;
    if (this.#large.delete(buffer)) this.#released?.push(buffer);
  }

  /** Frees the released buffers. Call it between commands. */
  flush(): void {
    if (this.#released === undefined) this.#released = [];
    else if (this.#released.length > 0) this.#free?.(this.#released.splice(0));
  }

  /** Frees all buffers. None may be read afterwards. */
  clear(): void {
    this.flush();
    this.#free?.([...this.#large]);
    this.#large.clear();
    this.bytes = 0;
  }
}
