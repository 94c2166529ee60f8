import type { Benchmark } from '../benchmark.ts';
import { measureTarget } from '../measure/target-load.ts';
import type { RangedTarget, StoreTarget } from '../targets/target.ts';
import { fill, VALUE_BYTES } from './keys.ts';

const IN_FLIGHT = 8;
const KEYS = 10_000;
/** Only the first `KEYS` keys have this prefix. */
const PREFIX = 'bench/000';

/** Measures how fast a range of many keys is read, all at one revision. */
export const RANGES_BENCHMARK: Benchmark = {
  name: 'ranges',
  asks: `ranges of ${KEYS} keys from one Node process, ${IN_FLIGHT} in flight`,
  bars: [{ figure: 'perSecond', over: 'etcd', wants: 'at least', bar: 3 }],
  begin: async (bench) => {
    const { warmUpMs, durationMs } = bench;
    const stores = (await bench.stores(['etcd'])).filter(isRanged);
    for (const store of stores) {
      await bench.once(store, 'fill a range', () => fill(store, { keys: KEYS }));
      await bench.warmUp(store, { kind: 'get', operation: operationOn(store), inFlight: IN_FLIGHT });
    }
    return stores.map((store) => ({
      name: store.name,
      measure: () =>
        measureTarget(store, operationOn(store), {
          inFlight: IN_FLIGHT,
          bytesEach: KEYS * VALUE_BYTES,
          warmUpMs,
          durationMs,
        }),
    }));
  },
};

function isRanged(store: StoreTarget): store is RangedTarget {
  return 'readAll' in store;
}

function operationOn(store: RangedTarget): () => Promise<void> {
  return async () => {
    const count = await store.readAll(PREFIX);
    if (count !== KEYS) throw new Error(`${store.name} read ${count} keys`);
  };
}
