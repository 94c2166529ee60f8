import type { ReadOptions } from '../../client/options.ts';
import type { RegistryClient } from '../../client/registry-client.ts';
import type { ServiceInstance } from '../../core/machine/features/registry/registry-types.ts';
import { type RegistryEventStream, watchMultiplexerOf } from './registry-watch-multiplexer.ts';

/** Maximum number of services whose instances are read concurrently. */
const CONCURRENT_LOOKUPS_MAX = 64;

export interface FollowOptions {
  /** By default, all services. */
  readonly service?: string | undefined;
  readonly signal: AbortSignal;
  /** Lets the process exit while it waits for events. Background followers of many services share one watch. */
  readonly isBackground?: boolean;
}

/** A list of instances, and the events that keep it current. The first events may repeat what the list shows. */
export interface FollowedInstances extends RegistryEventStream {
  readonly instances: readonly ServiceInstance[];
}

/**
 * Lists the instances, and then reports every change. The iteration throws if the watch fails, and ends if the client
 * is closed or the result is disposed of. To start again after a failure, use `watchWithRetry`.
 */
export async function followInstances(
  registry: RegistryClient,
  { service, signal, isBackground = false }: FollowOptions,
): Promise<FollowedInstances> {
  // The watch starts before the read, so that no change between the two is missed.
  const events =
    isBackground && service !== undefined
      ? watchMultiplexerOf(registry).watch({ service, signal })
      : registry.watch({ ...(service !== undefined && { service }), signal, isBackground });
  try {
    return {
      instances: await readInstances(registry, service, { signal }),
      [Symbol.asyncIterator]: () => events[Symbol.asyncIterator](),
      [Symbol.asyncDispose]: () => events[Symbol.asyncDispose](),
    };
  } catch (error) {
    await events[Symbol.asyncDispose]();
    throw error;
  }
}

/** Reads the instances of a service, or of all services. */
export async function readInstances(
  registry: RegistryClient,
  service: string | undefined,
  options: ReadOptions,
): Promise<readonly ServiceInstance[]> {
  if (service !== undefined) return registry.lookup(service, options);
  const found: ServiceInstance[] = [];
  const services = await registry.services(options);
  for (let from = 0; from < services.length; from += CONCURRENT_LOOKUPS_MAX) {
    const some = services.slice(from, from + CONCURRENT_LOOKUPS_MAX);
    const read = await Promise.all(some.map((each) => registry.lookup(each.service, options)));
    for (const instances of read) found.push(...instances);
  }
  return found;
}
