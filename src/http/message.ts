import type { Output } from './output.ts';

/**
 * Header fields as alternating names and values, in the order received. Hop-by-hop fields, `Content-Length` and
 * `Host` are omitted, because `RequestHead` and `ResponseHead` have separate properties for that information.
 */
export type Fields = readonly string[];

export type HttpVersion = '1.0' | '1.1' | '2.0';

export interface RequestHead {
  readonly version: HttpVersion;
  readonly method: string;
  readonly scheme: 'http' | 'https';
  /** Target host, with its port if the request names one. Empty if an HTTP/1.0 request names no host. */
  readonly authority: string;
  /** Request target as received: a path with its query, `*`, or in HTTP/1.1 an absolute URL. Each character is one byte. */
  readonly path: string;
  readonly fields: Fields;
  /** Content length in bytes. Undefined if the length is not known in advance. */
  readonly length: number | undefined;
  /** Whether no body follows. */
  readonly isEnd: boolean;
  /** Protocol that the client wants to upgrade to, such as `websocket`. */
  readonly upgrade: string | undefined;
  /** Whether the client waits for `100 Continue` before it sends the body. */
  readonly isAwaitingContinue: boolean;
}

export interface ResponseHead {
  readonly status: number;
  /** Reason phrase of the status line. HTTP/2 has none. */
  readonly reason: string;
  readonly fields: Fields;
  /** Content length in bytes. Undefined if the length is not known in advance. */
  readonly length: number | undefined;
  /** Whether no body follows. */
  readonly isEnd: boolean;
  /** Protocol to which a response with status 101 switches. */
  readonly upgrade?: string | undefined;
  /** Set if the sender has announced trailers. */
  readonly hasTrailers?: true;
}

/**
 * Why an exchange was aborted:
 * - `not-sent`: the peer has not started processing it, so even a POST may be retried;
 * - `closed`: the connection closed;
 * - `malformed`: the received bytes are not valid HTTP;
 * - `cancelled`: either side cancelled it.
 */
export type ResetReason = 'not-sent' | 'closed' | 'malformed' | 'cancelled';

/**
 * Receives the body and trailers of the peer's message. `onWritable` and `onReset` may still be called after that
 * message is complete, until the outgoing message is complete too.
 */
export interface BodyHandler {
  /** @param bytes - valid only until the call returns, because the next read reuses the buffer */
  onBody(bytes: Uint8Array, isEnd: boolean): void;
  /** Called with the trailers, which complete the message. */
  onTrailers(fields: Fields): void;
  /** Called when more of the outgoing body can be sent, after `body` returned false. */
  onWritable(): void;
  /** Called when the outgoing message is fully sent, after the final call to `body` or `trailers` returned false. */
  onSent?(): void;
  onReset(reason: ResetReason): void;
}

/** Receives the response to a request. */
export interface ResponseHandler extends BodyHandler {
  /** Called for an interim response, such as 100 or 103. */
  onHints(head: ResponseHead): void;
  /** Called with the final status and headers. After status 101, the connection no longer speaks HTTP. */
  onHead(head: ResponseHead): void;
}

/** One request-response exchange, as the client sees it. Calls have no effect once it has finished. */
export interface Exchange {
  /** Sends a body chunk. Returns false for backpressure: wait for `onWritable`, or for `onSent` after the last chunk. */
  body(bytes: Uint8Array, isEnd: boolean): boolean;
  /** Completes the outgoing message with these trailers. Returns false if the caller should wait for `onSent`. */
  trailers(fields: Fields): boolean;
  /** Flow control: marks this many received bytes as consumed, which allows the peer to send the same number again. */
  consume(bytes: number): void;
  /** Aborts the exchange immediately. Its handler receives no more calls. */
  reset(reason: ResetReason): void;
}

/** One request-response exchange, as the server sees it. */
export interface ServerExchange extends Exchange {
  /**
   * Sends the response status and headers, or an interim response if the status is below 200.
   *
   * @param reason - reason phrase, for HTTP/1
   */
  head(status: number, fields: Fields, isEnd: boolean, reason?: string): void;
}

/** Handles a request: responds through `exchange`, and returns the handler for the rest of the request. */
export type ExchangeHandler = (head: RequestHead, exchange: ServerExchange) => BodyHandler;

/**
 * One side of an HTTP connection, without I/O. The socket's owner passes all received bytes to `read`. After
 * `output.onChange`, the owner writes the content of `output` to the socket, and checks `isFull` and `isFinished`.
 * While the socket's buffer is full, the content stays in `output`, which applies backpressure to senders.
 */
export interface HttpConnection {
  readonly output: Output;
  /** Whether the socket should stop reading, because too much received data is unconsumed. */
  readonly isFull: boolean;
  /** Whether the socket should be closed after `output` is written. */
  readonly isFinished: boolean;
  /**
   * Lingering close: whether the peer may still be sending although this side has finished. Closing the socket
   * immediately could make the peer lose the last response. So the socket's owner half-closes the socket, and keeps
   * calling `read` until `isLingering` is false.
   */
  readonly isLingering?: boolean;
  /**
   * Whether the connection carries only one exchange at a time. If so, delaying the write at the end of a message gains
   * nothing, because no other output can be batched with it.
   */
  readonly isSerial?: boolean;
  /** Processes received bytes. Never throws: invalid HTTP closes the connection or resets one exchange. */
  read(bytes: Uint8Array): void;
  /** Reports that the socket accepts writes again. */
  drained(): void;
  /**
   * Reports that the peer has half-closed the connection: it sends no more, but may still read. If this method is not
   * implemented, the socket's owner calls `closed` instead.
   */
  halfClosed?(): void;
  /** Reports that the socket has closed. */
  closed(): void;
  /** Reports that about a second has passed since the last call. This drives all timeouts, as this module has no clock. */
  secondPassed?(): void;
  /** Starts a graceful shutdown: accepts no new exchanges, and closes after the current ones. */
  finish(): void;
}

/** A client connection to an upstream service. */
export interface ServiceConnection extends HttpConnection {
  /** Whether another request can be sent now. */
  readonly canSendRequest: boolean;
  sendRequest(head: RequestHead, handler: ResponseHandler): Exchange;
}
