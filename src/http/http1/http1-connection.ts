import { HTTP1_LIMITS, type Http1Limits } from '../http-limits.ts';
import type {
  ServerExchange,
  Fields,
  HttpConnection,
  RequestHead,
  ExchangeHandler,
  ResetReason,
} from '../message.ts';
import { Output } from '../output.ts';
import { Http1Error } from './http1-error.ts';
import { type ExchangeHost, Http1Exchange } from './http1-exchange.ts';
import type { ParsedRequest } from './request-head.ts';
import { type RequestPartsHandler, RequestReader } from './request-reader.ts';

export interface Http1ConnectionOptions {
  readonly scheme: RequestHead['scheme'];
  readonly limits?: Partial<Http1Limits>;
  readonly onRequest: ExchangeHandler;
  /**
   * Responds to a request that is malformed or timed out. Without this callback, the response has no body.
   *
   * @param isInBody - whether `onRequest` has received the request, whose handler has been reset
   */
  readonly onFault?: (error: Http1Error, exchange: ServerExchange, isInBody: boolean) => void;
  /** Gets any other exception. It is otherwise thrown, for a pipelined request at the code that ends the previous response. */
  readonly onBug?: (error: unknown) => void;
}

const NOTHING = Buffer.alloc(0);
/** Placeholder request for an error response, used when the real request could not be parsed. */
const UNPARSED_REQUEST = {
  method: 'GET',
  version: '1.1',
  upgrade: undefined,
  isAwaitingContinue: false,
} as const;

/** The server side of an HTTP/1 connection (RFC 9112). A pipelined request waits until the previous response is complete. */
export class Http1Connection implements HttpConnection, ExchangeHost, RequestPartsHandler {
  readonly output: Output = new Output();
  readonly isSerial = true;
  readonly keepAliveLines: string;
  readonly #options: Http1ConnectionOptions;
  readonly #limits: Http1Limits;
  readonly #reader: RequestReader;
  #exchange: Http1Exchange | undefined;
  #unconsumedBytes = 0;
  /** Whether the current request is the last one that will be read. */
  #isLast = false;
  /** Whether the connection closes as soon as no request is pending. */
  #isFinishing = false;
  #isFinished = false;
  #isLingering = false;
  /** Seconds since the current request started, or since the connection became idle. */
  #seconds = 0;
  #idleSecondsMax: number;

  constructor(options: Http1ConnectionOptions) {
    this.#options = options;
    this.#limits = { ...HTTP1_LIMITS, ...options.limits };
    const { headSecondsMax, keepAliveSeconds } = this.#limits;
    this.#idleSecondsMax = headSecondsMax;
    this.keepAliveLines = `Connection: keep-alive\r\nKeep-Alive: timeout=${keepAliveSeconds}\r\n`;
    this.#reader = new RequestReader(options.scheme, this.#limits, this);
  }

  get isFull(): boolean {
    const { unconsumedBytesMax } = this.#limits;
    const waitingBytes = this.#exchange === undefined ? 0 : this.#reader.bufferedBytes;
    return this.#unconsumedBytes > unconsumedBytesMax || waitingBytes > unconsumedBytesMax;
  }

  get isFinished(): boolean {
    return this.#isFinished;
  }

  get isLingering(): boolean {
    return this.#isLingering;
  }

  /** Whether the client has sent a whole request, and its response has not begun. */
  get isResponsePending(): boolean {
    return this.#exchange?.isRead === true && this.#exchange.isResponsePending;
  }

