import { assert } from '../../lib/base/assert.ts';
import type { Http2Limits } from '../http-limits.ts';
import type { ServerExchange, ResponseHandler, BodyHandler, Fields, ResetReason } from '../message.ts';
import type { Output } from '../output.ts';
import { FRAME, frame, uint32 } from './frames.ts';
import { encodeFields } from './hpack-encoder.ts';
import { type Http2ErrorCode, HTTP2_ERROR_CODE } from './http2-error.ts';
import { readTrailers } from './message-fields.ts';
import { encodeHttp2Fields } from './outgoing-fields.ts';
import type { Sender, SendQueue } from './send-queue.ts';

/** What a stream needs from its connection. */
export interface StreamHost {
  /** Whether this side is the client. */
  readonly isClient: boolean;
  readonly output: Output;
  readonly queue: SendQueue;
  readonly limits: Http2Limits;
  /** Records received bytes that are not consumed yet. */
  arrived(bytes: number): void;
  /** Records that received bytes have been consumed. */
  consume(bytes: number): void;
  /** @param code - the HPACK-encoded header block */
  sendHead(id: number, code: string, isEnd: boolean): void;
  sendReset(id: number, errorCode: Http2ErrorCode): void;
  /** Called when a response starts for which the client had to wait. */
  noteResponse(): void;
  /** Returns by how many more bytes a stream's receive window may grow, given its `growth` so far. */
  growthFor(growth: number): number;
  /** Records by how many bytes a stream's window has grown. */
  grew(bytes: number): void;
  /** Called when the response completes before the request has fully arrived. The rest of the request is discarded. */
  linger(stream: Http2Stream): void;
  /** Removes a closed stream. `isEarly` means that it was reset before its response started. */
  removeStream(stream: Http2Stream, options: { readonly isEarly: boolean }): void;
}

const RESET_ERROR_CODES: Readonly<Record<ResetReason, Http2ErrorCode>> = {
  'not-sent': HTTP2_ERROR_CODE.refused,
  closed: HTTP2_ERROR_CODE.internal,
  malformed: HTTP2_ERROR_CODE.internal,
  cancelled: HTTP2_ERROR_CODE.cancel,
};

/** Cache of the HPACK encodings of frozen field lists. Servers that handle many small calls reuse the same few lists. */
const ENCODING_CACHE = new WeakMap<Fields, string>();

/**
 * One HTTP/2 stream. Its connection calls the methods whose names start with `on`.
 *
 * A stream carries two messages, each of which only moves forward (compare RFC 9113, section 5.1):
 *
 * - Incoming: awaiting headers, then `#hasHead`, then `#isRead`. A client has a `responseHandler` exactly while it awaits
 *   headers. The body stays within its declared length, and its unconsumed bytes within the receive window.
 * - Outgoing: writable, then `#isComplete`, then `#isSent`. Between the last two, `chunks` wait for flow control, and
 *   `isEnding` or `#trailers` says how the message will end.
 *
 * The stream is `#isFinished` once both messages have ended, or after a reset in any state. It then holds no handler,
 * chunks or trailers. If the response ends before the request:
 *
 * - a client resets the stream at once;
 * - a server resets it at once if the request `isMalformed`. Otherwise the stream lingers (`#isDropping`): it consumes and
 *   discards the rest of the request, until that ends or the connection resets the stream.
 */
