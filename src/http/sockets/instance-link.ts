import { connect, type Socket } from 'node:net';
import { connect as connectSecurely, type ConnectionOptions, TLSSocket } from 'node:tls';
import { describeTlsFailure } from '../../lib/tls/describe-tls-failure.ts';
import type { Result } from '../balancing/result.ts';
import { Http2Connection } from '../http2/http2-connection.ts';
import { INITIAL_STREAMS_MAX } from '../http2/http2-streams.ts';
import type { ResponseHandler, Exchange, RequestHead, ResetReason } from '../message.ts';
import { HeldExchange } from './held-exchange.ts';
import { HttpLink } from './http-link.ts';
import { RunningTimer } from './running-timer.ts';

/** Address at which an instance listens. */
export interface InstanceAddress {
  readonly address: string;
  readonly port: number;
  /** Returns the TLS connection options. Absent if the instance speaks plain HTTP. */
  readonly tls?: () => ConnectionOptions;
}

export interface InstanceLinkLimits {
  /** Connect timeout in ms. */
  readonly connectMs: number;
  /** Maximum bytes of response headers. */
  readonly answerHeadBytesMax: number;
  /** Maximum time in ms that an idle connection stays open. */
  readonly idleConnectionMaxMs: number;
}

/** What the connections to one instance share. */
export interface InstanceLinkPool {
  /** The instance's `MAX_CONCURRENT_STREAMS`, which its connections record here. Undefined until one has learned it. */
  streamsMax: number | undefined;
  /** Returns a connection that can send a request, and opens one if necessary. */
  connect(): InstanceLink;
}

/** Why an instance sent no response, or an incomplete one. */
export type ExchangeFailure = Exclude<Result, number | 'timed-out'>;

/**
 * An HTTP/2 connection to an instance, which multiplexes many exchanges. It does not keep the process alive.
 *
 * While the instance's limit of concurrent streams is unknown, only the first request is sent. The others wait for the
 * instance's SETTINGS, and those above the limit then move to other connections of the pool.
 */
export class InstanceLink {
  readonly scheme: RequestHead['scheme'];
  readonly #socket: Socket;
  readonly #connection: Http2Connection;
  readonly #connecting: RunningTimer;
  readonly #onClosed: () => void;
  readonly #pool: InstanceLinkPool | undefined;
  /** Requests that wait for the instance's SETTINGS. Undefined if the next request can be sent immediately. */
  #pending: HeldExchange[] | undefined;
  #isStreamLimitUnknown: boolean;
  #link: HttpLink | undefined;
  /** Whether TLS negotiation with the instance failed. */
  #isRefused = false;
  #reason = 'the instance closed the connection';

  constructor(
    address: InstanceAddress,
    limits: InstanceLinkLimits,
    onClosed: () => void,
    pool?: InstanceLinkPool,
  ) {
    const { connectMs, answerHeadBytesMax, idleConnectionMaxMs } = limits;
    const { address: host, port, tls } = address;
    this.scheme = tls === undefined ? 'http' : 'https';
    this.#onClosed = onClosed;
    this.#pool = pool;
    this.#isStreamLimitUnknown = pool !== undefined && pool.streamsMax === undefined;
    this.#connection = new Http2Connection({
      role: 'client',
      limits: { headBytesMax: answerHeadBytesMax, idleSecondsMax: Math.ceil(idleConnectionMaxMs / 1_000) },
      knownStreamsMax: pool?.streamsMax,
      onSettings: (streamsMax) => {
        // With a limit of 0, no new connection could send the request for which it was opened.
        if (pool !== undefined) pool.streamsMax = Math.max(1, streamsMax);
        this.#release();
      },
    });
    this.#socket =
      tls === undefined
        ? connect({ host, port })
        : connectSecurely({ host, port, ...tls(), ALPNProtocols: ['h2'] });
    this.#socket.unref();
    this.#connecting = new RunningTimer(connectMs, () => this.#end(`no connection within ${connectMs} ms`));
    this.#socket.once(tls === undefined ? 'connect' : 'secureConnect', () => this.#open());
    this.#socket.on('error', (error) => {
      const refusal = tls && describeTlsFailure(error);
      this.#isRefused = refusal !== undefined;
      this.#reason = refusal ?? error.message;
    });
    this.#socket.on('close', () => this.#closed());
  }

  /** Whether another request can be sent. */
  get canSendRequest(): boolean {
    if (this.#pending !== undefined && this.#pending.length + 1 >= INITIAL_STREAMS_MAX) return false;
    return !this.#socket.destroyed && this.#connection.canSendRequest;
  }

  /** Whether the connection was opened. */
  get isOpen(): boolean {
    return this.#link !== undefined;
  }

  get readBytes(): number {
    return this.#socket.bytesRead;
  }

  sendRequest(head: RequestHead, handler: ResponseHandler): Exchange {
    if (this.#pending !== undefined) {
      const exchange = new HeldExchange(head, handler);
      this.#pending.push(exchange);
      return exchange;
    }
    // Until the instance has announced its limit of HTTP/2 streams, only this request is sent. Later ones wait for
    // `#release`, since the instance would refuse those above its limit.
    if (this.#isStreamLimitUnknown) this.#pending = [];
    return this.#connection.sendRequest(head, handler);
  }

  /** Maps the reset of an exchange to the request's failure kind and a description. */
  explain(reason: ResetReason): readonly [ExchangeFailure, string] {
    if (this.#isRefused) return ['untrusted', this.#reason];
    if (this.#link === undefined) return ['unreachable', this.#reason];
    switch (reason) {
      case 'not-sent':
        return ['not-sent', 'the instance did not start processing the request'];
      case 'malformed':
        return ['malformed', 'the response is not valid HTTP/2'];
      case 'cancelled':
        return ['broken', 'the instance cancelled the request'];
      case 'closed':
        return ['broken', this.#reason];
    }
  }

  /** Must be called once per second. */
  secondPassed(): void {
    this.#link?.secondPassed();
  }

  /** Closes the connection gracefully, after the current requests. */
  finish(): void {
    this.#release();
    this.#connection.finish();
    if (this.#link === undefined && this.#connection.isFinished) this.#socket.destroy();
  }

  close(): void {
    this.#socket.destroy();
  }

  #release(): void {
    const held = this.#pending ?? [];
    this.#pending = undefined;
    this.#isStreamLimitUnknown = false;
    for (const exchange of held)
      exchange.release(() => (this.canSendRequest ? this : (this.#pool?.connect() ?? this)));
  }

  #open(): void {
    this.#connecting[Symbol.dispose]();
    if (this.#socket instanceof TLSSocket && this.#socket.alpnProtocol !== 'h2') {
      this.#isRefused = true;
      return this.#end('it speaks another version of HTTP');
    }
    this.#link = new HttpLink(this.#socket, this.#connection, () => undefined);
  }

  #end(reason: string): void {
    this.#reason = reason;
    this.#socket.destroy();
  }

  #closed(): void {
    this.#connecting[Symbol.dispose]();
    this.#connection.closed();
    for (const exchange of this.#pending?.splice(0) ?? []) exchange.onReset('not-sent');
    this.#onClosed();
  }
}
