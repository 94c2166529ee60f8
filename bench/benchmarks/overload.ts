import type { Bench, Measurements, Benchmark, Subject } from '../benchmark.ts';
import { runLoad } from '../measure/closed-load.ts';
import { runOpenLoad } from '../measure/open-load.ts';
import type { Target } from '../targets/target.ts';
import { keyOf } from './keys.ts';

/** Offered loads, as multiples of the store's capacity in puts per second. */
export const OVERLOAD_FACTORS = [0.5, 1, 1.5, 2, 3, 5] as const;
export type OverloadFactor = (typeof OVERLOAD_FACTORS)[number];

const VALUE = new Uint8Array(32 * 1024).fill(0x61);
const KEYS = 1_000;
const IN_FLIGHT = 128;
/** With distance, only a full `requestBytesAtOnce` shows the capacity. */
const DISTANT_IN_FLIGHT = 256;
/**
 * Maximum number of pending puts. Further puts fail, as in a service that sheds load; a client that queued every put
 * would run out of memory. With their copies, this many values take about 0.5 GiB.
 */
const PENDING_MAX = 4_096;
/** Multiplier for the duration of each load, which must exceed the 5 s timeout of a put. */
const LONG_LOADS = 3;

/** Measures how many puts are still acknowledged when clients send more than the store can handle. */
export const OVERLOAD_BENCHMARK: Benchmark = {
  name: 'overload',
  asks: "puts of 32 KiB at 0.5 to 5 times the store's capacity, from one client",
  bars: [
    { figure: 'kept2x', wants: 'at least', bar: 0.9 },
    { figure: 'kept5x', wants: 'at least', bar: 0.9 },
    { figure: 'acknowledged2x', over: 'etcd', wants: 'at least', bar: 2 },
    { figure: 'acknowledged5x', over: 'etcd', wants: 'at least', bar: 2 },
  ],
  rounds: 3,
  supportsRtt: true,
  begin: async (bench) => {
    const stores = await bench.stores(['etcd']);
    for (const store of stores) {
      // The store has handled smaller values since it was last warmed up.
      await bench.warmUp(store, { kind: 'put', operation: putOn(store), inFlight: IN_FLIGHT, again: true });
    }
    return stores.map((store): Subject => ({
      name: store.name,
      measure: () => measure(putOn(store), bench),
    }));
  },
};

/** Returns the name of the measurement of acknowledged puts per second at an offered load. */
export function acknowledgedAt(factor: OverloadFactor): string {
  return `acknowledged${factor}x`;
}

type Put = (sequence: number) => Promise<void>;

function putOn(target: Pick<Target, 'put'>): Put {
  return (sequence) => target.put(keyOf(sequence, KEYS), VALUE);
}

/** Measures the store's capacity, then offers it each multiple of that. */
async function measure(put: Put, { warmUpMs, durationMs, rttMs }: Bench): Promise<Measurements> {
  const longMs = LONG_LOADS * durationMs;
  const inFlight = rttMs > 0 ? DISTANT_IN_FLIGHT : IN_FLIGHT;
  const { perSecond: taken } = await runLoad(put, { inFlight, warmUpMs, durationMs: longMs });
  const measurements: Record<string, number> = { taken };
  for (const factor of OVERLOAD_FACTORS) {
    const load = { perSecond: factor * taken, durationMs: longMs, unansweredMax: PENDING_MAX };
    const { acknowledged, failed, p99Ms } = await runOpenLoad(put, load);
    measurements[acknowledgedAt(factor)] = (acknowledged * 1000) / longMs;
    measurements[`failed${factor}x`] = (failed * 1000) / longMs;
    measurements[`p99Ms${factor}x`] = p99Ms;
  }
  const best = Math.max(
    taken,
    ...OVERLOAD_FACTORS.map((factor) => measurements[acknowledgedAt(factor)] ?? 0),
  );
  const goodputRatio = (factor: OverloadFactor): number =>
    (measurements[acknowledgedAt(factor)] ?? 0) / Math.min(factor * taken, best);
  return { ...measurements, kept2x: goodputRatio(2), kept5x: goodputRatio(5) };
}