export class Http2Stream implements ServerExchange, Sender {
  readonly id: number;
  window: number;
  readonly chunks: Uint8Array[] = [];
  isEnding = false;
  isPausing = false;
  /** Client side: the handler that waits for the response headers. Undefined once the headers have arrived. */
  responseHandler: ResponseHandler | undefined;
  /** Whether the request method is HEAD, whose response has no body. */
  isHead = false;
  /** Server side: whether the request is malformed, so that a stream error follows its response (RFC 9113, section 8.1.1). */
  isMalformed = false;
  readonly #host: StreamHost;
  readonly #received: ReceiveWindow;
  /** Receives the incoming message. */
  #handler: BodyHandler | undefined;
  /** Whether the rest of the incoming message is discarded. */
  #isDropping = false;
  /** Whether the headers of the incoming message have arrived. An interim response does not count. */
  #hasHead = false;
  /** Server side: whether the headers of the final response have been sent. */
  #hasResponded = false;
  /** Declared length of the incoming body, in bytes. Undefined if it is not known in advance. */
  #length: number | undefined;
  /** Bytes of the incoming body that have arrived. */
  #lengthSoFar = 0;
  /** Outgoing trailers, which follow the queued chunks. */
  #trailers: Fields | undefined;
  /** Whether the outgoing message is complete, so that nothing can be added. */
  #isComplete = false;
  /** Whether the end of the outgoing message has been written to the connection's output. */
  #isSent = false;
  /** Whether the end of the incoming message has arrived. */
  #isRead = false;
  /** Whether the stream is closed, and removed from its connection. */
  #isFinished = false;

  /**
   * @param window - the peer's initial flow-control window, in bytes
   * @param handler - receives the incoming message. The server side supplies it later, in `onHead`
   */
  constructor(host: StreamHost, id: number, window: number, handler?: BodyHandler) {
    this.#host = host;
    this.id = id;
    this.window = window;
    this.#handler = handler;
    this.#received = new ReceiveWindow(host.limits.streamWindowBytes);
  }

