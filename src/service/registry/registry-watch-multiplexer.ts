import { EventEmitter, on } from 'node:events';
import type { RegistryClient, RegistryEvent } from '../../client/registry-client.ts';
import { StoreError } from '../../lib/base/errors.ts';

/**
 * Maximum number of services with a dedicated watch. Further services share a single watch, because nodes limit
 * the number of watches per client.
 */
const DEDICATED_WATCHES_MAX = 128;

/** Stream of changes to a service's instances, starting at the time of subscription. */
export interface RegistryEventStream extends AsyncIterable<RegistryEvent>, AsyncDisposable {}

const MULTIPLEXERS = new WeakMap<RegistryClient, RegistryWatchMultiplexer>();

/** Returns the watch multiplexer that all subscribers on this client share. */
export function watchMultiplexerOf(registry: RegistryClient): RegistryWatchMultiplexer {
  return MULTIPLEXERS.getOrInsertComputed(registry, () => new RegistryWatchMultiplexer(registry));
}

/** Delivers the changes of any number of services over a limited number of watches. */
class RegistryWatchMultiplexer {
  readonly #registry: RegistryClient;
  readonly #shared = new EventEmitter().setMaxListeners(0);
  #dedicated = 0;
  #sharing = 0;
  /** Cancels the shared watch. Undefined while there is none. */
  #stop: AbortController | undefined;

  constructor(registry: RegistryClient) {
    this.#registry = registry;
  }

  watch({
    service,
    signal,
  }: {
    readonly service: string;
    readonly signal: AbortSignal;
  }): RegistryEventStream {
    return this.#dedicated < DEDICATED_WATCHES_MAX
      ? this.#open(service, signal)
      : this.#share(service, signal);
  }

  #open(service: string, signal: AbortSignal): RegistryEventStream {
    this.#dedicated++;
    const watch = this.#registry.watch({ service, signal, isBackground: true });
    return {
      [Symbol.asyncIterator]: () => watch,
      [Symbol.asyncDispose]: async () => {
        this.#dedicated--;
        await watch.return();
      },
    };
  }

  #share(service: string, signal: AbortSignal): RegistryEventStream {
    const events = on(this.#shared, nameOf(service), { signal });
    this.#sharing++;
    if (this.#stop === undefined) {
      this.#stop = new AbortController();
      void this.#dispatch(this.#stop);
    }
    return {
      async *[Symbol.asyncIterator]() {
        for await (const [event] of events) yield event as RegistryEvent;
      },
      [Symbol.asyncDispose]: async () => {
        this.#sharing--;
        await events.return?.();
        if (this.#sharing > 0) return;
        this.#stop?.abort();
        this.#stop = undefined;
      },
    };
  }

  /** Watches all services, and dispatches each change to the subscribers of its service. */
  async #dispatch(stop: AbortController): Promise<void> {
    let end: unknown;
    try {
      for await (const event of this.#registry.watch({ signal: stop.signal, isBackground: true }))
        this.#shared.emit(nameOf(event.instance.service), event);
      end = new StoreError('CLOSED', 'the client is closed');
    } catch (error) {
      end = error;
    }
    if (this.#stop !== stop) return;
    this.#stop = undefined;
    // Each subscriber restarts its watch after this error.
    if (this.#shared.listenerCount('error') > 0) this.#shared.emit('error', end);
  }
}

/** Returns the event name for a service. The prefix is needed because a service may be called `error`. */
function nameOf(service: string): string {
  return `service ${service}`;
}
