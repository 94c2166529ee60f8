import type { ByteRange } from '../../../../lib/base/byte-range.ts';
import { MsgpackCursor } from '../../../../lib/base/msgpack-cursor.ts';
import { utf8Bytes } from '../../../../lib/base/utf8-bytes.ts';
import { DOCUMENT_BYTES_MAX, PAGE_DOCUMENT_BYTES_MAX, PAGE_DOCUMENTS_MAX } from './collection-limits.ts';

/** The bytes of the page that is being built. The operating system commits only the part that is used. */
const BYTES = new Uint8Array(Math.max(PAGE_DOCUMENT_BYTES_MAX, DOCUMENT_BYTES_MAX) + PAGE_DOCUMENTS_MAX + 1);
const CURSOR = new MsgpackCursor();
const ENCODER = new TextEncoder();
const DECODER = new TextDecoder();
const OPEN = 0x5b;
const COMMA = 0x2c;
const CLOSE = 0x5d;

/** Joins the documents of a page into a JSON array. It copies their bytes, so that only the whole page becomes a string. */
export class PageText {
  /** Number of documents. */
  length = 0;
  readonly #limit: number;
  #end = 0;

  constructor(limit: number) {
    this.#limit = limit;
  }

  /** Adds a document, unless the page is full. Returns whether it did. */
  add(text: string): boolean {
    const at = this.#reserve(utf8Bytes(text));
    if (at !== undefined) ENCODER.encodeInto(text, BYTES.subarray(at));
    return at !== undefined;
  }

  /** Like `add`, for an encoded `DocumentRecord`. */
  addPacked(record: ByteRange): boolean {
    CURSOR.seek(record).at++;
    CURSOR.readNumber();
    const length = CURSOR.readTextLength();
    const at = this.#reserve(length);
    if (at !== undefined) BYTES.set(record.bytes.subarray(CURSOR.at, CURSOR.at + length), at);
    return at !== undefined;
  }

  finish(): string {
    if (this.length === 0) return '[]';
    BYTES[this.#end] = CLOSE;
    return DECODER.decode(BYTES.subarray(0, this.#end + 1));
  }

  /** Returns the offset for the next document; undefined if the page is full. */
  #reserve(bytes: number): number | undefined {
    const isFull = this.length > 0 && this.#end - this.length + bytes > PAGE_DOCUMENT_BYTES_MAX;
    if (isFull || this.length === this.#limit) return undefined;
    BYTES[this.#end] = this.length++ === 0 ? OPEN : COMMA;
    this.#end += 1 + bytes;
    return this.#end - bytes;
  }
}
