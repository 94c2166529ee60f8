import { isObject } from '../../../lib/base/is-object.ts';
import type { GatewayInstance } from '../../../routing/gateway-route.ts';
import { writeCacheFile, readCacheFile } from '../cache-file.ts';

/** Changes within this time in ms are batched into one write. */
const WRITE_DEBOUNCE_MS = 1_000;

/** On-disk cache of the registry's instances, so that a gateway can start while the store is unavailable. */
export class InstanceCache {
  readonly #file: string;
  readonly #instances = new Map<string, readonly GatewayInstance[]>();
  #timer: NodeJS.Timeout | undefined;
  #writing: Promise<void> = Promise.resolve();

  private constructor(file: string) {
    this.#file = file;
  }

  /** Reads the file. A missing or corrupt file yields an empty cache. */
  static async open(file: string): Promise<InstanceCache> {
    const cached = await readCacheFile(file);
    const cache = new InstanceCache(file);
    for (const [name, instances] of isObject(cached) ? Object.entries(cached) : [])
      cache.#instances.set(name, Array.isArray(instances) ? instances.filter(isInstance) : []);
    return cache;
  }

  of(service: string): readonly GatewayInstance[] {
    return this.#instances.get(service) ?? [];
  }

  set(service: string, instances: readonly GatewayInstance[]): void {
    this.#instances.set(service, instances);
    this.#timer ??= setTimeout(() => void this.flush(), WRITE_DEBOUNCE_MS).unref();
  }

  /** Evicts a service that no route targets any more. */
  evict(service: string): void {
    this.#instances.delete(service);
  }

  /** Writes pending changes. */
  flush(): Promise<void> {
    if (this.#timer === undefined) return this.#writing;
    clearTimeout(this.#timer);
    this.#timer = undefined;
    // Writes are serialized, so that the newest instances win. A full disk must not stop the gateway.
    this.#writing = this.#writing
      .then(() => writeCacheFile(this.#file, Object.fromEntries(this.#instances)))
      .catch(() => undefined);
    return this.#writing;
  }
}

function isInstance(value: unknown): value is GatewayInstance {
  const { id, address, port, status, meta } = (value ?? {}) as Partial<GatewayInstance>;
  const texts = [id, address, status].every((each) => typeof each === 'string');
  return texts && Number.isInteger(port) && typeof meta === 'object';
}
