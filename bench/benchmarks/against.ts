import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { z } from 'zod';
import type { Client, connect } from '../../src/client/client.ts';
import type { defineCollection } from '../../src/client/collection/define-collection.ts';
import { HOUR_MS } from '../../src/lib/base/time-units.ts';
import type { Bench, Measurements, Benchmark } from '../benchmark.ts';
import { runAll } from '../measure/closed-load.ts';
import { HttpCaller } from '../measure/http-caller.ts';
import { exactCpuSeconds, mainThreadCpuSeconds } from '../measure/usage.ts';
import { waitUntilIdle } from '../measure/wait-until-idle.ts';
import { type BuiltCommit, OWN_LIBRARY } from '../targets/built-commit.ts';
import { freePorts } from '../targets/free-ports.ts';
import { KvorumTickets, type TicketSchema } from '../targets/kvorum-tickets.ts';
import { type KvorumOptions, KvorumTarget } from '../targets/kvorum.ts';
import { ProxyTarget } from '../targets/proxy.ts';
import { SecuredKvorum } from '../targets/secured-kvorum.ts';
import type { Target } from '../targets/target.ts';
import { ticketAt } from '../targets/tickets.ts';
import { pagesOf } from './collections.ts';
import { CONNECTIONS } from './connections.ts';
import { startService } from './gateway.ts';
import { startJobs } from './jobs.ts';
import { fill, keyOf, putOn, VALUE, VALUE_BYTES } from './keys.ts';
import { startWorkflows, type WorkflowLibrary } from './workflows.ts';

/** Turns of each build in a round. */
const TURNS = 10;
/** A quick run has turns that are this many times shorter. */
const QUICK_DIVISOR = 20;
/** Number of documents with which the loads of collections begin, and number in one operation of `bulk-load`. */
const TICKETS = { first: 100_000, bulk: 250 } as const;
const IDLE_WATCHES = 10_000;
const PATH_LENGTH = 200;
const LARGE_VALUE = new Uint8Array(100_000);
const SCANNED_DOCUMENTS = 1_000;
/** Number of keys that one operation of `revocation` or `delete-prefix` deletes. */
const DELETED_KEYS = 10_000;
const IDLE = { windowMs: 250, coresMax: 0.1 } as const;
const MICROS_PER_SECOND = 1e6;
const JSON_VALUE = JSON.stringify({ text: 'a'.repeat(VALUE_BYTES - '{"text":""}'.length) });
/** The put of a `concurrent-` load. `key` is one of the filled keys. */
type Put = (kv: Client['kv'], key: string, sequence: number) => Promise<unknown>;

/** Another build of Kvorum. */
export interface OtherBuild extends BuiltCommit {
  /** Name in the report. */
  readonly name: string;
}

/** The exports of a build that the loads use. */
interface Library extends WorkflowLibrary {
  readonly connect: typeof connect;
  readonly defineCollection: typeof defineCollection;
}

/** The servers, the client and the library's path of a build. */
type Build = Pick<KvorumOptions, 'program' | 'connect'> & {
  readonly library: string;
  readonly exported: Library;
};

interface Load {
  readonly name: string;
  readonly asks: string;
  readonly inFlight: number;
  /** Operations per turn. A turn takes a few tenths of a second. */
  readonly count: number;
  /**
   * Turns before the first round. Node.js keeps compiling code until a build has handled about 400,000 puts, which adds
   * up to a third to the cost of each put.
   */
  readonly warmUpTurns: number;
  /** The measurement that is compared; the servers' CPU time by default. */
  readonly figure?: 'clientMicros' | 'totalMicros';
  /** An export that early releases lack. */
  readonly needs?: keyof Library;
  /** Starts the processes of a build. */
  readonly start: (bench: Bench, build: Build) => Promise<Loaded>;
}

interface Loaded {
  readonly target: Target;
  readonly operation: (sequence: number) => Promise<unknown>;
  /** Writes the data for a turn, which is not measured. */
  readonly prepare?: () => Promise<void>;
}

