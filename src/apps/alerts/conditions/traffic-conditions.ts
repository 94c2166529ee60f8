import type { Condition } from '../../../client/alerts/alerts-client.ts';
import type { ServiceTraffic, TrafficReport } from '../../../service/metrics/traffic-report.ts';
import { conditionOf } from './condition-table.ts';

/** Maximum tolerated error rate of a service. The threshold is the larger of this and `DEGRADATION_FACTOR` × baseline. */
const ERROR_RATE_MAX = 0.05;
/** Minimum number of errors per second for an alert, however high the fraction of failed requests is. */
const ERRORS_PER_SECOND_MIN = 0.1;
/** A service counts as degraded when its error rate or latency exceeds this factor × its baseline. */
const DEGRADATION_FACTOR = 3;
/** Latency in ms below which a service never counts as slow. */
const SLOW_MS_MIN = 1_000;
/** Latency in ms above which a service without a baseline counts as slow. */
const SLOW_MS = 5_000;
/** Minimum number of samples for a baseline. There is one sample every 30 s. */
const BASELINE_SAMPLES_MIN = 10;

/** Compares each service's error rate and latency with its baseline of the last hour. */
export function trafficConditions({ services }: TrafficReport): readonly Condition[] {
  return services.rows.flatMap((row) => [...errorRateConditions(row), ...latencyConditions(row)]);
}

function errorRateConditions({ name, errorPart, perSecond, lines }: ServiceTraffic): readonly Condition[] {
  const errors = (errorPart ?? 0) * (perSecond ?? 0);
  const errorRatios = lines.errorsPerSecond.map((value, at) => {
    const rate = lines.perSecond[at] ?? null;
    return value === null || rate === null || rate === 0 ? null : value / rate;
  });
  const usual = baselineOf(errorRatios) ?? 0;
  if (
    errors < ERRORS_PER_SECOND_MIN ||
    (errorPart ?? 0) <= Math.max(ERROR_RATE_MAX, DEGRADATION_FACTOR * usual)
  )
    return [];
  const text = `${percent(errorPart ?? 0)} of the requests to ${name} fail; the usual error rate is ${percent(usual)}.`;
  return [conditionOf('service-errors', name, text)];
}

function latencyConditions({ name, p99Ms, lines }: ServiceTraffic): readonly Condition[] {
  const usual = baselineOf(lines.p99Ms);
  const limitMs = usual === undefined ? SLOW_MS : Math.max(SLOW_MS_MIN, DEGRADATION_FACTOR * usual);
  if (p99Ms === null || p99Ms <= limitMs) return [];
  const before = usual === undefined ? '' : `; it is usually ${Math.round(usual)} ms`;
  const text = `The p99 latency of ${name} is ${Math.round(p99Ms)} ms${before}.`;
  return [conditionOf('service-slow', name, text)];
}

/** Returns the baseline: the last hour's median, which short problems do not shift. Undefined with too few samples. */
function baselineOf(line: readonly (number | null)[]): number | undefined {
  const known = line.filter((value) => value !== null).toSorted((one, other) => one - other);
  return known.length < BASELINE_SAMPLES_MIN ? undefined : known[Math.floor(known.length / 2)];
}

function percent(part: number): string {
  return `${(100 * part).toPrecision(2)} %`;
}
