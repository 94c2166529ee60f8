import { expect } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import type { Client } from '../../../src/client/client.ts';
import type { KvEvent } from '../../../src/client/kv/key-value.ts';
import type { Watch } from '../../../src/client/watch.ts';
import { TIMEOUT_MS, until } from '../../support/until.ts';

const CATCH_UP_TIMEOUT_MS = 90_000;

/** Watches all keys from the first revision on, across all node failures. */
export class Watcher {
  readonly #client: Client;
  readonly #watch: Watch<KvEvent>;
  readonly #events: KvEvent[] = [];
  readonly #loop: Promise<void>;

  constructor(endpoints: readonly string[]) {
    // Without `onConnection`, a slow restart of all nodes would print a warning.
    this.#client = connect(endpoints, {
      name: 'watcher',
      timeoutMs: TIMEOUT_MS,
      onConnection: () => undefined,
    });
    this.#watch = this.#client.watch({ prefix: '', fromRevision: 1 });
    this.#loop = this.#collect();
  }

  async #collect(): Promise<void> {
    for await (const event of this.#watch) this.#events.push(event);
  }

  /** Checks that every event has arrived, exactly once and in order. Call it after the last write of the test. */
  async check(): Promise<void> {
    const last = await this.#client.kv.put('the end', '');
    await until(
      { what: 'the last event', timeoutMs: CATCH_UP_TIMEOUT_MS },
      () => this.#events.at(-1)?.revision === last.revision,
    );
    await this.#client.close();
    await this.#loop;
    // Every change here affects one key, so each event has its own revision. Only the store's initial revision has no
    // event for clients.
    const revisions = this.#events.map((event) => event.revision);
    expect(revisions).toEqual(Array.from({ length: last.revision - 1 }, (_, at) => at + 2));
    const versions = new Map<string, number>();
    for (const event of this.#events) {
      const before = versions.get(event.key) ?? 0;
      if (event.kind === 'put') expect(event.version).toBe(before + 1);
      versions.set(event.key, event.kind === 'put' ? event.version : 0);
    }
  }
}
