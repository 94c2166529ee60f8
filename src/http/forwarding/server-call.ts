import { STATUS_CODES } from 'node:http';
import { performance } from 'node:perf_hooks';
import { TLSSocket } from 'node:tls';
import { fieldValue, headersOf, type RequestHeaders } from '../field-names.ts';
import type { BodyHandler, Fields, RequestHead, ServerExchange } from '../message.ts';
import { type RpcProtocol, rpcProtocolOf } from '../rpc.ts';
import type { HttpLink } from '../sockets/http-link.ts';
import { RequestBody } from './request-body.ts';

/** Status of a call whose caller disconnected or cancelled before the response was complete, as in nginx. */
export const CALLER_LEFT = 499;

/** The connection on which a call has arrived. */
export interface CallLink extends Pick<HttpLink, 'socket' | 'waitingBytes' | 'afterWrite'> {
  readonly connection: Pick<HttpLink['connection'], 'finish' | 'isLingering'>;
}

/** Destination of a response body. Bytes are valid only until the method returns. */
export interface BodySink {
  /** Called when more can be written, after `sendBody` has returned false. The writer sets it. */
  onDrain: (() => void) | undefined;
  sendBody(bytes: Uint8Array, isEnd: boolean): boolean;
  /** Completes the response. */
  sendTrailers(fields: Fields): void;
}

/** Whoever forwards a call. */
export interface CallListener {
  /** More of the request has arrived in `body`. */
  onRequestData(): void;
  /** The caller has disconnected or cancelled the call. */
  onCancel(): void;
}

/** A request that a server has received in any version of HTTP, and the response to it. */
export class ServerCall implements BodyHandler, BodySink {
  readonly head: RequestHead;
  readonly link: CallLink;
  readonly startMs: number = performance.now();
  readonly rpc: RpcProtocol | undefined;
  readonly body: RequestBody;
  /** Outcome as an HTTP status. That of a gRPC call is the equivalent of its `grpc-status`. Final once the call closes. */
  status = 0;
  /** The gRPC status code that the caller got, if any. */
  grpcStatus: number | undefined;
  /** Whether the response headers have been sent. */
  hasHead = false;
  /** Whether nothing can be added to the response. */
  isEnded = false;
  listener: CallListener | undefined;
  onDrain: (() => void) | undefined;
  readonly #exchange: ServerExchange;
  #headers: RequestHeaders | undefined;
  #onClose: (() => void) | undefined;
  #isClosed = false;
  /** Whether only the end of the connection marks the end of the response. */
  #isUntilClose = false;

  constructor(head: RequestHead, exchange: ServerExchange, link: CallLink) {
    this.head = head;
    this.link = link;
    this.#exchange = exchange;
    this.rpc = rpcProtocolOf(head.fields);
    this.body = new RequestBody(head.isEnd, this);
  }

  get socket(): CallLink['socket'] {
    return this.link.socket;
  }

  get method(): string {
    return this.head.method;
  }

  get url(): string {
    return this.head.path;
  }

  /** All request headers by name. `header` is cheaper for a few of them. */
  get headers(): RequestHeaders {
    this.#headers ??= headersOf(this.head.authority, this.head.fields);
    return this.#headers;
  }

  /** Returns the first value of a request header, given its name in lower case. */
  header(name: string): string | undefined {
    return fieldValue(this.head.fields, name);
  }

  /** Adds an action for when the response has left this process, or never will. */
  onClose(action: () => void): void {
    const before = this.#onClose;
    if (this.#isClosed) action();
    else if (before === undefined) this.#onClose = action;
    else
      this.#onClose = () => {
        before();
        action();
      };
  }

  /** Sends an interim (1xx) response. */
  sendInterim(status: number, fields: Fields): void {
    if (this.hasHead || this.isEnded) return;
    this.#exchange.head(status, fields, false, STATUS_CODES[status]);
  }

  /** Sends the status and headers. After status 101, both bodies carry the bytes of the new protocol. */
  sendHead(status: number, fields: Fields, isEnd: boolean, reason = ''): void {
    if (this.hasHead || this.isEnded) return;
    const { method, version } = this.head;
    const isLast = isEnd || status === 204 || status === 304 || (method === 'HEAD' && status !== 101);
    this.#exchange.head(status, fields, isLast, reason === '' ? STATUS_CODES[status] : reason);
    this.hasHead = true;
    this.status ||= status;
    this.#isUntilClose = version === '1.0' && fieldValue(fields, 'content-length') === undefined;
    if (isLast) this.#end(true);
  }

  sendBody(bytes: Uint8Array, isEnd: boolean): boolean {
    if (this.isEnded) return true;
    const isTaken = this.#exchange.body(bytes, isEnd);
    if (isEnd) this.#end(isTaken);
    return isTaken;
  }

  sendTrailers(fields: Fields): void {
    if (!this.isEnded) this.#end(this.#exchange.trailers(fields));
  }

  /** Sends a whole response. */
  respond(status: number, fields: Fields, body: string | Uint8Array = ''): void {
    const bytes = typeof body === 'string' ? Buffer.from(body) : body;
    const isEmpty = bytes.length === 0;
    this.sendHead(status, isEmpty ? fields : [...fields, 'content-length', String(bytes.length)], isEmpty);
    this.sendBody(bytes, true);
  }

  /** Aborts the response so that the caller sees a failure: INTERNAL_ERROR in HTTP/2, a cut connection in HTTP/1. */
  abort(status: number): void {
    if (this.isEnded) return;
    this.#exchange.reset('closed');
    const { socket } = this;
    // Only the close delimits this body, so a graceful close would make the truncated body look complete.
    if (this.#isUntilClose && socket instanceof TLSSocket) socket.destroy();
    else if (this.#isUntilClose && !socket.destroyed) socket.resetAndDestroy();
    this.#close(status);
  }

  /** Lets the caller send this many more bytes of the body. */
  consume(bytes: number): void {
    this.#exchange.consume(bytes);
  }

  onBody(bytes: Uint8Array, isEnd: boolean): void {
    this.body.add(bytes, isEnd);
    this.listener?.onRequestData();
  }

  onTrailers(fields: Fields): void {
    this.body.end(fields);
    this.listener?.onRequestData();
  }

  onWritable(): void {
    this.onDrain?.();
  }

  onSent(): void {
    this.#end(true);
  }

  onReset(): void {
    if (this.#isClosed) return;
    this.isEnded = true;
    if (this.status !== 101) this.status = CALLER_LEFT;
    this.listener?.onCancel();
    this.#close(this.status);
  }

  /** @param isSent - whether the connection has taken all of the response. Otherwise `onSent` follows. */
  #end(isSent: boolean): void {
    this.isEnded = true;
    if (isSent) this.link.afterWrite(() => this.#close(this.socket.destroyed ? CALLER_LEFT : this.status));
  }

  #close(status: number): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.isEnded = true;
    if (this.status !== 101) this.status = status;
    this.body.discard();
    this.#onClose?.();
  }
}
