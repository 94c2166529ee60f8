import type { Benchmark } from '../benchmark.ts';
import { measureTarget } from '../measure/target-load.ts';
import type { LockingTarget, StoreTarget } from '../targets/target.ts';

const IN_FLIGHT = 256;

/** Measures how many locks per second one Node.js process acquires and releases. */
export const LOCKS_BENCHMARK: Benchmark = {
  name: 'locks',
  asks: `locks that one Node process acquires and releases, ${IN_FLIGHT} in flight`,
  bars: [{ figure: 'perSecond', over: 'etcd', wants: 'at least', bar: 5 }],
  supportsRtt: true,
  begin: async (bench) => {
    const { warmUpMs, durationMs } = bench;
    const stores = (await bench.stores(['etcd'])).filter(isLocking);
    return Promise.all(
      stores.map(async (store) => {
        const lockOnce = await store.locker();
        const lock = (sequence: number): Promise<void> => lockOnce(`lock-${sequence}`);
        return {
          name: store.name,
          measure: () => measureTarget(store, lock, { inFlight: IN_FLIGHT, warmUpMs, durationMs }),
        };
      }),
    );
  },
};

function isLocking(store: StoreTarget): store is LockingTarget {
  return 'locker' in store;
}
