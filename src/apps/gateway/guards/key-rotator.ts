import { performance } from 'node:perf_hooks';
import { keysText, publicKeyOf, readKeys, type SharedKey } from '../../../client/auth/signing-keys.ts';
import type { Client } from '../../../client/client.ts';
import type { CallOptions } from '../../../client/options.ts';
import {
  SHARED_SECRETS_STORE_KEY,
  PRIVATE_KEYS_STORE_KEY,
  PUBLIC_KEYS_STORE_KEY,
} from '../../../lib/base/gateway-store-keys.ts';
import { sleep } from '../../../lib/process/retry.ts';
import { watchWithRetry } from '../../../service/watch-with-retry.ts';
import { writeCacheFile, readCacheFile } from '../cache-file.ts';
import { KeyRing } from './key-ring.ts';

export const POLL_INTERVAL_MS = 30_000;
/** Time in ms after which every gateway has seen a new key. */
export const PROPAGATION_MS: number = 2 * POLL_INTERVAL_MS;
/** Interval between polls while the store is unavailable, in ms. */
const RETRY_DELAY_MS = 1_000;
const STORE_TIMEOUT_MS = 1_000;
/**
 * Maximum time in ms that the first requests wait for the keys from the store. Until they arrive, the gateway has only
 * a local key, which services cannot verify.
 */
const STARTUP_WAIT_MS = 5_000;
/** Prefix of each line with a private key on disk. */
const PRIVATE_LINE_PREFIX = 'private ';

/** Creates and rotates the keys with which gateways authenticate to services. All gateways use the same keys. */
export class KeyRotator {
  readonly #client: Client;
  readonly #file: string | undefined;
  readonly #stop = new AbortController();
  readonly #private: KeyRing;
  /** Ends the wait for the next poll. */
  #wake = new AbortController();
  /**
   * Resolves once the gateway has keys that services can verify, or after `STARTUP_WAIT_MS` if the store does not respond.
   */
  readonly started: Promise<void>;

  /** @param file - caches the signing keys, so that a gateway started without the store has keys that services accept */
  constructor(client: Client, file: string | undefined) {
    this.#client = client;
    this.#file = file;
    this.#private = new KeyRing(client, PRIVATE_KEYS_STORE_KEY, PROPAGATION_MS);
    this.started = new Promise((resolve) => void this.#run(resolve));
    const { signal } = this.#stop;
    void watchWithRetry(signal, async () => {
      for await (const _ of client.watch({ key: PRIVATE_KEYS_STORE_KEY, signal })) this.#wake.abort();
    });
  }

  /** The key that signs callers' identities, and seals sticky cookies. */
  get current(): SharedKey {
    return this.#private.current;
  }

  find(id: string): SharedKey | undefined {
    return this.#private.find(id);
  }

  close(): void {
    this.#stop.abort();
    this.#wake.abort();
  }

  async #run(onStarted: () => void): Promise<void> {
    const { signal } = this.#stop;
    const file = this.#file;
    let persisted = file === undefined ? undefined : await readCacheFile(file);
    const hasPersistedKeys = this.#restore(typeof persisted === 'string' ? persisted : '');
    const endMs = performance.now() + STARTUP_WAIT_MS;
    while (!signal.aborted) {
      this.#wake = new AbortController();
      const isDone = await this.#poll({ signal, timeoutMs: STORE_TIMEOUT_MS }).then(
        () => true,
        () => false,
      );
      if (isDone || hasPersistedKeys || performance.now() >= endMs) onStarted();
      const text = keysText(this.#private.all).replaceAll(/^/gm, PRIVATE_LINE_PREFIX);
      if (isDone && file !== undefined && text !== persisted) {
        persisted = text;
        // A full disk must not stop the gateway.
        await writeCacheFile(file, text).catch(() => undefined);
      }
      await sleep(isDone ? POLL_INTERVAL_MS : RETRY_DELAY_MS, { signal: this.#wake.signal, ref: false });
    }
    onStarted();
  }

  /** Restores keys from disk. Returns whether there were any. */
  #restore(persisted: string): boolean {
    const own = persisted.split('\n').filter((line) => line.startsWith(PRIVATE_LINE_PREFIX));
    return this.#private.restore(
      readKeys(own.map((line) => line.slice(PRIVATE_LINE_PREFIX.length)).join('\n')),
    );
  }

  async #poll(call: CallOptions): Promise<void> {
    await this.#refreshAndPublish(call);
    // Older data may hold these secrets, which nothing uses.
    const { kv } = this.#client;
    if ((await kv.get(SHARED_SECRETS_STORE_KEY, call)) !== undefined)
      await kv.delete(SHARED_SECRETS_STORE_KEY, call);
  }

  /** Refreshes the private keys, and publishes their public keys for the services if the store has different ones. */
  async #refreshAndPublish(call: CallOptions): Promise<void> {
    const { kv } = this.#client;
    for (;;) {
      // Read the published keys before the private ones, so that the compare-and-swap fails rather than overwriting
      // newer keys that another gateway has just published.
      const entry = await kv.get(PUBLIC_KEYS_STORE_KEY, call);
      await this.#private.refresh(call);
      const text = keysText(this.#private.all.map(publicKeyOf));
      if (entry?.text() === text) return;
      const expected = { modRevision: entry?.modRevision ?? 0 };
      if ((await kv.compareAndSet(PUBLIC_KEYS_STORE_KEY, expected, text, call)).kind === 'put') return;
    }
  }
}
