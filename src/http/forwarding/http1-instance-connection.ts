import { connect, type Socket } from 'node:net';
import { connect as connectSecurely } from 'node:tls';
import { describeTlsFailure } from '../../lib/tls/describe-tls-failure.ts';
import { confirmIdle } from '../sockets/confirm-idle.ts';
import { deferWrite } from '../sockets/defer-write.ts';
import type { InstanceAddress } from '../sockets/instance-link.ts';
import { RunningTimer } from '../sockets/running-timer.ts';
import { sharedReads } from '../sockets/shared-reads.ts';
import { type ExchangeHost, Http1InstanceExchange } from './http1-instance-exchange.ts';
import type {
  InstanceExchange,
  InstanceHandler,
  InstanceRequest,
  PoolLimits,
  RequestClient,
} from './instance-exchange.ts';

/** The pool that owns a connection. It is notified when the connection becomes reusable or closes. */
export interface ConnectionOwner {
  onFree(connection: Http1InstanceConnection, keepAliveMs: number): void;
  onClosed(connection: Http1InstanceConnection): void;
}

/**
 * An HTTP/1 connection to an instance, for one request at a time. It closes if bytes arrive while it is idle,
 * because they could be mistaken for the next response.
 */
export class Http1InstanceConnection implements ExchangeHost {
  readonly socket: Socket;
  readonly answerHeadBytesMax: number;
  /**
   * Client to which the connection is pinned, because the service authenticated it as that client; undefined if unpinned.
   */
  client: RequestClient | undefined;
  readonly #owner: ConnectionOwner;
  readonly #connecting: RunningTimer;
  readonly #silenceMs: number;
  #exchange: Http1InstanceExchange | undefined;
  /** The exchange that was waiting for its response at the previous call of `isWaitingStill`. */
  #waiting: Http1InstanceExchange | undefined;
  #isOpen = false;
  #hasReceived = false;
  /** Whether the connection has served a request before this one. */
  #isReused = false;
  /**
   * Whether the last request counts as unsent if the connection closes now: it is idempotent, went over a reused
   * connection, and has no response bytes yet. Some servers close a connection without notice after a response.
   */
  #isStale = false;
  /** State of the last request's headers. If they could not be written, nothing of the request was sent. */
  #head: 'unsent' | 'writing' | 'written' = 'unsent';
  #readsAfterRefusal = false;
  #reason = 'the instance closed the connection';
  #hadError = false;
  /** Whether the TLS handshake with the instance failed. */
  #isRefused = false;
  readonly #onHeadWritten = (error?: Error | null): void => {
    this.#head = error instanceof Error ? 'unsent' : 'written';
  };

  constructor(address: InstanceAddress, limits: PoolLimits, owner: ConnectionOwner) {
    const { connectMs, silenceMs, answerHeadBytesMax } = limits;
    this.answerHeadBytesMax = answerHeadBytesMax;
    this.#owner = owner;
    this.#silenceMs = silenceMs;
    const { address: host, port, tls } = address;
    const socket =
      tls === undefined
        ? connect({ host, port, onread: sharedReads((bytes) => this.#read(bytes)) })
        : connectSecurely({ host, port, ...tls(), ALPNProtocols: ['http/1.1'] });
    this.socket = socket;
    // Without this, Nagle's algorithm delays a short body by about 40 ms, until the instance acknowledges the headers.
    socket.setNoDelay(true);
    this.#connecting = new RunningTimer(connectMs, () => this.#end(`no connection within ${connectMs} ms`));
    socket.once(tls === undefined ? 'connect' : 'secureConnect', () => {
      this.#connecting[Symbol.dispose]();
      this.#isOpen = true;
    });
    socket.on('timeout', () => {
      // Keep waiting while the socket is paused: the silence is caused by the client's backpressure, not by the instance.
      if (socket.isPaused()) return void socket.setTimeout(silenceMs);
      // Until the response starts, the route's timeout applies instead.
      if (this.#exchange?.isAwaited !== true) this.#endIfSilent();
    });
    if (tls !== undefined) socket.on('data', (bytes: Buffer) => this.#read(bytes));
    socket.on('drain', () => this.#exchange?.drained());
    socket.on('error', (error) => {
      // Ignore a write error after the instance has finished sending, because the response may still be complete.
      if (!socket.readableEnded) this.#hadError = true;
      const refusal = tls && describeTlsFailure(error);
      this.#isRefused = refusal !== undefined;
      this.#reason = refusal ?? error.message;
    });
    socket.on('close', () => this.#closed());
  }

  /** Whether another request can be sent. */
  get isUsable(): boolean {
    const { destroyed, writable, readableEnded } = this.socket;
    return !destroyed && writable && !readableEnded;
  }

  /** Whether the same request has been waiting for its response since the previous call of this method. */
  isWaitingStill(): boolean {
    const before = this.#waiting;
    this.#waiting = this.#isOpen && this.#exchange?.isAwaited === true ? this.#exchange : undefined;
    return this.#waiting !== undefined && this.#waiting === before;
  }

  /** Whether any byte has been received since the previous call of this method. */
  hasReceived(): boolean {
    const hasReceived = this.#hasReceived;
    this.#hasReceived = false;
    return hasReceived;
  }

  /** Called when the host is dead. An idempotent request is retried elsewhere; others wait, since the host may come back. */
  giveUp(): void {
    const exchange = this.#exchange;
    if (this.#isOpen && exchange?.isAwaited === true && exchange.request.isIdempotent)
      this.#end('the host of the instance is down');
  }

  send(request: InstanceRequest, handler: InstanceHandler): InstanceExchange {
    const exchange = new Http1InstanceExchange(this, request, handler);
    if (request.isLogin) this.client = request.client;
    this.#exchange = exchange;
    this.#isStale = this.#isReused && request.isIdempotent;
    this.#isReused = true;
    this.#head = 'unsent';
    if (!request.isEnd && !this.#readsAfterRefusal) {
      this.#readsAfterRefusal = true;
      readAfterRefusal(this.socket, () => this.#head === 'written');
    }
    // Headers that a body follows are written immediately, because the body's writes are not deferred.
    if (request.isEnd) deferWrite(() => this.#writeHead(exchange));
    else this.#writeHead(exchange);
    return exchange;
  }

  release(keepAliveMs: number | undefined): void {
    this.#exchange = undefined;
    if (keepAliveMs === undefined || !this.isUsable) {
      this.socket.destroy();
      return;
    }
    this.socket.resume();
    this.#owner.onFree(this, keepAliveMs);
  }

  close(): void {
    this.socket.destroy();
  }

  #writeHead(exchange: Http1InstanceExchange): void {
    if (exchange !== this.#exchange || !this.isUsable) return;
    this.#head = 'writing';
    // A callback slows the write down, and is not needed if the request counts as unsent anyway.
    const onWritten = this.#isStale && exchange.request.isEnd ? undefined : this.#onHeadWritten;
    this.socket.write(exchange.headText, 'latin1', onWritten);
  }

  #read(bytes: Buffer): boolean {
    this.#isStale = false;
    this.#hasReceived = true;
    if (this.#exchange === undefined) this.socket.destroy();
    else this.#exchange.read(bytes);
    // The idle timeout makes each read and write slower, so it starts only when needed. The pool expires shared connections.
    const needsTimeout = this.#exchange !== undefined || this.client !== undefined;
    if (needsTimeout && this.socket.timeout === undefined) this.socket.setTimeout(this.#silenceMs);
    return true;
  }

  #endIfSilent(): void {
    const exchange = this.#exchange;
    confirmIdle(this.socket, () => {
      if (this.#exchange === exchange) this.#end(`no data within ${this.#silenceMs} ms`);
    });
  }

  #end(reason: string): void {
    this.#hadError = true;
    this.#reason = reason;
    this.socket.destroy();
  }

  #closed(): void {
    this.#connecting[Symbol.dispose]();
    const isLost = this.#head === 'unsent' || this.#isStale;
    const failure = this.#isOpen ? (isLost ? 'not-sent' : 'broken') : 'unreachable';
    this.#exchange?.closed(this.#isRefused ? 'untrusted' : failure, this.#reason, this.#hadError);
    this.#exchange = undefined;
    this.#owner.onClosed(this);
  }
}

type Done = (error?: Error | null) => void;

/**
 * Lets a socket keep reading after a failed write. Some servers respond and close the connection before they have
 * read the whole request body; Node would then discard that response.
 *
 * @param hasBegun - whether part of the request was written, so that there can be a response
 */
function readAfterRefusal(socket: Socket, hasBegun: () => boolean): void {
  const { _write: write, _writev: writeMany } = socket;
  const atEnd =
    (done: Done): Done =>
    (error) => {
      if (error instanceof Error && hasBegun() && !socket.destroyed && !socket.readableEnded)
        socket.once('end', () => done(error));
      else done(error);
    };
  socket._write = (chunk, encoding, done) => write.call(socket, chunk, encoding, atEnd(done));
  if (writeMany) socket._writev = (chunks, done) => writeMany.call(socket, chunks, atEnd(done));
}
