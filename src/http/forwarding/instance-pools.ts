import { performance } from 'node:perf_hooks';
import type { SecureContext } from 'node:tls';
import { SECOND_MS } from '../../lib/base/time-units.ts';
import type { Instance } from '../balancing/instance.ts';
import type { InstanceAddress } from '../sockets/instance-link.ts';
import { Http1Pool } from './http1-pool.ts';
import { Http2Pool } from './http2-pool.ts';
import type {
  InstanceExchange,
  InstanceHandler,
  InstanceRequest,
  Pool,
  PoolLimits,
} from './instance-exchange.ts';

/** How to reach the instances of a service. */
export interface InstanceDialer<T extends Instance> {
  addressOf(instance: T): InstanceAddress;
  isHttp2(instance: T): boolean;
  /** The current certificates. After a change, new requests use new connections, since the old certificate will expire. */
  secureContext?(): SecureContext | undefined;
}

/** The connection pools for the instances of one service. */
export class InstancePools<T extends Instance> {
  readonly #dialer: InstanceDialer<T>;
  readonly #limits: PoolLimits;
  /** Pools that take requests, by address and protocol. */
  readonly #pools = new Map<string, Pool>();
  /** All pools that have connections, including those that only finish their requests. */
  readonly #all = new Set<Pool>();
  /** Saves building a key for each request. */
  #poolByInstance = new WeakMap<T, Pool>();
  #secureContext: SecureContext | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(dialer: InstanceDialer<T>, limits: PoolLimits) {
    this.#dialer = dialer;
    this.#limits = limits;
  }

  send(instance: T, request: InstanceRequest, handler: InstanceHandler): InstanceExchange {
    const secureContext = this.#dialer.secureContext?.();
    if (secureContext !== this.#secureContext) {
      this.#secureContext = secureContext;
      this.retain([]);
    }
    // The WebSocket handshake uses HTTP/1. An instance in HTTP/2 never sees an offer of another protocol.
    if (request.upgrade === 'websocket') return this.#poolOf(instance, false).send(request, handler);
    let pool = this.#poolByInstance.get(instance);
    if (pool === undefined) {
      pool = this.#poolOf(instance, this.#dialer.isHttp2(instance));
      this.#poolByInstance.set(instance, pool);
    }
    return pool.send(request, handler);
  }

  /** Closes the connections to all other instances, once their requests have completed. */
  retain(instances: readonly T[]): void {
    const addresses = instances.map((instance) => this.#dialer.addressOf(instance));
    const used = new Set(addresses.flatMap((address) => [keyOf(address, true), keyOf(address, false)]));
    for (const [key, pool] of this.#pools) {
      if (used.has(key)) continue;
      pool.close();
      this.#forget(key);
    }
  }

  #poolOf(instance: T, isHttp2: boolean): Pool {
    const address = this.#dialer.addressOf(instance);
    const key = keyOf(address, isHttp2);
    const pool = this.#pools.get(key) ?? new (isHttp2 ? Http2Pool : Http1Pool)(address, this.#limits);
    this.#pools.set(key, pool);
    this.#all.add(pool);
    this.#timer ??= setInterval(() => this.#maintain(), SECOND_MS).unref();
    return pool;
  }

  #forget(key: string): void {
    this.#pools.delete(key);
    this.#poolByInstance = new WeakMap();
  }

  #maintain(): void {
    for (const pool of this.#all) {
      pool.maintain(performance.now());
      if (pool.size === 0) this.#all.delete(pool);
    }
    for (const [key, pool] of this.#pools) if (pool.size === 0) this.#forget(key);
    if (this.#all.size > 0) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }
}

function keyOf({ address, port, tls }: InstanceAddress, isHttp2: boolean): string {
  return `${address} ${port}${tls === undefined ? '' : ' tls'}${isHttp2 ? ' h2' : ''}`;
}
