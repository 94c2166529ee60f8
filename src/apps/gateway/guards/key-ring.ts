import { keysText, newKey, readKeys, type SharedKey } from '../../../client/auth/signing-keys.ts';
import type { Client } from '../../../client/client.ts';
import type { CallOptions } from '../../../client/options.ts';
import { DAY_MS } from '../../../lib/base/time-units.ts';

const ROTATION_INTERVAL_MS = DAY_MS;
/** Maximum number of retained keys. One is created per day, so sticky cookies stay valid for this many days. */
const KEYS_MAX = 7;

/**
 * Key rotation: secret keys that all gateways share, stored together in one entry of the store.
 * The first gateway to notice that a rotation is due performs it.
 */
export class KeyRing {
  readonly #client: Client;
  readonly #storeKey: string;
  readonly #spreadMs: number;
  /** Keys, newest first. Until the store responds, there is one key that only this gateway knows. */
  #keys: readonly [SharedKey, ...SharedKey[]] = [newKey()];

  /** @param spreadMs - time in ms after which every gateway has seen a new key */
  constructor(client: Client, storeKey: string, spreadMs: number) {
    this.#client = client;
    this.#storeKey = storeKey;
    this.#spreadMs = spreadMs;
  }

  get all(): readonly SharedKey[] {
    return this.#keys;
  }

  /** The signing key: the newest one that all gateways know by now. */
  get current(): SharedKey {
    const known = this.#keys.find(({ madeMs }) => Date.now() - madeMs > this.#spreadMs);
    return known ?? this.#keys.at(-1) ?? this.#keys[0];
  }

  find(id: string): SharedKey | undefined {
    return this.#keys.find((key) => key.id === id);
  }

  /** Restores keys that were persisted on disk. Returns whether there were any. */
  restore([newest, ...older]: readonly SharedKey[]): boolean {
    if (newest !== undefined) this.#keys = [newest, ...older];
    return newest !== undefined;
  }

  /** Reads the keys, and writes new ones if a rotation is due or the store has none. */
  async refresh(call: CallOptions): Promise<void> {
    const { kv } = this.#client;
    let entry = await kv.get(this.#storeKey, call);
    for (;;) {
      const [newest, ...older] = readKeys(entry?.text());
      if (newest !== undefined && Date.now() - newest.madeMs < ROTATION_INTERVAL_MS) {
        this.#keys = [newest, ...older];
        return;
      }
      const keys = newest === undefined ? this.#keys : [newKey(), newest, ...older].slice(0, KEYS_MAX);
      const expected = { modRevision: entry?.modRevision ?? 0 };
      const put = await kv.compareAndSet(this.#storeKey, expected, keysText(keys), call);
      // Continue with the stored keys: those just written, or those of another gateway that won the compare-and-swap.
      entry = put.kind === 'put' ? await kv.get(this.#storeKey, call) : put.current;
    }
  }
}
