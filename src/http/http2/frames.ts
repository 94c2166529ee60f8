import { Http2Error, HTTP2_ERROR_CODE } from './http2-error.ts';

/** Frame types (RFC 9113, section 6). */
export const FRAME = {
  data: 0,
  headers: 1,
  priority: 2,
  reset: 3,
  settings: 4,
  promise: 5,
  ping: 6,
  goAway: 7,
  window: 8,
  continuation: 9,
} as const;

export const FLAG = { end: 1, ack: 1, headEnd: 4, padded: 8, priority: 32 } as const;

/** Maximum frame payload, unless both sides agree on more (RFC 9113, section 4.2). */
export const FRAME_BYTES = 16_384;
const HEAD_BYTES = 9;
const NONE = Buffer.alloc(0);
/** The client connection preface (RFC 9113, section 3.4). */
export const PREFACE = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n';

export interface Frame {
  readonly kind: number;
  readonly flags: number;
  /** Stream id, or 0 for the whole connection. */
  readonly stream: number;
  /** Payload. Valid only until the next frame is read. */
  readonly content: Buffer;
}

/** Encodes a frame header. Each character is one byte. */
export function frameHead(kind: number, flags: number, stream: number, length: number): string {
  return String.fromCharCode(length >>> 16, (length >>> 8) & 255, length & 255, kind, flags) + uint32(stream);
}

/** Encodes a short frame. */
export function frame(kind: number, flags: number, stream: number, content: string): string {
  return frameHead(kind, flags, stream, content.length) + content;
}

/** Encodes a number as four bytes. */
export function uint32(number: number): string {
  return String.fromCharCode(number >>> 24, (number >>> 16) & 255, (number >>> 8) & 255, number & 255);
}

/**
 * Encodes the HEADERS and CONTINUATION frames for headers or trailers.
 *
 * @param code - the HPACK-encoded header block
 */
export function headFrames(stream: number, code: string, isEnd: boolean): string {
  const flags = isEnd ? FLAG.end : 0;
  if (code.length <= FRAME_BYTES) return frame(FRAME.headers, flags | FLAG.headEnd, stream, code);
  let frames = frame(FRAME.headers, flags, stream, code.slice(0, FRAME_BYTES));
  for (let at = FRAME_BYTES; at < code.length; at += FRAME_BYTES) {
    const isLast = at + FRAME_BYTES >= code.length;
    const part = code.slice(at, at + FRAME_BYTES);
    frames += frame(FRAME.continuation, isLast ? FLAG.headEnd : 0, stream, part);
  }
  return frames;
}

/** Splits received bytes into frames, however they are fragmented. */
export class FrameReader {
  #bytes: Buffer = NONE;
  #at = 0;
  /** Buffer for a partly received frame. It has the frame's full size once that is known. */
  #partial: Buffer = NONE;
  #partialBytes = 0;
  /** The part of the connection preface that is still expected. */
  #preface: string;

  constructor({ isServer }: { readonly isServer: boolean }) {
    this.#preface = isServer ? PREFACE : '';
  }

  /**
   * Adds received bytes. All earlier frames must have been read.
   *
   * @throws Http2Error if the connection does not start with the HTTP/2 preface
   */
  add(bytes: Buffer): void {
    this.#bytes = bytes;
    this.#at = Math.min(bytes.length, this.#preface.length);
    if (this.#at === 0) return;
    if (!this.#preface.startsWith(bytes.toString('latin1', 0, this.#at)))
      throw new Http2Error(HTTP2_ERROR_CODE.protocol, 'this is not HTTP/2');
    this.#preface = this.#preface.slice(this.#at);
  }

  /**
   * Returns the next frame, or undefined if more bytes are needed.
   *
   * @throws Http2Error if the frame is too long
   */
  next(): Frame | undefined {
    const left = this.#bytes.length - this.#at;
    if (this.#partialBytes === 0 && left >= HEAD_BYTES) {
      const end = this.#at + HEAD_BYTES + this.#contentBytes(this.#bytes, this.#at);
      if (end <= this.#bytes.length) {
        const whole = frameAt(this.#bytes, this.#at, end);
        this.#at = end;
        return whole;
      }
    }
    return left === 0 ? undefined : this.#continue();
  }

  /** Copies the next part of a frame that spans several reads. */
  #continue(): Frame | undefined {
    if (this.#partialBytes < HEAD_BYTES) {
      if (this.#partialBytes === 0) this.#partial = Buffer.allocUnsafe(HEAD_BYTES);
      if (!this.#fill()) return undefined;
      const whole = Buffer.allocUnsafe(HEAD_BYTES + this.#contentBytes(this.#partial, 0));
      this.#partial.copy(whole);
      this.#partial = whole;
    }
    if (!this.#fill()) return undefined;
    this.#partialBytes = 0;
    return frameAt(this.#partial, 0, this.#partial.length);
  }

  /** Copies available bytes into `#partial`, and returns whether it is full. */
  #fill(): boolean {
    const copied = this.#bytes.copy(this.#partial, this.#partialBytes, this.#at);
    this.#at += copied;
    this.#partialBytes += copied;
    return this.#partialBytes === this.#partial.length;
  }

  #contentBytes(bytes: Buffer, at: number): number {
    const length = bytes.readUIntBE(at, 3);
    if (length > FRAME_BYTES) throw new Http2Error(HTTP2_ERROR_CODE.frameSize, 'a frame is too long');
    return length;
  }
}

function frameAt(bytes: Buffer, at: number, end: number): Frame {
  return {
    kind: bytes[at + 3] ?? 0,
    flags: bytes[at + 4] ?? 0,
    stream: bytes.readUInt32BE(at + 5) & 0x7f_ff_ff_ff,
    content: bytes.subarray(at + HEAD_BYTES, end),
  };
}
