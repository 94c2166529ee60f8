import type { Benchmark } from '../benchmark.ts';
import { measureTarget } from '../measure/target-load.ts';
import { measureDisk } from '../targets/disk.ts';
import { fill, putOn, VALUE_BYTES } from './keys.ts';

const MANY_IN_FLIGHT = 256;

/**
 * Measures how much longer a put takes than the underlying disk write. This benchmark runs first, before the peers are
 * started, because even an idle store takes CPU time from sequential puts but does not slow down the disk.
 */
export const PUT_OVER_DISK_BENCHMARK: Benchmark = {
  name: 'put-over-disk',
  asks: 'puts, 1 in flight and no other store running, and the same bytes written and synced by three processes at once',
  bars: [{ figure: 'p50Ms', over: 'disk', wants: 'at most', bar: 2.5 }],
  begin: async (bench) => {
    const [store] = await bench.stores([]);
    await bench.once(store, 'fill', () => fill(store, bench));
    const operation = putOn(store, bench.keys);
    // Sequential puts alone are too few for V8 to compile all of the code.
    for (const inFlight of [MANY_IN_FLIGHT, 1])
      await bench.warmUp(store, { kind: 'put', operation, inFlight });
    const { warmUpMs, durationMs } = bench;
    const load = { inFlight: 1, bytesEach: VALUE_BYTES, warmUpMs, durationMs };
    return [
      { name: store.name, measure: () => measureTarget(store, operation, load) },
      { name: 'disk', measure: () => measureDisk(VALUE_BYTES, durationMs) },
    ];
  },
};
