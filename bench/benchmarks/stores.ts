import type { Bench, Benchmark, Measurements, Phase, Subject, Threshold } from '../benchmark.ts';
import { hasH2load } from '../measure/h2load.ts';
import { waitUntilIdle } from '../measure/wait-until-idle.ts';
import { untilSteady } from '../measure/warm-up.ts';
import { OWN_LIBRARY } from '../targets/built-commit.ts';
import {
  CONNECTIONS_MAX,
  type KeyStore,
  rssMibOf,
  startBuild,
  startEtcd,
  startZooKeeper,
} from '../targets/key-stores.ts';
import { PEER_NAMES } from '../targets/peers.ts';
import type { KeyLoad } from '../targets/target.ts';
import type { OtherBuild } from './against.ts';

export interface StoresOptions {
  /** A build that takes part as one more store, and the highest ratio of its rates to this build's that passes. */
  readonly other?: (OtherBuild & { readonly limit: number }) | undefined;
  /** Some of `STORE_LOAD_NAMES`; all by default. */
  readonly loads?: readonly string[] | undefined;
  /** Whether the builds have TLS and RBAC. The peers have neither, so they are then left out. */
  readonly isSecured?: boolean;
}

type Concurrency = Pick<KeyLoad, 'connections' | 'inFlight'>;

interface Load {
  /** Name of the rate. The latencies have the suffixes `P50Ms` and `P99Ms`. */
  readonly name: string;
  readonly kind: KeyLoad['kind'];
  /** Undefined for a load that saturates the store. */
  readonly inFlight?: number;
  /** The ratio to the fastest peer that Kvorum should reach. */
  readonly bar?: number;
}

/** In the order of the report. */
const LOADS: readonly Load[] = [
  { name: 'puts', kind: 'put', bar: 2 },
  { name: 'batchedPuts', kind: 'multi', bar: 1 },
  { name: 'gets', kind: 'get', bar: 1 },
  { name: 'staleGets', kind: 'stale-get', bar: 1 },
  { name: 'singlePuts', kind: 'put', inFlight: 1, bar: 1.1 },
  { name: 'singleGets', kind: 'get', inFlight: 1 },
  { name: 'sixteenPuts', kind: 'put', inFlight: 16 },
  { name: 'watchedPuts', kind: 'watch', inFlight: 1 },
];
export const STORE_LOAD_NAMES: readonly string[] = LOADS.map(({ name }) => name);

/** Saturates a build. It is the same for all builds, so that their rates and latencies are comparable. */
const SATURATING: Concurrency = { connections: CONNECTIONS_MAX, inFlight: 4096 };
/** A peer gets the one of these at which it is fastest. */
const PEER_CONCURRENCIES: readonly Concurrency[] = [
  { connections: 1, inFlight: 256 },
  { connections: 1, inFlight: 1024 },
  SATURATING,
];
const ROUNDS = 12;
/** The share of `Bench.durationMs` for which a store runs one load in one round. */
const ROUND_SHARE = 1 / 6;
/** A store's turns in a round. A turn must be long compared with the latency, so saturating loads have fewer. */
const TURNS = { few: 10, saturating: 2 } as const;
/** Duration of the warm-up before each load, in ms. The JVM needs longest, and etcd has no JIT compiler. */
const LOAD_WARM_UP_MS = { build: 2_000, zookeeper: 3_000, etcd: 1_200 } as const;
/** The loads in each window of the first warm-up, which has at least five windows. */
const WARM_UP_KINDS = { build: ['put'], zookeeper: ['put', 'multi', 'get'], etcd: [] } as const;
const WARM_UP_LOAD = { connections: 1, inFlight: 1024, durationMs: 1_500 } as const;
/** Number of times that each concurrency is tried. The first trial is often cold. */
const TRIALS = 2;
const IDLE = { windowMs: 50, coresMax: 0.3 } as const;

/**
 * Compares rates, latencies and memory with the peers, and with another build. The speed of a host changes within
 * seconds, so the stores run one load at a time in many short turns.
 */
export function storesBenchmark({ other, loads: names, isSecured = false }: StoresOptions = {}): Benchmark {
  const loads = LOADS.filter(({ name }) => names?.includes(name) ?? true);
  return {
    name: 'stores',
    asks: 'rates, latencies and memory, against etcd under h2load and ZooKeeper with its Java client',
    bars: other === undefined ? peerThresholds(loads) : buildThresholds(loads, other),
    rounds: ROUNDS,
    begin: async (bench) => {
      const stores = [await startBuild(bench, { name: 'kvorum', library: OWN_LIBRARY, isSecured })];
      if (other !== undefined) stores.push(await startBuild(bench, { ...other, isSecured }));
      if (!isSecured) stores.push(...(await startPeers(bench)));
      if (!bench.isQuick) await warmUpStores(bench, stores);
      // Saturating loads come last, since their history causes background work long after them.
      const ordered = loads.toSorted((a, b) => Number(isSaturating(a)) - Number(isSaturating(b)));
      return [...ordered.flatMap((load) => subjectsOf(bench, load, stores)), ...stores.map(memoryOf)];
    },
  };
}

