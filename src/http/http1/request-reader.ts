import type { Http1Limits } from '../http-limits.ts';
import type { Fields, RequestHead } from '../message.ts';
import { ChunkedReader } from './chunked-reader.ts';
import { Http1Error } from './http1-error.ts';
import { checkMethodStart, type ParsedRequest, readRequestHead, readRequestLine } from './request-head.ts';

/** Receives the head, body and trailers of each request in turn. */
export interface RequestPartsHandler {
  onHead(request: ParsedRequest): void;
  onBody(bytes: Buffer, isEnd: boolean): void;
  onTrailers(fields: Fields): void;
}

const HEAD_END = Buffer.from('\r\n\r\n');
const NOTHING = Buffer.alloc(0);
const CARRIAGE_RETURN = 13;
const LINE_FEED = 10;

/** Parses the requests of a connection. After each request, it pauses until `resume` is called. */
export class RequestReader {
  readonly #scheme: RequestHead['scheme'];
  readonly #limits: Http1Limits;
  readonly #handler: RequestPartsHandler;
  /** What the parser expects next. In `wait`, bytes are buffered until `resume`. In `nothing`, they are discarded. */
  #next: 'head' | 'body' | 'wait' | 'raw' | 'nothing' = 'head';
  /** Received bytes that cannot be parsed yet. */
  #buffered: Buffer = NOTHING;
  #chunks: ChunkedReader | undefined;
  /** Body bytes that have not arrived yet, if the length is known. */
  #left = 0;
  #isReading = false;
  #hasMore = false;

  constructor(scheme: RequestHead['scheme'], limits: Http1Limits, handler: RequestPartsHandler) {
    this.#scheme = scheme;
    this.#limits = limits;
    this.#handler = handler;
  }

  get next(): 'head' | 'body' | 'wait' | 'raw' | 'nothing' {
    return this.#next;
  }

  /** Number of received bytes that cannot be parsed yet. */
  get bufferedBytes(): number {
    return this.#buffered.length;
  }

  /** Whether bytes beyond the current request have arrived. */
  get hasMore(): boolean {
    return this.#hasMore || this.#buffered.length > 0;
  }

  /** @throws Http1Error */
  read(bytes: Uint8Array): void {
    if (this.#next === 'nothing') return;
    const came = bytes instanceof Buffer ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    const held = this.#buffered;
    const left = this.#readAll(held.length === 0 ? came : Buffer.concat([held, came]));
    // Copy the bytes, because the next read reuses their buffer.
    this.#buffered = held.length === 0 && left.length > 0 ? Buffer.from(left) : left;
  }

  /**
   * Resumes parsing with the next request.
   *
   * @throws Http1Error
   */
  resume(): void {
    if (this.#next === 'wait') this.#next = 'head';
    this.#readBuffered();
  }

  /** Passes all further bytes through unparsed, because the connection has switched protocols. */
  switchProtocols(): void {
    this.#next = 'raw';
    this.#readBuffered();
  }

  /** Discards all further bytes. */
  stop(): void {
    this.#next = 'nothing';
    this.#buffered = NOTHING;
  }

  #readBuffered(): void {
    if (!this.#isReading && this.#buffered.length > 0) this.#buffered = this.#readAll(this.#buffered);
  }

  /** Parses as much as possible, and returns the remaining bytes. */
  #readAll(bytes: Buffer): Buffer {
    this.#isReading = true;
    this.#buffered = NOTHING;
    try {
      let at = 0;
      while (at < bytes.length) {
        const end = this.#readPart(bytes, at);
        if (end === at) return bytes.subarray(at);
        at = end;
      }
      return NOTHING;
    } finally {
      this.#isReading = false;
      this.#hasMore = false;
    }
  }

  /** Returns the offset after the last byte parsed. */
  #readPart(bytes: Buffer, at: number): number {
    switch (this.#next) {
      case 'head':
        return this.#readHead(bytes, at);
      case 'body':
        return this.#chunks === undefined
          ? this.#readLength(bytes, at)
          : this.#readChunks(this.#chunks, bytes, at);
      case 'raw':
        this.#handler.onBody(bytes.subarray(at), false);
        return bytes.length;
      case 'wait':
        return at;
      case 'nothing':
        return bytes.length;
    }
  }

  #readHead(bytes: Buffer, from: number): number {
    let at = from;
    // Some old clients send an empty line after a body (RFC 9112, section 2.2).
    while (bytes[at] === CARRIAGE_RETURN && bytes[at + 1] === LINE_FEED) at += 2;
    const isCut = at + 1 === bytes.length && bytes[at] === CARRIAGE_RETURN;
    if (at === bytes.length || isCut) return at;
    const end = bytes.indexOf(HEAD_END, at);
    const { headBytesMax } = this.#limits;
    // If the head is incomplete, do not count its last 3 bytes: they may be the start of the terminating CRLF CRLF.
    const length = (end < 0 ? bytes.length - HEAD_END.length + 1 : end) - at;
    const isWhole = end >= 0 && length <= headBytesMax;
    if (!isWhole) {
      checkStart(bytes, at, headBytesMax);
      if (length > headBytesMax)
        throw new Http1Error(`headers must not exceed ${headBytesMax} bytes`, 'too-large');
      return at;
    }
    const after = end + HEAD_END.length;
    const request = readRequestHead(bytes.toString('latin1', at, end), this.#scheme);
    const { head, isChunked } = request;
    this.#next = head.isEnd ? 'wait' : 'body';
    this.#chunks = isChunked ? new ChunkedReader({ isStrict: true }) : undefined;
    this.#left = head.length ?? 0;
    this.#hasMore = after < bytes.length;
    this.#handler.onHead(request);
    return after;
  }

  #readLength(bytes: Buffer, at: number): number {
    const end = Math.min(bytes.length, at + this.#left);
    this.#left -= end - at;
    const isEnd = this.#left === 0;
    if (isEnd) this.#endBody(end < bytes.length);
    this.#handler.onBody(at === 0 && end === bytes.length ? bytes : bytes.subarray(at, end), isEnd);
    return end;
  }

  #readChunks(chunks: ChunkedReader, bytes: Buffer, at: number): number {
    const end = chunks.read(bytes, at, (chunk) => {
      if (this.#next === 'body') this.#handler.onBody(chunk, false);
    });
    if (!chunks.isDone || this.#next !== 'body') return end;
    this.#endBody(end < bytes.length);
    if (chunks.trailers.length > 0) this.#handler.onTrailers(chunks.trailers);
    else this.#handler.onBody(NOTHING, true);
    return end;
  }

  #endBody(hasMore: boolean): void {
    this.#next = 'wait';
    this.#hasMore = hasMore;
  }
}

/**
 * Validates the start of a request head that is incomplete or too long. Non-HTTP input, and lines that end with a bare
 * LF, are rejected without waiting for the rest.
 *
 * @throws Http1Error
 */
function checkStart(bytes: Buffer, at: number, headBytesMax: number): void {
  checkMethodStart(bytes[at]);
  let isFirst = true;
  for (let end = bytes.indexOf(LINE_FEED, at); end >= 0; end = bytes.indexOf(LINE_FEED, end + 1)) {
    if (end - at > headBytesMax) return;
    if (bytes[end - 1] !== CARRIAGE_RETURN) readRequestHead(bytes.toString('latin1', at, end + 1), 'http');
    else if (isFirst) readRequestLine(bytes.toString('latin1', at, end - 1));
    isFirst = false;
  }
}
