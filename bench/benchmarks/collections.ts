/** Compares a collection of tickets with a PostgreSQL table that has the same indexes, and measures a backfill. */

import { connect } from '../../src/client/client.ts';
import type { Bench, Benchmark, Measurements, Subject } from '../benchmark.ts';
import { besidePacedPuts } from '../measure/beside-paced-puts.ts';
import { scattered } from '../measure/scattered.ts';
import { measureTarget } from '../measure/target-load.ts';
import { KvorumTickets } from '../targets/kvorum-tickets.ts';
import { KvorumTarget } from '../targets/kvorum.ts';
import { hasPostgres } from '../targets/postgres-directory.ts';
import { PostgresTickets } from '../targets/postgres-tickets.ts';
import { PAGE_TICKETS, ticketAt, type TicketStore } from '../targets/tickets.ts';

/** Timeout of each call. As with `pg`, a slow call only counts as slow. */
const TIMEOUT_MS = 60_000;
const MILLION = 1_000_000;
export const TICKETS_QUICK = 5_000;
const INSERTS_IN_FLIGHT = 256;
const PAGES_IN_FLIGHT = 64;
/** Each ticket from this one on has a full page of older tickets with its status. */
const FIRST_PAGED = 4 * PAGE_TICKETS;
/** Rate of the puts of another client during a backfill or a deletion. */
const OTHERS_PER_SECOND = 200;
const OTHERS_BAR = { figure: 'othersP99Ms', wants: 'at most', bar: 100, unit: ' ms' } as const;

export const COLLECTION_BENCHMARKS: readonly Benchmark[] = [
  besidePostgres('collections', 100_000),
  besidePostgres('collections-million', MILLION),
  backfill({
    name: 'backfill',
    asks: 'a new index over 1,000,000 documents, and the puts of another client meanwhile',
    bars: [OTHERS_BAR],
    measure: (store, addIndex) => besideOthers(store, 'backfill', addIndex),
  }),
  backfill({
    name: 'idle-backfill',
    asks: 'a new index over 1,000,000 documents, on an idle cluster',
    bars: [{ figure: 'backfillSeconds', wants: 'at most', bar: 40, unit: 's' }],
    measure: async (_, addIndex) => ({ backfillSeconds: await secondsOf(addIndex) }),
  }),
  {
    name: 'delete-many',
    asks: 'deleting 500,000 documents, and the puts of another client meanwhile',
    bars: [OTHERS_BAR],
    rounds: 1,
    begin: async (bench) => {
      const store = await startKvorum(bench);
      const count = bench.isQuick ? TICKETS_QUICK : MILLION / 2;
      return [{ name: 'kvorum', measure: () => measureDeletion(store, count, bench) }];
    },
  },
  {
    name: 'bulk',
    asks: 'loading, indexing and deleting 200,000 documents, and the writes of another client meanwhile',
    bars: ['load', 'index', 'deletion'].map((name) => ({ ...OTHERS_BAR, figure: `${name}OthersP99Ms` })),
    rounds: 1,
    begin: async (bench) => {
      const count = bench.isQuick ? TICKETS_QUICK : MILLION / 5;
      let round = 0;
      return (await startStores(bench)).map((store) => ({
        name: store.servers.name,
        measure: () => measureBulk(store, count, `byDate${++round}`),
      }));
    },
  },
];

interface Backfill extends Pick<Benchmark, 'name' | 'asks' | 'bars'> {
  readonly measure: (store: KvorumTickets, addIndex: () => Promise<void>) => Promise<Measurements>;
}

function backfill({ measure: measureIndex, ...described }: Backfill): Benchmark {
  return {
    ...described,
    rounds: 1,
    begin: async (bench) => {
      const store = await startKvorum(bench);
      await load(store, bench.isQuick ? TICKETS_QUICK : MILLION, bench);
      let round = 0;
      return [
        { name: 'kvorum', measure: () => measureIndex(store, () => store.addIndex(`byDate${++round}`)) },
      ];
    },
  };
}

/**
 * Each insert is its own call and its own commit, as in an application's request handlers. CPU time covers the servers
 * and the Node.js client. `bytesPerDocument` is the memory of one node, and the size of PostgreSQL's table and indexes.
 */
function besidePostgres(name: string, tickets: number): Benchmark {
  return {
    name,
    asks: `inserts and pages of ${PAGE_TICKETS} with ${tickets.toLocaleString('en')} documents and two indexes`,
    bars: [
      { figure: 'insertsPerSecond', over: 'postgres', wants: 'at least', bar: 1 },
      { figure: 'pagesPerSecond', over: 'postgres', wants: 'at least', bar: 1 },
      { figure: 'insertsPerSecond', over: 'postgres-quorum', wants: 'at least', bar: 1.5 },
    ],
    rounds: 3,
    begin: async (bench) => {
      const count = bench.isQuick ? TICKETS_QUICK : tickets;
      const subjects: Subject[] = [];
      for (const store of await startStores(bench)) {
        const bytesPerDocument = (await load(store, count, bench)) / count;
        subjects.push({
          name: store.servers.name,
          measure: async () => ({ ...(await measure(store, count, bench)), bytesPerDocument }),
        });
      }
      return subjects;
    },
  };
}

