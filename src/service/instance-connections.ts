import type { SecureContext } from 'node:tls';
import type { ServiceInstance } from '../core/machine/features/registry/registry-types.ts';
import { CustomCaDispatcher } from './calls/custom-ca-dispatcher.ts';

/** A connection pool (undici dispatcher) that can be passed to `fetch`. */
export type FetchDispatcher = NonNullable<RequestInit['dispatcher']>;

/**
 * Global symbol under which `fetch` stores its default dispatcher: the only way to the dispatcher class, which Node
 * does not export.
 */
const GLOBAL_DISPATCHER = Symbol.for('undici.globalDispatcher.2');
const CONNECT_TIMEOUT_MS = 1_000;

interface CachedPool {
  readonly connections: FetchDispatcher;
  readonly secureContext: SecureContext | undefined;
  /** The global dispatcher at the pool's creation. */
  readonly shared: FetchDispatcher | undefined;
}

const pools = new WeakMap<ServiceInstance, CachedPool>();

/**
 * Returns a `fetch` connection pool for one instance. The pool is garbage-collected with the instance, whereas the
 * global pool retains 20 KB per address forever and waits 10 s for a host that is down.
 *
 * Returns undefined if the global pool must be used: see `newConnections`.
 *
 * @param secureContext - TLS context for verifying the instance. If the context changes, a new pool is created.
 */
export function connectionsTo(
  instance: ServiceInstance,
  secureContext?: SecureContext,
): FetchDispatcher | undefined {
  const last = pools.get(instance);
  const shared = sharedConnections();
  if (last !== undefined && last.secureContext === secureContext && last.shared === shared)
    return last.connections;
  const connect = { timeout: CONNECT_TIMEOUT_MS, ...(secureContext && { secureContext }) };
  const connections = newConnections(connect, {
    allowH2: /^(?:h2|grpc)$/.test(instance.meta['protocol'] ?? ''),
  });
  if (connections === undefined) return undefined;
  pools.set(instance, { connections, secureContext, shared });
  return connections;
}

/**
 * Creates a dedicated connection pool for `fetch`. Undefined if the application has replaced the global pool, for
 * example in tests, and there is no TLS context to apply.
 *
 * @param connect - options for each connection, passed to `connect` of `node:tls`
 * @param allowH2 - off by default, since a server that retires an HTTP/2 connection drops the requests that are under way
 */
export function newConnections(
  connect: object,
  { allowH2 = false }: { readonly allowH2?: boolean } = {},
): FetchDispatcher | undefined {
  const shared = sharedConnections();
  // Each call has its own timeout, which may exceed undici's 300 s.
  const options = { connect, allowH2, headersTimeout: 0 };
  if (shared?.constructor.name === 'Agent')
    return new (shared.constructor as new (options: object) => FetchDispatcher)(options);
  if (!('secureContext' in connect)) return undefined;
  return new CustomCaDispatcher(options) as unknown as FetchDispatcher;
}

/** Makes subsequent calls open new connections. Requests on existing connections continue. */
export function discardConnections(instance: ServiceInstance): void {
  pools.delete(instance);
}

/** Returns the global pool of `fetch`. */
export function sharedConnections(): FetchDispatcher | undefined {
  // Read `Headers` first, because Node sets the dispatcher symbol only when `fetch` or one of its classes is first used.
  const { Headers: loaded, [GLOBAL_DISPATCHER]: shared } = globalThis as typeof globalThis & {
    readonly [GLOBAL_DISPATCHER]?: FetchDispatcher;
  };
  return loaded && shared;
}
