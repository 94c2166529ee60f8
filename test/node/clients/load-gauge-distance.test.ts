import { expect, test } from 'vitest';
import { CLIENT_LIMITS } from '../../../src/node/clients/client-limits.ts';
import { LoadGauge } from '../../../src/node/clients/load-gauge.ts';
import { PEER_LIMITS } from '../../../src/node/transport/peer-limits.ts';
import { RoundTrips } from '../../../src/node/transport/round-trips.ts';

const LIMITS = { ...CLIENT_LIMITS, ...PEER_LIMITS };
const STEP_MS = 5;
/** Clients with equal demand. */
const newClient = () => ({ requests: 0, bytes: 0, meanBytes: 0 });
const CLIENTS = 10;
const OVERLOAD = 40_000;

interface Observed {
  readonly perSecond: number;
  readonly inFlightMost: number;
  readonly limitLeast: number;
}

/** A leader in virtual time. Its requests and pings share one queue, and then wait for a round trip. */
class DistantLeader {
  rttMs: number;
  readonly pings = new RoundTrips(() => this.#nowMs);
  readonly #perMs: number;
  readonly #gauge = new LoadGauge(LIMITS);
  readonly #clients = Array.from({ length: CLIENTS }, newClient);
  readonly #responses: { readonly dueMs: number; readonly receive: () => void }[] = [];
  #nowMs = 0;
  #queueEndMs = 0;
  #inFlight = 0;
  #completed = 0;
  #limit = 1_024;

  constructor({ rttMs, perSecond }: { readonly rttMs: number; readonly perSecond: number }) {
    this.rttMs = rttMs;
    this.#perMs = perSecond / 1_000;
    this.run(5, 0);
  }

  /** Keeps up to `wanted` requests in flight, as far as the clients' limit allows. */
  run(seconds: number, wanted: number, bytes = 100): Observed {
    const before = this.#completed;
    let inFlightMost = 0;
    let limitLeast = Infinity;
    for (const endMs = this.#nowMs + seconds * 1_000; this.#nowMs < endMs; this.#nowMs += STEP_MS) {
      while ((this.#responses[0]?.dueMs ?? Infinity) <= this.#nowMs) this.#responses.shift()?.receive();
      while (this.#inFlight < Math.min(wanted, CLIENTS * this.#limit)) this.#requestFromEach(bytes);
      if (this.#nowMs % LIMITS.pingMs === 0) this.#ping();
      inFlightMost = Math.max(inFlightMost, this.#inFlight);
      limitLeast = Math.min(limitLeast, this.#limit);
    }
    return { perSecond: (this.#completed - before) / seconds, inFlightMost, limitLeast };
  }

  #requestFromEach(bytes: number): void {
    this.#inFlight += CLIENTS;
    for (const client of this.#clients) this.#gauge.arrived(client, bytes);
    this.#send(CLIENTS, () => {
      this.#inFlight -= CLIENTS;
      this.#completed += CLIENTS;
      for (const client of this.#clients) this.#gauge.responded(client, bytes);
      this.#gauge.update(this.#nowMs, this.pings.shortestMs);
      this.#limit = this.#gauge.inFlightMax(this.#clients[0]!);
    });
  }

  #ping(): void {
    const number = this.pings.begin();
    this.#send(0, () => this.pings.end(number));
  }

  #send(requests: number, receive: () => void): void {
    this.#queueEndMs = Math.max(this.#queueEndMs, this.#nowMs) + requests / this.#perMs;
    this.#responses.push({ dueMs: this.#queueEndMs + this.rttMs, receive });
  }
}

test.each([10, 100, 300])('at %d ms, a leader reaches its capacity, and keeps its queue short', (rttMs) => {
  const leader = new DistantLeader({ rttMs, perSecond: 60_000 });
  leader.run(5, OVERLOAD);
  const { perSecond, inFlightMost } = leader.run(5, OVERLOAD);
  expect(perSecond).toBeGreaterThan(0.95 * 60_000);
  expect(inFlightMost).toBeLessThan(60 * (3 * rttMs + 20));
});

test('a burst passes an idle distant leader unthrottled', () => {
  const leader = new DistantLeader({ rttMs: 100, perSecond: 60_000 });
  expect(leader.run(2, 1_000).limitLeast).toBe(1_024);
});

test('distance does not raise the bytes in flight', () => {
  const leader = new DistantLeader({ rttMs: 100, perSecond: 60_000 });
  leader.run(5, OVERLOAD, 32_768);
  expect(leader.run(5, OVERLOAD, 32_768).inFlightMost * 32_768).toBeLessThan(
    1.25 * LIMITS.requestBytesAtOnce,
  );
});

test('a light client does not lower the limit while a busy one waits for the network', () => {
  const gauge = new LoadGauge(LIMITS);
  const busy = newClient();
  gauge.arrived(busy, 400_000, 4_000);
  gauge.update(1_000, 100);
  const limit = gauge.inFlightMax(busy);
  gauge.arrived(newClient(), 100);
  gauge.update(1_050, 100);
  expect(gauge.inFlightMax(busy)).toBe(limit);
});

test.each([5, 100])('at %d ms, 90 s of overload do not raise the target, although pings queue', (rttMs) => {
  const leader = new DistantLeader({ rttMs, perSecond: 10_000 });
  leader.run(5, OVERLOAD);
  const early = leader.run(5, OVERLOAD);
  const late = leader.run(90, OVERLOAD);
  expect(leader.pings.shortestMs).toBeGreaterThan(1.5 * rttMs);
  expect(late.inFlightMost).toBeLessThanOrEqual(early.inFlightMost);
  expect(late.perSecond).toBeGreaterThan(0.99 * 10_000);
});

test('probes keep the target from rising in ten minutes of overload, and cost little throughput', () => {
  const leader = new DistantLeader({ rttMs: 100, perSecond: 10_000 });
  leader.run(5, OVERLOAD);
  const early = leader.run(5, OVERLOAD);
  const late = leader.run(600, OVERLOAD);
  expect(late.inFlightMost).toBeLessThan(1.25 * early.inFlightMost);
  expect(late.perSecond).toBeGreaterThan(0.97 * 10_000);
});

test('a load below the target is never probed, although its pings queue', () => {
  const leader = new DistantLeader({ rttMs: 100, perSecond: 5_000 });
  expect(leader.run(300, 1_000).limitLeast).toBe(1_024);
});

test('a round trip that grew under light load counts at once', () => {
  const leader = new DistantLeader({ rttMs: 5, perSecond: 10_000 });
  leader.run(40, OVERLOAD);
  leader.rttMs = 100;
  leader.run(35, CLIENTS);
  expect(leader.run(5, OVERLOAD).perSecond).toBeGreaterThan(0.95 * 10_000);
});

test('a round trip that grows during overload counts after a probe', () => {
  const leader = new DistantLeader({ rttMs: 5, perSecond: 10_000 });
  leader.run(5, OVERLOAD);
  leader.rttMs = 100;
  leader.run(125, OVERLOAD);
  expect(leader.run(5, OVERLOAD).perSecond).toBeGreaterThan(0.95 * 10_000);
});

test('a round trip that shrinks during overload lowers the target after a probe', () => {
  const leader = new DistantLeader({ rttMs: 100, perSecond: 10_000 });
  leader.run(5, OVERLOAD);
  const before = leader.run(5, OVERLOAD);
  leader.rttMs = 5;
  leader.run(125, OVERLOAD);
  expect(leader.run(5, OVERLOAD).inFlightMost).toBeLessThan(before.inFlightMost / 2);
});
