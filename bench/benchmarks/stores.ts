import { pathToFileURL } from 'node:url';
import type { Client, connect } from '../../src/client/client.ts';
import { present } from '../../src/lib/base/assert.ts';
import type { Bench, Benchmark, Subject, Threshold } from '../benchmark.ts';
import { callsPerSecond, hasH2load, messageOf, putsPerSecond } from '../measure/h2load.ts';
import { usageOf } from '../measure/usage.ts';
import { untilSteady } from '../measure/warm-up.ts';
import { OWN_LIBRARY } from '../targets/built-commit.ts';
import { EtcdTarget } from '../targets/etcd.ts';
import { KvorumTarget } from '../targets/kvorum.ts';
import { PEER_NAMES } from '../targets/peers.ts';
import type { KeyLoad, Servers } from '../targets/target.ts';
import { ZooKeeperTarget } from '../targets/zookeeper.ts';
import { fill, keyOf, VALUE } from './keys.ts';

type Concurrency = Pick<KeyLoad, 'connections' | 'inFlight'>;
/** Runs a load, and returns its operations per second. */
type RunLoad = (load: KeyLoad) => Promise<number>;

interface Metric {
  readonly kind: KeyLoad['kind'];
  readonly concurrencies: readonly Concurrency[];
  /** The ratio to the fastest peer that Kvorum should reach. */
  readonly bar: number;
}

const CONNECTIONS_MAX = 4;
const SERIAL: Concurrency = { connections: 1, inFlight: 1 };
const CONCURRENT: readonly Concurrency[] = [
  { connections: 1, inFlight: 256 },
  { connections: 1, inFlight: 1024 },
  { connections: CONNECTIONS_MAX, inFlight: 4096 },
];
const METRICS: Readonly<Record<string, Metric>> = {
  puts: { kind: 'put', concurrencies: CONCURRENT, bar: 2 },
  batchedPuts: { kind: 'multi', concurrencies: CONCURRENT, bar: 1 },
  gets: { kind: 'get', concurrencies: CONCURRENT, bar: 1 },
  staleGets: { kind: 'stale-get', concurrencies: CONCURRENT, bar: 1 },
  singlePuts: { kind: 'put', concurrencies: [SERIAL], bar: 1.1 },
};
/** Puts in a batch that is formed by hand, as in ZooKeeperDriver.java. */
const MULTI_PUTS = 64;
/** Duration of each window of a warm-up, in ms. */
const WINDOW_MS = 2_400;

/**
 * Compares operations per second and memory with the peers. Each store has its fastest client, and the concurrency at which
 * it was fastest at the end of the warm-up.
 */
export const STORES_BENCHMARK: Benchmark = {
  name: 'stores',
  asks: 'operations per second and memory, against etcd under h2load and ZooKeeper with its Java client',
  bars: [
    ...Object.entries(METRICS).map(([figure, { bar }]): Threshold => ({
      figure,
      over: PEER_NAMES,
      wants: 'at least',
      bar,
    })),
    { figure: 'idleMib', over: PEER_NAMES, wants: 'at most', bar: 1.3 },
    { figure: 'loadedMib', over: PEER_NAMES, wants: 'at most', bar: 1 },
  ],
  begin: async (bench) => {
    const subjects = [await startKvorum(bench)];
    if (bench.hasPeer('etcd') && hasH2load()) subjects.push(await startEtcd(bench));
    else if (bench.hasPeer('etcd')) bench.note('h2load is not on the PATH, so etcd is not measured');
    if (bench.hasPeer('zookeeper')) subjects.push(await startZooKeeper(bench));
    return subjects;
  },
};

async function startKvorum(bench: Bench): Promise<Subject> {
  const library = (await import(pathToFileURL(OWN_LIBRARY).href)) as { readonly connect: typeof connect };
  const options = { firstPort: bench.nextPort(), connections: CONNECTIONS_MAX, connect: library.connect };
  const store = await bench.start(await KvorumTarget.create(options));
  const idleMib = rssMibOf(store);
  await fill(store, bench);
  const keys = Array.from({ length: bench.keys }, (_, at) => keyOf(at, bench.keys));
  return warmedUp(bench, store, idleMib, (load) => rateOf(() => runOnKvorum(store.clients, keys, load)));
}

async function startEtcd(bench: Bench): Promise<Subject> {
  const store = await bench.start(await EtcdTarget.create(bench.nextPort()));
  const idleMib = rssMibOf(store);
  await fill(store, bench);
  const keys = Array.from({ length: MULTI_PUTS }, (_, at) => Buffer.from(keyOf(at, bench.keys)));
  return warmedUp(bench, store, idleMib, (load) => runOnEtcd(store, keys, load));
}

