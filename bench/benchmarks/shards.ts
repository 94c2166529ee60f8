import { once } from 'node:events';
import { type Client, connect } from '../../src/client/client.ts';
import type { Benchmark, Measurements } from '../benchmark.ts';
import { KvorumTarget } from '../targets/kvorum.ts';

const MEMBERS = 10;
const SHARDS = 400;
const LARGE_FACTOR = 10;
const TTL_MS = 3_000;

/** Measures how soon shards are balanced again after a member joins, exits or crashes. */
export const SHARDS_BENCHMARK: Benchmark = {
  name: 'shards',
  asks: `rebalancing of ${SHARDS} and ${LARGE_FACTOR * SHARDS} shards among ${MEMBERS} members, with a TTL of ${TTL_MS} ms`,
  rounds: 3,
  bars: [
    { figure: 'exitMs', wants: 'at most', bar: 1_000, unit: ' ms' },
    { figure: 'crashMs', wants: 'at most', bar: TTL_MS + 1_000, unit: ' ms' },
    { figure: 'movedOverMinimum', wants: 'at most', bar: 1.5 },
    { figure: 'largeOverSmall', wants: 'at most', bar: LARGE_FACTOR },
  ],
  begin: async (bench) => {
    const [store] = await bench.stores([]);
    if (!(store instanceof KvorumTarget)) throw new TypeError('the first store is Kvorum');
    let round = 0;
    const measure = async (): Promise<Measurements> => {
      const small = await rebalance(store.client, `small-${++round}`, SHARDS);
      const large = await rebalance(store.client, `large-${round}`, LARGE_FACTOR * SHARDS);
      return {
        ...small,
        largeJoinMs: large.joinMs,
        largeExitMs: large.exitMs,
        largeCrashMs: large.crashMs,
        largeOwnersMs: large.ownersMs,
        largeOverSmall: (large.joinMs + large.exitMs) / (small.joinMs + small.exitMs),
      };
    };
    return [{ name: store.name, measure }];
  },
};

async function rebalance({ endpoints, locks }: Client, name: string, count: number) {
  await using group = new Group(endpoints, name, count);
  for (let at = 0; at < MEMBERS; at++) await group.join();
  await group.balanced();
  const { calls } = group;
  const joinMs = await timeOf(await group.join(), group);
  const movedOverMinimum = (group.calls - calls) / Math.floor(count / (MEMBERS + 1));
  const startMs = performance.now();
  await locks.shards(name, count).owners();
  const ownersMs = performance.now() - startMs;
  const exitMs = await timeOf(
    group.remove((client) => client.close()),
    group,
  );
  // Closing the transport alone stops the renewals, and releases nothing.
  const crashMs = await timeOf(
    group.remove((client) => client.channel.close()),
    group,
  );
  return { joinMs, exitMs, crashMs, movedOverMinimum, ownersMs };
}

async function timeOf(startMs: number, group: Group): Promise<number> {
  await group.balanced();
  return performance.now() - startMs;
}

/** Members in this process, each with a client of its own. */
class Group implements AsyncDisposable {
  /** Number of times that a member has begun to work on a shard. */
  calls = 0;
  readonly #endpoints: readonly string[];
  readonly #name: string;
  readonly #count: number;
  /** The number of shards on which each member works. */
  readonly #members = new Map<Client, { shards: number }>();
  #change = Promise.withResolvers<void>();

  constructor(endpoints: readonly string[], name: string, count: number) {
    this.#endpoints = endpoints;
    this.#name = name;
    this.#count = count;
  }

  /** Starts a member. Returns the time at which its client was connected. */
  async join(): Promise<number> {
    const client = connect(this.#endpoints);
    const member = { shards: 0 };
    this.#members.set(client, member);
    await client.ready();
    const work = async ({ signal }: { readonly signal: AbortSignal }): Promise<void> => {
      this.calls++;
      member.shards++;
      this.#change.resolve();
      await once(signal, 'abort');
      member.shards--;
    };
    void client.locks.shards(this.#name, this.#count).run(work, { ttlMs: TTL_MS, signals: false });
    return performance.now();
  }

  /** Ends the oldest member. Returns the time at which that began. */
  remove(end: (client: Client) => Promise<void>): number {
    const startMs = performance.now();
    for (const client of this.#members.keys().take(1)) {
      this.#members.delete(client);
      void end(client);
    }
    return startMs;
  }

  async balanced(): Promise<void> {
    for (;;) {
      const sizes = Array.from(this.#members.values(), ({ shards }) => shards);
      const total = sizes.reduce((sum, size) => sum + size);
      if (total === this.#count && Math.max(...sizes) - Math.min(...sizes) <= 1) return;
      this.#change = Promise.withResolvers();
      await this.#change.promise;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(Array.from(this.#members.keys(), (client) => client.close()));
  }
}
