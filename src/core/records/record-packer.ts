import { type Codec, EncodedValue } from '../../lib/base/codec.ts';
import { Slab } from '../../lib/base/slab.ts';
import type { Handle } from './record-arena.ts';
import type { RecordChunks } from './record-chunks.ts';
import type { FreeBuffers } from './record-memory.ts';

export interface Packing {
  readonly codec: Codec;
  /** Maximum number of records per state machine whose packed values are also cached in decoded form. */
  readonly openRecordsMax: number;
  readonly freeBuffers?: FreeBuffers | undefined;
}

/**
 * Reads packed values: values that are encoded by the codec and stored in the arena chunks of their records. They
 * take half the memory of decoded values, and the garbage collector need not scan them.
 */
export class RecordPacker {
  readonly codec: Codec;
  readonly openRecordsMax: number;
  readonly #chunks: RecordChunks;
  readonly #copies: Slab = new Slab();

  constructor({ codec, openRecordsMax }: Packing, chunks: RecordChunks) {
    this.codec = codec;
    this.openRecordsMax = openRecordsMax;
    this.#chunks = chunks;
  }

  value(chunk: Handle): unknown {
    return this.codec.decode(this.#chunks.peekValue(chunk));
  }

  /**
   * Decodes only the first items of an array value (see `Codec.head`). Byte arrays among the items are valid only until
   * any chunk is stored or released.
   */
  head(chunk: Handle, itemsMax: number): readonly unknown[] {
    return this.codec.head(this.#chunks.valueOf(chunk), itemsMax);
  }

  /**
   * Copies a packed value, so that it does not depend on the chunk.
   *
   * @param size - see `PackedValue`
   */
  copied(chunk: Handle, size: number): PackedValue {
    return new PackedValue(this.encoded(chunk), size, this.codec);
  }

  /** Copies the bytes of a packed value. */
  encoded(chunk: Handle): Uint8Array {
    return this.#copies.copy(this.#chunks.peekValue(chunk));
  }
}

/** A value in the codec's encoding, which stands in for the value itself: one byte array instead of many objects. */
export class PackedValue extends EncodedValue {
  /** Size of the decoded value, as computed by `sizeOf` (which also verified that the value is plain data). */
  readonly size: number;
  readonly #codec: Codec;

  constructor(bytes: Uint8Array, size: number, codec: Codec) {
    super(bytes, false);
    this.size = size;
    this.#codec = codec;
  }

  open(): unknown {
    return this.#codec.decode(this.bytes);
  }

  /** Decodes the nested value that lies between two offsets of `bytes`. */
  openPart(from: number, to: number): unknown {
    return this.#codec.decode(this.bytes.subarray(from, to));
  }
}

/** Returns the value itself, decoded if it is packed. */
export function opened(value: unknown): unknown {
  return value instanceof PackedValue ? value.open() : value;
}

/** Returns the value in the codec's encoding. A packed value is already encoded. */
export function encodedAs(value: unknown, codec: Codec): Uint8Array {
  return value instanceof PackedValue ? value.bytes : codec.encode(value);
}
