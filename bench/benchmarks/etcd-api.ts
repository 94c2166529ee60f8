import { once } from 'node:events';
import { Etcd3 } from 'etcd3';
import { sleep } from '../../src/lib/process/retry.ts';
import type { Bench, Measurements, Benchmark, Subject } from '../benchmark.ts';
import { callsPerSecond, hasH2load, messageOf, putsPerSecond, type CallLoad } from '../measure/h2load.ts';
import { Latencies } from '../measure/latencies.ts';
import { exactCpuSeconds } from '../measure/usage.ts';
import { EtcdApiTarget } from '../targets/etcd-api.ts';
import { EtcdTarget } from '../targets/etcd.ts';
import { HttpApiTarget } from '../targets/http-api.ts';
import { KvorumTarget } from '../targets/kvorum.ts';
import type { Target } from '../targets/target.ts';
import { VALUE } from './keys.ts';

const IN_FLIGHT = 256;
/** Calls in flight per ms of `--rtt`, if that gives more than `IN_FLIGHT`. */
const IN_FLIGHT_PER_MS = 20;
const WARM_UP_MS = 8_000;
/** Pause before each put of `etcd-api-events`, so that the previous one has no effect on it. */
const IDLE_MS = 10;
const WARM_UP_EVENTS = 3_000;
const KEY = Buffer.from('bench');

/** A store that serves the etcd API or the HTTP API. */
interface EtcdApiStore {
  readonly name: string;
  readonly pids: readonly number[];
  leaderEndpoint(): Promise<string>;
  revision(): Promise<number>;
}

/** Compares the etcd API and the HTTP API with etcd itself, each with three nodes and under the same load generator. */
export const ETCD_API_BENCHMARKS: readonly Benchmark[] = [
  {
    name: 'etcd-api-puts',
    asks: `puts via the etcd API from h2load, ${IN_FLIGHT} in flight, or more with distance`,
    bars: [
      { figure: 'perSecond', over: 'etcd', wants: 'at least', bar: 1.8 },
      { figure: 'processorUs', over: 'etcd', wants: 'at most', bar: 1 },
    ],
    supportsRtt: true,
    begin: (bench) => {
      const put = {
        path: '/etcdserverpb.KV/Put',
        message: messageOf('PutRequest', { key: KEY, value: VALUE }),
      };
      return subjects(bench, async (side, load) => putsPerSecond({ ...load, ...put }, () => side.revision()));
    },
  },
  {
    name: 'http-api-puts',
    asks: `puts via the HTTP API and via etcd's JSON gateway from h2load, on ${IN_FLIGHT} connections`,
    bars: [{ figure: 'perSecond', over: 'etcd', wants: 'at least', bar: 2 }],
    begin: (bench) =>
      subjects(
        bench,
        (side, load) => putsPerSecond({ ...load, ...jsonPut(side) }, () => side.revision()),
        async (firstPort) => new HttpApiTarget(await KvorumTarget.create({ firstPort })),
      ),
  },
  {
    name: 'etcd-api-reads',
    asks: `linearizable reads via the etcd API from h2load, ${IN_FLIGHT} in flight, or more with distance`,
    bars: [
      { figure: 'perSecond', over: 'etcd', wants: 'at least', bar: 3 },
      { figure: 'processorUs', over: 'etcd', wants: 'at most', bar: 1 },
    ],
    supportsRtt: true,
    begin: (bench) => {
      const read = { path: '/etcdserverpb.KV/Range', message: messageOf('RangeRequest', { key: KEY }) };
      return subjects(bench, (_, load) => callsPerSecond({ ...load, ...read }));
    },
  },
  {
    name: 'etcd-api-events',
    asks: 'time from a put to its event on an otherwise idle gRPC connection',
    bars: [
      { figure: 'p50Ms', over: 'etcd', wants: 'at most', bar: 1 },
      { figure: 'p99Ms', over: 'etcd', wants: 'at most', bar: 1 },
    ],
    begin: async (bench) =>
      (await startStores(bench)).map((side) => ({
        name: side.name,
        measure: () => eventLatency(side, bench),
      })),
  },
];