const LOADS: readonly Load[] = [
  {
    name: 'puts',
    asks: 'CPU time of three nodes per put, 256 in flight',
    inFlight: 256,
    count: 20_000,
    warmUpTurns: 20,
    start: (bench, build) => startPuts(bench, KvorumTarget.create({ firstPort: bench.nextPort(), ...build })),
  },
  {
    name: 'secured-puts',
    asks: 'CPU time of three nodes per put with TLS, RBAC and the audit log, 256 in flight',
    inFlight: 256,
    count: 20_000,
    warmUpTurns: 20,
    start: (bench, build) =>
      startPuts(bench, SecuredKvorum.create({ firstPort: bench.nextPort(), ...build })),
  },
  concurrentPuts('concurrent-puts', 'put', (kv, key) => kv.put(key, VALUE)),
  concurrentPuts('concurrent-strings', 'put of a JSON string', (kv, key) => kv.put(key, JSON_VALUE)),
  concurrentPuts('concurrent-new-keys', 'put of a new key', (kv, key, sequence) =>
    kv.put(`${key}/${sequence}`, VALUE),
  ),
  concurrentPuts('concurrent-ttl', 'put with a TTL', (kv, key) => kv.put(key, VALUE, { ttlMs: HOUR_MS })),
  concurrentPuts(
    'concurrent-secured',
    'put with TLS, RBAC and the audit log',
    (kv, key) => kv.put(key, VALUE),
    SecuredKvorum,
  ),
  {
    name: 'connections',
    asks: `CPU time of three nodes per put, 256 in flight on ${CONNECTIONS} connections`,
    inFlight: 256,
    count: 10_000,
    warmUpTurns: 30,
    start: (bench, build) =>
      startPuts(
        bench,
        KvorumTarget.create({ firstPort: bench.nextPort(), connections: CONNECTIONS, ...build }),
      ),
  },
  {
    name: 'put-one-by-one',
    asks: 'CPU time of three nodes per put, 1 in flight',
    inFlight: 1,
    count: 500,
    warmUpTurns: 30,
    start: (bench, build) => startPuts(bench, KvorumTarget.create({ firstPort: bench.nextPort(), ...build })),
  },
  {
    name: 'gets',
    asks: 'CPU time of three nodes per linearizable get, 256 in flight',
    inFlight: 256,
    count: 15_000,
    warmUpTurns: 50,
    start: async (bench, build) => {
      const { target } = await startPuts(
        bench,
        KvorumTarget.create({ firstPort: bench.nextPort(), ...build }),
      );
      return { target, operation: (sequence) => target.get(keyOf(sequence, bench.keys)) };
    },
  },
  {
    name: 'revocation',
    asks: `CPU time of three nodes per revocation of a lease with ${DELETED_KEYS} keys`,
    inFlight: 1,
    count: 1,
    warmUpTurns: 3,
    start: (bench, build) => startDeletions(bench, build, { hasLease: true }),
  },
  {
    name: 'delete-prefix',
    asks: `CPU time of three nodes per deletePrefix of ${DELETED_KEYS} keys`,
    inFlight: 1,
    count: 1,
    warmUpTurns: 3,
    start: (bench, build) => startDeletions(bench, build, { hasLease: false }),
  },
  {
    name: 'idle-watches',
    asks: `CPU time of three nodes per put of 100 KB beside ${IDLE_WATCHES} idle watches, 64 in flight`,
    inFlight: 64,
    count: 100,
    warmUpTurns: 3,
    start: (bench, build) => startIdleWatches(bench, build, 'other/'),
  },
  {
    name: 'idle-and-busy-watches',
    asks: 'the same, while one more watch receives the puts',
    inFlight: 64,
    count: 100,
    warmUpTurns: 3,
    start: (bench, build) => startIdleWatches(bench, build, 'large/'),
  },
  {
    name: 'path-watches',
    asks: `CPU time of three nodes per put beside idle watches of ${PATH_LENGTH} prefix lengths, 256 in flight`,
    inFlight: 256,
    count: 5_000,
    warmUpTurns: 3,
    start: startPathWatches,
  },
  {
    name: 'custom-commands',
    asks: 'CPU time of three nodes per trivial command of a custom state machine, 256 in flight',
    inFlight: 256,
    count: 10_000,
    warmUpTurns: 20,
    start: startCounter,
  },
  {
    name: 'custom-one-by-one',
    asks: 'CPU time of three nodes per trivial command of a custom state machine, 1 in flight',
    inFlight: 1,
    count: 500,
    warmUpTurns: 30,
    start: startCounter,
  },
  {
    name: 'inserts',
    asks: 'CPU time of three nodes per insert of a document with two indexes, 256 in flight',
    inFlight: 256,
    count: 3_000,
    warmUpTurns: 10,
    start: (bench, build) =>
      startTickets(bench, build, (store, next) => () => store.insert(ticketAt(next++))),
  },
  {
    name: 'inserts-defaults',
    asks: 'CPU time of three nodes per insert of a document to which its schema adds defaults, 256 in flight',
    inFlight: 256,
    count: 3_000,
    warmUpTurns: 10,
    start: (bench, build) =>
      startTickets(bench, build, (store, next) => () => store.insert(ticketAt(next++)), {
        hasDefaults: true,
      }),
  },
  {
    name: 'pages-defaults',
    asks: 'CPU time of three nodes per page of an index whose schema has defaults, 64 in flight',
    inFlight: 64,
    count: 1_000,
    warmUpTurns: 10,
    start: (bench, build) => startTickets(bench, build, pagesOf, { hasDefaults: true }),
  },
  {
    name: 'pages',
    asks: 'CPU time of three nodes per page of an index, 64 in flight',
    inFlight: 64,
    count: 1_000,
    warmUpTurns: 10,
    start: (bench, build) => startTickets(bench, build, pagesOf),
  },
  {
    name: 'normalized-scans',
    asks: `CPU time of the client per scan of ${SCANNED_DOCUMENTS} documents that its schema changes`,
    figure: 'clientMicros',
    inFlight: 1,
    count: 20,
    warmUpTurns: 1,
    start: startNormalizedScans,
  },
  {
    name: 'bulk-load',
    asks: `CPU time of three nodes per transaction of ${TICKETS.bulk} inserts, 8 in flight`,
    inFlight: 8,
    count: 20,
    warmUpTurns: 0,
    start: (bench, build) =>
      startTickets(bench, build, (store, next) => () => store.insertBetween(next, (next += TICKETS.bulk))),
  },
  {
    name: 'jobs',
    asks: 'CPU time of three nodes per small job, 256 in flight, of which 100 run at once',
    inFlight: 256,
    count: 2_000,
    warmUpTurns: 30,
    start: async (bench, build) => {
      const target = await startCluster(bench, build);
      return { target, operation: (await startJobs(target, 100)).operation };
    },
  },
  {
    name: 'workflows',
    asks: 'CPU time of three nodes per workflow of five empty steps, 100 in flight',
    inFlight: 100,
    count: 200,
    warmUpTurns: 15,
    needs: 'defineWorkflow',
    start: async (bench, build) => {
      const target = await startCluster(bench, build);
      const run = startWorkflows(target, build.exported);
      return {
        target,
        operation: async (sequence) => {
          await run(sequence);
        },
      };
    },
  },
  {
    name: 'gateway',
    asks: 'CPU time of the gateway per request, 64 in flight',
    inFlight: 64,
    count: 800,
    warmUpTurns: 100,
    start: startGateway,
  },
];

