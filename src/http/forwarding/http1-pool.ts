import type { Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import type { InstanceAddress } from '../sockets/instance-link.ts';
import { HostWatch } from './host-watch.ts';
import { type ConnectionOwner, Http1InstanceConnection } from './http1-instance-connection.ts';
import type {
  InstanceExchange,
  InstanceHandler,
  InstanceRequest,
  Pool,
  PoolLimits,
  RequestClient,
} from './instance-exchange.ts';

/** Safety margin in ms subtracted from an instance's announced keep-alive timeout, because some instances close early. */
const MARGIN_MS = 1_000;

interface IdleConnection {
  readonly connection: Http1InstanceConnection;
  /** Time until which the connection may be reused. */
  readonly untilMs: number;
  /** Time until which the connection may take a non-idempotent request. */
  readonly sureUntilMs: number;
}

interface PinnedConnection {
  readonly connection: Http1InstanceConnection;
  readonly address: string;
  /** Time until which the connection may be reused. */
  readonly untilMs: number;
}

/** HTTP/1 connection pool for one instance. Connections are reused in LIFO order, so that surplus ones can expire. */
export class Http1Pool implements ConnectionOwner, Pool {
  readonly #address: InstanceAddress;
  readonly #limits: PoolLimits;
  /** All connections, busy or idle. */
  readonly #all = new Set<Http1InstanceConnection>();
  #free: IdleConnection[] = [];
  /** Idle connections that are pinned to one client. */
  readonly #ofClients = new ClientConnections();
  readonly #watch: HostWatch;
  #isClosed = false;

  constructor(address: InstanceAddress, limits: PoolLimits) {
    this.#address = address;
    this.#limits = limits;
    // If the host is dead, idempotent requests are retried elsewhere.
    this.#watch = new HostWatch(address, limits.lostHostMs, this.#all, () => {
      this.closeExpired(Infinity);
      for (const connection of this.#all) connection.giveUp();
    });
  }

  get size(): number {
    return this.#all.size;
  }

  /** Sends a request over an idle connection, or over a new one. */
  send(request: InstanceRequest, handler: InstanceHandler): InstanceExchange {
    const { isRetry, isIdempotent, client } = request;
    const own = isRetry || client === undefined ? undefined : this.#ofClients.take(client, performance.now());
    const connection = own ?? (isRetry ? this.#open() : this.#take(isIdempotent));
    return connection.send(request, handler);
  }

  maintain(nowMs: number): void {
    this.closeExpired(nowMs);
    this.#watch.check();
  }

  /** Closes the connections that have been idle too long. */
  closeExpired(nowMs: number): void {
    this.#ofClients.closeExpired(nowMs);
    const old = this.#free.filter(({ untilMs }) => untilMs <= nowMs);
    if (old.length === 0) return;
    this.#free = this.#free.filter(({ untilMs }) => untilMs > nowMs);
    for (const { connection } of old) connection.close();
  }

  close(): void {
    this.#isClosed = true;
    this.closeExpired(Infinity);
  }

  onFree(connection: Http1InstanceConnection, keepAliveMs: number): void {
    const { idleConnectionMs, idleConnectionSureMs, idleConnectionMaxMs } = this.#limits;
    const isAnnounced = keepAliveMs > 0;
    const idleMs = Math.min(isAnnounced ? keepAliveMs - MARGIN_MS : idleConnectionMs, idleConnectionMaxMs);
    if (this.#isClosed || idleMs <= 0) return connection.close();
    const nowMs = performance.now();
    const { client } = connection;
    // Keep a pinned connection open as long as the client's own connection, so that the client need not reauthenticate.
    if (client !== undefined)
      return this.#ofClients.pin(client, connection, isAnnounced ? nowMs + idleMs : Infinity);
    const sureMs = isAnnounced ? idleMs : idleConnectionSureMs;
    this.#free.push({ connection, untilMs: nowMs + idleMs, sureUntilMs: nowMs + sureMs });
  }

  onClosed(connection: Http1InstanceConnection): void {
    this.#all.delete(connection);
    this.#ofClients.remove(connection);
    const position = this.#free.findIndex((free) => free.connection === connection);
    if (position >= 0) this.#free.splice(position, 1);
  }

  #open(): Http1InstanceConnection {
    const connection = new Http1InstanceConnection(this.#address, this.#limits, this);
    this.#all.add(connection);
    return connection;
  }

  #take(isIdempotent: boolean): Http1InstanceConnection {
    const nowMs = performance.now();
    for (;;) {
      const free = this.#free.at(-1);
      // If the newest idle connection is too old, so are all others, so open a new one.
      if (free === undefined || (!isIdempotent && free.sureUntilMs <= nowMs)) return this.#open();
      this.#free.pop();
      if (free.untilMs > nowMs && free.connection.isUsable) return free.connection;
      free.connection.close();
    }
  }
}

/**
 * Idle connections to an instance, each pinned to one client. NTLM and Negotiate (RFC 4559) authenticate a whole
 * connection, so another client that reused it would act as the authenticated one.
 */
class ClientConnections {
  readonly #pinned = new Map<Socket, PinnedConnection>();

  /** Takes a client's pinned connection, if there is one. */
  take({ socket, address }: RequestClient, nowMs: number): Http1InstanceConnection | undefined {
    const pinned = this.#pinned.get(socket);
    if (pinned === undefined) return undefined;
    this.#pinned.delete(socket);
    const { connection, untilMs } = pinned;
    if (pinned.address === address && untilMs > nowMs && connection.isUsable) return connection;
    connection.close();
    return undefined;
  }

  pin({ socket, address }: RequestClient, connection: Http1InstanceConnection, untilMs: number): void {
    this.#pinned.get(socket)?.connection.close();
    this.#pinned.set(socket, { connection, address, untilMs });
  }

  /** Closes the connections whose clients have disconnected, or that have been idle too long. */
  closeExpired(nowMs: number): void {
    for (const [socket, { connection, untilMs }] of this.#pinned) {
      if (!socket.destroyed && untilMs > nowMs) continue;
      this.#pinned.delete(socket);
      connection.close();
    }
  }

  remove(connection: Http1InstanceConnection): void {
    const { client } = connection;
    if (client !== undefined && this.#pinned.get(client.socket)?.connection === connection)
      this.#pinned.delete(client.socket);
  }
}
