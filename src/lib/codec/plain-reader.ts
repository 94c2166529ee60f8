import { isAscii } from 'node:buffer';
import type { ByteRange } from '../base/byte-range.ts';
import type { Slab } from '../base/slab.ts';
import type { KnownShape } from './known-shape.ts';
import { checkMsgpack, MSGPACK_DEPTH_MAX } from './msgpack-check.ts';

const UNCOPIED_BYTES_MIN = 16 * 1024;
const UNCOPIED_SHARE_MIN = 0.75;
/** An unused msgpack type byte, which stands in for a byte past the end of the input. */
const NOTHING = 0xc1;
const INVALID: unique symbol = Symbol('invalid');
const NO_BYTES: Uint8Array = new Uint8Array(0);

/** Size of the message parts that `SharedCopies` copies in one step. */
const PART_BYTES = 16 * 1024;
/** Minimum length of a byte array that starts a shared copy. For shorter ones, most copied bytes would be unrelated. */
const LENGTH_MIN = 64;
/** Maximum length of a byte array that starts a shared copy. Longer ones get a separate allocation. */
const LENGTH_MAX = 1024;
const NO_MEMORY = new ArrayBuffer(0);

const SLOTS = 1024;
const CACHED_LENGTH_MAX = 16;

/**
 * Decodes plain msgpack values (see `checkMsgpack`). It validates the input, builds the value and copies its bytes in one
 * pass. Decoding with msgpackr takes three passes, and drops a byte order mark from the start of a long text.
 */
export class PlainReader {
  readonly #copies: SharedCopies | undefined;
  readonly #shapes: readonly KnownShape[];
  /** For each shape, the field values of the object being decoded. */
  readonly #values: readonly unknown[][];
  readonly #texts: StringCache = new StringCache();
  #bytes: Uint8Array = NO_BYTES;
  #at = 0;
  #isInShape = false;

  /**
   * @param copies - slab into which byte arrays are copied; without it they are views of the input
   * @param shapes - object shapes that are decoded faster
   */
  constructor(copies: Slab | undefined, shapes: readonly KnownShape[] = []) {
    this.#copies = copies && new SharedCopies(copies);
    this.#shapes = shapes;
    this.#values = shapes.map(({ names }) => names.map(() => undefined));
  }

  /** Decodes a value. Throws a RangeError unless the input is exactly one plain value. */
  read(bytes: Uint8Array): unknown {
    this.#bytes = bytes;
    this.#at = 0;
    const value = this.#value(0);
    // Do not retain the message, which may be large.
    this.#bytes = NO_BYTES;
    this.#copies?.end();
    if (value !== INVALID && this.#at === bytes.length) return value;
    // If the encoding is malformed, `checkMsgpack` throws an error that says why.
    checkMsgpack(bytes);
    throw new RangeError('msgpack: the value is not plain');
  }

  /**
   * Decodes the first items of an array, at most `itemsMax`. Returns undefined unless the value is a valid array of at
   * most 65,535 items.
   */
  head({ bytes, from }: ByteRange, itemsMax: number): readonly unknown[] | undefined {
    this.#bytes = bytes;
    this.#at = from + 1;
    const token = bytes[from] ?? NOTHING;
    const isShort = token >= 0x90 && token < 0xa0;
    const items =
      isShort || token === 0xdc
        ? this.#items(Math.min(itemsMax, isShort ? token & 0x0f : this.#uint(2)), 0)
        : INVALID;
    this.#bytes = NO_BYTES;
    return items === INVALID ? undefined : (items as readonly unknown[]);
  }

  #value(depth: number): unknown {
    const token = this.#bytes[this.#at++] ?? NOTHING;
    if (token < 0x80) return token;
    if (token < 0x90) return this.#fields(token & 0x0f, depth);
    if (token < 0xa0) return this.#items(token & 0x0f, depth);
    if (token < 0xc0) return this.#text(token & 0x1f);
    switch (token) {
      case 0xc0:
        return null;
      case 0xc2:
        return false;
      case 0xc3:
        return true;
      case 0xc4:
        return this.#view(this.#uint(1));
      case 0xc5:
        return this.#view(this.#uint(2));
      case 0xcb:
        return this.#double();
      case 0xcc:
        return this.#uint(1);
      case 0xcd:
        return this.#uint(2);
      case 0xce:
        return this.#uint32();
      case 0xd9:
        return this.#text(this.#uint(1));
      case 0xda:
        return this.#longText(this.#uint(2));
      case 0xdc:
        return this.#items(this.#uint(2), depth);
      case 0xde:
        return this.#fields(this.#uint(2), depth);
      default:
        return this.#rareValue(token, depth);
    }
  }

