import type { Benchmark } from '../benchmark.ts';
import { measureTarget } from '../measure/target-load.ts';
import type { StoreTarget, TransactionalTarget } from '../targets/target.ts';
import { fill, keyOf, VALUE, VALUE_BYTES } from './keys.ts';

const IN_FLIGHT = 256;

/** Measures transactions that compare one key, put two and read one. */
export const TXNS_BENCHMARK: Benchmark = {
  name: 'txns',
  asks: `transactions from one Node process, ${IN_FLIGHT} in flight`,
  bars: [{ figure: 'perSecond', over: 'etcd', wants: 'at least', bar: 5 }],
  supportsRtt: true,
  begin: async (bench) => {
    const { keys, warmUpMs, durationMs } = bench;
    const stores = (await bench.stores(['etcd'])).filter(isTransactional);
    for (const store of stores) {
      await bench.once(store, 'fill', () => fill(store, bench));
      const operation = operationOn(store, keys);
      await bench.warmUp(store, { kind: 'put', operation, inFlight: IN_FLIGHT, again: true });
    }
    return stores.map((store) => ({
      name: store.name,
      measure: () =>
        measureTarget(store, operationOn(store, keys), {
          inFlight: IN_FLIGHT,
          bytesEach: 2 * VALUE_BYTES,
          warmUpMs,
          durationMs,
        }),
    }));
  },
};

function isTransactional(store: StoreTarget): store is TransactionalTarget {
  return 'putBoth' in store;
}

function operationOn(store: TransactionalTarget, keys: number): (sequence: number) => Promise<void> {
  return async (sequence) => {
    const isDone = await store.putBoth(keyOf(2 * sequence, keys), keyOf(2 * sequence + 1, keys), VALUE);
    if (!isDone) throw new Error(`${store.name} lost a key`);
  };
}
