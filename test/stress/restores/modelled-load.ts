/** Load on keys, the shop, a queue and a custom state machine, with a model that knows their state at each revision. */

import type { Client } from '../../../src/client/client.ts';
import { QUEUE_REQUESTS } from '../../../src/core/machine/features/queue/queue-requests.ts';
import type { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { sleep } from '../../../src/lib/process/retry.ts';

/** Everything that the load changes, by a name such as `key a/1`. */
export type Contents = Map<string, string | number>;

interface Change {
  /** The change's own revision, or half a revision more than the store had, if the change creates none. */
  readonly order: number;
  readonly apply: (contents: Contents) => unknown;
}

const KEYS = 200;
/** Writes of one turn, which the client sends as one batch. */
const BURST = 24;
const PAUSE_MS = 10;
const QUEUE = 'work';
const HOUR_MS = 3_600_000;

export class ModelledLoad {
  /** Revisions of puts that are followed by another put of the same burst. */
  readonly insideBatches: number[] = [];
  readonly #client: Client;
  readonly #random: SeededRandom;
  readonly #changes: Change[] = [];
  #userId = 0;
  #productId = 0;
  #sequence = 0;

  constructor(client: Client, random: SeededRandom) {
    this.#client = client;
    this.#random = random;
  }

  get changes(): number {
    return this.#changes.length;
  }

  async prepare(): Promise<void> {
    const { shop } = this.#client;
    const user = await shop.users.register({
      name: 'ann',
      email: 'ann@example.org',
      password: 'correct horse 7',
    });
    const added = await shop.products.add({ name: 'Cup', priceMinor: 500, stock: 1_000_000 });
    if (user.kind === 'refused' || added.kind === 'refused')
      throw new Error('the shop refused its first data');
    this.#userId = user.user.userId;
    this.#productId = added.product.productId;
    this.#record(added.revision, (contents) => contents.set('stock', 1_000_000));
  }

  /** Runs until the signal is aborted. Every call is retried until it has a result, so the model is complete. */
  async run(signal: AbortSignal): Promise<void> {
    const steps = [() => this.#writeKeys(), () => this.#order(), () => this.#useQueue(), () => this.#book()];
    await Promise.all(
      steps.map(async (step) => {
        while (!signal.aborted) {
          await step();
          await sleep(PAUSE_MS);
        }
      }),
    );
  }

  /** Returns the state directly after the change with this revision. */
  modelAt(revision: number): Contents {
    const contents: Contents = new Map();
    const changes = this.#changes.filter(({ order }) => order <= revision);
    for (const { apply } of changes.sort((one, other) => one.order - other.order)) apply(contents);
    return contents;
  }

  /** Reads the same things from a restored cluster. */
  async read(client: Client): Promise<Contents> {
    const contents: Contents = new Map();
    for await (const entry of client.kv.scan({ prefix: 'k/' }))
      contents.set(`key ${entry.key}`, entry.text());
    contents.set('stock', (await client.shop.products.get(this.#productId))?.stock ?? 'no product');
    for await (const { orderId, state } of client.shop.orders.list(this.#userId))
      contents.set(`order ${orderId}`, state);
    for await (const { id, body } of client.queue(QUEUE).list())
      contents.set(`message ${id}`, Buffer.from(body).toString());
    const { result } = await client.machine('ledger').query({ kind: 'all' });
    for (const [name, value] of result as [string, number][]) contents.set(`ledger ${name}`, value);
    return contents;
  }

  async #writeKeys(): Promise<void> {
    const { kv } = this.#client;
    const first = this.#random.integer(0, KEYS);
    const writes = Array.from({ length: BURST }, async (_, at) => {
      const [key, value] = [`k/${(first + at) % KEYS}`, `v${++this.#sequence}`];
      if (at < BURST - 1 && this.#random.chance(0.2)) {
        const { revision } = await kv.delete(key);
        // Deleting a missing key creates no revision, and changes nothing in the model either.
        return this.#record(revision, (contents) => contents.delete(`key ${key}`));
      }
      const { revision } = await kv.put(key, value);
      if (at < BURST - 1) this.insideBatches.push(revision);
      this.#record(revision, (contents) => contents.set(`key ${key}`, value));
    });
    await Promise.all(writes);
  }

  async #order(): Promise<void> {
    const { orders } = this.#client.shop;
    const quantity = this.#random.integer(1, 5);
    const placed = await orders.place({
      userId: this.#userId,
      lines: [{ productId: this.#productId, quantity }],
    });
    if (placed.kind === 'refused') throw new Error(`an order was refused: ${placed.reason}`);
    const name = `order ${placed.order.orderId}`;
    this.#record(placed.revision, (contents) => add(contents.set(name, 'created'), 'stock', -quantity));
    if (this.#random.chance(0.02)) return;
    const { revision } = await orders.cancel(placed.order.orderId);
    this.#record(revision, (contents) => add(contents.set(name, 'cancelled'), 'stock', quantity));
    await sleep(5 * PAUSE_MS);
  }

  async #useQueue(): Promise<void> {
    const queue = this.#client.queue(QUEUE);
    const body = `m${++this.#sequence}`;
    const sent = await queue.send(body);
    this.#record(sent, (contents) => contents.set(`message ${sent}`, body));
    if (this.#random.chance(0.1)) return;
    for (const { id, receipt } of await queue.receive({ finishMs: HOUR_MS })) {
      const acknowledge = { kind: 'acknowledge', queue: QUEUE, id, receipt } as const;
      const { revision } = await this.#client.machine(QUEUE_REQUESTS).command(acknowledge);
      this.#record(revision + 0.5, (contents) => contents.delete(`message ${id}`));
    }
  }

  async #book(): Promise<void> {
    const ledger = this.#client.machine('ledger');
    const [account, cents] = [`a${this.#random.integer(1, 9)}`, this.#random.integer(-100, 100)];
    const booked = await ledger.command({ kind: 'book', account, cents });
    this.#record(booked.revision, (contents) => add(contents, `ledger ${account}`, cents));
    const value = ++this.#sequence;
    const noted = await ledger.command({ kind: 'note', value });
    this.#record(noted.revision + 0.5, (contents) => contents.set('ledger note', value));
  }

  #record(order: number, apply: Change['apply']): void {
    this.#changes.push({ order, apply });
  }
}

function add(contents: Contents, name: string, amount: number): void {
  contents.set(name, Number(contents.get(name) ?? 0) + amount);
}
