import type { SecureContext } from 'node:tls';
import type { ServiceInstance } from '../../core/machine/features/registry/registry-types.ts';

/** A connection pool (undici dispatcher) that can be passed to `fetch`. */
export type FetchDispatcher = NonNullable<RequestInit['dispatcher']>;

/**
 * Global symbol under which `fetch` stores its default dispatcher: the only way to the dispatcher class, which Node
 * does not export. Node's `fetch` comes from undici, which changed the symbol in version 8.
 */
const GLOBAL_DISPATCHER = Symbol.for(
  `undici.globalDispatcher.${Number.parseInt(process.versions['undici'] ?? '', 10) >= 8 ? 2 : 1}`,
);
const CONNECT_TIMEOUT_MS = 1_000;

interface CachedPool {
  readonly connections: FetchDispatcher;
  readonly secureContext: SecureContext | undefined;
}

const known = new WeakMap<ServiceInstance, CachedPool>();

/**
 * Returns a `fetch` connection pool for one instance. The pool is garbage-collected with the instance, whereas the
 * global pool retains 20 KB per address forever and waits 10 s for a host that is down.
 *
 * Returns undefined if the application has replaced the global pool, for example in tests; the global pool must then be
 * used.
 *
 * @param secureContext - TLS context for verifying the instance. If the context changes, a new pool is created.
 */
export function connectionsTo(
  instance: ServiceInstance,
  secureContext?: SecureContext,
): FetchDispatcher | undefined {
  const last = known.get(instance);
  if (last !== undefined && last.secureContext === secureContext) return last.connections;
  const connections = newConnections({
    timeout: CONNECT_TIMEOUT_MS,
    ...(secureContext && { secureContext }),
  });
  if (connections === undefined) return undefined;
  known.set(instance, { connections, secureContext });
  return connections;
}

/**
 * Creates a dedicated connection pool for `fetch`. Undefined if the application has replaced the global pool, which
 * must then be used.
 *
 * @param connect - options for each connection, passed to `connect` of `node:tls`
 */
export function newConnections(connect: object): FetchDispatcher | undefined {
  const shared = sharedConnections();
  if (shared?.constructor.name !== 'Agent') return undefined;
  const Agent = shared.constructor as new (options: object) => FetchDispatcher;
  return new Agent({ connect });
}

/** Makes subsequent calls open new connections. Requests on existing connections continue. */
export function discardConnections(instance: ServiceInstance): void {
  known.delete(instance);
}

function sharedConnections(): FetchDispatcher | undefined {
  // Read `Headers` first, because Node sets the dispatcher symbol only when `fetch` or one of its classes is first used.
  const { Headers: loaded, [GLOBAL_DISPATCHER]: shared } = globalThis as typeof globalThis & {
    readonly [GLOBAL_DISPATCHER]?: FetchDispatcher;
  };
  return loaded && shared;
}
