import { isFieldValue } from '../field-names.ts';
import type { ServerExchange, BodyHandler, Fields, RequestHead, ResetReason } from '../message.ts';
import type { Output } from '../output.ts';
import { serializeHeaders } from './serialize-headers.ts';

type RequestInfo = Pick<RequestHead, 'method' | 'version' | 'upgrade' | 'isAwaitingContinue'>;

/** What an exchange needs from its connection. */
export interface ExchangeHost {
  readonly output: Output;
  /** Header lines that advertise the keep-alive timeout to the client. */
  readonly keepAliveLines: string;
  /**
   * Decides whether the connection closes after this response.
   *
   * @param must - whether closing is the only way to delimit the response or the next request
   * @param should - whether the response headers contain `Connection: close`
   */
  decideClose(must: boolean, should: boolean): boolean;
  /** Called when the request or the response is complete. */
  onMessageEnd(): void;
  /** Called when the connection has switched to another protocol. */
  onUpgrade(): void;
  consume(bytes: number): void;
  /** Called when the response cannot be completed. */
  abortConnection(): void;
}

/** One HTTP/1 request and its response. */
export class Http1Exchange implements ServerExchange {
  /** Receives the rest of the request. Undefined until the request has been dispatched. */
  handler: BodyHandler | undefined;
  /** Whether the request has been fully received. */
  isRead = false;
  readonly #host: ExchangeHost;
  readonly #request: RequestInfo;
  #stage: 'head' | 'body' | 'raw' | 'done' = 'head';
  #framing: 'length' | 'chunked' | 'until-close' = 'until-close';
  /** Body bytes still to be sent, if a length was declared. */
  #left = 0;
  #isContinued = false;
  #needsDrain = false;
  #isFinished = false;

  constructor(host: ExchangeHost, request: RequestInfo) {
    this.#host = host;
    this.#request = request;
  }

  /** Whether no part of the response has been written yet. */
  get isResponsePending(): boolean {
    return this.#stage === 'head';
  }

  /** Whether the response is complete. */
  get isSent(): boolean {
    return this.#stage === 'done';
  }

  head(status: number, fields: Fields, isEnd: boolean, reason = ''): void {
    if (this.#stage !== 'head') return;
    const { output } = this.#host;
    const start = `HTTP/1.1 ${status} ${isFieldValue(reason) ? reason : ''}\r\n`;
    const { text, length, isLast, isUpgrade } = serializeHeaders(fields, {
      keepsLength: status >= 200 && status !== 204,
    });
    if (status === 101) {
      if (this.#request.upgrade === undefined) throw new RangeError('the client did not request an upgrade');
      output.add(`${start}${text}Connection: Upgrade\r\n\r\n`);
      this.#stage = 'raw';
      this.#host.onUpgrade();
      return;
    }
    if (status < 200) {
      // An HTTP/1.0 client would mistake an interim response for the final one (RFC 9110, section 15.2).
      if (this.#request.version !== '1.0') output.add(`${start}${text}\r\n`);
      if (status === 100) this.#isContinued = true;
      return;
    }
    const hasBody = this.#request.method !== 'HEAD' && status !== 204 && status !== 304;
    const isEmpty = hasBody && isEnd && length === undefined;
    if (hasBody) this.#chooseFraming(isEmpty ? 0 : length);
    // A client that expected `100 Continue` but got none may or may not send its body, so the connection must close.
    const isBodyUnclear = this.#request.isAwaitingContinue && !this.#isContinued && !this.isRead;
    const isUntilClose = hasBody && this.#framing === 'until-close';
    const ends = this.#host.decideClose(isBodyUnclear || isUntilClose, isLast);
    const connection = ends ? 'Connection: close\r\n' : this.#host.keepAliveLines;
    const isChunked = hasBody && this.#framing === 'chunked';
    const framing = isEmpty ? 'Content-Length: 0\r\n' : isChunked ? 'Transfer-Encoding: chunked\r\n' : '';
    const upgrade = isUpgrade ? connection.replace(': ', ': Upgrade, ') : connection;
    output.add(`${start}${text}${upgrade}${framing}\r\n`);
    this.#stage = 'body';
    if (isEnd || !hasBody) this.#end();
  }

  body(bytes: Uint8Array, isEnd: boolean): boolean {
    const { output } = this.#host;
    if (this.#stage !== 'body' && this.#stage !== 'raw') return true;
    if (bytes.length > 0) this.#write(bytes);
    if (isEnd) {
      if (this.#stage === 'body' && this.#framing === 'chunked') output.add('0\r\n\r\n');
      this.#end();
      return true;
    }
    // Once the buffer has been full, keep returning false until `drained`, even if the caller sends more meanwhile.
    this.#needsDrain ||= output.isFull;
    return !this.#needsDrain;
  }

  trailers(fields: Fields): boolean {
    if (this.#stage !== 'body') return true;
    if (this.#framing === 'chunked')
      this.#host.output.add(`0\r\n${serializeHeaders(fields, { keepsLength: false }).text}\r\n`);
    this.#end();
    return true;
  }

  consume(bytes: number): void {
    if (!this.#isFinished) this.#host.consume(bytes);
  }

  reset(): void {
    if (this.#isFinished) return;
    this.close();
    this.#host.abortConnection();
  }

  /** Reports that the socket accepts writes again. */
  drained(): void {
    if (!this.#needsDrain || this.#isFinished) return;
    this.#needsDrain = false;
    this.handler?.onWritable();
  }

  /** Makes all further calls do nothing. */
  close(): void {
    this.#isFinished = true;
    this.#stage = 'done';
  }

  /** Aborts the exchange because of the peer, and notifies the handler. */
  abortByPeer(reason: ResetReason): void {
    if (this.#isFinished) return;
    this.close();
    this.handler?.onReset(reason);
  }

  #chooseFraming(length: number | undefined): void {
    if (length !== undefined) this.#framing = 'length';
    else if (this.#request.version !== '1.0') this.#framing = 'chunked';
    this.#left = length ?? 0;
  }

  #write(bytes: Uint8Array): void {
    const { output } = this.#host;
    if (this.#stage === 'raw' || this.#framing === 'until-close') output.addBytes(bytes);
    else if (this.#framing === 'chunked') {
      output.add(`${bytes.length.toString(16)}\r\n`);
      output.addBytes(bytes);
      output.add('\r\n');
    } else {
      // Drop bytes beyond the declared `Content-Length`, since the client would parse them as the next response.
      output.addBytes(bytes.length > this.#left ? bytes.subarray(0, this.#left) : bytes);
      this.#left = Math.max(0, this.#left - bytes.length);
    }
  }

  #end(): void {
    const isCut = this.#stage === 'body' && this.#framing === 'length' && this.#left > 0;
    this.#stage = 'done';
    if (isCut) this.reset();
    else this.#host.onMessageEnd();
  }
}
