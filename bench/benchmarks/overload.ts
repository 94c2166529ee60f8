import type { StoreError } from '../../src/lib/base/errors.ts';
import type { Bench, Measurements, Benchmark, Subject } from '../benchmark.ts';
import { runLoad } from '../measure/closed-load.ts';
import { type OpenLoadOptions, runOpenLoad } from '../measure/open-load.ts';
import { OWN_LIBRARY } from '../targets/built-commit.ts';
import { type KvorumOptions, KvorumTarget } from '../targets/kvorum.ts';
import type { Target } from '../targets/target.ts';
import type { OtherBuild } from './against.ts';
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
 * Maximum number of pending puts of a peer, whose client would queue every put and run out of memory. With their copies,
 * this many values take about 0.5 GiB.
 */
const PEER_PENDING_MAX = 4_096;
/** Multiplier for the duration of each load. */
const LONG_LOADS = 3;
/** Minimum duration of an overload: four timeouts of a put, since load shedding begins only near the end of the first. */
const OVERLOAD_MS_MIN = 20_000;
const MEMORY_SAMPLE_MS = 200;
const RATED_FACTORS = [2, 5] as const;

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
    const subjects: Subject[] = [];
    for (const store of await bench.stores(['etcd']))
      subjects.push(await subjectOf(store, bench, OVERLOAD_FACTORS));
    return subjects;
  },
};

/** Compares the goodput with that of another build, each with its own client. */
export function overloadAgainst({ name, program, library }: OtherBuild): Benchmark {
  return {
    ...OVERLOAD_BENCHMARK,
    asks: "puts of 32 KiB at 2 and 5 times each build's capacity, from one client",
    bars: RATED_FACTORS.map((factor) => ({
      figure: `kept${factor}x`,
      over: name,
      wants: 'at least',
      bar: 0.9,
    })),
    begin: async (bench) => {
      const start = async (client: string, nodes?: string): Promise<Subject> => {
        const { connect } = (await import(client)) as Pick<KvorumOptions, 'connect'>;
        const target = await KvorumTarget.create({ firstPort: bench.nextPort(), program: nodes, connect });
        return subjectOf(await bench.start(target), bench, RATED_FACTORS);
      };
      return [await start(OWN_LIBRARY), { ...(await start(library, program)), name }];
    },
  };
}

/** Returns the name of the measurement of acknowledged puts per second at an offered load. */
export function acknowledgedAt(factor: OverloadFactor): string {
  return `acknowledged${factor}x`;
}

type Put = (sequence: number) => Promise<void>;

async function subjectOf(store: Target, bench: Bench, factors: readonly OverloadFactor[]): Promise<Subject> {
  const put: Put = (sequence) => store.put(keyOf(sequence, KEYS), VALUE);
  // Warm up again, because the store has handled smaller values since it was last warmed up.
  await bench.warmUp(store, { kind: 'put', operation: put, inFlight: IN_FLIGHT, again: true });
  const pendingMax = store instanceof KvorumTarget ? Infinity : PEER_PENDING_MAX;
  return { name: store.name, measure: () => measure(put, bench, factors, pendingMax) };
}

/** Measures the store's capacity, then offers it each multiple of that. */
async function measure(
  put: Put,
  { warmUpMs, durationMs, rttMs, isQuick }: Bench,
  factors: readonly OverloadFactor[],
  pendingMax: number,
): Promise<Measurements> {
  const longMs = LONG_LOADS * durationMs;
  const inFlight = rttMs > 0 ? DISTANT_IN_FLIGHT : IN_FLIGHT;
  const { perSecond: taken } = await runLoad(put, { inFlight, warmUpMs, durationMs: longMs });
  const measurements: Record<string, number> = { taken };
  for (const factor of factors) {
    const loadMs = factor > 1 && !isQuick ? Math.max(longMs, OVERLOAD_MS_MIN) : longMs;
    const found = await offer(put, {
      perSecond: factor * taken,
      durationMs: loadMs,
      pendingMax,
    });
    for (const [name, value] of Object.entries(found)) measurements[`${name}${factor}x`] = value;
  }
  const best = Math.max(taken, ...factors.map((factor) => measurements[acknowledgedAt(factor)] ?? 0));
  const goodputRatio = (factor: OverloadFactor): number =>
    (measurements[acknowledgedAt(factor)] ?? 0) / Math.min(factor * taken, best);
  return { ...measurements, kept2x: goodputRatio(2), kept5x: goodputRatio(5) };
}

/** `clientMiB` is the peak of this process's heap and buffers. Its resident size would include the earlier loads. */
async function offer(put: Put, load: OpenLoadOptions): Promise<Measurements> {
  let unknown = 0;
  let peakBytes = 0;
  const sampling = setInterval(() => {
    const { heapUsed, external } = process.memoryUsage();
    peakBytes = Math.max(peakBytes, heapUsed + external);
  }, MEMORY_SAMPLE_MS);
  const onError = (error: unknown): void => {
    if ((error as Partial<StoreError>).outcome !== 'not-applied') unknown++;
  };
  const { acknowledged, failed, p99Ms } = await runOpenLoad(put, { ...load, onError });
  clearInterval(sampling);
  const seconds = load.durationMs / 1000;
  return {
    acknowledged: acknowledged / seconds,
    failed: failed / seconds,
    p99Ms,
    unknown,
    clientMiB: peakBytes / 2 ** 20,
  };
}
