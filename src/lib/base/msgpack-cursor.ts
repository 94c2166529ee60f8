import type { ByteRange } from './byte-range.ts';

const FLOAT_BYTES = new Uint8Array(8);
const FLOAT = new DataView(FLOAT_BYTES.buffer);

/**
 * A position in a buffer at which msgpack is read or written item by item, for callers that copy encoded records
 * without decoding them. The output is identical to the codec's. The caller ensures that the buffer is large enough.
 */
export class MsgpackCursor {
  bytes: Uint8Array;
  at = 0;

  constructor(bytes: Uint8Array = new Uint8Array()) {
    this.bytes = bytes;
  }

  /** Moves to the start of a range. */
  seek({ bytes, from }: ByteRange): this {
    this.bytes = bytes;
    this.at = from;
    return this;
  }

  /** Reads an array header, and returns whether the array has this many items, which must be fewer than 16. */
  readsArrayOf(items: number): boolean {
    return this.bytes[this.at++] === (0x90 | items);
  }

  /** Reads a number, which must not be negative. */
  readNumber(): number {
    const { bytes } = this;
    const token = bytes[this.at++] ?? 0;
    if (token < 0x80) return token;
    if (token === 0xcb) {
      for (let at = 0; at < FLOAT_BYTES.length; at++) FLOAT_BYTES[at] = bytes[this.at++] ?? 0;
      return FLOAT.getFloat64(0);
    }
    let number = 0;
    for (let left = 1 << (token - 0xcc); left > 0; left--) number = number * 256 + (bytes[this.at++] ?? 0);
    return number;
  }

  /** Reads the header of a string, and returns the number of its bytes. */
  readTextLength(): number {
    const { bytes } = this;
    const token = bytes[this.at++] ?? 0;
    if (token < 0xc0) return token & 0x1f;
    let length = 0;
    for (let left = 1 << (token - 0xd9); left > 0; left--) length = (length << 8) | (bytes[this.at++] ?? 0);
    return length;
  }

  /** Writes the header of an array with fewer than 65,536 items. */
  writeArray(items: number): void {
    if (items < 0x10) this.bytes[this.at++] = 0x90 | items;
    else this.#writeShort(0xdc, items);
  }

  /** Writes a number, which must not be negative. */
  writeNumber(number: number): void {
    const { bytes, at } = this;
    if (number < 0x80) bytes[this.at++] = number;
    else if (number < 0x100) this.#writeByte(0xcc, number);
    else if (number < 0x1_0000) this.#writeShort(0xcd, number);
    else if (number < 2 ** 32) {
      bytes[at] = 0xce;
      bytes[at + 1] = number >>> 24;
      bytes[at + 2] = number >>> 16;
      bytes[at + 3] = number >>> 8;
      bytes[at + 4] = number;
      this.at = at + 5;
    } else {
      FLOAT.setFloat64(0, number);
      bytes[this.at++] = 0xcb;
      this.writeEncoded(FLOAT_BYTES);
    }
  }

  /** Writes a text. Returns false, and does not move, unless it has at most 255 characters and all are ASCII. */
  writeAscii(text: string): boolean {
    const { bytes, at: start } = this;
    const { length } = text;
    if (length > 0xff) return false;
    if (length < 0x20) bytes[this.at++] = 0xa0 | length;
    else this.#writeByte(0xd9, length);
    const { at } = this;
    let all = 0;
    for (let character = 0; character < length; character++) {
      const code = text.charCodeAt(character);
      bytes[at + character] = code;
      all |= code;
    }
    this.at = all < 0x80 ? at + length : start;
    return all < 0x80;
  }

  /** Like `writeAscii`, for a text that is given as a range of bytes. */
  copyAscii(source: Uint8Array, from: number, to: number): boolean {
    const { bytes, at: start } = this;
    const length = to - from;
    if (length > 0xff) return false;
    if (length < 0x20) bytes[this.at++] = 0xa0 | length;
    else this.#writeByte(0xd9, length);
    const { at } = this;
    let all = 0;
    for (let character = 0; character < length; character++) {
      const code = source[from + character] ?? 0;
      bytes[at + character] = code;
      all |= code;
    }
    this.at = all < 0x80 ? at + length : start;
    return all < 0x80;
  }

  /** Writes a byte array of fewer than 65,536 bytes. */
  writeBytes(value: Uint8Array): void {
    if (value.length < 0x100) this.#writeByte(0xc4, value.length);
    else this.#writeShort(0xc5, value.length);
    this.writeEncoded(value);
  }

  /** Copies bytes that are already encoded. */
  writeEncoded(encoded: Uint8Array): void {
    this.bytes.set(encoded, this.at);
    this.at += encoded.length;
  }

  #writeByte(token: number, number: number): void {
    const { bytes, at } = this;
    bytes[at] = token;
    bytes[at + 1] = number;
    this.at = at + 2;
  }

  #writeShort(token: number, number: number): void {
    const { bytes, at } = this;
    bytes[at] = token;
    bytes[at + 1] = number >>> 8;
    bytes[at + 2] = number;
    this.at = at + 3;
  }
}

/** Returns the number of bytes that `writeNumber` writes. */
export function encodedNumberLength(number: number): number {
  if (number < 0x100) return number < 0x80 ? 1 : 2;
  if (number < 0x1_0000) return 3;
  return number < 2 ** 32 ? 5 : 9;
}

/** Returns the number of bytes that `writeBytes` writes. */
export function encodedBytesLength({ length }: Uint8Array): number {
  return length + (length < 0x100 ? 2 : 3);
}

/** Returns the number of bytes that `writeArray` writes. */
export function encodedArrayHeaderLength(items: number): number {
  return items < 0x10 ? 1 : 3;
}
