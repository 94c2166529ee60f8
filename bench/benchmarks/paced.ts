import type { Measurements, Benchmark, Subject } from '../benchmark.ts';
import { runLoad } from '../measure/closed-load.ts';
import { runPaced } from '../measure/paced-load.ts';
import { putOn } from './keys.ts';

const IN_FLIGHT = 256;

type Put = (sequence: number) => Promise<void>;

/** Measures put latency at a rate that both stores can sustain. */
export const PACED_BENCHMARK: Benchmark = {
  name: 'paced-puts',
  asks: "puts at half of etcd's peak rate, measured from when each was due",
  bars: [{ figure: 'p99Ms', over: 'etcd', wants: 'at most', bar: 0.5 }],
  supportsRtt: true,
  begin: async (bench) => {
    const stores = await bench.stores(['etcd']);
    for (const store of stores) {
      await bench.warmUp(store, { kind: 'put', operation: putOn(store, bench.keys), inFlight: IN_FLIGHT });
    }
    // The rate is half of etcd's peak. Without etcd, it is half of Kvorum's own.
    const slowest = stores.at(-1);
    if (slowest === undefined) throw new TypeError('there is always one store');
    const { warmUpMs, durationMs } = bench;
    const load = { inFlight: IN_FLIGHT, warmUpMs, durationMs };
    const peak = await runLoad(putOn(slowest, bench.keys), load);
    const perSecond = Math.round(peak.perSecond / 2);
    bench.note(`  ${slowest.name} peaks at ${Math.round(peak.perSecond)} puts/s: ${perSecond}/s for each`);
    return stores.map((store): Subject => ({
      name: store.name,
      measure: () => measure(putOn(store, bench.keys), perSecond, durationMs),
    }));
  },
};

async function measure(put: Put, perSecond: number, durationMs: number): Promise<Measurements> {
  const endMs = performance.now() + durationMs;
  const isFinished = (): boolean => performance.now() >= endMs;
  const { operations: _, ...measurements } = await runPaced(put, perSecond, isFinished);
  return { perSecond, ...measurements };
}
