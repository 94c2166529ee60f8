import { setTimeout as sleep } from 'node:timers/promises';
import { z } from 'zod';
import { type Client, connect } from '../../../src/client/client.ts';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import { errorMessage } from '../../../src/lib/base/errors.ts';
import { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { awkwardText } from '../../../src/testing/simulation/workloads/awkward-text.ts';

const ITEMS = 2_000;
/** Value files are reused only once there are about 192 MiB. Writes of this size reach that during the warm-up, also on a slow host. */
const LARGE_BYTES = 32 * 1024;
const STATES = ['new', 'open', 'done'] as const;
const TIMEOUT_MS = 60_000;

const tickets = defineCollection('tickets', {
  schema: z.object({ id: z.number(), state: z.enum(STATES), text: z.string() }),
  key: 'id',
  indexes: { byState: { on: ['state'] } },
});
const mail = defineJob('mail');

/** Load that overwrites a constant set of keys and documents, runs jobs, watches, and reconnects. */
export class SoakLoad {
  /** Number of completed rounds of each kind. */
  readonly counts: Record<string, number> = {};
  readonly failures: string[] = [];
  readonly #endpoints: readonly string[];
  readonly #client: Client;
  readonly #random = new SeededRandom(1);
  readonly #stop = new AbortController();
  readonly #loops: readonly Promise<void>[];

  constructor(endpoints: readonly string[]) {
    this.#endpoints = endpoints;
    this.#client = connect(endpoints, { timeoutMs: TIMEOUT_MS });
    this.#loops = [
      this.#repeat('keys', 100, () => this.#writeKeys()),
      this.#repeat('documents', 100, () => this.#writeDocuments()),
      this.#repeat('jobs', 100, () => this.#client.job(mail).send({})),
      this.#repeat('connections', 500, () => this.#visit()),
      this.#consume(),
    ];
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await Promise.all(this.#loops);
    await this.#client.close();
  }

  async #repeat(kind: string, pauseMs: number, round: () => Promise<unknown>): Promise<void> {
    while (!this.#stop.signal.aborted) {
      await round().then(
        () => this.#count(kind),
        (error: unknown) => this.failures.push(`${kind}: ${errorMessage(error)}`),
      );
      await sleep(pauseMs);
    }
  }

  #count(kind: string): void {
    this.counts[kind] = (this.counts[kind] ?? 0) + 1;
  }

  async #writeKeys(): Promise<void> {
    const { kv } = this.#client;
    const key = (): string => `key/${this.#random.integer(1, ITEMS)}`;
    await Promise.all([
      ...Array.from({ length: 16 }, () => kv.put(key(), awkwardText(this.#random, 'value').repeat(8))),
      kv.put(key(), 'expires', { ttlMs: 5_000 }),
      kv.put(`large/${this.#random.integer(1, 100)}`, new Uint8Array(LARGE_BYTES)),
      kv.delete(key()),
      kv.get(key()),
    ]);
  }

  async #writeDocuments(): Promise<void> {
    const random = this.#random;
    const collection = this.#client.collection(tickets);
    const ticket = (): { id: number; state: (typeof STATES)[number]; text: string } => ({
      id: random.integer(1, ITEMS),
      state: random.pick(STATES),
      text: awkwardText(random, 'text'),
    });
    await Promise.all([
      collection.upsert(ticket()),
      collection.upsert(ticket()),
      collection.delete(ticket().id),
    ]);
    await this.#client.transact(async (tx) => {
      const { documents } = await tx.collection(tickets).query('byState', { equal: ['new'], limit: 10 });
      if (documents[0] !== undefined) await tx.collection(tickets).update(documents[0].id, { state: 'open' });
    });
  }

  /** A short-lived client, which closes with an open watch and an open live query. */
  async #visit(): Promise<void> {
    await using client = connect(this.#random.pick(this.#endpoints), { timeoutMs: TIMEOUT_MS });
    const { revision } = await client.kv.put('visit', 'begun');
    const live = client.collection(tickets).watch();
    const watch = client.watch({ prefix: 'visit', fromRevision: revision });
    await Promise.all([live.next(), watch.next()]);
  }

  /** A worker and a watch that stay open for the whole run. */
  async #consume(): Promise<void> {
    await using _ = this.#client.job(mail).work(() => this.#count('finished jobs'));
    try {
      for await (const __ of this.#client.watch({ prefix: 'key/', signal: this.#stop.signal }))
        this.#count('events');
    } catch (error) {
      if (!this.#stop.signal.aborted) this.failures.push(`watch: ${errorMessage(error)}`);
    }
  }
}
