import { type BufferAllocator, allocateBuffer } from '../base/buffer-pool.ts';
import { type ByteRange, lengthOf } from '../base/byte-range.ts';
import { EncodedValue, type EntryList, type EntryNames } from '../base/codec.ts';
import { encodedName } from './known-shape.ts';

/** Free bytes before and after a list, so that a message can be built around it without copying. */
const MARGIN_BYTES = 256;
const INITIAL_BYTES = 4 * 1024;
/** Factor by which a full buffer grows, up to `LARGE_BYTES`. */
const GROWTH = 32;
/** Buffer size that fits all but the largest range reads. A buffer that must be larger gets twice the size needed. */
const LARGE_BYTES: number = 4 * 1024 * 1024;
const LIST_HEADER_BYTES = 3;
const SHORT_LIST_MAX = 0x0f;
/** Maximum size of the header of a string or byte array. */
const HEADER_BYTES_MAX = 5;
/** Header of a map with five fields, as all codecs here write it. */
const FIVE_FIELDS: Uint8Array = Uint8Array.of(0xde, 0, 5);
/** Header of an array of four items. */
const FOUR_ITEMS = 0x94;
const SHORT_TEXT_MAX = 0x1f;
const TEXT_LENGTH_MAX = 0xff;
const REFUSED = -1;

/** Writes a list of entries as msgpack. The output is identical to the codec's encoding of the same list of objects. */
export class EntryWriter implements EntryList {
  readonly #encode: (value: unknown) => Uint8Array;
  readonly #allocate: BufferAllocator;
  /** The bytes that start each entry, up to its key. */
  readonly #start: Uint8Array;
  readonly #valueName: Uint8Array;
  readonly #numberNames: readonly Uint8Array[];
  #bytes: Uint8Array<ArrayBuffer>;
  #at: number = MARGIN_BYTES + LIST_HEADER_BYTES;
  /** Offset of the last entry. */
  #last = 0;
  /** Buffer offset of the second of the three numbers in the row that `addRow` added last. */
  #second = 0;
  #length = 0;

  /** @param encode - encodes any value; the bytes need to be valid only until the next call */
  constructor(
    names: EntryNames,
    encode: (value: unknown) => Uint8Array,
    allocate: BufferAllocator = allocateBuffer,
  ) {
    this.#encode = encode;
    this.#allocate = allocate;
    this.#start = Uint8Array.of(...FIVE_FIELDS, ...encodedName(names.key));
    this.#valueName = encodedName(names.value);
    this.#numberNames = names.numbers.map(encodedName);
    this.#bytes = new Uint8Array(allocate(INITIAL_BYTES));
  }

  get length(): number {
    return this.#length;
  }

  add(entry: object): void {
    const encoded = this.#encode(entry);
    this.#begin(encoded.length);
    this.#bytes.set(encoded, this.#at);
    this.#at += encoded.length;
  }

  addRow(key: ByteRange, row: ByteRange): number {
    const { bytes, from, to } = row;
    if (bytes[from] !== FOUR_ITEMS) return REFUSED;
    const first = from + 1;
    const second = first + numberBytes(bytes[first]);
    const third = second + numberBytes(bytes[second]);
    const value = third + numberBytes(bytes[third]);
    const content = contentAt(bytes, value);
    // A field that is no number has the length 0, and then so have the later ones.
    if (value === third || content === REFUSED) return REFUSED;
    const keyLength = lengthOf(key);
    if (keyLength > TEXT_LENGTH_MAX || !isAscii(key)) return REFUSED;
    this.#begin(keyLength + to - from);
    this.#copy(this.#start, 0, this.#start.length);
    if (keyLength <= SHORT_TEXT_MAX) this.#bytes[this.#at++] = 0xa0 | keyLength;
    else {
      this.#bytes[this.#at++] = 0xd9;
      this.#bytes[this.#at++] = keyLength;
    }
    this.#copy(key.bytes, key.from, key.to);
    this.#copy(this.#valueName, 0, this.#valueName.length);
    this.#bytes.set(bytes.subarray(value, to), this.#at);
    this.#at += to - value;
    this.#copyNumber(0, bytes, first, second);
    this.#copyNumber(1, bytes, second, third);
    this.#second = this.#at - (third - second);
    this.#copyNumber(2, bytes, third, value);
    return keyLength + to - content;
  }

  secondNumber(): number {
    const bytes = this.#bytes;
    const at = this.#second;
    const token = bytes[at] ?? 0;
    const length = numberBytes(token);
    if (length === 1) return token;
    if (length === 9) return new DataView(bytes.buffer).getFloat64(at + 1);
    let number = 0;
    for (let byte = 1; byte < length; byte++) number = number * 256 + (bytes[at + byte] ?? 0);
    return number;
  }

  undo(): void {
    this.#at = this.#last;
    this.#length--;
  }

  end(): EncodedValue {
    const bytes = this.#bytes;
    const length = this.#length;
    let from = MARGIN_BYTES;
    if (length <= SHORT_LIST_MAX) {
      from += LIST_HEADER_BYTES - 1;
      bytes[from] = 0x90 | length;
    } else {
      bytes[from] = 0xdc;
      bytes[from + 1] = length >>> 8;
      bytes[from + 2] = length;
    }
    return new EncodedValue(bytes.subarray(from, this.#at), true);
  }

  /** Starts an entry, and reserves capacity for its field names plus `contentBytes` bytes. */
  #begin(contentBytes: number): void {
    const names =
      this.#start.length + this.#valueName.length + this.#numberNames.length * (SHORT_TEXT_MAX + 1);
    const needed = this.#at + names + HEADER_BYTES_MAX + contentBytes + MARGIN_BYTES;
    if (needed > this.#bytes.length) {
      const wanted = Math.min(GROWTH * this.#bytes.length, LARGE_BYTES);
      const larger = new Uint8Array(this.#allocate(needed <= wanted ? wanted : 2 * needed));
      larger.set(this.#bytes.subarray(0, this.#at));
      this.#bytes = larger;
    }
    this.#last = this.#at;
    this.#length++;
  }

  #copyNumber(name: number, row: Uint8Array, from: number, to: number): void {
    const encoded = this.#numberNames[name] ?? FIVE_FIELDS;
    this.#copy(encoded, 0, encoded.length);
    this.#copy(row, from, to);
  }

  /** Copies a few bytes, for which a loop is faster than `set`. */
  #copy(source: Uint8Array, from: number, to: number): void {
    const target = this.#bytes;
    let position = this.#at;
    for (let at = from; at < to; at++) target[position++] = source[at] ?? 0;
    this.#at = position;
  }
}

/** Returns the encoded length of a non-negative number from its type byte; 0 for any other type. */
function numberBytes(token = 0xc1): number {
  if (token < 0x80) return 1;
  switch (token) {
    case 0xcc:
      return 2;
    case 0xcd:
      return 3;
    case 0xce:
      return 5;
    case 0xcb:
      return 9;
    default:
      return 0;
  }
}

/** Returns the offset of an encoded byte array's contents; REFUSED if the value is not a byte array, or is a large one. */
function contentAt(bytes: Uint8Array, at: number): number {
  const token = bytes[at];
  if (token === 0xc4) return at + 2;
  return token === 0xc5 ? at + 3 : REFUSED;
}

function isAscii({ bytes, from, to }: ByteRange): boolean {
  for (let at = from; at < to; at++) if ((bytes[at] ?? 0) > 0x7f) return false;
  return true;
}
