import type { Bench, Measurements, Benchmark, Subject } from '../benchmark.ts';
import { hasH2load, meanLatencyMs, messageOf, putsPerSecond } from '../measure/h2load.ts';
import { measureTarget } from '../measure/target-load.ts';
import { EtcdTarget } from '../targets/etcd.ts';
import { KvorumTarget } from '../targets/kvorum.ts';
import type { StoreTarget } from '../targets/target.ts';
import { putOn, VALUE, VALUE_BYTES } from './keys.ts';

const IN_FLIGHT = [256, 1024, 4096];
/** From this round trip on, the network holds more puts than one client may have in flight. */
const DISTANT_RTT_MS = 20;
const DISTANT_IN_FLIGHT = [2048, 4096, 8192];
/** Each has up to 1,024 calls in flight. */
const DISTANT_CLIENTS = 8;
const PUT = { key: Buffer.from('bench'), value: VALUE };

interface Loads {
  /** The numbers of puts in flight to try. */
  readonly concurrencies: readonly number[];
  /** Duration of each load, in ms. */
  readonly durationMs: number;
}

/**
 * Compares puts from one Node.js process with etcd driven by h2load, a load generator written in C, so that the result
 * does not depend on the speed of etcd's Node.js client. `singleMs` is the mean latency with one put in flight.
 */
export const NATIVE_LOAD_BENCHMARK: Benchmark = {
  name: 'native-load',
  asks: 'puts from one Node process, against etcd driven by h2load, both at their best concurrency',
  bars: [
    { figure: 'perSecond', over: 'etcd, h2load', wants: 'at least', bar: 2 },
    { figure: 'singleMs', over: 'etcd, h2load', wants: 'at most', bar: 1.1 },
  ],
  supportsRtt: true,
  begin: async (bench) => {
    const isDistant = bench.rttMs >= DISTANT_RTT_MS;
    const concurrencies = isDistant ? DISTANT_IN_FLIGHT : IN_FLIGHT;
    const loads = { concurrencies, durationMs: bench.durationMs / concurrencies.length };
    const [shared, etcd] = await bench.stores(['etcd']);
    const kvorum = isDistant ? await startWithSeveralClients(bench) : shared;
    const put = putOn(kvorum, bench.keys);
    await bench.warmUp(kvorum, { kind: 'put', operation: put, inFlight: concurrencies[1] ?? 1 });
    const own: Subject = { name: kvorum.name, measure: () => measureOwn(kvorum, put, loads) };
    if (!(etcd instanceof EtcdTarget)) return [own];
    if (hasH2load()) return [own, { name: 'etcd, h2load', measure: () => measureEtcd(etcd, loads) }];
    bench.note('h2load is not on the PATH, so etcd is not measured with it');
    return [own];
  },
};

async function startWithSeveralClients(bench: Bench): Promise<StoreTarget> {
  const options = { firstPort: bench.nextPort(), rttMs: bench.rttMs, connections: DISTANT_CLIENTS };
  return bench.start(await KvorumTarget.create(options));
}

async function measureOwn(
  kvorum: StoreTarget,
  put: (sequence: number) => Promise<void>,
  { concurrencies, durationMs }: Loads,
): Promise<Measurements> {
  const startMs = performance.now();
  let puts = 0;
  while (performance.now() - startMs < durationMs) await put(puts++);
  const singleMs = (performance.now() - startMs) / puts;
  const highest = await best(concurrencies, (inFlight) => {
    const load = { inFlight, bytesEach: VALUE_BYTES, warmUpMs: durationMs / 3, durationMs };
    return measureTarget(kvorum, put, load);
  });
  return { ...highest, singleMs };
}

/** Measures puts of one key, since h2load sends the same body each time. */
async function measureEtcd(etcd: EtcdTarget, { concurrencies, durationMs }: Loads): Promise<Measurements> {
  const put = { path: '/etcdserverpb.KV/Put', message: messageOf('PutRequest', PUT), durationMs };
  const singleMs = await meanLatencyMs({ ...put, url: await etcd.leaderEndpoint(), inFlight: 1 });
  const highest = await best(concurrencies, async (inFlight) => {
    const load = { ...put, url: await etcd.leaderEndpoint(), inFlight };
    return { perSecond: await putsPerSecond(load, () => etcd.revision()) };
  });
  return { ...highest, singleMs };
}

async function best(
  concurrencies: readonly number[],
  measure: (inFlight: number) => Promise<Measurements>,
): Promise<Measurements> {
  let highest: Measurements = { perSecond: 0 };
  for (const inFlight of concurrencies) {
    const measurements = await measure(inFlight);
    if ((measurements['perSecond'] ?? 0) > (highest['perSecond'] ?? 0))
      highest = { ...measurements, inFlight };
  }
  return highest;
}
