import { addExtension, Packr, RESET_BUFFER_MODE } from 'msgpackr/pack';
import { allocateBuffer, type BufferAllocator } from '../base/buffer-pool.ts';
import type { ByteRange } from '../base/byte-range.ts';
import { bytesOf } from '../base/bytes-of.ts';
import type { Codec, CutBytes, EncodedValue, EntryList, EntryNames } from '../base/codec.ts';
import { firstItems } from '../base/first-items.ts';
import { hasMoreFields } from '../base/has-more-fields.ts';
import { LARGE_BYTES_MIN } from '../base/large-bytes.ts';
import { Slab } from '../base/slab.ts';
import { crc32 } from './crc32.ts';
import { EntryWriter } from './entry-writer.ts';
import { cachedChecksum, cacheChecksum } from './known-checksums.ts';
import type { KnownShape } from './known-shape.ts';
import { checkMsgpack } from './msgpack-check.ts';
import { cutMarks, holdsLarge, joinParts, markLarge, placedParts } from './msgpack-cut.ts';
import { fillsBuffer, PlainReader } from './plain-reader.ts';
import { writePlain } from './plain-writer.ts';

/** Maximum number of fields that msgpackr can encode in one object, unless `variableMapSize` is set. */
const MAP_16_FIELDS_MAX = 0xffff;

/** A stand-in for a class: `value instanceof OTHER_BYTES` is true for every typed array and buffer except a `Uint8Array`. */
const OTHER_BYTES = {
  [Symbol.hasInstance]: (value: unknown): boolean =>
    !(value instanceof Uint8Array) && bytesOf(value) !== undefined,
};

// Without this extension, msgpackr copies each element of a typed array as one byte. The unwritten rest of the reserved
// space would then leak uninitialized process memory.
addExtension({ Class: OTHER_BYTES as unknown as typeof Object, write: bytesOf });

export interface MsgpackCodecOptions {
  /**
   * Whether byte arrays in decoded values are copies or views.
   *
   * - `copied`: the arrays may be retained indefinitely, provided that the input is neither modified nor transferred to
   *   another thread
   * - `views`: the arrays share the input's memory and cost nothing, but any one of them keeps the whole input in memory
   */
  readonly bytes: 'copied' | 'views';
  /** Object shapes that are decoded on a fast path. */
  readonly shapes?: readonly KnownShape[];
  /** Allocates the buffers for entry lists. */
  readonly room?: BufferAllocator;
}

/**
 * Encodes plain values as msgpack, without records, shared structures or extension classes.
 *
 * Values round-trip unchanged: undefined fields stay undefined, and bytes become plain `Uint8Array`s. There are two
 * exceptions: -0 decodes as 0, and a lone surrogate in a string as U+FFFD.
 *
 * Any other typed array, a `DataView` or an `ArrayBuffer` is encoded as its bytes.
 *
 * `encode` and `decode` throw if a value is not plain (a bigint, a Date) or is nested too deeply. `decode` also throws
 * for any input that is not exactly one whole value.
 */
