import type { Bench, Benchmark, Subject } from '../benchmark.ts';
import { measureTarget } from '../measure/target-load.ts';
import { StubTarget } from '../targets/stub.ts';
import type { Target } from '../targets/target.ts';
import { fill, keyOf, putOn, VALUE_BYTES } from './keys.ts';

interface Load extends Omit<Benchmark, 'begin'> {
  readonly operation: 'put' | 'get';
  readonly inFlight: number;
}

const LOADS: readonly Load[] = [
  {
    name: 'puts',
    asks: 'puts from one Node process, 256 in flight',
    operation: 'put',
    inFlight: 256,
    bars: [{ figure: 'perSecond', over: 'etcd', wants: 'at least', bar: 10 }],
  },
  {
    name: 'put-one-by-one',
    asks: 'puts from one Node process, 1 in flight',
    operation: 'put',
    inFlight: 1,
    // OS scheduling changes the latency of a single put by up to half, for seconds at a time.
    rounds: 9,
    bars: [{ figure: 'perSecond', over: 'etcd', wants: 'at least', bar: 2.5 }],
  },
  {
    name: 'gets',
    asks: 'linearizable gets from one Node process, 256 in flight',
    operation: 'get',
    inFlight: 256,
    bars: [{ figure: 'perSecond', over: 'etcd', wants: 'at least', bar: 20 }],
  },
];

/**
 * Measures the throughput and latency that one Node.js process gets from three nodes. For comparison, it also measures
 * the same process against a server that stores nothing.
 */
export const LOAD_BENCHMARKS: readonly Benchmark[] = LOADS.map((load) => ({
  ...load,
  supportsRtt: true,
  begin: (bench) => begin(bench, load),
}));

async function begin(bench: Bench, load: Load): Promise<readonly Subject[]> {
  const stores = await bench.stores(['etcd']);
  for (const store of stores) await bench.once(store, 'fill', () => fill(store, bench));
  const generator = await bench.start(await StubTarget.create(bench.nextPort()));
  const targets: readonly Target[] = [...stores, generator];
  const { operation: kind, inFlight } = load;
  for (const target of targets) {
    // Warm up again, because the target has run a different load since it was last warmed up for this load.
    await bench.warmUp(target, {
      kind,
      operation: operationOn(target, load, bench),
      inFlight,
      again: true,
    });
  }
  return targets.map((target): Subject => ({
    name: target.name,
    measure: () => {
      const { warmUpMs, durationMs } = bench;
      return measureTarget(target, operationOn(target, load, bench), {
        inFlight: load.inFlight,
        bytesEach: load.operation === 'put' ? VALUE_BYTES : 0,
        warmUpMs,
        durationMs,
      });
    },
  }));
}

function operationOn(
  target: Target,
  { operation }: Load,
  { keys }: Bench,
): (sequence: number) => Promise<void> {
  return operation === 'put' ? putOn(target, keys) : (sequence) => target.get(keyOf(sequence, keys));
}
