import { expect, test } from 'vitest';
import { DurationHistogram } from '../../../src/lib/metrics/duration-histogram.ts';
import {
  MetricsHistory,
  type SampleTime,
  SPAN_MS,
  SPANS_MAX,
} from '../../../src/lib/metrics/metrics-history.ts';
import { parseRecentMetrics } from '../../../src/lib/metrics/parse-recent-metrics.ts';
import type { MetricsRow, RecentMetrics, MetricsRowSample } from '../../../src/lib/metrics/recent-metrics.ts';

const DAY_MS = 86_400_000;

/** A process that counts requests, on a host that can be suspended. */
class CountingProcess {
  readonly #durations = new DurationHistogram();
  #clock: SampleTime = { atMs: 5_000, awakeMs: 100 };
  #requests = 0;
  readonly hour = new MetricsHistory(this.#clock);

  request(durationMs: number, times = 1): void {
    for (let count = 0; count < times; count++) this.#durations.observe(durationMs);
    this.#requests += times;
  }

  pass(ms: number): this {
    this.#clock = { atMs: this.#clock.atMs + ms, awakeMs: this.#clock.awakeMs + ms };
    return this;
  }

  sleep(ms: number): this {
    this.#clock = { ...this.#clock, atMs: this.#clock.atMs + ms };
    return this;
  }

  take(): void {
    this.hour.take(this.#clock, this.#samples);
  }

  get report(): RecentMetrics {
    return this.hour.report(this.#clock, this.#samples);
  }

  get #samples(): readonly MetricsRowSample[] {
    const times: number[] = [];
    this.#durations.addTo(times);
    return [{ kind: 'process', labels: {}, counters: { requests: this.#requests }, times }];
  }
}

function lineOf(
  { rows: [row] }: RecentMetrics,
  name: keyof MetricsRow['lines'],
): readonly unknown[] | undefined {
  return row?.lines[name];
}

test('a process that has run for two spans reports exactly two', () => {
  const process = new CountingProcess();
  expect(process.report).toEqual({ agesMs: [], lengthsMs: [], leftOut: 0, rows: [] });
  process.request(2, 10);
  process.pass(SPAN_MS).take();
  process.pass(SPAN_MS).take();
  expect(process.report).toMatchObject({ agesMs: [SPAN_MS, 0], lengthsMs: [SPAN_MS, SPAN_MS] });
  expect(lineOf(process.report, 'requests')).toEqual([10, 0]);
  expect(lineOf(process.report, 'p99Ms')).toEqual([2.49, null]);
  expect(parseRecentMetrics(JSON.parse(JSON.stringify(process.report)))).toEqual(process.report);
});

test('the current span is reported too', () => {
  const process = new CountingProcess();
  process.request(2, 3);
  process.pass(SPAN_MS).take();
  process.request(5_000, 4);
  expect(lineOf(process.pass(10).report, 'requests')).toEqual([3]);
  expect(lineOf(process.pass(9_990).report, 'requests')).toEqual([3, 4]);
  expect(lineOf(process.report, 'slow')).toEqual([0, 4]);
  process.pass(20_000).take();
  expect(lineOf(process.report, 'requests')).toEqual([3, 4]);
});

test('only the last hour is retained, however long a process runs', () => {
  const process = new CountingProcess();
  for (let span = 1; span <= 3 * SPANS_MAX; span++) {
    process.request(1, span);
    process.pass(SPAN_MS).take();
  }
  const { agesMs } = process.report;
  expect(agesMs).toHaveLength(SPANS_MAX);
  expect([agesMs[0], agesMs.at(-1)]).toEqual([(SPANS_MAX - 1) * SPAN_MS, 0]);
  expect(lineOf(process.report, 'requests')?.[0]).toBe(2 * SPANS_MAX + 1);
});

test('time during which the host was suspended is not counted', () => {
  const process = new CountingProcess();
  process.request(1, 50);
  process.pass(SPAN_MS).take();
  process.pass(SPAN_MS / 2).sleep(DAY_MS);
  process.request(1, 7);
  process.pass(SPAN_MS / 2).take();
  expect(process.report).toMatchObject({ agesMs: [0], lengthsMs: [SPAN_MS] });
  expect(lineOf(process.report, 'requests')).toEqual([7]);
});

function sample(service: string, requests: number): MetricsRowSample {
  return { kind: 'service', labels: { service }, counters: { requests } };
}

function clockAt(span: number): SampleTime {
  return { atMs: span * SPAN_MS, awakeMs: span * SPAN_MS };
}

test('the number of rows is limited, and a row is removed an hour after its last value', () => {
  const hour = new MetricsHistory({ atMs: 0, awakeMs: 0 });
  hour.take(clockAt(1), [sample('<b>a</b>', 9)]);
  hour.take(clockAt(2), [sample('<b>a</b>', 4)]);
  expect(hour.report(clockAt(2), []).rows).toEqual([
    { kind: 'service', labels: { service: '<b>a</b>' }, lines: { requests: [9, 4] } },
  ]);
  const many = Array.from({ length: 10_000 }, (_, at) => sample(`s${at}`, 1));
  hour.take(clockAt(3), many);
  expect(hour.report(clockAt(3), many)).toMatchObject({ leftOut: 9_501 });
  expect(hour.report(clockAt(3), many).rows).toHaveLength(500);
  for (let span = 4; span < 4 + SPANS_MAX; span++) hour.take(clockAt(span), []);
  expect(hour.report(clockAt(3 + SPANS_MAX), []).rows).toEqual([]);
});

test.each([undefined, null, 7, [], {}, { agesMs: [0], lengthsMs: [], rows: [], leftOut: 0 }])(
  'metrics that consist of %j are rejected',
  (value) => {
    expect(parseRecentMetrics(value)).toBeUndefined();
  },
);

test('malformed rows and rows of a later release are ignored', () => {
  const row = { kind: 'process', labels: {}, lines: { requests: [1] } };
  const others = [
    null,
    { ...row, kind: 'later' },
    { ...row, lines: { requests: [1, 2] } },
    { ...row, labels: 7 },
  ];
  expect(
    parseRecentMetrics({ agesMs: [0], lengthsMs: [1], leftOut: 0, rows: [...others, row] })?.rows,
  ).toEqual([row]);
});
