import type { Benchmark } from '../benchmark.ts';
import { measureTarget } from '../measure/target-load.ts';
import type { LeasingTarget, StoreTarget } from '../targets/target.ts';

const IN_FLIGHT = 256;
/** TTL of the leases. They outlast the measurement even without renewal. */
const TTL_SECONDS = 3_600;

/** Measures how many individual lease renewals per second one Node.js process achieves. */
export const LEASE_KEEP_ALIVES_BENCHMARK: Benchmark = {
  name: 'lease-keep-alives',
  asks: `renewals of single leases from one Node process, ${IN_FLIGHT} in flight`,
  bars: [{ figure: 'perSecond', over: 'etcd', wants: 'at least', bar: 5 }],
  begin: async (bench) => {
    const { warmUpMs, durationMs } = bench;
    const stores = (await bench.stores(['etcd'])).filter(isLeasing);
    return Promise.all(
      stores.map(async (store) => {
        const renewals = await Promise.all(
          Array.from({ length: IN_FLIGHT }, () => store.grantLease(TTL_SECONDS)),
        );
        const renew = async (sequence: number): Promise<void> => renewals[sequence % IN_FLIGHT]?.();
        return {
          name: store.name,
          measure: () => measureTarget(store, renew, { inFlight: IN_FLIGHT, warmUpMs, durationMs }),
        };
      }),
    );
  },
};

function isLeasing(store: StoreTarget): store is LeasingTarget {
  return 'grantLease' in store;
}