function jsonPut(side: EtcdApiStore): Pick<CallLoad, 'method' | 'path' | 'message'> {
  const value = Buffer.from(VALUE).toString('base64');
  const [method, path, body] =
    side instanceof EtcdTarget
      ? ['POST', '/v3/kv/put', { key: KEY.toString('base64'), value }]
      : ['PUT', '/v1/keys/bench', { value: { $bytes: value } }];
  return { method, path, message: Buffer.from(JSON.stringify(body)) };
}

type CreateOwn = (firstPort: number) => Promise<Target & EtcdApiStore>;

async function startStores(
  bench: Bench,
  create: CreateOwn = (firstPort) => EtcdApiTarget.create(firstPort, bench.rttMs),
): Promise<readonly [Target & EtcdApiStore, ...EtcdApiStore[]]> {
  const own = await bench.start(await create(bench.nextPort()));
  const stores = await bench.stores(['etcd']);
  return [own, ...stores.filter((store) => store instanceof EtcdTarget)];
}

async function eventLatency(side: EtcdApiStore, { durationMs, isQuick }: Bench): Promise<Measurements> {
  const hosts = await side.leaderEndpoint();
  // Without this option, both clients would share one connection, and the puts would keep it busy.
  const grpcOptions = { 'grpc.use_local_subchannel_pool': 1 };
  const writer = new Etcd3({ hosts, grpcOptions });
  const reader = new Etcd3({ hosts, grpcOptions });
  try {
    const watcher = await reader.watch().key(KEY).create();
    const timeEvent = async (): Promise<number> => {
      const startMs = performance.now();
      const event = once(watcher, 'put').then(() => performance.now() - startMs);
      const [durationMs] = await Promise.all([event, writer.put(KEY).value(Buffer.from(VALUE)).exec()]);
      return durationMs;
    };
    for (let left = isQuick ? 1 : WARM_UP_EVENTS; left > 0; left--) await timeEvent();
    const latencies = new Latencies();
    for (const endMs = performance.now() + durationMs; performance.now() < endMs;) {
      await sleep(IDLE_MS);
      latencies.record(await timeEvent());
    }
    await watcher.cancel();
    return { ...latencies.percentiles };
  } finally {
    writer.close();
    reader.close();
  }
}

interface Load {
  readonly url: string;
  readonly inFlight: number;
  readonly durationMs: number;
}

async function subjects(
  bench: Bench,
  measure: (side: EtcdApiStore, load: Load) => Promise<number>,
  create?: CreateOwn,
): Promise<readonly Subject[]> {
  if (!hasH2load()) {
    bench.note('h2load is not on the PATH, so nothing is measured');
    return [];
  }
  const sides = await startStores(bench, create);
  const [own] = sides;
  const { durationMs } = bench;
  const inFlight = Math.max(IN_FLIGHT, IN_FLIGHT_PER_MS * bench.rttMs);
  return sides.map((side) => ({
    name: side.name,
    measure: async (): Promise<Measurements> => {
      const { pids } = side;
      const url = await side.leaderEndpoint();
      // Without a warm-up, compiling code and filling caches would cost more CPU time than the measured calls.
      const warmUp = { url, inFlight, durationMs: bench.isQuick ? 100 : WARM_UP_MS };
      await bench.once(own, side.name, () => measure(side, warmUp));
      const usedSeconds = exactCpuSeconds(pids);
      const startMs = performance.now();
      const perSecond = await measure(side, { url, inFlight, durationMs });
      const seconds = (performance.now() - startMs) / 1_000;
      const processorUs = ((exactCpuSeconds(pids) - usedSeconds) * 1e6) / (perSecond * seconds);
      return { perSecond, processorUs };
    },
  }));
}