  #rareValue(token: number, depth: number): unknown {
    if (token >= 0xe0) return token - 0x100;
    switch (token) {
      case 0xc6:
        return this.#view(this.#uint32());
      case 0xca:
        return new Float32Array(Uint32Array.of(this.#uint32()).buffer)[0];
      case 0xd0:
        return (this.#uint(1) << 24) >> 24;
      case 0xd1:
        return (this.#uint(2) << 16) >> 16;
      case 0xd2:
        return this.#uint32() | 0;
      case 0xd4:
        return this.#uint(2) === 0 ? undefined : INVALID;
      case 0xdb:
        return this.#longText(this.#uint32());
      case 0xdd:
        return this.#items(this.#uint32(), depth);
      case 0xdf:
        return this.#fields(this.#uint32(), depth);
      default:
        return INVALID;
    }
  }

  /** Reads a big-endian unsigned integer. Past the end it reads zeros; `read` detects the overrun. */
  #uint(width: 1 | 2): number {
    const first = this.#bytes[this.#at++] ?? 0;
    return width === 1 ? first : (first << 8) | (this.#bytes[this.#at++] ?? 0);
  }

  #uint32(): number {
    return this.#uint(2) * 0x1_0000 + this.#uint(2);
  }

  #double(): number {
    for (let half = DOUBLE_HALVES.length - 1; half >= 0; half--) {
      DOUBLE_HALVES[half] = (this.#uint(2) << 16) | this.#uint(2);
    }
    return DOUBLE[0] ?? 0;
  }

  #items(count: number, depth: number): unknown {
    if (depth === MSGPACK_DEPTH_MAX) return INVALID;
    const items: unknown[] = [];
    for (let left = count; left > 0; left--) {
      const item = this.#value(depth + 1);
      if (item === INVALID) return INVALID;
      items.push(item);
    }
    return items;
  }

  #fields(count: number, depth: number): unknown {
    if (depth === MSGPACK_DEPTH_MAX) return INVALID;
    // Skip known shapes inside an object of a known shape: the inner object would overwrite the outer one's values.
    for (let at = 0; at < this.#shapes.length && !this.#isInShape; at++) {
      const shape = this.#shapes[at];
      if (shape?.names.length !== count) continue;
      const from = this.#at;
      this.#isInShape = true;
      const found = this.#shaped(shape, this.#values[at] ?? [], depth);
      this.#isInShape = false;
      if (found !== undefined) return found;
      this.#at = from;
    }
    const fields: Record<string, unknown> = {};
    for (let left = count; left > 0; left--) {
      const name = this.#value(depth + 1);
      if (typeof name !== 'string') return INVALID;
      const field = this.#value(depth + 1);
      if (field === INVALID) return INVALID;
      fields[name === '__proto__' ? '__proto_' : name] = field;
    }
    return fields;
  }

  /** Reads the fields of an object if they have exactly the names of the shape; returns undefined otherwise. */
  #shaped({ names, make }: KnownShape, values: unknown[], depth: number): unknown {
    for (let field = 0; field < names.length; field++) {
      if (!this.#skips(names[field] ?? NO_BYTES)) return undefined;
      const token = this.#bytes[this.#at] ?? NOTHING;
      // Bypass the string cache: the strings in a list differ from each other, so a lookup would not help.
      const value = token >= 0xa0 && token < 0xc0 ? this.#newText() : this.#value(depth + 1);
      if (value === INVALID) return INVALID;
      values[field] = value;
    }
    return make(values);
  }