/**
 * Compares the CPU time per operation of this build and another build. Each build is called by its own client.
 *
 * @param limit - highest ratio that meets the threshold
 */
export function benchmarksAgainst(other: OtherBuild, limit: number): readonly Benchmark[] {
  return LOADS.map((load) => ({
    name: load.name,
    asks: load.asks,
    bars: [{ figure: load.figure ?? 'cpuMicros', over: other.name, wants: 'at most', bar: limit }],
    turns: TURNS,
    begin: async (bench) => {
      const builds = [
        { name: 'kvorum', ...(await load.start(bench, await loadBuild({ library: OWN_LIBRARY }))) },
      ];
      const build = await loadBuild(other);
      if (load.needs === undefined || load.needs in build.exported)
        builds.push({ name: other.name, ...(await load.start(bench, build)) });
      else bench.note(`${other.name} has no ${load.needs}, so ${load.name} are not compared`);
      const turnLoad = bench.isQuick ? { ...load, count: Math.ceil(load.count / QUICK_DIVISOR) } : load;
      for (let left = bench.isQuick ? 0 : load.warmUpTurns; left > 0; left--)
        for (const { operation, prepare } of builds) {
          await prepare?.();
          await runAll(operation, load);
        }
      return Promise.all(
        builds.map(async ({ name, ...loaded }) => ({ name, measure: await meter(loaded, turnLoad) })),
      );
    },
  }));
}