  head(status: number, fields: Fields, isEnd: boolean): void {
    if (this.#isComplete) return;
    if (status >= 200) {
      this.#hasResponded = true;
      // The host counts only responses for which the client had to wait. During an immediate one, no handler is set yet.
      if (this.#handler !== undefined) this.#host.noteResponse();
    }
    const hasNoBody = status >= 200 && (this.isHead || status === 204 || status === 304);
    this.sendHead([':status', String(status)], fields, isEnd || hasNoBody);
  }

  body(bytes: Uint8Array, isEnd: boolean): boolean {
    if (this.#isComplete) return true;
    this.#isComplete = isEnd;
    const isWritable = this.#host.queue.send(this, bytes, isEnd);
    if (isEnd && this.chunks.length === 0) this.#sent();
    return isWritable;
  }

  trailers(fields: Fields): boolean {
    if (this.#isComplete) return true;
    this.#isComplete = true;
    this.#trailers = fields;
    if (this.chunks.length > 0) return false;
    this.#endOutgoing();
    return true;
  }

  consume(bytes: number): void {
    if (!this.#isFinished) this.#consume(Math.min(bytes, this.#received.unconsumed));
  }

  reset(reason: ResetReason): void {
    this.end(RESET_ERROR_CODES[reason]);
  }

  /**
   * Sends headers or trailers.
   *
   * @param pseudoFields - the HTTP/2 pseudo-headers
   */
  sendHead(pseudoFields: Fields, fields: Fields, isEnd: boolean): void {
    const code = encodeFields(pseudoFields) + encodeCached(fields);
    this.#host.sendHead(this.id, code, isEnd);
    if (!isEnd) return;
    this.#isComplete = true;
    this.#sent();
  }

  onSent(): void {
    const isEnd = this.#isComplete;
    const handler = this.#handler;
    this.#endOutgoing();
    if (isEnd) handler?.onSent?.();
  }

  /** Completes the outgoing message after its body, sending any trailers. */
  #endOutgoing(): void {
    if (this.#trailers !== undefined) this.sendHead([], this.#trailers, true);
    else if (this.#isComplete) this.#sent();
  }

  onDrain(): void {
    this.#handler?.onWritable();
  }

  /**
   * Called when the headers of the incoming message have arrived.
   *
   * @param length - content length in bytes. Undefined if it is not known in advance
   * @param dispatch - dispatches the headers, and returns the handler for the rest of the message
   */
  onHead(length: number | undefined, isEnd: boolean, dispatch: () => BodyHandler): void {
    this.#length = length;
    this.#hasHead = true;
    this.#isRead = isEnd;
    const handler = dispatch();
    // An immediate response may have finished the stream, which must not hold on to a handler again: see `#finish`.
    if (!this.#isDropping && !this.#isFinished) this.#handler = handler;
    if (isEnd) this.#read();
  }

  /** @param padding - number of padding bytes in the frame */
  onBody(bytes: Uint8Array, padding: number, isEnd: boolean): void {
    const frameBytes = bytes.length + padding;
    this.#host.arrived(frameBytes);
    if (!this.#received.arrive(frameBytes)) return this.fail(HTTP2_ERROR_CODE.flowControl);
    if (this.#isRead) return this.fail(HTTP2_ERROR_CODE.streamClosed);
    this.#lengthSoFar += bytes.length;
    if (!this.#hasHead || !this.#isLengthRight(isEnd)) return this.fail(HTTP2_ERROR_CODE.protocol);
    this.#isRead = isEnd;
    this.#consume(this.#isDropping ? frameBytes : padding);
    if (!this.#isDropping) this.#handler?.onBody(bytes, isEnd);
    if (isEnd) this.#read();
  }

  /** @param block - the trailers, or undefined if they exceed the size limit */
  onTrailers(block: Fields | undefined, isEnd: boolean): void {
    if (this.#isRead) return this.fail(HTTP2_ERROR_CODE.streamClosed);
    const fields = block === undefined || !isEnd ? undefined : readTrailers(block);
    if (typeof fields !== 'object' || !this.#isLengthRight(true)) return this.fail(HTTP2_ERROR_CODE.protocol);
    this.#isRead = true;
    if (!this.#isDropping) this.#handler?.onTrailers(fields);
    this.#read();
  }

  /** Closes the stream and notifies the handler, without sending a frame. */
  onReset(reason: ResetReason): void {
    if (this.#isFinished) return;
    const handler = this.#isDropping ? undefined : this.#handler;
    this.#finish();
    handler?.onReset(reason);
  }

  /** Resets the stream because of invalid input. */
  fail(errorCode: Http2ErrorCode): void {
    if (this.#isFinished) return;
    this.#host.sendReset(this.id, errorCode);
    this.onReset('malformed');
  }

  /** Resets the stream immediately, without notifying its handler. */
  end(errorCode: Http2ErrorCode): void {
    if (this.#isFinished) return;
    this.#host.sendReset(this.id, errorCode);
    this.#finish();
  }

  /**
   * Throws InvariantError unless the stream is in a state that the class comment allows. Only tests call this method,
   * between events, so that no peer can crash a process with it.
   *
   * @internal
   */
  checkInvariants(): void {
    const { isClient, limits } = this.#host;
    if (this.#isRead) assert(this.#hasHead, 'an incoming message ends after its headers');
    if (this.#isSent) assert(this.#isComplete, 'a sent message is complete');
    if (this.isEnding) assert(this.#isComplete, 'a message whose last chunk is queued is complete');
    if (this.#trailers !== undefined) assert(this.#isComplete, 'a message with trailers is complete');
    if (this.#isFinished) {
      assert(this.#isComplete, 'a finished stream has completed its outgoing message');
      assert(this.#handler === undefined, 'a finished stream has released its handler');
      assert(this.responseHandler === undefined, 'a finished stream has released its response handler');
      assert(this.chunks.length === 0, 'a finished stream has dropped its chunks');
      assert(this.#trailers === undefined, 'a finished stream has dropped its trailers');
      return;
    }
    const { unconsumed, growth } = this.#received;
    const awaitsResponse = isClient && !this.#hasHead;
    assert(!this.#isRead || !this.#isSent, 'a stream finishes once both messages have ended');
    if (isClient) assert(!this.#isRead, "a client's stream finishes with its response");
    if (this.isMalformed) assert(!this.#isSent, "a malformed request's stream finishes with its response");
    assert(
      this.#isDropping === (!isClient && this.#isSent),
      'a stream lingers exactly after an early response',
    );
    if (this.#isDropping) assert(unconsumed === 0, 'a lingering stream consumes all that arrives');
    else assert(this.#handler !== undefined, 'an open stream has a handler');
    assert(
      (this.responseHandler !== undefined) === awaitsResponse,
      'a response handler waits exactly until the headers',
    );
    if (this.#isComplete && !this.#isSent)
      assert(this.chunks.length > 0, 'an unsent end waits for queued chunks');
    assert(this.#isLengthRight(this.#isRead), 'an incoming body keeps to its declared length');
    assert(unconsumed >= 0, 'a stream consumes only bytes that have arrived');
    assert(unconsumed <= limits.streamWindowBytes + growth, 'unconsumed bytes fit the receive window');
  }

  #isLengthRight(isEnd: boolean): boolean {
    const length = this.#length ?? this.#lengthSoFar;
    return isEnd ? this.#lengthSoFar === length : this.#lengthSoFar <= length;
  }

  #consume(bytes: number): void {
    if (bytes === 0) return;
    const { growth } = this.#received;
    const credit = this.#received.consume(bytes, this.#host.growthFor(growth));
    this.#host.grew(this.#received.growth - growth);
    this.#host.consume(bytes);
    if (credit > 0 && !this.#isRead) this.#host.output.add(frame(FRAME.window, 0, this.id, uint32(credit)));
  }

  /** Called when the incoming message is complete. */
  #read(): void {
    if (this.#isFinished) return;
    if (this.#isSent) this.#finish();
    // The response completed before the request was fully sent, so the server does not need the rest of the request.
    else if (this.#host.isClient) this.end(HTTP2_ERROR_CODE.none);
  }

  /** Called when the outgoing message is fully sent. */
  #sent(): void {
    this.#isSent = true;
    if (this.isMalformed) this.end(HTTP2_ERROR_CODE.protocol);
    else if (this.#isRead) this.#finish();
    else if (!this.#host.isClient) {
      this.#isDropping = true;
      this.#consume(this.#received.unconsumed);
      this.#host.linger(this);
    }
  }

  #finish(): void {
    this.#isFinished = true;
    this.#isComplete = true;
    // V8 keeps the former tables of a busy Map until its next full collection, and with them this stream. The stream
    // drops its references, or the handlers and all that they hold would stay in memory just as long.
    this.#handler = undefined;
    this.responseHandler = undefined;
    this.#trailers = undefined;
    this.#host.queue.drop(this);
    this.#host.consume(this.#received.unconsumed);
    this.#host.grew(-this.#received.growth);
    this.#host.removeStream(this, { isEarly: !this.#hasResponded });
  }
}

/** Returns the HPACK encoding of the fields. The encoding of a frozen list is cached. */
function encodeCached(fields: Fields): string {
  const cached = ENCODING_CACHE.get(fields);
  if (cached !== undefined) return cached;
  const code = encodeHttp2Fields(fields);
  if (Object.isFrozen(fields)) ENCODING_CACHE.set(fields, code);
  return code;
}

/** Flow-control window of one stream: limits how many received bytes its handler may leave unconsumed. */
class ReceiveWindow {
  readonly #initialBytes: number;
  #bytes: number;
  /** Received bytes that are not consumed yet. */
  #unconsumed = 0;
  /** Consumed bytes that have not been reported to the peer yet. */
  #consumed = 0;

  constructor(bytes: number) {
    this.#initialBytes = bytes;
    this.#bytes = bytes;
  }

  get unconsumed(): number {
    return this.#unconsumed;
  }

  /** Bytes by which the window has grown. */
  get growth(): number {
    return this.#bytes - this.#initialBytes;
  }

  /** Records received bytes. Returns false if the peer has exceeded the window. */
  arrive(bytes: number): boolean {
    this.#unconsumed += bytes;
    return this.#unconsumed + this.#consumed <= this.#bytes;
  }

  /**
   * Records consumed bytes. Returns the window increment to send to the peer now, or 0.
   *
   * @param growthMax - maximum bytes by which the window may grow
   */
  consume(bytes: number, growthMax: number): number {
    this.#unconsumed -= bytes;
    this.#consumed += bytes;
    if (this.#consumed < this.#bytes / 2) return 0;
    // At high latency, a small window limits throughput. So the window grows while the handler keeps up.
    const isQuick = this.#unconsumed <= this.#bytes / 4;
    const growth = isQuick ? Math.max(0, Math.min(this.#bytes, growthMax)) : 0;
    const credit = this.#consumed + growth;
    this.#bytes += growth;
    this.#consumed = 0;
    return credit;
  }
}
