import { assert } from '../../lib/base/assert.ts';
import { HTTP2_LIMITS, HTTP2_SERVICE_LIMITS, type Http2Limits } from '../http-limits.ts';
import type { ResponseHandler, Exchange, RequestHead, ResetReason, ServiceConnection } from '../message.ts';
import { Output } from '../output.ts';
import { ClientSide } from './client-side.ts';
import { FloodGuard } from './flood-guard.ts';
import { FLAG, frame, type Frame, FRAME, FRAME_BYTES, FrameReader, PREFACE, uint32 } from './frames.ts';
import { checkPriority, HeadReader, withoutPadding } from './head-reader.ts';
import { Http2Error, type Http2ErrorCode, HTTP2_ERROR_CODE } from './http2-error.ts';
import type { Http2Stream } from './http2-stream.ts';
import { Http2Streams, INITIAL_STREAMS_MAX } from './http2-streams.ts';
import { ServerSide, type ServerSideOptions } from './server-side.ts';
import { UnconsumedBytes } from './unconsumed-bytes.ts';

const ID_MAX = 0x7f_ff_ff_ff;
/** Payload of the PING whose acknowledgement proves that the peer has received the first GOAWAY. */
const SHUTDOWN_PING = 'farewell';
const KEEPALIVE_PING = 'present?';

/** Options for a connection accepted from a client. */
export interface Http2ServerOptions extends ServerSideOptions {
  readonly role: 'server';
  readonly limits?: Partial<Http2Limits>;
  /** Counter of unconsumed bytes, shared by all connections of the server. By default, each connection has its own. */
  readonly untaken?: UnconsumedBytes;
}

/** Options for a connection to an upstream service. */
export interface Http2ClientOptions {
  readonly role: 'client';
  readonly limits?: Partial<Http2Limits>;
  /** The limit of concurrent streams that the service has announced on another connection. Applies until its SETTINGS arrive. */
  readonly knownStreamsMax?: number | undefined;
  /** Called after each SETTINGS frame of the service, with the limit of concurrent streams that now applies. */
  readonly onSettings?: (streamsMax: number) => void;
}

/** Identifiers of the SETTINGS parameters used here (RFC 9113, section 6.5.2). */
const PUSH = 2;
const STREAMS_MAX = 3;
const WINDOW = 4;
const FRAME_BYTES_MAX = 5;
const HEAD_BYTES_MAX = 6;
const SETTING_BYTES = 6;

/** The peer's limits. Each is undefined if the SETTINGS frame omits it. */
interface PeerSettings {
  readonly streamsMax: number | undefined;
  /** Initial flow-control window of each stream, in bytes. */
  readonly window: number | undefined;
}

/**
 * One side of an HTTP/2 connection (RFC 9113), which multiplexes many exchanges. The owner must call `secondPassed`, or
 * the per-second limits never reset.
 *
 * Once a response is complete, the rest of its request is discarded.
 */
export class Http2Connection implements ServiceConnection {
  readonly output: Output = new Output();
  readonly #limits: Http2Limits;
  readonly #guard: FloodGuard;
  readonly #frames: FrameReader;
  readonly #heads: HeadReader;
  readonly #streams: Http2Streams;
  readonly #side: ServerSide | ClientSide;
  readonly #onSettings: Http2ClientOptions['onSettings'];
  /** `announced`: the peer has been notified of a graceful shutdown. `leaving`: no new stream is opened. */
  #state: 'open' | 'announced' | 'leaving' | 'ended' = 'open';
  #hasSettings = false;
  #silentSeconds = 0;
  #idleSeconds = 0;

