import { fieldValue } from '../field-names.ts';
import type { Exchange, Fields, ResetReason, ResponseHandler, ResponseHead } from '../message.ts';
import { type InstanceAddress, InstanceLink, type InstanceLinkPool } from '../sockets/instance-link.ts';
import { HostWatch, type WatchedConnection } from './host-watch.ts';
import type {
  InstanceExchange,
  InstanceHandler,
  InstanceRequest,
  Pool,
  PoolLimits,
} from './instance-exchange.ts';

/** HTTP/2 connection pool for one instance. A new connection is opened only when all others are at their stream limit. */
export class Http2Pool implements Pool, InstanceLinkPool {
  streamsMax: number | undefined;
  readonly #address: InstanceAddress;
  readonly #limits: PoolLimits;
  readonly #all = new Set<Http2InstanceConnection>();
  readonly #watch: HostWatch;

  constructor(address: InstanceAddress, limits: PoolLimits) {
    this.#address = address;
    this.#limits = limits;
    this.#watch = new HostWatch(address, limits.lostHostMs, this.#all, () => {
      for (const connection of this.#all) connection.giveUp();
    });
  }

  get size(): number {
    return this.#all.size;
  }

  send(request: InstanceRequest, handler: InstanceHandler): InstanceExchange {
    return new Http2InstanceExchange(this.#connection(), request, handler);
  }

  connect(): InstanceLink {
    return this.#connection().link;
  }

  maintain(): void {
    for (const { link } of this.#all) link.secondPassed();
    this.#watch.check();
  }

  close(): void {
    for (const { link } of this.#all) link.finish();
  }

  #connection(): Http2InstanceConnection {
    for (const connection of this.#all) if (connection.canSendRequest) return connection;
    const link = new InstanceLink(this.#address, this.#limits, () => this.#all.delete(connection), this);
    const connection = new Http2InstanceConnection(link);
    this.#all.add(connection);
    return connection;
  }
}

/** An HTTP/2 connection to an instance. `HostWatch` uses its activity to detect a dead host. */
class Http2InstanceConnection implements WatchedConnection {
  readonly link: InstanceLink;
  /** The exchanges whose response headers are still pending, oldest first. */
  readonly awaited = new Set<Http2InstanceExchange>();
  /** The longest-waiting exchange at the previous call of `isWaitingStill`. */
  #waiting: Http2InstanceExchange | undefined;
  #readBytes = 0;
  #isGivenUp = false;

  constructor(link: InstanceLink) {
    this.link = link;
  }

  get canSendRequest(): boolean {
    return !this.#isGivenUp && this.link.canSendRequest;
  }

  isWaitingStill(): boolean {
    const before = this.#waiting;
    [this.#waiting] = this.link.isOpen ? this.awaited : [];
    return this.#waiting !== undefined && this.#waiting === before;
  }

  hasReceived(): boolean {
    const before = this.#readBytes;
    this.#readBytes = this.link.readBytes;
    return this.#readBytes !== before;
  }

  /**
   * Fails the waiting idempotent requests because the instance's host is dead. Others keep waiting, since it may come back.
   */
  giveUp(): void {
    this.#isGivenUp = true;
    for (const exchange of this.awaited) exchange.giveUp();
  }
}

/** One HTTP/2 request to an instance, and its response. */
class Http2InstanceExchange implements InstanceExchange, ResponseHandler {
  readonly isHttp2 = true;
  readonly #connection: Http2InstanceConnection;
  /** Undefined once the exchange is over, since V8 keeps former members of `awaited` until its next full collection. */
  #handler: InstanceHandler | undefined;
  readonly #stream: Exchange;
  readonly #isIdempotent: boolean;
  #isPaused = false;
  /** Bytes received while paused, not yet returned to the flow-control window. */
  #heldBytes = 0;

  constructor(connection: Http2InstanceConnection, request: InstanceRequest, handler: InstanceHandler) {
    const { link, awaited } = connection;
    this.#connection = connection;
    this.#handler = handler;
    this.#isIdempotent = request.isIdempotent;
    // gRPC services require `te: trailers`.
    const hasTe = fieldValue(request.fields, 'te') !== undefined;
    const fields = hasTe ? request.fields : [...request.fields, 'te', 'trailers'];
    this.#stream = link.sendRequest({ ...request, scheme: link.scheme, fields }, this);
    awaited.add(this);
  }

  body(bytes: Uint8Array, isEnd: boolean): boolean {
    return this.#stream.body(bytes, isEnd);
  }

  trailers(fields: Fields): void {
    this.#stream.trailers(fields);
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#stream.consume(this.#heldBytes);
    this.#heldBytes = 0;
  }

  abort(): void {
    if (this.#handler === undefined) return;
    this.#handler = undefined;
    this.#connection.awaited.delete(this);
    this.#stream.reset('cancelled');
  }

  giveUp(): void {
    if (!this.#isIdempotent) return;
    const handler = this.#handler;
    this.abort();
    handler?.onFailure('broken', 'the host of the instance is down');
  }

  onHints(head: ResponseHead): void {
    this.#handler?.onInterim(head);
  }

  onHead(head: ResponseHead): void {
    this.#connection.awaited.delete(this);
    (head.isEnd ? this.#finish() : this.#handler)?.onHead(head);
  }

  onBody(bytes: Uint8Array, isEnd: boolean): void {
    const handler = isEnd ? this.#finish() : this.#handler;
    if (handler === undefined) return;
    handler.onBody(bytes, isEnd);
    if (this.#isPaused) this.#heldBytes += bytes.length;
    else this.#stream.consume(bytes.length);
  }

  onTrailers(fields: Fields): void {
    this.#finish()?.onTrailers(fields);
  }

  onWritable(): void {
    this.#handler?.onWritable();
  }

  onReset(reason: ResetReason): void {
    this.#connection.awaited.delete(this);
    this.#finish()?.onFailure(...this.#connection.link.explain(reason));
  }

  /** Returns the handler for its last call; undefined if the exchange was already over. */
  #finish(): InstanceHandler | undefined {
    const handler = this.#handler;
    this.#handler = undefined;
    return handler;
  }
}