/** h2load repeats one request, so a put or a get always has the same key, and a batch the same keys. */
async function runOnEtcd(
  store: EtcdTarget,
  keys: readonly Uint8Array[],
  { kind, inFlight, durationMs }: KeyLoad,
): Promise<number> {
  const load = { url: await store.leaderEndpoint(), inFlight, durationMs };
  const key = present(keys[0], 'there are keys');
  const revision = (): Promise<number> => store.revision();
  if (kind === 'put') {
    const message = messageOf('PutRequest', { key, value: VALUE });
    return putsPerSecond({ ...load, path: '/etcdserverpb.KV/Put', message }, revision);
  }
  if (kind === 'multi') {
    const message = messageOf('TxnRequest', {
      success: keys.map((each) => ({ request_put: { key: each, value: VALUE } })),
    });
    const batches = { ...load, inFlight: inFlight / MULTI_PUTS, path: '/etcdserverpb.KV/Txn', message };
    return MULTI_PUTS * (await putsPerSecond(batches, revision));
  }
  const message = messageOf('RangeRequest', { key, serializable: kind === 'stale-get' });
  return callsPerSecond({ ...load, path: '/etcdserverpb.KV/Range', message });
}

async function startZooKeeper(bench: Bench): Promise<Subject> {
  const store = await bench.start(await ZooKeeperTarget.create(bench.nextPort()));
  const idleMib = rssMibOf(store);
  await store.prepareLoad(bench.keys, CONNECTIONS_MAX);
  return warmedUp(bench, store, idleMib, (load) => rateOf(() => store.run(load)));
}

/** The counterpart of `load` in ZooKeeperDriver.java. Like that, it records no latencies. */
async function runOnKvorum(
  clients: readonly Client[],
  keys: readonly string[],
  load: KeyLoad,
): Promise<number> {
  const { kind, connections, inFlight, durationMs } = load;
  const endMs = Date.now() + durationMs;
  const isPut = kind === 'put';
  const options = { consistency: kind === 'get' ? 'linearizable' : 'stale' } as const;
  let operations = 0;
  const runWorker = async ({ kv }: Client): Promise<void> => {
    while (Date.now() < endMs) {
      const key = keys[operations++ % keys.length] ?? '';
      await (isPut ? kv.put(key, VALUE) : kv.get(key, options));
    }
  };
  const workers = (client: Client): Promise<void>[] =>
    Array.from({ length: inFlight / connections }, () => runWorker(client));
  await Promise.all(clients.slice(0, connections).flatMap(workers));
  return operations;
}

async function warmedUp(bench: Bench, store: Servers, idleMib: number, run: RunLoad): Promise<Subject> {
  const loads = new Map<string, KeyLoad>();
  // Kvorum's client batches automatically, so one measurement serves both rows of concurrent puts.
  const batchesItself = store instanceof KvorumTarget;
  for (const [name, metric] of Object.entries(METRICS)) {
    if (batchesItself && metric.kind === 'multi') continue;
    const window = async (): Promise<number> => {
      const { load, rate } = await fastestLoad(run, metric, bench.isQuick ? bench.warmUpMs : WINDOW_MS);
      loads.set(name, load);
      return Math.round(rate);
    };
    const rates = bench.isQuick ? [await window()] : await untilSteady(window);
    bench.note(
      `  warm-up    ${store.name.padEnd(16)}${name}, ${loads.get(name)?.inFlight} in flight: ${rates.join(', ')}`,
    );
  }
  return {
    name: store.name,
    measure: async () => {
      const rates: Record<string, number> = {};
      for (const [name, load] of loads) {
        await run({ ...load, durationMs: bench.durationMs / 3 });
        rates[name] = await run({ ...load, durationMs: bench.durationMs });
        if (batchesItself && name === 'puts') rates['batchedPuts'] = rates[name];
      }
      return { ...rates, idleMib, loadedMib: rssMibOf(store) };
    },
  };
}

async function fastestLoad(
  run: RunLoad,
  { kind, concurrencies }: Metric,
  totalMs: number,
): Promise<{ readonly load: KeyLoad; readonly rate: number }> {
  const tried = [];
  for (const concurrency of concurrencies) {
    const load = { kind, ...concurrency, durationMs: totalMs / concurrencies.length };
    tried.push({ load, rate: await run(load) });
  }
  return tried.reduce((best, each) => (each.rate > best.rate ? each : best));
}

async function rateOf(countOperations: () => Promise<number>): Promise<number> {
  const startMs = performance.now();
  const operations = await countOperations();
  return (operations * 1000) / (performance.now() - startMs);
}

function rssMibOf({ pids }: Servers): number {
  return usageOf(pids)?.rssMib ?? NaN;
}
