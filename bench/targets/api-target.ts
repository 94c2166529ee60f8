import type { KvorumTarget } from './kvorum.ts';
import type { Target } from './target.ts';

export const API_READY_MS = 60_000;

/** Kvorum nodes behind the servers of another protocol. `put` and `get` bypass those servers. */
export abstract class ApiTarget implements Target {
  readonly name = 'kvorum';
  protected readonly store: KvorumTarget;

  constructor(store: KvorumTarget) {
    this.store = store;
  }

  /** Processes of the nodes and of the servers. */
  abstract get pids(): readonly number[];
  abstract start(): Promise<void>;
  abstract stop(): Promise<void>;

  get directory(): string {
    return this.store.directory;
  }

  /** Returns the revision of the store, which rises by one with each put. */
  async revision(): Promise<number> {
    return (await this.store.client.kv.read('bench')).revision;
  }

  put(key: string, value: Uint8Array): Promise<void> {
    return this.store.put(key, value);
  }

  get(key: string): Promise<void> {
    return this.store.get(key);
  }
}
