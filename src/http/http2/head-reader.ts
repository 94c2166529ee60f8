import type { Http2Limits } from '../http-limits.ts';
import type { Fields } from '../message.ts';
import { FLAG, FRAME, type Frame } from './frames.ts';
import { HpackDecoder } from './hpack-decoder.ts';
import { Http2Error, HTTP2_ERROR_CODE } from './http2-error.ts';

/** A decoded header block: headers or trailers. */
export interface HeaderBlock {
  readonly stream: number;
  readonly isEnd: boolean;
  /** Decoded fields. Undefined if they exceed the size limit. */
  readonly fields: Fields | undefined;
}

/** Reassembles header blocks, which may span several frames. No other frame may come between those frames. */
export class HeadReader {
  readonly #decoder: HpackDecoder;
  readonly #blockBytesMax: number;
  #fragments: Buffer[] = [];
  #fragmentsBytes = 0;
  /** Stream of the incomplete header block, and the flags of its first frame. */
  #pending: { readonly stream: number; readonly flags: number } | undefined;

  constructor({ headBytesMax, headBlockBytesMax }: Http2Limits) {
    this.#decoder = new HpackDecoder(headBytesMax);
    this.#blockBytesMax = headBlockBytesMax;
  }

  /** Throws Http2Error if the frame interrupts a header block, or is a CONTINUATION without a header block to continue. */
  check({ kind, stream }: Frame): void {
    const isNext =
      kind === FRAME.continuation ? this.#pending?.stream === stream : this.#pending === undefined;
    if (!isNext) throw new Http2Error(HTTP2_ERROR_CODE.protocol, 'a header block is interrupted');
  }

  /**
   * Reads a HEADERS or CONTINUATION frame. Returns the header block once it is complete.
   *
   * @throws Http2Error if the frame or the header block is malformed
   */
  read({ kind, flags, stream, content }: Frame): HeaderBlock | undefined {
    const isFirst = kind === FRAME.headers;
    const code = isFirst ? withoutPadding(content, flags, flags & FLAG.priority ? 5 : 0) : content;
    if (isFirst && flags & FLAG.priority) checkPriority(stream, content, flags & FLAG.padded ? 1 : 0);
    const isComplete = (flags & FLAG.headEnd) !== 0;
    if (isFirst && isComplete) return this.#decode(stream, flags, code);
    if (isFirst) this.#pending = { stream, flags };
    this.#fragmentsBytes += code.length;
    if (this.#fragmentsBytes > this.#blockBytesMax)
      throw new Http2Error(HTTP2_ERROR_CODE.calm, 'a header block is too long');
    this.#fragments.push(Buffer.from(code));
    const begun = this.#pending;
    if (!isComplete || begun === undefined) return undefined;
    const whole = Buffer.concat(this.#fragments);
    this.#fragments = [];
    this.#fragmentsBytes = 0;
    this.#pending = undefined;
    return this.#decode(begun.stream, begun.flags, whole);
  }

  #decode(stream: number, flags: number, code: Buffer): HeaderBlock {
    return { stream, isEnd: (flags & FLAG.end) !== 0, fields: this.#decoder.decode(code) };
  }
}

/**
 * Throws Http2Error if a stream depends on itself (RFC 7540, section 5.3.1). Priorities are otherwise ignored.
 *
 * @param at - offset of the stream dependency in `content`
 */
export function checkPriority(stream: number, content: Buffer, at: number): void {
  if ((content.readUInt32BE(at) & 0x7f_ff_ff_ff) === stream)
    throw new Http2Error(HTTP2_ERROR_CODE.protocol, 'a stream depends on itself');
}

/**
 * Returns a frame's payload without its padding.
 *
 * @param skipped - number of leading bytes to skip, which belong to deprecated fields
 */
export function withoutPadding(content: Buffer, flags: number, skipped = 0): Buffer {
  const isPadded = (flags & FLAG.padded) !== 0;
  const from = skipped + (isPadded ? 1 : 0);
  const to = content.length - (isPadded ? (content[0] ?? 0) : 0);
  if (to < from) throw new Http2Error(HTTP2_ERROR_CODE.protocol, 'a frame is shorter than its padding');
  return from === 0 ? content : content.subarray(from, to);
}