  constructor(options: Http2ServerOptions | Http2ClientOptions) {
    const isServer = options.role === 'server';
    this.#limits = { ...HTTP2_LIMITS, ...(isServer ? {} : HTTP2_SERVICE_LIMITS), ...options.limits };
    this.#guard = new FloodGuard(this.#limits);
    this.#frames = new FrameReader({ isServer });
    this.#heads = new HeadReader(this.#limits);
    const unconsumed = isServer
      ? (options.untaken ?? new UnconsumedBytes(this.#limits.unconsumedBytesMax))
      : undefined;
    this.#streams = new Http2Streams(this.output, this.#guard, this.#limits, unconsumed);
    this.#side = isServer ? new ServerSide(this.#streams, options) : new ClientSide(this.#streams);
    this.#onSettings = isServer ? undefined : options.onSettings;
    if (!isServer && options.knownStreamsMax !== undefined) this.#streams.allow(options.knownStreamsMax);
    if (!isServer) this.output.add(PREFACE);
    this.output.add(frame(FRAME.settings, 0, 0, encodeLocalSettings(this.#limits, { isServer })));
  }

  get isFull(): boolean {
    return this.#guard.isPausing || this.output.length >= this.#limits.outputBytesMax;
  }

  get isFinished(): boolean {
    return this.#state === 'ended' || (this.#state === 'leaving' && this.#streams.size === 0);
  }

  get canSendRequest(): boolean {
    return this.#state === 'open' && this.#side instanceof ClientSide && this.#side.canSendRequest;
  }

  sendRequest(head: RequestHead, handler: ResponseHandler): Exchange {
    assert(
      this.#side instanceof ClientSide && this.canSendRequest,
      'only a connection that can ask is asked',
    );
    return this.#side.sendRequest(head, handler);
  }

  read(bytes: Uint8Array): void {
    if (this.#state === 'ended') return;
    this.#silentSeconds = 0;
    try {
      this.#frames.add(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length));
      for (let next = this.#frames.next(); next !== undefined; next = this.#frames.next()) {
        this.#handleFrame(next);
        // A handler may have closed the connection.
        if (this.isFinished) return;
      }
      this.#streams.queue.resume();
    } catch (error) {
      if (!(error instanceof Http2Error)) throw error;
      this.#goAway(error.errorCode, error.message);
      this.#end(this.#side instanceof ClientSide ? 'malformed' : 'closed');
    }
  }

  drained(): void {
    this.#streams.queue.resume();
  }

  closed(): void {
    this.#end('closed');
  }

  finish(): void {
    if (this.#state !== 'open') return;
    if (this.#side instanceof ClientSide) return this.#stopAccepting();
    // Requests may be in flight. The first GOAWAY stops the client from sending more, and a second one, a round trip
    // later, names the last accepted stream (RFC 9113, section 6.8).
    this.#state = 'announced';
    this.#silentSeconds = 0;
    this.output.add(frame(FRAME.goAway, 0, 0, uint32(ID_MAX) + uint32(HTTP2_ERROR_CODE.none)));
    this.output.add(frame(FRAME.ping, 0, 0, SHUTDOWN_PING));
  }

  secondPassed(): void {
    if (this.#state === 'ended') return;
    this.#guard.secondPassed();
    this.#streams.secondPassed();
    const { pingSeconds, silenceSecondsMax, idleSecondsMax, lingerSeconds } = this.#limits;
    this.#silentSeconds += 1;
    this.#idleSeconds = this.#streams.size === 0 ? this.#idleSeconds + 1 : 0;
    if (this.#state === 'announced' && this.#silentSeconds >= lingerSeconds) this.#stopAccepting();
    else if (this.#idleSeconds >= idleSecondsMax) this.finish();
    else if (this.#streams.size === 0) return;
    else if (this.#silentSeconds >= silenceSecondsMax) this.#end('closed');
    else if (this.#silentSeconds === pingSeconds) this.output.add(frame(FRAME.ping, 0, 0, KEEPALIVE_PING));
  }

  #handleFrame(next: Frame): void {
    const { kind, flags, stream, content } = next;
    if (!this.#hasSettings && (kind !== FRAME.settings || (flags & FLAG.ack) !== 0))
      throw new Http2Error(HTTP2_ERROR_CODE.protocol, 'the connection does not start with a SETTINGS frame');
    this.#heads.check(next);
    switch (kind) {
      case FRAME.data:
        return this.#handleData(next);
      case FRAME.headers:
      case FRAME.continuation:
        return this.#handleHeaders(next);
      case FRAME.reset:
        return this.#handleReset(next);
      case FRAME.window:
        return this.#handleWindowUpdate(next);
      case FRAME.settings:
        return this.#handleSettings(next);
      case FRAME.ping:
        return this.#handlePing(next);
      case FRAME.goAway:
        return this.#handleGoAway(next);
      case FRAME.promise:
        throw new Http2Error(HTTP2_ERROR_CODE.protocol, 'server push is not allowed');
      case FRAME.priority:
        if (stream === 0)
          throw new Http2Error(HTTP2_ERROR_CODE.protocol, 'a PRIORITY must belong to a stream');
        if (content.length !== 5)
          throw new Http2Error(HTTP2_ERROR_CODE.frameSize, 'a PRIORITY must have five bytes');
        checkPriority(stream, content, 0);
    }
    this.#guard.countIdleFrame();
  }

  #handleData({ flags, stream: id, content }: Frame): void {
    const body = withoutPadding(content, flags);
    const isEnd = (flags & FLAG.end) !== 0;
    if (content.length > 0 || isEnd) this.#guard.noteProgress();
    else this.#guard.countIdleFrame();
    const stream = this.#streamOf(id);
    if (stream !== undefined) return stream.onBody(body, content.length - body.length, isEnd);
    // The stream is closed, but its bytes still count against the connection's window.
    this.#streams.arrived(content.length);
    this.#streams.consume(content.length);
    this.#streams.onClosedStream(id);
  }

  #handleHeaders(next: Frame): void {
    if (next.stream === 0)
      throw new Http2Error(HTTP2_ERROR_CODE.protocol, 'a header block must belong to a stream');
    // A legitimate sender fills its frames. Short ones suggest a CONTINUATION flood.
    if (next.kind === FRAME.continuation && next.content.length < 1_024) this.#guard.countIdleFrame();
    const head = this.#heads.read(next);
    if (head === undefined) return;
    this.#guard.noteProgress();
    this.#side.onHead(head);
  }

  #handleReset({ stream, content }: Frame): void {
    const problem = numberIn(content);
    // Stop using the connection after ENHANCE_YOUR_CALM. Node.js servers never release the memory accounted to a
    // connection's cancelled responses, and above 10 MB they refuse all further requests on that connection.
    if (problem === HTTP2_ERROR_CODE.calm && this.#side instanceof ClientSide && this.#state === 'open')
      this.#stopAccepting();
    if (this.#streamOf(stream) === undefined) return;
    this.#streams.onReset(stream, problem === HTTP2_ERROR_CODE.refused ? 'not-sent' : 'cancelled');
  }

  #handleWindowUpdate({ stream: id, content }: Frame): void {
    const bytes = numberIn(content) & ID_MAX;
    const { queue } = this.#streams;
    if (id === 0) {
      if (bytes === 0) throw new Http2Error(HTTP2_ERROR_CODE.protocol, 'a window increment is 0');
      return queue.widenAll(bytes);
    }
    const stream = this.#streamOf(id);
    if (stream === undefined) return;
    if (bytes === 0) stream.fail(HTTP2_ERROR_CODE.protocol);
    else if (!queue.widen(stream, bytes)) stream.fail(HTTP2_ERROR_CODE.flowControl);
  }

  #handleSettings({ flags, stream, content }: Frame): void {
    if (stream !== 0)
      throw new Http2Error(HTTP2_ERROR_CODE.protocol, 'a SETTINGS frame must not belong to a stream');
    if ((flags & FLAG.ack) !== 0) {
      if (content.length === 0) return;
      throw new Http2Error(HTTP2_ERROR_CODE.frameSize, 'a SETTINGS acknowledgement must be empty');
    }
    this.#guard.countIdleFrame();
    const { streamsMax = this.#hasSettings ? undefined : INITIAL_STREAMS_MAX, window } =
      readSettings(content);
    this.#hasSettings = true;
    if (streamsMax !== undefined) this.#streams.allow(streamsMax);
    if (window !== undefined) this.#streams.changeWindow(window);
    this.output.add(frame(FRAME.settings, FLAG.ack, 0, ''));
    this.#onSettings?.(this.#streams.streamsMax);
  }

  #handlePing({ flags, stream, content }: Frame): void {
    if (stream !== 0) throw new Http2Error(HTTP2_ERROR_CODE.protocol, 'a PING must not belong to a stream');
    if (content.length !== 8)
      throw new Http2Error(HTTP2_ERROR_CODE.frameSize, 'a PING must have eight bytes');
    const text = content.toString('latin1');
    if ((flags & FLAG.ack) === 0) {
      this.#guard.countIdleFrame();
      this.output.add(frame(FRAME.ping, FLAG.ack, 0, text));
    } else if (text === SHUTDOWN_PING && this.#state === 'announced') this.#stopAccepting();
  }

  /** Handles GOAWAY: the peer accepts no new streams, and names the last stream that it has started to process. */
  #handleGoAway({ stream, content }: Frame): void {
    if (stream !== 0 || content.length < 8)
      throw new Http2Error(HTTP2_ERROR_CODE.protocol, 'a GOAWAY is malformed');
    if (this.#side instanceof ServerSide) return;
    this.#state = 'leaving';
    this.#streams.endAll('not-sent', content.readUInt32BE(0) & ID_MAX);
  }

  /** Returns the stream, or undefined if it is closed. */
  #streamOf(id: number): Http2Stream | undefined {
    const stream = this.#streams.get(id);
    if (stream === undefined && this.#side.isIdle(id))
      throw new Http2Error(HTTP2_ERROR_CODE.protocol, 'a frame belongs to an idle stream');
    return stream;
  }

  /** Accepts no new streams, and closes the connection after the current ones. */
  #stopAccepting(): void {
    this.#state = 'leaving';
    this.#goAway(HTTP2_ERROR_CODE.none, '');
    if (this.#side instanceof ServerSide) this.#side.close();
  }

  #goAway(problem: Http2ErrorCode, text: string): void {
    const last = this.#side instanceof ServerSide ? this.#side.lastId : 0;
    this.output.add(frame(FRAME.goAway, 0, 0, uint32(last) + uint32(problem) + text));
  }

  #end(reason: ResetReason): void {
    this.#state = 'ended';
    this.#streams.close(reason);
  }
}

function numberIn(content: Buffer): number {
  if (content.length !== 4)
    throw new Http2Error(HTTP2_ERROR_CODE.frameSize, 'a RST_STREAM or WINDOW_UPDATE must have four bytes');
  return content.readUInt32BE(0);
}

function encodeLocalSettings(limits: Http2Limits, { isServer }: { readonly isServer: boolean }): string {
  const window = setting(WINDOW, limits.streamWindowBytes) + setting(HEAD_BYTES_MAX, limits.headBytesMax);
  return window + (isServer ? setting(STREAMS_MAX, limits.streamsMax) : setting(PUSH, 0));
}

function setting(number: number, value: number): string {
  return String.fromCharCode(0, number) + uint32(value);
}

/** Parses the payload of a SETTINGS frame. Throws Http2Error if it is malformed. */
function readSettings(content: Buffer): PeerSettings {
  if (content.length % SETTING_BYTES !== 0)
    throw new Http2Error(HTTP2_ERROR_CODE.frameSize, 'the SETTINGS frame is truncated');
  let streamsMax: number | undefined;
  let window: number | undefined;
  for (let at = 0; at < content.length; at += SETTING_BYTES) {
    const value = content.readUInt32BE(at + 2);
    switch (content.readUInt16BE(at)) {
      case PUSH:
        if (value > 1) throw new Http2Error(HTTP2_ERROR_CODE.protocol, 'ENABLE_PUSH must be 0 or 1');
        break;
      case STREAMS_MAX:
        streamsMax = value;
        break;
      case WINDOW:
        if (value > 0x7f_ff_ff_ff)
          throw new Http2Error(HTTP2_ERROR_CODE.flowControl, 'the window is too large');
        window = value;
        break;
      case FRAME_BYTES_MAX:
        // The peer may allow longer frames, but this side never needs them.
        if (value < FRAME_BYTES || value > 0xff_ff_ff)
          throw new Http2Error(HTTP2_ERROR_CODE.protocol, 'the maximum frame size is invalid');
        break;
      default:
    }
  }
  return { streamsMax, window };
}