  read(bytes: Uint8Array): void {
    if (this.#exchange === undefined && this.#reader.bufferedBytes === 0) this.#seconds = 0;
    this.#orFail(() => this.#reader.read(bytes));
  }

  drained(): void {
    this.#exchange?.drained();
  }

  halfClosed(): void {
    const { next, bufferedBytes } = this.#reader;
    if (next === 'raw') {
      this.#reader.stop();
      this.onBody(NOTHING, true);
    } else if (!this.#isLingering && (next === 'body' || (next === 'head' && bufferedBytes > 0)))
      this.#fail(new Http1Error('the request is incomplete'), 'closed');
    // Treat the half-close as a disconnect, because a client that has disconnected looks the same as one that has
    // half-closed and still waits for its response.
    else this.closed();
  }

  closed(): void {
    const exchange = this.#exchange;
    this.#stop();
    exchange?.abortByPeer('closed');
  }

  secondPassed(): void {
    this.#seconds++;
    const { headSecondsMax, requestSecondsMax, lingerSeconds } = this.#limits;
    const { next, bufferedBytes } = this.#reader;
    if (this.#isLingering) {
      if (next !== 'raw' && this.#seconds > lingerSeconds) this.#stop();
    } else if (next === 'body') {
      if (this.#seconds > requestSecondsMax)
        this.#fail(new Http1Error(`the whole request must arrive within ${requestSecondsMax} s`, 'too-slow'));
    } else if (next === 'head' && bufferedBytes > 0) {
      if (this.#seconds > headSecondsMax)
        this.#fail(new Http1Error(`the headers must arrive within ${headSecondsMax} s`, 'too-slow'));
    } else if (next === 'head' && this.#seconds > this.#idleSecondsMax) this.#stop();
  }

  finish(): void {
    this.#isFinishing = true;
    this.#endIfFinished();
  }

  /** @internal */
  onHead({ head, isLast }: ParsedRequest): void {
    // Read no further requests after an upgrade request, because the client may send non-HTTP bytes next.
    this.#isLast = isLast || head.upgrade !== undefined;
    const exchange = new Http1Exchange(this, head);
    exchange.isRead = head.isEnd;
    this.#exchange = exchange;
    exchange.handler = this.#options.onRequest(head, exchange);
  }

  /** @internal */
  onBody(bytes: Buffer, isEnd: boolean): void {
    const exchange = this.#exchange;
    if (exchange === undefined) return;
    if (isEnd) exchange.isRead = true;
    if (!exchange.isSent) this.#unconsumedBytes += bytes.length;
    exchange.handler?.onBody(bytes, isEnd);
    if (isEnd) this.onMessageEnd();
  }

  /** @internal */
  onTrailers(fields: Fields): void {
    const exchange = this.#exchange;
    if (exchange === undefined) return;
    exchange.isRead = true;
    exchange.handler?.onTrailers(fields);
    this.onMessageEnd();
  }

  /** @internal */
  decideClose(must: boolean, should: boolean): boolean {
    if (should) this.#isFinishing = true;
    // During a graceful close, stay open for pipelined requests that have already arrived, so they get their responses.
    const isAlone = this.#exchange?.isRead === false || !this.#reader.hasMore;
    this.#isLast ||= must || (this.#isFinishing && isAlone);
    return this.#isLast;
  }

  /** @internal */
  onMessageEnd(): void {
    const exchange = this.#exchange;
    if (exchange?.isSent !== true) return;
    // The rest of the request is no longer subject to backpressure.
    this.#unconsumedBytes = 0;
    this.output.onChange();
    if (exchange.isRead) {
      exchange.close();
      this.#exchange = undefined;
      this.#seconds = 0;
      this.#idleSecondsMax = this.#limits.keepAliveSeconds;
      if (this.#isLast) return this.#stop();
      this.#orFail(() => this.#reader.resume());
      this.#endIfFinished();
    } else if (this.#isLast) {
      this.#isFinished = true;
      this.#isLingering = true;
      this.#seconds = 0;
    }
  }

  /** @internal */
  onUpgrade(): void {
    if (this.#exchange !== undefined) this.#exchange.isRead = false;
    this.#reader.switchProtocols();
  }

  /** @internal */
  consume(bytes: number): void {
    this.#unconsumedBytes = Math.max(0, this.#unconsumedBytes - bytes);
    this.output.onChange();
  }

  /** @internal */
  abortConnection(): void {
    this.#stop();
  }

  #endIfFinished(): void {
    if (this.#isFinishing && this.#exchange === undefined && !this.#reader.hasMore) this.#stop();
  }

  #stop(): void {
    this.#reader.stop();
    this.#exchange = undefined;
    this.#unconsumedBytes = 0;
    this.#isFinished = true;
    this.#isLingering = false;
    this.output.onChange();
  }

  #orFail(read: () => void): void {
    try {
      read();
    } catch (error) {
      if (error instanceof Http1Error) return this.#fail(error);
      if (this.#options.onBug === undefined) throw error;
      this.#reader.stop();
      this.#options.onBug(error);
    }
  }

  /** Handles a client error: sends an error response, unless a response has already started, and closes the connection. */
  #fail(error: Http1Error, reason: ResetReason = 'malformed'): void {
    const before = this.#exchange;
    const canRespond = before === undefined || before.isResponsePending;
    this.#stop();
    before?.abortByPeer(reason);
    if (!canRespond) return;
    this.#isFinished = false;
    this.#isLast = true;
    const exchange = new Http1Exchange(this, UNPARSED_REQUEST);
    this.#exchange = exchange;
    const { onFault: onError } = this.#options;
    if (onError === undefined) exchange.head(error.status, [], true);
    else onError(error, exchange, before !== undefined);
  }
}
