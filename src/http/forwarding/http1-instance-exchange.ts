import type { Socket } from 'node:net';
import { errorMessage } from '../../lib/base/errors.ts';
import { ChunkedReader } from '../http1/chunked-reader.ts';
import { Http1Error } from '../http1/http1-error.ts';
import { type Http1ResponseHead, parseResponseHead } from '../http1/response-head.ts';
import type { Fields } from '../message.ts';
import type { ExchangeFailure } from '../sockets/instance-link.ts';
import type { InstanceExchange, InstanceHandler, InstanceRequest } from './instance-exchange.ts';

const HEAD_END = Buffer.from('\r\n\r\n');
const PLAIN_HEAD_END = Buffer.from('\n\n');
const CARRIAGE_RETURN = 13;
const LINE_FEED = 10;
const NOTHING = Buffer.alloc(0);

/** The connection that an exchange runs on. */
export interface ExchangeHost {
  readonly socket: Socket;
  readonly answerHeadBytesMax: number;
  /** Called when the exchange has finished. If `keepAliveMs` is undefined, the connection is closed instead of reused. */
  release(keepAliveMs: number | undefined): void;
}

/** One HTTP/1 request to an instance, and its response. */
export class Http1InstanceExchange implements InstanceExchange {
  readonly isHttp2 = false;
  readonly request: InstanceRequest;
  readonly #host: ExchangeHost;
  readonly #handler: InstanceHandler;
  /** Buffered start of headers that are still incomplete. */
  #partialHead: Buffer = NOTHING;
  /** Status line and headers of the final response, once received. */
  #head: Http1ResponseHead | undefined;
  #chunks: ChunkedReader | undefined;
  /** Remaining bytes of the response body; Infinity if its length is not known. */
  #left = Infinity;
  #isSent: boolean;
  #isFinished = false;

  constructor(host: ExchangeHost, request: InstanceRequest, handler: InstanceHandler) {
    this.#host = host;
    this.request = request;
    this.#handler = handler;
    this.#isSent = request.isEnd;
  }

  /** Whether the response headers are still pending. */
  get isAwaited(): boolean {
    return this.#head === undefined;
  }

  /** The request line and headers. The framing is never copied from the caller, which prevents request smuggling. */
  get headText(): string {
    const { method, path, authority, fields, length, isEnd, upgrade } = this.request;
    let text = `${method} ${path} HTTP/1.1\r\nHost: ${authority}\r\n`;
    if (upgrade !== undefined) text += `Connection: Upgrade\r\nUpgrade: ${upgrade}\r\n`;
    if (length !== undefined) text += `Content-Length: ${length}\r\n`;
    else if (!isEnd) text += 'Transfer-Encoding: chunked\r\n';
    return `${text}${linesOf(fields)}\r\n`;
  }