  /** Advances past `expected` if those bytes come next in the input, and returns whether they did. */
  #skips(expected: Uint8Array): boolean {
    const bytes = this.#bytes;
    const from = this.#at;
    for (let at = 0; at < expected.length; at++) if (bytes[from + at] !== expected[at]) return false;
    this.#at = from + expected.length;
    return true;
  }

  /** Reads a short string, starting at its type byte, without the string cache. */
  #newText(): unknown {
    const bytes = this.#bytes;
    const length = (bytes[this.#at++] ?? 0) & 0x1f;
    const from = this.#at;
    this.#at = from + length;
    if (this.#at > bytes.length) return INVALID;
    const codes = CODES[length] ?? [];
    for (let at = 0; at < length; at++) {
      const character = bytes[from + at] ?? 0;
      if (character > 0x7f) return this.#utf8(from);
      codes[at] = character;
    }
    return String.fromCharCode(...codes);
  }

  /** Reads a string of at most 255 bytes. Binary strings are the fastest. */
  #text(length: number): unknown {
    const bytes = this.#bytes;
    const from = this.#at;
    const end = from + length;
    this.#at = end;
    const known = this.#texts.find(bytes, from, end);
    if (known !== undefined) return known;
    if (end > bytes.length) return INVALID;
    let characters = 0;
    for (let at = from; at < end; at++) {
      let character = bytes[at] ?? 0;
      if (character > 0x7f) {
        // UTF-8 has `1100001x 10xxxxxx` for the characters from 0x80 to 0xff.
        const second = ++at < end ? (bytes[at] ?? 0) : 0;
        if (character >> 1 !== 0b110_0001 || second >> 6 !== 0b10) return this.#utf8(from);
        character = ((character & 0b11) << 6) | (second & 0x3f);
      }
      CHARACTERS[characters++] = character;
    }
    const text = CHARACTERS.toString('latin1', 0, characters);
    if (characters === length) this.#texts.note(bytes, from, end, text);
    return text;
  }

  #longText(length: number): unknown {
    const from = this.#at;
    this.#at = from + length;
    return this.#at > this.#bytes.length ? INVALID : this.#utf8(from);
  }

  /** Decodes the bytes from `from` up to the read position. Unlike a `TextDecoder`, this keeps a byte order mark. */
  #utf8(from: number): string {
    const bytes = Buffer.from(this.#bytes.buffer, this.#bytes.byteOffset + from, this.#at - from);
    return bytes.toString(isAscii(bytes) ? 'latin1' : 'utf8');
  }

  #view(length: number): unknown {
    const from = this.#at;
    this.#at = from + length;
    if (this.#at > this.#bytes.length) return INVALID;
    if (this.#copies !== undefined && !fillsBuffer(length, this.#bytes))
      return this.#copies.copy(this.#bytes, from, this.#at);
    return new Uint8Array(this.#bytes.buffer, this.#bytes.byteOffset + from, length);
  }
}

/** Whether `length` bytes are many, and fill nearly all of the view's buffer. Copying them would save little memory. */
function fillsBuffer(length: number, view: Uint8Array): boolean {
  return length >= UNCOPIED_BYTES_MIN && length >= UNCOPIED_SHARE_MIN * view.buffer.byteLength;
}

/** Scratch buffer for the string being decoded. Copying into it is faster than creating a Buffer for each message. */
const CHARACTERS: Buffer = Buffer.alloc(0xff);
/** Reusable arrays for the character codes of a short string, one per length: an exact-length array spreads fastest. */
const CODES: readonly number[][] = Array.from({ length: 0x20 }, (_, length) =>
  Array.from({ length }, () => 0),
);
const DOUBLE: Float64Array = new Float64Array(1);
/** The memory of `DOUBLE`, lower half first, as on every little-endian CPU. */
const DOUBLE_HALVES: Int32Array = new Int32Array(DOUBLE.buffer);

/**
 * Copies byte arrays out of messages. A long message is copied in parts of 16 KiB, and its byte arrays are views of
 * those parts, because one such copy is faster than sixty small ones. A retained value keeps its whole part in memory,
 * as it would keep a slab.
 */
class SharedCopies {
  readonly #slab: Slab;
  /** Copy of a part of the message. */
  #part: ArrayBuffer = NO_MEMORY;
  /** Offset in the message at which the copied part starts. */
  #from = 0;
  /** Offset in the message at which the copied part ends (exclusive). */
  #to = 0;

  constructor(slab: Slab) {
    this.#slab = slab;
  }

  /** Copies the bytes from `from` up to `to`. */
  copy(message: Uint8Array, from: number, to: number): Uint8Array {
    const length = to - from;
    if (from < this.#from || to > this.#to) {
      const isShared = length >= LENGTH_MIN && length <= LENGTH_MAX && message.length - from >= PART_BYTES;
      if (!isShared) return this.#slab.copy(message.subarray(from, to));
      this.#from = from;
      this.#to = from + PART_BYTES;
      this.#part = new Uint8Array(message.subarray(from, this.#to)).buffer;
    }
    return new Uint8Array(this.#part, from - this.#from, length);
  }

  /** Releases the message once it has been fully read. */
  end(): void {
    this.#from = 0;
    this.#to = 0;
    this.#part = NO_MEMORY;
  }
}

/**
 * A direct-mapped cache of short, frequently repeated strings, such as field names. Looking up a string by its bytes is
 * several times as fast as decoding it. A new string replaces the previous one in its slot.
 */
class StringCache {
  readonly #texts: string[] = Array.from({ length: SLOTS }, () => '');
  readonly #bytes: Uint8Array = new Uint8Array(SLOTS * CACHED_LENGTH_MAX);

  /** Returns the cached string for the bytes from `from` to `end` (exclusive), or undefined on a cache miss. */
  find(bytes: Uint8Array, from: number, end: number): string | undefined {
    const length = end - from;
    if (length > CACHED_LENGTH_MAX) return undefined;
    const position = slotOf(bytes, from, end);
    const text = this.#texts[position];
    if (text?.length !== length) return undefined;
    let known = position * CACHED_LENGTH_MAX;
    for (let at = from; at < end; at++) if (bytes[at] !== this.#bytes[known++]) return undefined;
    return text;
  }

  /** Adds an ASCII string, in which each byte is one character. Ignores long strings. */
  note(bytes: Uint8Array, from: number, end: number, text: string): void {
    if (text.length > CACHED_LENGTH_MAX) return;
    const position = slotOf(bytes, from, end);
    let known = position * CACHED_LENGTH_MAX;
    for (let at = from; at < end; at++) this.#bytes[known++] = bytes[at] ?? 0;
    this.#texts[position] = text;
  }
}

/** Hashes the length and the first, middle and last bytes to a slot: enough to distinguish a few hundred names. */
function slotOf(bytes: Uint8Array, from: number, end: number): number {
  const middle = bytes[(from + end) >> 1] ?? 0;
  return (
    ((bytes[from] ?? 0) * 7 + middle * 17 + (bytes[end - 1] ?? 0) * 61 + (end - from) * 131) & (SLOTS - 1)
  );
}