function peerThresholds(loads: readonly Load[]): readonly Threshold[] {
  return [
    ...loads.flatMap(({ name, bar }): Threshold[] =>
      bar === undefined ? [] : [{ figure: name, over: PEER_NAMES, wants: 'at least', bar }],
    ),
    { figure: 'idleMib', over: PEER_NAMES, wants: 'at most', bar: 1.3 },
    { figure: 'loadedMib', over: PEER_NAMES, wants: 'at most', bar: 1 },
  ];
}

function buildThresholds(
  loads: readonly Load[],
  other: NonNullable<StoresOptions['other']>,
): readonly Threshold[] {
  const bar = Number((1 / other.limit).toPrecision(3));
  return loads.map(({ name }) => ({ figure: name, over: other.name, wants: 'at least', bar }));
}

async function startPeers(bench: Bench): Promise<readonly KeyStore[]> {
  const peers = bench.hasPeer('zookeeper') ? [await startZooKeeper(bench)] : [];
  if (bench.hasPeer('etcd') && hasH2load()) peers.push(await startEtcd(bench));
  else if (bench.hasPeer('etcd')) bench.note('h2load is not on the PATH, so etcd is not measured');
  return peers;
}

/** Lets the JIT compilers optimize the stores' code. All builds run equally many windows, so they age alike. */
async function warmUpStores(bench: Bench, stores: readonly KeyStore[]): Promise<void> {
  for (const [name, group] of Map.groupBy(stores, (store) => store.kind)) {
    const loads = group.flatMap((store) => WARM_UP_KINDS[name].map((kind) => ({ store, kind })));
    if (loads.length === 0) continue;
    const rates = await untilSteady(async () => {
      let total = 0;
      for (const { store, kind } of loads) total += (await store.run({ kind, ...WARM_UP_LOAD })).perSecond;
      return Math.round(total / loads.length);
    });
    bench.note(`  warm-up    ${name.padEnd(16)}operations per second: ${rates.join(', ')}`);
  }
}

function subjectsOf(bench: Bench, load: Load, stores: readonly KeyStore[]): readonly Subject[] {
  const able = stores.filter(({ kind }) => kind !== 'etcd' || load.kind !== 'watch');
  const concurrencies = new Map<KeyStore, Concurrency>();
  const turns = bench.isQuick ? 1 : TURNS[isSaturating(load) ? 'saturating' : 'few'];
  const durationMs = bench.isQuick ? bench.durationMs : (bench.durationMs * ROUND_SHARE) / turns;
  const phase: Phase = {
    turns,
    warmUp: async () => {
      for (const store of able) concurrencies.set(store, await warmUpLoad(bench, store, load));
    },
  };
  return able.map((store) => ({
    name: store.name,
    phase,
    measure: async (): Promise<Measurements> => {
      const concurrency = concurrencies.get(store) ?? SATURATING;
      const { perSecond, p50Ms, p99Ms } = await store.run({ kind: load.kind, ...concurrency, durationMs });
      if (isSaturating(load)) await waitUntilIdle(store.servers, IDLE);
      return { [load.name]: perSecond, [`${load.name}P50Ms`]: p50Ms, [`${load.name}P99Ms`]: p99Ms };
    },
  }));
}

/** Runs a load before it is measured, and returns the concurrency at which the store was fastest. */
async function warmUpLoad(bench: Bench, store: KeyStore, load: Load): Promise<Concurrency> {
  const candidates = concurrenciesOf(store, load).map((concurrency) => ({ concurrency, rate: 0 }));
  const totalMs = bench.isQuick ? bench.warmUpMs : LOAD_WARM_UP_MS[store.kind];
  const durationMs = totalMs / TRIALS / candidates.length;
  for (let trial = 0; trial < TRIALS; trial++)
    for (const each of candidates) {
      const { perSecond } = await store.run({ kind: load.kind, ...each.concurrency, durationMs });
      each.rate = Math.max(each.rate, perSecond);
    }
  const { concurrency, rate } = candidates.reduce((best, each) => (each.rate > best.rate ? each : best));
  bench.note(
    `  warm-up    ${store.name.padEnd(16)}${load.name}, ${concurrency.inFlight} in flight: ${Math.round(rate)}`,
  );
  await waitUntilIdle(store.servers, IDLE);
  return concurrency;
}

function concurrenciesOf({ kind }: KeyStore, { inFlight }: Load): readonly Concurrency[] {
  if (inFlight !== undefined) return [{ connections: 1, inFlight }];
  return kind === 'build' ? [SATURATING] : PEER_CONCURRENCIES;
}

function memoryOf({ name, servers, idleMib }: KeyStore): Subject {
  return { name, measure: () => Promise.resolve({ idleMib, loadedMib: rssMibOf(servers) }) };
}

function isSaturating({ inFlight }: Load): boolean {
  return inFlight === undefined;
}
