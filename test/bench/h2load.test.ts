import { expect, test } from 'vitest';
import { readH2load, readLatencies, readMeanMs } from '../../bench/measure/h2load.ts';

const OUTPUT = `
finished in 1.34s, 18757.00 req/s, 1.18MB/s
requests: 18757 total, 18757 started, 18757 done, 18756 succeeded, 1 failed, 1 errored, 0 timeout
`;

test('the rate and the counts are read from the output of h2load', () => {
  expect(readH2load(OUTPUT)).toEqual({ perSecond: 18_757, succeeded: 18_756, failed: 1 });
});

test.each([
  ['500us', 0.5],
  ['102.31ms', 102.31],
  ['1.50s', 1_500],
])('a mean latency of %s is read as %d ms', (mean, ms) => {
  expect(readMeanMs(`time for request:      211us       2.01s    ${mean}      1.20ms    80.00%`)).toBe(ms);
});

test('incomplete output of h2load gives no result', () => {
  expect(readH2load('could not connect')).toBeUndefined();
});

test('the latencies of successful calls are read from the log of h2load', () => {
  const log = ['200\t1000', '200\t9000', '-1\t70000', '200\t2000'].map((line) => `1700000000\t${line}\n`);
  const { p50Ms, p99Ms } = readLatencies(log.join(''));
  expect(p50Ms).toBeCloseTo(2, 1);
  expect(p99Ms).toBeCloseTo(9, 1);
});
