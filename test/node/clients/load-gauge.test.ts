import { expect, test } from 'vitest';
import { LoadGauge } from '../../../src/node/clients/load-gauge.ts';

const LIMITS = {
  requestsInFlightMax: 1_024,
  requestsAtOnce: 100,
  requestBytesAtOnce: 1_000_000,
  pingMs: 1_000,
};

interface Demand {
  /** Requests that each client would like to have in flight. */
  readonly wants: readonly number[];
  readonly bytes?: number;
  /** Requests that the node completes every 10 ms. */
  readonly answers: number;
}

/** Simulates clients that obey the limit, for a few seconds. Returns their in-flight requests, and the limit. */
function play(
  { wants, bytes = 100, answers }: Demand,
  gauge: LoadGauge = new LoadGauge(LIMITS),
): { readonly inFlight: readonly number[]; readonly max: number } {
  const inFlight = wants.map(() => 0);
  let max = LIMITS.requestsInFlightMax;
  for (let nowMs = 10; nowMs <= 5_000; nowMs += 10) {
    wants.forEach((wanted, client) => {
      while ((inFlight[client] ?? 0) < Math.min(wanted, max)) {
        inFlight[client] = (inFlight[client] ?? 0) + 1;
        gauge.arrived(bytes, inFlight[client]);
      }
    });
    if (nowMs === 5_000) break;
    for (let answered = 0; answered < answers; answered++) {
      const client = inFlight.indexOf(Math.max(...inFlight));
      if (inFlight[client] === 0) break;
      inFlight[client] = (inFlight[client] ?? 0) - 1;
      gauge.answered(bytes);
    }
    max = gauge.inFlightMax(nowMs);
  }
  return { inFlight, max };
}

const sum = (numbers: readonly number[]): number => numbers.reduce((left, right) => left + right, 0);

test("a lightly loaded node does not limit its clients' in-flight requests", () => {
  expect(play({ wants: [50], answers: 20 })).toEqual({ inFlight: [50], max: 1_024 });
});

test('a single busy client may have enough requests in flight to keep the node busy', () => {
  const { inFlight } = play({ wants: [1_000], answers: 10 });
  expect(sum(inFlight)).toBeGreaterThanOrEqual(80);
  expect(sum(inFlight)).toBeLessThanOrEqual(140);
});

test('busy clients share the concurrency equally, and a client with few requests is unaffected', () => {
  const { inFlight } = play({ wants: [...Array.from({ length: 20 }, () => 60), 2], answers: 10 });
  expect(sum(inFlight)).toBeGreaterThanOrEqual(60);
  expect(sum(inFlight)).toBeLessThanOrEqual(140);
  expect(new Set(inFlight.slice(0, 20)).size).toBe(1);
  expect(inFlight.at(-1)).toBe(2);
});

test('with larger requests, fewer may be in flight', () => {
  const { inFlight } = play({ wants: [1_000], bytes: 50_000, answers: 10 });
  expect(sum(inFlight)).toBeGreaterThanOrEqual(16);
  expect(sum(inFlight)).toBeLessThanOrEqual(28);
});

test('a client with few large requests learns how many more it may send at once', () => {
  expect(play({ wants: [2], bytes: 50_000, answers: 10 }).max).toBe(20);
});

test('the limit is lifted soon after the load ends', () => {
  const gauge = new LoadGauge(LIMITS);
  const { inFlight } = play({ wants: [1_000], answers: 10 }, gauge);
  for (let answered = 0; answered < sum(inFlight); answered++) gauge.answered(100);
  let max = 0;
  for (let nowMs = 10_000; nowMs < 11_000; nowMs += 50) {
    gauge.arrived(100, 1);
    gauge.answered(100);
    max = gauge.inFlightMax(nowMs);
  }
  expect(max).toBe(1_024);
});
