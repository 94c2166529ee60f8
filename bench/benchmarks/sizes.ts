/** Benchmarks that vary the size of the cluster, the values and the state. */

import type { Bench, Measurements, Benchmark } from '../benchmark.ts';
import { measureTarget } from '../measure/target-load.ts';
import { measureDisk } from '../targets/disk.ts';
import { KvorumTarget } from '../targets/kvorum.ts';
import { fill, keyOf, putOn, VALUE_BYTES } from './keys.ts';

const IN_FLIGHT = 256;
const MILLION = 1_000_000;
const MIB = 1024 * 1024;
/**
 * Multiplier for the duration of these loads. Nodes persist their changes about once a second, so a short load would
 * include one or two flushes at random.
 */
const LONG_LOADS = 3;
const LARGE_IN_FLIGHT = 8;
const LARGE_KEYS = 64;

/** Starts a new cluster, puts every key once, and warms the cluster up. */
async function startFilled(bench: Bench, keys: number, size = 3): Promise<KvorumTarget> {
  const target = await bench.start(await KvorumTarget.create({ firstPort: bench.nextPort(), size }));
  const startMs = performance.now();
  await fill(target, { keys, inFlight: 1024 });
  const seconds = (performance.now() - startMs) / 1000;
  bench.note(`  filled ${size} nodes with ${keys} keys in ${seconds.toFixed(1)} s`);
  await bench.warmUp(target, { kind: 'put', operation: putOn(target, keys), inFlight: IN_FLIGHT });
  return target;
}

function puts(target: KvorumTarget, keys: number, bench: Bench, loads = 1): Promise<Measurements> {
  const load = { inFlight: IN_FLIGHT, warmUpMs: bench.warmUpMs, durationMs: loads * bench.durationMs };
  return measureTarget(target, putOn(target, keys), { ...load, bytesEach: VALUE_BYTES });
}

export const FIVE_NODES_BENCHMARK: Benchmark = {
  name: 'five-nodes',
  asks: 'puts on 5 nodes and on 3, 256 in flight',
  bars: [{ figure: 'perSecond', over: '3 nodes', wants: 'at least', bar: 0.6 }],
  begin: async (bench) => {
    const five = await startFilled(bench, bench.keys, 5);
    const three = await startFilled(bench, bench.keys);
    return [
      { name: 'kvorum', measure: () => puts(five, bench.keys, bench) },
      { name: '3 nodes', measure: () => puts(three, bench.keys, bench) },
    ];
  },
};

export const MILLION_KEYS_BENCHMARK: Benchmark = {
  name: 'million-keys',
  asks: 'puts, restart and memory with 1,000,000 keys',
  bars: [
    { figure: 'perSecond', over: '10,000 keys', wants: 'at least', bar: 0.8 },
    { figure: 'restartMs', wants: 'at most', bar: 3000, unit: 'ms' },
    { figure: 'rssMib', wants: 'at most', bar: 600, unit: 'MiB' },
  ],
  begin: async (bench) => {
    const keys = bench.isQuick ? 10 * bench.keys : MILLION;
    const many = await startFilled(bench, keys);
    const few = await startFilled(bench, bench.keys);
    const load = { kind: 'put', operation: putOn(many, keys), inFlight: IN_FLIGHT, again: true } as const;
    const restart = async (): Promise<number> => {
      const restartMs = await many.restartFollower();
      // The restarted node has lost its compiled code, so it needs a new warm-up to be as fast as the others.
      await bench.warmUp(many, load);
      return restartMs;
    };
    // The host's speed drifts, so the loads of the two clusters must run back to back. Their order alternates, so the
    // restart comes before this load in one round and after it in the next.
    let isFirst = false;
    const measure = async (): Promise<Measurements> => {
      isFirst = !isFirst;
      const before = isFirst ? await restart() : undefined;
      const measurements = await puts(many, keys, bench, LONG_LOADS);
      return { ...measurements, restartMs: before ?? (await restart()) };
    };
    return [
      { name: 'kvorum', measure },
      { name: '10,000 keys', measure: () => puts(few, bench.keys, bench, LONG_LOADS) },
    ];
  },
};

export const LARGE_VALUES_BENCHMARK: Benchmark = {
  name: 'large-values',
  asks: '1 MiB values, and the same bytes written and synced to three files',
  bars: [{ figure: 'bytesPerSecond', over: 'disk', wants: 'at least', bar: 0.3 }],
  begin: async (bench) => {
    const target = await bench.start(await KvorumTarget.create({ firstPort: bench.nextPort() }));
    const value = new Uint8Array(MIB).fill(0x61);
    const { warmUpMs, durationMs } = bench;
    const put = (at: number): Promise<void> => target.put(keyOf(at, LARGE_KEYS), value);
    const load = { inFlight: LARGE_IN_FLIGHT, warmUpMs, durationMs };
    // The large puts are too few for V8 to compile most of the code, so small puts come first.
    await bench.warmUp(target, { kind: 'put', operation: putOn(target, bench.keys), inFlight: IN_FLIGHT });
    await bench.warmUp(target, { kind: 'put', operation: put, inFlight: LARGE_IN_FLIGHT });
    return [
      {
        name: 'kvorum',
        measure: async () => {
          const { perSecond, ...measurements } = await measureTarget(target, put, {
            ...load,
            bytesEach: MIB,
          });
          return { bytesPerSecond: (perSecond ?? 0) * MIB, ...measurements };
        },
      },
      { name: 'disk', measure: () => measureDisk(MIB, durationMs) },
    ];
  },
};
