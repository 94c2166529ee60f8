import type { Threshold, Measurements, Benchmark } from '../benchmark.ts';
import { median, type Spread, spread } from '../measure/statistics.ts';

/** The result for one threshold. */
export interface ThresholdResult extends Omit<Threshold, 'over'> {
  /** The subject that Kvorum was compared with; undefined for an absolute value. */
  readonly over?: string;
  /** Median of the rounds; undefined if there was nothing to compare with. */
  readonly reached: number | undefined;
  /** Range of the rounds. */
  readonly spread: Spread | undefined;
  readonly met: 'yes' | 'no' | 'not measured';
}

/** Compares the stores with the highest rate that the load generator itself can reach. */
export interface Ceiling {
  /** Operations per second with a server that stores nothing. */
  readonly perSecond: number;
  /** Fraction of `perSecond` that each store reached. */
  readonly reached: Readonly<Record<string, number>>;
  /** Fraction of the time during which Kvorum's client kept its one core busy. */
  readonly clientBusy: number;
  /**
   * Whether the generator is the bottleneck of Kvorum's result, because Kvorum is near the ceiling or its client is
   * saturated.
   */
  readonly bounds: boolean;
}

export interface BenchmarkResult {
  readonly name: string;
  readonly asks: string;
  readonly rounds: readonly Readonly<Record<string, Measurements>>[];
  /** Medians of the rounds, by subject. */
  readonly medians: Readonly<Record<string, Measurements>>;
  /** Ranges of the rounds, by subject and measurement. */
  readonly spreads: Readonly<Record<string, Readonly<Record<string, Spread>>>>;
  readonly verdicts: readonly ThresholdResult[];
  /** Undefined if the generator was not measured. */
  readonly ceiling: Ceiling | undefined;
}

/** Name of the subject that is not a store, but the load generator against a server that stores nothing. */
export const GENERATOR = 'generator';
/** At or above this fraction of the ceiling, the generator is the bottleneck. */
const CEILING_NEAR = 0.8;
const CLIENT_BUSY = 0.9;

type Round = Readonly<Record<string, Measurements>>;
type Comparison = Omit<ThresholdResult, 'reached' | 'spread' | 'met'>;

/** Summarizes the rounds of a benchmark, and evaluates its thresholds. */
export function evaluateBenchmark(
  { name, asks, bars }: Benchmark,
  subjects: readonly string[],
  rounds: readonly Round[],
): BenchmarkResult {
  const each = <T>(summary: (values: readonly number[]) => T): Record<string, Record<string, T>> =>
    Object.fromEntries(subjects.map((subject) => [subject, summaries(rounds, subject, summary)]));
  const medians = each(median);
  const thresholdResults = bars.map((bar) => evaluateThreshold(withBestPeer(bar, medians), rounds));
  return {
    name,
    asks,
    rounds,
    medians,
    spreads: each(spread),
    verdicts: thresholdResults,
    ceiling: ceilingOf(medians),
  };
}

/** Whether every threshold was measured and met. */
export function meetsThresholds(results: readonly BenchmarkResult[]): boolean {
  return results.every(({ verdicts }) => verdicts.every(({ met }) => met === 'yes'));
}

/** Applies `summary` to the values of each of a subject's measurements over all rounds. */
function summaries<T>(
  rounds: readonly Round[],
  subject: string,
  summary: (values: readonly number[]) => T,
): Record<string, T> {
  const all = rounds.map((round) => round[subject] ?? {});
  const names = [...new Set(all.flatMap((measurements) => Object.keys(measurements)))];
  return Object.fromEntries(
    names.map((name) => [name, summary(all.flatMap((measurements) => measurements[name] ?? []))]),
  );
}

/** Narrows a threshold to the subject with the best median. If none was measured, it keeps the first. */
function withBestPeer({ over = [], ...bar }: Threshold, medians: BenchmarkResult['medians']): Comparison {
  const peers = [over].flat();
  const sign = bar.wants === 'at least' ? -1 : 1;
  const [best] = peers
    .flatMap((peer) => {
      const value = medians[peer]?.[bar.figure];
      return value === undefined ? [] : { peer, value };
    })
    .toSorted((one, other) => sign * (one.value - other.value));
  const peer = best?.peer ?? peers[0];
  return peer === undefined ? bar : { ...bar, over: peer };
}

/** Evaluates one threshold. Ratios are computed within each round, because a slow host slows down both sides. */
function evaluateThreshold(bar: Comparison, rounds: readonly Round[]): ThresholdResult {
  const values = rounds.flatMap((round) => {
    const own = round['kvorum']?.[bar.figure];
    if (own === undefined || bar.over === undefined) return own ?? [];
    const other = round[bar.over]?.[bar.figure];
    return other === undefined ? [] : own / other;
  });
  if (values.length === 0) return { ...bar, reached: undefined, spread: undefined, met: 'not measured' };
  const reached = median(values);
  const isMet = bar.wants === 'at least' ? reached >= bar.bar : reached <= bar.bar;
  return { ...bar, reached, spread: spread(values), met: isMet ? 'yes' : 'no' };
}

function ceilingOf(medians: Readonly<Record<string, Measurements>>): Ceiling | undefined {
  const perSecond = medians[GENERATOR]?.['perSecond'];
  if (perSecond === undefined) return undefined;
  const reached = Object.fromEntries(
    Object.entries(medians).flatMap(([subject, measurements]) => {
      const own = measurements['perSecond'];
      return subject === GENERATOR || own === undefined ? [] : [[subject, own / perSecond]];
    }),
  );
  const own = medians['kvorum'] ?? {};
  const clientBusy = ((own['clientCpu'] ?? 0) * (own['perSecond'] ?? 0)) / 1000;
  const bounds = (reached['kvorum'] ?? 0) >= CEILING_NEAR || clientBusy >= CLIENT_BUSY;
  return { perSecond, reached, clientBusy, bounds };
}