async function loadBuild({ program, library }: Pick<Build, 'program' | 'library'>): Promise<Build> {
  const exported = (await import(pathToFileURL(library).href)) as Library;
  return { program, library, connect: exported.connect, exported };
}

/**
 * Returns the function that measures a turn. It counts all CPU time since the previous turn, because nodes postpone
 * work: followers apply entries late, and the state is stored later still. A load with `prepare` waits for that work instead.
 */
async function meter(
  { target, operation, prepare }: Loaded,
  load: Load,
): Promise<() => Promise<Measurements>> {
  const leaderPid = await target.leaderPid?.();
  const micros = (seconds: number): number => (seconds * MICROS_PER_SECOND) / load.count;
  let servers = exactCpuSeconds(target.pids);
  let leader = mainThreadCpuSeconds(leaderPid);
  return async () => {
    if (prepare !== undefined) {
      await prepare();
      await waitUntilIdle(target, IDLE);
      servers = exactCpuSeconds(target.pids);
      leader = mainThreadCpuSeconds(leaderPid);
    }
    const serversBefore = servers;
    const leaderBefore = leader ?? 0;
    const startMs = performance.now();
    const clientBefore = process.cpuUsage();
    await runAll(operation, load);
    const client = process.cpuUsage(clientBefore);
    const clientMicros = (client.user + client.system) / load.count;
    const perSecond = (load.count * 1000) / (performance.now() - startMs);
    if (prepare !== undefined) await waitUntilIdle(target, IDLE);
    servers = exactCpuSeconds(target.pids);
    leader = mainThreadCpuSeconds(leaderPid);
    return {
      cpuMicros: micros(servers - serversBefore),
      ...(leader !== undefined && { leaderMicros: micros(leader - leaderBefore) }),
      clientMicros,
      totalMicros: micros(servers - serversBefore) + clientMicros,
      perSecond,
    };
  };
}

async function startDeletions(
  bench: Bench,
  build: Build,
  { hasLease }: { readonly hasLease: boolean },
): Promise<Loaded> {
  const target = await startCluster(bench, build);
  const { kv, leases } = target.client;
  const count = DELETED_KEYS / (bench.isQuick ? QUICK_DIVISOR : 1);
  const value = new Uint8Array(64);
  let iteration = 0;
  let lease: bigint | undefined;
  return {
    target,
    prepare: async () => {
      iteration++;
      if (hasLease) lease = (await leases.grant({ ttlMs: HOUR_MS })).id;
      const options = lease === undefined ? {} : { lease };
      await runAll(
        async (at) => {
          await kv.put(`${iteration}/${at}`, value, options);
        },
        {
          count,
          inFlight: 256,
        },
      );
    },
    operation: async () => {
      await (lease === undefined ? kv.deletePrefix(`${iteration}/`) : leases.revoke(lease));
    },
  };
}

async function startCluster(bench: Bench, build: Build): Promise<KvorumTarget> {
  return bench.start(await KvorumTarget.create({ firstPort: bench.nextPort(), ...build }));
}

/** Returns a load of a client that uses its whole window. The client's CPU time counts too, since it forms the batches. */
function concurrentPuts(
  name: string,
  what: string,
  put: Put,
  cluster: typeof KvorumTarget | typeof SecuredKvorum = KvorumTarget,
): Load {
  return {
    name,
    asks: `CPU time of three nodes and the client per ${what}, 1,024 in flight`,
    figure: 'totalMicros',
    inFlight: 1_024,
    count: 20_000,
    warmUpTurns: 20,
    start: async (bench, build) => {
      const target = await bench.start(await cluster.create({ firstPort: bench.nextPort(), ...build }));
      await fill(target, bench);
      const { kv } = target.client;
      const keys = Array.from({ length: bench.keys }, (_, at) => keyOf(at, bench.keys));
      let puts = 0;
      const operation = (): Promise<unknown> => put(kv, keys[puts % keys.length] ?? '', puts++);
      return { target, operation };
    },
  };
}