async function startStores(bench: Bench): Promise<readonly TicketStore[]> {
  const stores: TicketStore[] = [await startKvorum(bench)];
  if (!hasPostgres()) bench.note('PostgreSQL is not installed, so collections are not compared with it');
  for (const standbys of hasPostgres() ? [0, 2] : [])
    stores.push(await bench.start(await PostgresTickets.create(bench.nextPort(), standbys)));
  return stores;
}

export async function startKvorum(bench: Bench): Promise<KvorumTickets> {
  const target = await KvorumTarget.create({
    firstPort: bench.nextPort(),
    connect: (endpoints) => connect(endpoints, { timeoutMs: TIMEOUT_MS }),
  });
  return new KvorumTickets(await bench.start(target));
}

export async function load(store: TicketStore, count: number, bench: Bench): Promise<number> {
  const startMs = performance.now();
  const bytes = await store.load(count);
  const seconds = (performance.now() - startMs) / 1000;
  bench.note(`  filled ${store.servers.name} with ${count} documents in ${seconds.toFixed(1)} s`);
  return bytes;
}

/** Reads pages, and inserts tickets. Then deletes those again, so that every round starts with `count` of them. */
async function measure(store: TicketStore, count: number, bench: Bench): Promise<Measurements> {
  const times = { warmUpMs: bench.warmUpMs, durationMs: bench.durationMs };
  const pages = await measureTarget(store.servers, pagesOf(store, count), {
    ...times,
    inFlight: PAGES_IN_FLIGHT,
  });
  let next = count;
  const insert = (): Promise<void> => store.insert(ticketAt(next++));
  const inserts = await measureTarget(store.servers, insert, { ...times, inFlight: INSERTS_IN_FLIGHT });
  await store.deleteNewest(count, next);
  const othersCores = Math.max(inserts['othersCores'] ?? 0, pages['othersCores'] ?? 0);
  return { ...named('inserts', inserts), ...named('pages', pages), othersCores };
}

/** Returns an operation that reads a page at some position among `count` tickets. */
export function pagesOf(store: TicketStore, count: number): (sequence: number) => Promise<void> {
  return async (sequence) => {
    const { length } = await store.pageBefore(
      ticketAt(FIRST_PAGED + scattered(sequence, count - FIRST_PAGED)),
    );
    if (length !== PAGE_TICKETS) throw new Error(`a page of ${store.servers.name} has ${length} tickets`);
  };
}

function named(
  what: string,
  { perSecond = 0, p99Ms = 0, clientCpu = 0, serversCpu = 0 }: Measurements,
): Measurements {
  return {
    [`${what}PerSecond`]: perSecond,
    [`${what}P99Ms`]: p99Ms,
    [`${what}ClientCpu`]: clientCpu,
    [`${what}ServersCpu`]: serversCpu,
  };
}

async function measureDeletion(store: KvorumTickets, count: number, bench: Bench): Promise<Measurements> {
  await load(store, count, bench);
  return besideOthers(store, 'deletion', () => deleteAll(store, count));
}

async function deleteAll(store: TicketStore, count: number): Promise<void> {
  const deleted = await store.deleteAll();
  if (deleted !== count) throw new Error(`${deleted} of ${count} documents were deleted`);
}

async function measureBulk(store: TicketStore, count: number, index: string): Promise<Measurements> {
  const actions = {
    load: async () => {
      await store.load(count);
    },
    index: () => store.addIndex(index),
    deletion: () => deleteAll(store, count),
  };
  const measurements: Record<string, number> = {};
  for (const [name, action] of Object.entries(actions)) {
    const { othersP99Ms = 0, [`${name}Seconds`]: seconds = 0 } = await besideOthers(store, name, action);
    measurements[`${name}Seconds`] = seconds;
    measurements[`${name}OthersP99Ms`] = othersP99Ms;
  }
  return measurements;
}

/** Measures how long `action` takes, and the latency of another client meanwhile. */
async function besideOthers(
  store: TicketStore,
  name: string,
  action: () => Promise<void>,
): Promise<Measurements> {
  let seconds = 0;
  const others = await besidePacedPuts(store.endpoints, OTHERS_PER_SECOND, async () => {
    seconds = await secondsOf(action);
  });
  return {
    [`${name}Seconds`]: seconds,
    othersP50Ms: others.p50Ms,
    othersP99Ms: others.p99Ms,
    othersMaxMs: others.maxMs,
  };
}

async function secondsOf(action: () => Promise<void>): Promise<number> {
  const startMs = performance.now();
  await action();
  return (performance.now() - startMs) / 1000;
}
