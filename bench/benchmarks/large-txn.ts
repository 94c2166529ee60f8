import { setTimeout as pause } from 'node:timers/promises';
import { op } from '../../src/client/txn/operations.ts';
import type { Measurements, Benchmark } from '../benchmark.ts';
import { besidePacedPuts } from '../measure/beside-paced-puts.ts';
import { runAll } from '../measure/closed-load.ts';
import { runPaced } from '../measure/paced-load.ts';
import { exactCpuSeconds } from '../measure/usage.ts';
import { KvorumTarget } from '../targets/kvorum.ts';
import { fill, VALUE } from './keys.ts';

const PUTS = 10_000;
const IN_FLIGHT = 256;
/** Transactions in each part of a round. */
const TXNS = 5;
/** Rate of the puts of other clients during the transactions. */
const OTHERS_PER_SECOND = 200;
/** Time allowed after a load for the nodes to finish their writes, in ms. */
const REST_MS = 500;
const WARM_UP_ITERATIONS = 10;

/**
 * Compares the cost of a put in a large transaction with that of a standalone put, and measures the latency of other
 * puts meanwhile. For `othersP99Ms`, they come from the client that sends the transactions, so they also wait while it
 * builds one, and then queue behind it. For `otherProcessP99Ms`, they come from a client in another process.
 */
export const LARGE_TXN_BENCHMARK: Benchmark = {
  name: 'large-txn',
  asks: `${PUTS} puts in one transaction, and puts of other clients meanwhile`,
  bars: [
    { figure: 'cpuOverAlone', wants: 'at most', bar: 0.5 },
    { figure: 'othersP99Ms', wants: 'at most', bar: 100, unit: ' ms' },
    { figure: 'otherProcessP99Ms', wants: 'at most', bar: 100, unit: ' ms' },
  ],
  begin: async (bench) => {
    const start = async (): Promise<KvorumTarget> => {
      const target = await bench.start(await KvorumTarget.create({ firstPort: bench.nextPort() }));
      for (let iteration = 0; iteration < (bench.isQuick ? 0 : WARM_UP_ITERATIONS); iteration++) {
        await fill(target, { keys: PUTS, inFlight: IN_FLIGHT });
        await putTogether(target);
      }
      return target;
    };
    const target = await start();
    const shared = await start();
    return [{ name: 'kvorum', measure: () => measure(target, shared) }];
  },
};

/** @param shared - the cluster that the other process writes to. Its leader stages transactions for a while afterwards. */
async function measure(target: KvorumTarget, shared: KvorumTarget): Promise<Measurements> {
  const alone = await cpuMicros(target, () => fill(target, { keys: PUTS, inFlight: IN_FLIGHT }));
  const together = await cpuMicros(target, () => runTxns(target));
  let isFinished = false;
  const others = runPaced(
    (at) => target.put(`others/${at % 100}`, VALUE),
    OTHERS_PER_SECOND,
    () => isFinished,
  );
  await runTxns(target);
  isFinished = true;
  const { p99Ms } = await others;
  // Warm up `shared`, which has been idle: `target` had also just run transactions when its latency was measured.
  await runTxns(shared);
  await pause(REST_MS);
  const separate = await besidePacedPuts(shared.cluster.endpoints, OTHERS_PER_SECOND, () => runTxns(shared));
  const staged = await cpuMicros(shared, () => runTxns(shared));
  return {
    cpuOverAlone: together / TXNS / alone,
    aloneMicros: alone,
    togetherMicros: together / TXNS,
    stagedMicros: staged / TXNS,
    othersP99Ms: p99Ms,
    otherProcessP99Ms: separate.p99Ms,
  };
}

/** Returns the CPU time of all nodes for a load of `PUTS` puts, in µs per put. */
async function cpuMicros(target: KvorumTarget, load: () => Promise<void>): Promise<number> {
  await pause(REST_MS);
  const before = exactCpuSeconds(target.pids);
  await load();
  await pause(REST_MS);
  return ((exactCpuSeconds(target.pids) - before) * 1e6) / PUTS;
}

function runTxns(target: KvorumTarget): Promise<void> {
  return runAll(() => putTogether(target), { inFlight: 1, count: TXNS });
}

/** Puts `PUTS` keys in one transaction. */
export async function putTogether({ client }: KvorumTarget): Promise<void> {
  const puts = Array.from({ length: PUTS }, (_, at) => op.put(`bench/${String(at).padStart(7, '0')}`, VALUE));
  await client
    .txn()
    .do(...puts)
    .commit();
}
