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
  readonly bytes?: number | readonly number[];
  /** Requests that the node completes every 10 ms. */
  readonly completions: number;
}

const newClient = () => ({ requests: 0, bytes: 0, meanBytes: 0 });

/** Simulates clients that obey their limits, for a few seconds. Returns their in-flight requests, and the last one's limit. */
function play(
  { wants, bytes = 100, completions }: Demand,
  gauge = new LoadGauge(LIMITS),
  clients = wants.map(newClient),
): { readonly inFlight: readonly number[]; readonly max: number } {
  const bytesOf = (at: number) => (typeof bytes === 'number' ? bytes : bytes[at]!);
  const inFlight = () => clients.map(({ requests }) => requests);
  let limits = wants.map(() => LIMITS.requestsInFlightMax);
  for (let nowMs = 10; nowMs <= 5_000; nowMs += 10) {
    clients.forEach((client, at) => {
      while (client.requests < Math.min(wants[at]!, limits[at]!)) gauge.arrived(client, bytesOf(at));
    });
    if (nowMs === 5_000) break;
    for (let completed = 0; completed < completions; completed++) {
      const at = inFlight().indexOf(Math.max(...inFlight()));
      if (clients[at]!.requests > 0) gauge.responded(clients[at]!, bytesOf(at));
    }
    gauge.update(nowMs);
    limits = clients.map((client) => gauge.inFlightMax(client));
  }
  return { inFlight: inFlight(), max: limits.at(-1)! };
}

const sum = (numbers: readonly number[]): number => numbers.reduce((left, right) => left + right, 0);

test("a lightly loaded node does not limit its clients' in-flight requests", () => {
  expect(play({ wants: [50], completions: 20 })).toEqual({ inFlight: [50], max: 1_024 });
});

test('a single busy client may have enough requests in flight to keep the node busy', () => {
  const { inFlight } = play({ wants: [1_000], completions: 10 });
  expect(sum(inFlight)).toBeGreaterThanOrEqual(80);
  expect(sum(inFlight)).toBeLessThanOrEqual(140);
});

test('busy clients share the concurrency equally, and a client with few requests is unaffected', () => {
  const { inFlight } = play({ wants: [...Array.from({ length: 20 }, () => 60), 2], completions: 10 });
  expect(sum(inFlight)).toBeGreaterThanOrEqual(60);
  expect(sum(inFlight)).toBeLessThanOrEqual(140);
  expect(new Set(inFlight.slice(0, 20)).size).toBe(1);
  expect(inFlight.at(-1)).toBe(2);
});

test('with larger requests, fewer may be in flight', () => {
  const { inFlight } = play({ wants: [1_000], bytes: 50_000, completions: 10 });
  expect(sum(inFlight)).toBeGreaterThanOrEqual(16);
  expect(sum(inFlight)).toBeLessThanOrEqual(28);
});

test('a client with few large requests learns how many more it may send at once', () => {
  expect(play({ wants: [2], bytes: 50_000, completions: 10 }).max).toBe(20);
});

test.each([1, 4])(
  '%d clients with large requests share the bytes, and leave a light client its limit',
  (count) => {
    const heavy = Array.from({ length: count }, () => 32);
    const { inFlight, max } = play({
      wants: [...heavy, 5],
      bytes: [...heavy.map(() => 125_000), 100],
      completions: 10,
    });
    expect(125_000 * sum(inFlight.slice(0, -1))).toBeLessThanOrEqual(1.25 * LIMITS.requestBytesAtOnce);
    expect(sum(inFlight.slice(0, -1))).toBeGreaterThanOrEqual(6);
    expect(max).toBe(1_024);
  },
);

test('the limit is lifted soon after the load ends', () => {
  const gauge = new LoadGauge(LIMITS);
  const client = newClient();
  const { inFlight } = play({ wants: [1_000], completions: 10 }, gauge, [client]);
  for (let completed = 0; completed < sum(inFlight); completed++) gauge.responded(client, 100);
  let max = 0;
  for (let nowMs = 10_000; nowMs < 11_000; nowMs += 50) {
    gauge.arrived(client, 100);
    gauge.responded(client, 100);
    gauge.update(nowMs);
    max = gauge.inFlightMax(client);
  }
  expect(max).toBe(1_024);
});

test('a period in which only a light client sends lowers no limit below an even share', () => {
  const gauge = new LoadGauge(LIMITS);
  const [busy, light] = [newClient(), newClient()];
  gauge.arrived(busy, 1_000, 999);
  gauge.update(20);
  gauge.arrived(light, 1);
  gauge.update(40);
  expect(gauge.inFlightMax(light)).toBe(LIMITS.requestsAtOnce / 2);
});

test.each([
  { cost: 800, max: 100 },
  { cost: 100, max: 1_024 },
])('800 writes that cost as much as $cost commands lead to a limit of $max', ({ cost, max }) => {
  const gauge = new LoadGauge(LIMITS);
  const client = newClient();
  gauge.arrived(client, 800, 800, cost);
  gauge.update(20);
  expect(gauge.inFlightMax(client)).toBe(max);
});