export class MsgpackCodec implements Codec {
  readonly #copies: boolean;
  readonly #packr: Packr = new Packr({ useRecords: false, mapsAsObjects: true, moreTypes: false });
  /** Fallback encoder, only for values with an object of more than 65,535 fields, so other encodings do not change. */
  readonly #wide: Packr = new Packr({
    useRecords: false,
    mapsAsObjects: true,
    moreTypes: false,
    variableMapSize: true,
  });
  readonly #encoded: Slab = new Slab();
  /** Slab for decoded bytes. Many of them are record values, which live longer than encoded bytes. */
  readonly #decoded: Slab = new Slab();
  readonly #copying: PlainReader;
  readonly #viewing: PlainReader;
  readonly #allocate: BufferAllocator;

  constructor({ bytes, shapes, room: allocate = allocateBuffer }: MsgpackCodecOptions) {
    this.#allocate = allocate;
    this.#copies = bytes === 'copied';
    this.#copying = new PlainReader(this.#decoded, shapes);
    this.#viewing = new PlainReader(undefined, shapes);
  }

  encode(value: unknown): Uint8Array {
    const plain = writePlain(value);
    // No checksums to carry over here: the fast path never encodes a large byte array.
    if (plain !== undefined) return this.#encoded.copy(plain);
    const cut = this.#cutLarge(value);
    if (cut === undefined) return this.#encoded.copy(this.#pack(value));
    const bytes = joinParts(cut, 0, allocateBuffer);
    // The copies of large byte arrays in the encoding have the same checksums as the originals, so reuse cached ones.
    for (const { at, bytes: part } of placedParts(cut)) {
      const crc = cachedChecksum(part);
      if (crc !== undefined) cacheChecksum(bytes.subarray(at, at + part.length), crc);
    }
    return bytes;
  }

  /** Like `encode`, but reserves `headerBytes` bytes for a header, which the caller fills in. */
  encodeAfterHeader(
    headerBytes: number,
    value: unknown,
    allocate: BufferAllocator = allocateBuffer,
  ): Uint8Array<ArrayBuffer> {
    const plain = writePlain(value);
    const cut = plain === undefined ? this.#cutLarge(value) : undefined;
    if (cut !== undefined) return joinParts(cut, headerBytes, allocate);
    const body = plain ?? this.#pack(value);
    const length = headerBytes + body.length;
    const bytes = new Uint8Array(allocate(length), 0, length);
    bytes.set(body, headerBytes);
    return bytes;
  }

  /**
   * Encodes a value and returns a view of the shared encoding buffer, which the next encoding overwrites.
   *
   * Copy any data that is retained, such as log entries. The buffer grows to fit the largest value, and even the
   * smallest view would keep the whole buffer in memory.
   */
  lend(value: unknown): Uint8Array {
    const plain = writePlain(value);
    if (plain !== undefined) return plain;
    const cut = holdsLarge(value, Infinity) ? this.#cutLarge(value) : undefined;
    return cut === undefined ? this.#pack(value) : joinParts(cut, 0, allocateBuffer);
  }

  decode(bytes: Uint8Array): unknown {
    if (!this.#copies) return this.view(bytes);
    const plain = this.#copying.read(bytes);
    return plain === undefined ? this.#copyViews(this.#any(bytes)) : plain;
  }

  view(bytes: Uint8Array): unknown {
    const plain = this.#viewing.read(bytes);
    return plain === undefined ? this.#any(bytes) : plain;
  }

  head(bytes: ByteRange, itemsMax: number): readonly unknown[] {
    const plain = this.#viewing.head(bytes, itemsMax);
    return plain ?? firstItems(this.view(bytes.bytes.subarray(bytes.from, bytes.to)), itemsMax);
  }

  #any(bytes: Uint8Array): unknown {
    checkMsgpack(bytes);
    return this.#packr.decode(plainView(bytes));
  }

  cut(value: unknown, bytesMin: number): CutBytes {
    return this.#cutLarge(value, bytesMin) ?? { rest: this.#encoded.copy(this.lend(value)), parts: [] };
  }

  checksum(bytes: Uint8Array): number {
    return crc32(bytes);
  }

  list(names: EntryNames): EntryList {
    return new EntryWriter(names, (entry) => this.lend(entry), this.#allocate);
  }

  /** Encodes a value with its large byte arrays (at least `bytesMin` bytes) split off. Undefined if it has none. */
  #cutLarge(value: unknown, bytesMin: number = LARGE_BYTES_MIN): CutBytes | undefined {
    if (!holdsLarge(value, bytesMin)) return undefined;
    const large: (Uint8Array | EncodedValue)[] = [];
    const marked = markLarge(value, bytesMin, large);
    return cutMarks(this.lend(marked), large);
  }

  #pack(value: unknown): Uint8Array {
    const bytes = this.#encodeAny(value);
    // Validate now, so that a value that cannot be decoded fails while the caller can still be notified.
    checkMsgpack(bytes);
    return bytes;
  }

  #encodeAny(value: unknown): Uint8Array {
    try {
      return this.#packr.encode(value, RESET_BUFFER_MODE);
    } catch (error) {
      if (!hasMoreFields(value, MAP_16_FIELDS_MAX)) throw error;
      return this.#wide.encode(value, RESET_BUFFER_MODE);
    }
  }

  /** Replaces the views in the value with copies, except those for which `fillsBuffer` is true. */
  #copyViews(value: unknown): unknown {
    if (value instanceof Uint8Array)
      return fillsBuffer(value.length, value) ? value : this.#decoded.copy(value);
    if (Array.isArray(value)) this.#copyItemViews(value);
    else if (typeof value === 'object' && value !== null)
      this.#copyFieldViews(value as Record<string, unknown>);
    return value;
  }

  #copyItemViews(items: unknown[]): void {
    // An indexed loop, since this runs for every frame, and an iterator would allocate an array per item.
    for (let at = 0; at < items.length; at++) {
      const item = items[at];
      if (typeof item === 'object' && item !== null) items[at] = this.#copyViews(item);
    }
  }

  #copyFieldViews(fields: Record<string, unknown>): void {
    for (const name in fields) {
      const field = fields[name];
      if (typeof field === 'object' && field !== null) fields[name] = this.#copyViews(field);
    }
  }
}

/** Returns a plain `Uint8Array` over the same memory. Given a Buffer, msgpackr would decode byte arrays as Buffers. */
function plainView(bytes: Uint8Array): Uint8Array {
  if (!Buffer.isBuffer(bytes)) return bytes;
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** Codec for entries, records and everything else that is retained: decoded bytes are copies. */
export const msgpackCodec: MsgpackCodec = new MsgpackCodec({ bytes: 'copied' });

/** Codec for frames that are used immediately: decoded bytes are views of the frame. */
export const msgpackViewCodec: MsgpackCodec = new MsgpackCodec({ bytes: 'views' });
