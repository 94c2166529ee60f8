import type { DurationHistogram } from './duration-histogram.ts';

type Labels = Readonly<Record<string, string | number>>;

export interface MetricSample {
  readonly labels?: Labels;
  readonly value: number;
}

/** A histogram as it is exported, which may have been measured by another process. */
export interface ReportedDurations {
  readonly labels?: Labels;
  readonly durations: Pick<DurationHistogram, 'report' | 'sumMs'>;
}

export interface DurationSample extends ReportedDurations {
  readonly durations: DurationHistogram;
}

/** One metric, with a sample for each combination of its labels. */
export type Metric =
  | {
      /** A counter only increases, until the process exits. A gauge may also decrease. */
      readonly kind: 'counter' | 'gauge';
      readonly name: string;
      readonly help: string;
      readonly samples: readonly MetricSample[];
    }
  | {
      readonly kind: 'histogram';
      readonly name: string;
      readonly help: string;
      readonly samples: readonly ReportedDurations[];
    };

/** Media type of the Prometheus text format. */
export const METRICS_TYPE = 'text/plain; version=0.0.4; charset=utf-8';

/** Creates a metric with a single sample. */
export function single(kind: 'counter' | 'gauge', name: string, help: string, value: number): Metric {
  return { kind, name, help, samples: [{ value }] };
}

/** Creates a gauge with a single sample. */
export function gauge(name: string, help: string, value: number): Metric {
  return single('gauge', name, help, value);
}

/** Formats metrics in the Prometheus text exposition format. Metrics without samples are omitted. */
export function metricsText(metrics: readonly Metric[]): string {
  return metrics
    .filter(({ samples }) => samples.length > 0)
    .map((metric) => {
      const { kind, name, help } = metric;
      const lines = metric.kind === 'histogram' ? durationLines(metric) : valueLines(metric);
      return [`# HELP ${name} ${escaped(help)}`, `# TYPE ${name} ${kind}`, ...lines, ''].join('\n');
    })
    .join('');
}

function valueLines({ name, samples }: Metric & { readonly kind: 'counter' | 'gauge' }): readonly string[] {
  return samples.map(({ labels, value }) => line(name, labels, value));
}

function durationLines({ name, samples }: Metric & { readonly kind: 'histogram' }): readonly string[] {
  return samples.flatMap(({ labels, durations }) => {
    const counts = durations.report();
    return [
      ...counts.map(({ upToMs, count }) =>
        line(`${name}_bucket`, { ...labels, le: number(upToMs / 1_000) }, count),
      ),
      line(`${name}_sum`, labels, durations.sumMs / 1_000),
      line(`${name}_count`, labels, counts.at(-1)?.count ?? 0),
    ];
  });
}

function line(name: string, labels: Labels = {}, value: number): string {
  const pairs = Object.entries(labels).map(([label, text]) => `${label}="${quoted(String(text))}"`);
  return `${name}${pairs.length === 0 ? '' : `{${pairs.join(',')}}`} ${number(value)}`;
}

function number(value: number): string {
  if (Number.isFinite(value)) return String(value);
  return Number.isNaN(value) ? 'NaN' : value > 0 ? '+Inf' : '-Inf';
}

function escaped(text: string): string {
  return text.replaceAll('\\', String.raw`\\`).replaceAll('\n', String.raw`\n`);
}

function quoted(text: string): string {
  return escaped(text).replaceAll('"', String.raw`\"`);
}
