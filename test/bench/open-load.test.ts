import { expect, test } from 'vitest';
import type { Clock } from '../../bench/measure/clock.ts';
import { runOpenLoad } from '../../bench/measure/open-load.ts';

/** A store that serves calls one after another at a fixed rate. Its clock advances only while the load sleeps. */
class FixedRateStore implements Clock {
  readonly #msPerCall: number;
  readonly #responses: { readonly atMs: number; readonly respond: () => void }[] = [];
  #nowMs = 0;
  #freeMs = 0;

  constructor(perSecond: number) {
    this.#msPerCall = 1000 / perSecond;
  }

  nowMs(): number {
    return this.#nowMs;
  }

  async sleep(ms: number): Promise<void> {
    const untilMs = this.#nowMs + ms;
    for (
      let next = this.#responses[0];
      next !== undefined && next.atMs <= untilMs;
      next = this.#responses[0]
    ) {
      this.#responses.shift();
      this.#nowMs = next.atMs;
      next.respond();
      await new Promise(setImmediate);
    }
    this.#nowMs = untilMs;
  }

  put(): Promise<void> {
    this.#freeMs = Math.max(this.#freeMs, this.#nowMs) + this.#msPerCall;
    const atMs = this.#freeMs;
    return new Promise((respond) => this.#responses.push({ atMs, respond }));
  }
}

function offer(perSecond: number, pendingMax = Infinity) {
  const store = new FixedRateStore(125);
  return runOpenLoad(() => store.put(), { perSecond, durationMs: 2000, pendingMax }, store);
}

test('a store that keeps up acknowledges every call before the load ends', async () => {
  expect(await offer(62.5)).toMatchObject({ acknowledged: 125, late: 0, failed: 0 });
});

test('calls that are acknowledged after the load has ended count as late', async () => {
  const { p99Ms, ...counts } = await offer(250);
  expect(counts).toEqual({ acknowledged: 250, late: 250, failed: 0 });
  // The last call is due at 1,996 ms and acknowledged at 4,000 ms. The slowest 1 % wait nearly as long.
  expect(p99Ms).toBeGreaterThan(1950);
  expect(p99Ms).toBeLessThan(2004);
});

test('calls beyond the in-flight limit fail immediately, which keeps the latency of the rest low', async () => {
  const { p99Ms, ...counts } = await offer(250, 10);
  // The load ends just as a response arrives, so one call fewer than the limit is still in flight.
  expect(counts).toEqual({ acknowledged: 250, late: 9, failed: 241 });
  expect(p99Ms).toBeLessThan(81);
});

test('calls that the store rejects count as failed', async () => {
  const load = { perSecond: 250, durationMs: 2000, pendingMax: 10 };
  const refused = runOpenLoad(() => Promise.reject(new Error('too busy')), load, new FixedRateStore(1));
  expect(await refused).toMatchObject({ acknowledged: 0, late: 0, failed: 500 });
});
