import type { Benchmark, Measurements } from '../benchmark.ts';
import { runPaced } from '../measure/paced-load.ts';
import { putOn } from './keys.ts';

const PER_SECOND = 3_000;

/** Counts the puts that fail at a rate far below the nodes' capacity. With `--rtt`, hundreds of them are in flight. */
export const FIXED_RATE_BENCHMARK: Benchmark = {
  name: 'fixed-rate',
  asks: `${PER_SECOND} puts per second from one client, measured from when each was due`,
  bars: [{ figure: 'failures', wants: 'at most', bar: 0, unit: 'puts' }],
  supportsRtt: true,
  begin: async (bench) => {
    const [store] = await bench.stores([]);
    const offer = async (durationMs: number): Promise<Measurements> => {
      const endMs = performance.now() + durationMs;
      return { ...(await runPaced(putOn(store, bench.keys), PER_SECOND, () => performance.now() >= endMs)) };
    };
    await offer(bench.warmUpMs);
    return [{ name: store.name, measure: () => offer(bench.durationMs) }];
  },
};