async function startPuts(bench: Bench, created: Promise<Target>): Promise<Loaded> {
  const target = await bench.start(await created);
  await fill(target, bench);
  return { target, operation: putOn(target, bench.keys) };
}

async function startTickets(
  bench: Bench,
  build: Build,
  operationOn: (store: KvorumTickets, count: number) => Loaded['operation'],
  schema: TicketSchema = {},
): Promise<Loaded> {
  const target = await startCluster(bench, build);
  const store = new KvorumTickets(target, build.exported.defineCollection, schema);
  const count = TICKETS.first / (bench.isQuick ? QUICK_DIVISOR : 1);
  await store.load(count);
  return { target, operation: operationOn(store, count) };
}

/** @param prefix - that of one more watch, whose events are read */
async function startIdleWatches(bench: Bench, build: Build, prefix: string): Promise<Loaded> {
  const target = await startCluster(bench, build);
  const { client } = target;
  for (let at = 0; at < IDLE_WATCHES - 1; at++) client.watch({ prefix: `tenant/${at}/` });
  void readToEnd(client.watch({ prefix }));
  return {
    target,
    operation: async (sequence) => {
      await client.kv.put(`large/${sequence % 100}`, LARGE_VALUE, { timeoutMs: 60_000 });
    },
  };
}

async function startPathWatches(bench: Bench, build: Build): Promise<Loaded> {
  const target = await startCluster(bench, build);
  const { client } = target;
  for (let at = 0; at < PATH_LENGTH; at++) client.watch({ prefix: `${at}/`.padEnd(at, 'p') });
  const name = 'p'.repeat(PATH_LENGTH);
  return {
    target,
    operation: async (sequence) => {
      await client.kv.put(`other/${sequence % 2_000}/${name}`, 'v');
    },
  };
}

async function startNormalizedScans(bench: Bench, build: Build): Promise<Loaded> {
  const target = await startCluster(bench, build);
  const open = (tag: z.ZodString) => {
    const schema = z.object({ id: z.number(), tags: z.array(tag) });
    return target.client.collection(build.exported.defineCollection('tagged', { schema, key: 'id' }));
  };
  const tags = Array.from({ length: 60 }, (_, at) => `Tag${at}`);
  await open(z.string()).insertMany(Array.from({ length: SCANNED_DOCUMENTS }, (_, id) => ({ id, tags })));
  const normalized = open(z.string().toLowerCase());
  return { target, operation: () => readToEnd(normalized.scan()) };
}

async function readToEnd(items: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of items);
}

async function startCounter(bench: Bench, build: Build): Promise<Loaded> {
  const directory = mkdtempSync(join(tmpdir(), 'kvorum-bench-machine-'));
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }));
  const module = join(directory, 'counter.mjs');
  writeFileSync(
    module,
    `import { command, defineMachine, field } from '${pathToFileURL(build.library).href}';
    const add = command({
      fields: { name: field.key({ max: 100 }) },
      apply: (records, { name }) => {
        const value = (records.get(name) ?? 0) + 1;
        records.put(name, value);
        return { result: value };
      },
    });
    export const counter = defineMachine({ name: 'counter', commands: { add }, queries: {} });`,
  );
  const options = { firstPort: bench.nextPort(), nodeFlags: ['--machine', module], ...build };
  const target = await bench.start(await KvorumTarget.create(options));
  const counter = target.client.machine('counter');
  const operation = async (sequence: number): Promise<void> => {
    await counter.command({ kind: 'add', name: keyOf(sequence, bench.keys) });
  };
  return { target, operation };
}

async function startGateway(bench: Bench, { program }: Build): Promise<Loaded> {
  // The second port must stay free: the gateway gets it as the endpoint of a store that does not exist.
  const [port = 0] = await freePorts(bench.nextPort(), 2);
  const target = await bench.start(new ProxyTarget('kvorum', port, await startService(), { program }));
  const { origin, pathname } = new URL(target.url);
  const caller = new HttpCaller(origin, Infinity);
  return {
    target,
    operation: async () => {
      await caller.get(pathname);
    },
  };
}