  body(bytes: Uint8Array, isEnd: boolean): boolean {
    if (this.#isFinished) return true;
    const { socket } = this.#host;
    const isTunnel = this.#head?.status === 101;
    this.#isSent = isEnd;
    if (isTunnel || this.request.length !== undefined) {
      const isWritable = bytes.length === 0 || socket.write(bytes);
      if (isTunnel && isEnd) socket.end();
      return isWritable;
    }
    const last = isEnd ? '0\r\n\r\n' : '';
    if (bytes.length === 0) return socket.write(last, 'latin1');
    socket.cork();
    socket.write(`${bytes.length.toString(16)}\r\n`, 'latin1');
    socket.write(bytes);
    const isWritable = socket.write(`\r\n${last}`, 'latin1');
    socket.uncork();
    return isWritable;
  }

  trailers(fields: Fields): void {
    if (this.#isFinished) return;
    this.#isSent = true;
    if (this.request.length === undefined) this.#host.socket.write(`0\r\n${linesOf(fields)}\r\n`, 'latin1');
  }

  pause(): void {
    if (!this.#isFinished) this.#host.socket.pause();
  }

  resume(): void {
    if (!this.#isFinished) this.#host.socket.resume();
  }

  abort(): void {
    if (!this.#isFinished) this.#finish(undefined);
  }

  /** Processes bytes of the response. */
  read(bytes: Buffer): void {
    try {
      let rest: Buffer | undefined = bytes;
      while (rest !== undefined && this.#head === undefined && !this.#isFinished) rest = this.#readHead(rest);
      // The handler may have aborted the exchange on seeing the headers.
      if (rest !== undefined && rest.length > 0 && !this.#isFinished) this.#readBody(rest);
    } catch (error) {
      this.abort();
      this.#handler.onFailure('malformed', errorMessage(error));
    }
  }

  /**
   * Called when the connection has closed.
   *
   * @param failure - the failure to report if the response is incomplete
   */
  closed(failure: ExchangeFailure, reason: string, hadError: boolean): void {
    if (this.#isFinished) return;
    this.#finish(undefined);
    if (!hadError && this.#head?.framing === 'until-close') this.#handler.onBody(NOTHING, true);
    else this.#handler.onFailure(failure, reason);
  }

  drained(): void {
    if (!this.#isFinished) this.#handler.onWritable();
  }

  /** Returns the bytes after the headers, or undefined if the headers are incomplete. */
  #readHead(bytes: Buffer): Buffer | undefined {
    const all = this.#partialHead.length === 0 ? bytes : Buffer.concat([this.#partialHead, bytes]);
    // Accept lines that end with a bare LF, as some scripts and embedded devices send (RFC 9112, section 2.2).
    const firstEnd = all.indexOf(LINE_FEED);
    const isPlain = firstEnd > 0 && all[firstEnd - 1] !== CARRIAGE_RETURN;
    const headEnd = isPlain ? PLAIN_HEAD_END : HEAD_END;
    const end = all.indexOf(headEnd, Math.max(0, this.#partialHead.length - headEnd.length));
    if ((end < 0 ? all.length : end) > this.#host.answerHeadBytesMax)
      throw new Http1Error('its headers are too large');
    if (end < 0) {
      this.#partialHead = all === bytes ? Buffer.from(bytes) : all;
      return undefined;
    }
    this.#partialHead = NOTHING;
    const rest = all.subarray(end + headEnd.length);
    const text = all.toString('latin1', 0, end);
    const head = parseResponseHead(isPlain ? text.replaceAll('\n', '\r\n') : text, this.request);
    if (head.status < 200 && head.status !== 101) {
      this.#handler.onInterim(head);
      return rest;
    }
    this.#head = head;
    if (head.framing === 'length') this.#left = head.length ?? 0;
    if (head.framing === 'chunked') this.#chunks = new ChunkedReader({ isStrict: false });
    if (head.isEnd) this.#complete(rest.length);
    this.#handler.onHead(head);
    return rest;
  }

  #readBody(bytes: Buffer): void {
    const chunks = this.#chunks;
    if (chunks === undefined) {
      const surplus = bytes.length - this.#left;
      this.#left -= bytes.length;
      if (surplus >= 0) this.#complete(surplus);
      return this.#handler.onBody(surplus > 0 ? bytes.subarray(0, -surplus) : bytes, surplus >= 0);
    }
    const end = chunks.read(bytes, 0, (chunk) => {
      if (!this.#isFinished) this.#handler.onBody(chunk, false);
    });
    if (!chunks.isDone || this.#isFinished) return;
    this.#complete(bytes.length - end);
    if (chunks.trailers.length > 0) this.#handler.onTrailers(chunks.trailers);
    else this.#handler.onBody(NOTHING, true);
  }

  /** @param surplus - number of bytes that follow the end of the response */
  #complete(surplus: number): void {
    const { method, upgrade } = this.request;
    // Never reuse a connection after HEAD: if the instance wrongly sent a body, it would be read as the next response.
    const isClean = surplus === 0 && this.#isSent && method !== 'HEAD' && upgrade === undefined;
    this.#finish(isClean ? this.#head?.keepAliveMs : undefined);
  }

  #finish(keepAliveMs: number | undefined): void {
    this.#isFinished = true;
    this.#host.release(keepAliveMs);
  }
}

function linesOf(fields: Fields): string {
  let lines = '';
  for (let at = 0; at < fields.length; at += 2) lines += `${fields[at] ?? ''}: ${fields[at + 1] ?? ''}\r\n`;
  return lines;
}
