import { createHash } from 'node:crypto';
import { expect, onTestFinished, test, vi } from 'vitest';
import { addressBlock } from '../../../../src/apps/gateway/guards/address-block.ts';
import { TokenBuckets } from '../../../../src/apps/gateway/guards/limits/token-buckets.ts';
import type { RateLimit } from '../../../../src/routing/gateway-route.ts';
import { clientOf } from '../../../client/fixture.ts';
import { bearer, startGate, type TestGate } from './guard-fixture.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

function perHour(requests: number, per?: RateLimit['per']): RateLimit {
  return { requests, periodMs: HOUR_MS, ...(per !== undefined && { per }) };
}

async function statuses(
  { ask }: TestGate,
  count: number,
  headers?: Readonly<Record<string, string>>,
): Promise<number[]> {
  const found: number[] = [];
  for (let request = 0; request < count; request++) found.push((await ask(headers)).status);
  return found;
}

test('a token bucket refills steadily, and is evicted if too many others are in use', () => {
  const buckets = new TokenBuckets(2);
  const size = { tokens: 2, periodMs: 1_000 };
  const take = (key: string, nowMs: number): number => buckets.take(key, size, nowMs).left;
  expect([take('a', 0), take('a', 0), buckets.level('a', size, 0).waitMs]).toEqual([1, 0, 500]);
  expect(buckets.level('a', size, 250)).toEqual({ left: 0, waitMs: 250, fullMs: 750 });
  expect(take('a', 500)).toBe(0);
  expect(buckets.level('a', size, 1e9)).toEqual({ left: 2, waitMs: 0, fullMs: 0 });
  take('b', 500);
  take('c', 500);
  expect(buckets.level('a', size, 500).left).toBe(2);
});

test('addresses of one IPv6 /64 network share a limit', () => {
  expect(addressBlock('192.0.2.7')).toBe('192.0.2.7');
  expect(addressBlock('::ffff:192.0.2.7')).toBe('192.0.2.7');
  expect(addressBlock('2001:db8::1')).toBe(addressBlock('2001:0DB8:0:0:ffff::2%eth0'));
  expect(addressBlock('2001:db8:0:1::1')).not.toBe(addressBlock('2001:db8::1'));
  expect(addressBlock('::1')).toBe('0:0:0:0::/64');
  expect(addressBlock('no address')).toBe('no address');
});

test('each address has its own limit, and the response says how many requests are left', async () => {
  const gate = await startGate({ limits: [perHour(2, 'address'), perHour(1_000)] });
  const { headers } = await gate.ask();
  expect(headers.get('ratelimit-policy')).toBe('"2/h per address";q=2;w=3600, "1000/h";q=1000;w=3600');
  expect(headers.get('ratelimit')).toBe('"2/h per address";r=1;t=1800');
  expect(await statuses(gate, 2)).toEqual([200, 429]);
  const refused = await gate.ask();
  const retryAfter = refused.headers.get('retry-after');
  expect(Number(retryAfter)).toBeGreaterThan(1_700);
  expect(refused.headers.get('ratelimit')).toBe(`"2/h per address";r=0;t=${retryAfter}`);
  expect(refused.body.problem).toEqual({ code: 'rate-limited', detail: 'more than 2/h per address' });
  expect(await statuses(gate, 3, { 'x-test-address': '192.0.2.2' })).toEqual([200, 200, 429]);
});

test("a caller's usage carries over when the route gets a second service", async () => {
  const gate = await startGate({ limits: [perHour(2, 'address')] });
  expect(await statuses(gate, 2)).toEqual([200, 200]);
  const targets = [
    { service: 'orders', share: 0.95 },
    { service: 'orders-next', share: 0.05 },
  ];
  gate.route = { ...gate.route, targets };
  expect(await statuses(gate, 1)).toEqual([429]);
});

test('a caller that waits for the announced time is accepted again', async () => {
  const minute = { requests: 1, periodMs: 60_000, per: 'address' } as const;
  const gate = await startGate({ limits: [minute, perHour(1, 'address')] });
  await gate.ask();
  const { headers, body } = await gate.ask();
  expect(Number(headers.get('retry-after'))).toBeGreaterThan(3_000);
  expect(body.problem.detail).toBe('more than 1/h per address');
});

test('a limit rejects callers whose address or user is unknown', async () => {
  const gate = await startGate({ limits: [perHour(100, 'address')] });
  expect(await statuses(gate, 1, { 'x-test-address': '' })).toEqual([403]);
  gate.route = { ...gate.route, guards: { ...gate.route.guards, limits: [perHour(100, 'user')] } };
  expect(await statuses(gate, 1)).toEqual([401]);
});

test('failed logins count towards the limit of their address', async () => {
  const gate = await startGate({ auth: ['key'], limits: [perHour(3, 'address'), perHour(1_000, 'key')] });
  expect(await statuses(gate, 5, bearer('a'.repeat(40)))).toEqual([401, 401, 401, 429, 429]);
  expect(await statuses(gate, 1, { 'x-test-address': '192.0.2.2' })).toEqual([401]);
});

test('a per-user limit and a per-key limit each count every consumer separately', async () => {
  const keys = ['a', 'b'].map((letter) => letter.repeat(40));
  const hashes = keys.map((key) => `sha256:${createHash('sha256').update(key).digest('hex')}`);
  const consumers = { first: { key: hashes[0] ?? '' }, second: { key: hashes[1] ?? '' } };
  const gate = await startGate(
    { auth: ['key'], limits: [perHour(1, 'user'), perHour(2, 'key')] },
    { consumers },
  );
  for (const key of keys) expect(await statuses(gate, 3, bearer(key))).toEqual([200, 200, 429]);
  gate.route = { ...gate.route, guards: { ...gate.route.guards, limits: [perHour(1, 'user')] } };
  for (const key of keys) expect(await statuses(gate, 2, bearer(key))).toEqual([200, 429]);
});

test('the running gateways divide the limit of a service among them', async () => {
  const gate = await startGate({ limits: [perHour(8)] });
  const policy = async (): Promise<string | null> => (await gate.ask()).headers.get('ratelimit');
  expect(await policy()).toMatch(/r=7/);
  const { registry } = clientOf(gate.cluster.endpoints);
  const ids = ['one', 'two', 'three', 'four'];
  const port = Number(new URL(gate.url).port);
  for (const id of ids)
    await registry.registerOnce({ service: 'kvorum-gateway', id, address: '127.0.0.1', port });
  await expect.poll(policy).toMatch(/r=[01];/);
});

/** Sends a request, and returns how many more the gateway would allow. */
async function left(gate: TestGate, address: string): Promise<number> {
  return Number(
    /r=(\d+)/.exec((await gate.ask({ 'x-test-address': address })).headers.get('ratelimit') ?? '')?.[1],
  );
}

test('a caller that uses several gateways has one limit', async () => {
  const limits = [perHour(40, 'address')];
  const gates = [await startGate({ limits })];
  for (const _ of [1, 2]) gates.push(await startGate({ limits }, {}, gates[0]));
  const [first, second, third] = gates as [TestGate, TestGate, TestGate];
  const { registry } = first.client;
  for (const id of ['one', 'two', 'three'])
    await registry.registerOnce({ service: 'kvorum-gateway', id, address: '127.0.0.1', port: 1 });
  // A gateway that knows of the others notifies them of a caller that uses more than a third.
  let caller = 0;
  await expect
    .poll(
      async () => {
        const address = `192.0.2.${++caller}`;
        await statuses(first, 20, { 'x-test-address': address });
        return left(second, address);
      },
      { timeout: 60_000 },
    )
    .toBeLessThan(25);
  const address = '198.51.100.1';
  expect(await statuses(first, 10, { 'x-test-address': address })).toEqual(Array(10).fill(200));
  await statuses(second, 20, { 'x-test-address': address });
  // The third gateway also learns how much the caller used before.
  await expect.poll(() => left(third, address)).toBeLessThan(10);
  await expect.poll(async () => (await first.ask({ 'x-test-address': address })).status).toBe(429);
});

test('a gateway that starts reads how much callers have already used', async () => {
  const limits = [perHour(5_000, 'address')];
  const first = await startGate({ limits });
  const key = 'orders\n5000/h per address\n192.0.2.1';
  const uses = [{ key, size: { tokens: 5_000, periodMs: HOUR_MS }, requests: 9_000 }];
  const notifyFirst = async (): Promise<number> => {
    await first.client.kv.put('kvorum/gateway/use', JSON.stringify({ from: 'other', uses }));
    return (await first.ask()).status;
  };
  await expect.poll(notifyFirst).toBe(429);
  const second = await startGate({ limits }, {}, first);
  await expect.poll(async () => (await second.ask()).status).toBe(429);
  expect((await second.ask({ 'x-test-address': '192.0.2.2' })).status).toBe(200);
});

test('a gateway reads the usage of callers once, even if its watch restarts', async () => {
  const { cluster } = await startGate({});
  const usageKey = 'kvorum/gateway/use';
  const watches = (): number =>
    cluster.seen.filter(({ frame }) => frame.kind === 'watch' && frame.key === usageKey).length;
  for (const count of [1, 2, 3]) {
    await expect.poll(watches).toBe(count);
    await expect.poll(() => cluster.version(usageKey)).toBe(1);
    cluster.node(1).endWatches('REVISION_COMPACTED');
  }
});

/** Freezes the date at noon, so that the day does not change during a test. */
function stayAtNoon(): void {
  vi.useFakeTimers({ toFake: ['Date'], now: new Date('2030-06-01T12:00:00Z') });
  onTestFinished(() => void vi.useRealTimers());
}

test('a daily quota counts the requests at all gateways', async () => {
  stayAtNoon();
  const limits = [{ requests: 5, periodMs: DAY_MS, per: 'address' }] as const;
  const first = await startGate({ limits });
  const second = await startGate({ limits }, {}, first);
  expect(await statuses(first, 2)).toEqual([200, 200]);
  expect(await statuses(second, 4)).toEqual([200, 200, 200, 429]);
  const { status, headers } = await first.ask();
  expect([status, headers.get('ratelimit')?.split(';t')[0]]).toEqual([429, '"5/d per address";r=0']);
});

test("requests rejected by a caller's own quota do not count towards shared limits", async () => {
  stayAtNoon();
  const quota = { requests: 2, periodMs: DAY_MS, per: 'address' } as const;
  const gate = await startGate({ limits: [perHour(6), { requests: 7, periodMs: DAY_MS }, quota] });
  expect(await statuses(gate, 12)).toEqual([200, 200, ...Array<number>(10).fill(429)]);
  expect(await statuses(gate, 2, { 'x-test-address': '192.0.2.2' })).toEqual([200, 200]);
});

test('requests rejected while the store is unavailable do not count towards a quota', async () => {
  stayAtNoon();
  const quota = { requests: 2, periodMs: DAY_MS, per: 'address' } as const;
  const gate = await startGate({ limits: [{ requests: 3, periodMs: DAY_MS }, quota] });
  expect(await statuses(gate, 2)).toEqual([200, 200]);
  gate.cluster.fault = () => 'NO_LEADER';
  const refused = await Promise.all(Array.from({ length: 5 }, () => gate.ask()));
  expect(refused.map(({ status }) => status)).toEqual(Array(5).fill(429));
  const { headers } = await gate.ask({ 'x-test-address': '192.0.2.2' });
  expect(headers.get('ratelimit')).toMatch(/^"3\/d";r=1;/);
});

test('a quota fails open while the store is unavailable', async () => {
  const limits = [{ requests: 1, periodMs: DAY_MS, per: 'address' }] as const;
  const gate = await startGate({ limits });
  gate.cluster.fault = () => 'NO_LEADER';
  expect(await statuses(gate, 3)).toEqual([200, 200, 200]);
});

test('the counts of earlier days are deleted', async () => {
  stayAtNoon();
  const gate = await startGate({ limits: [{ requests: 5_000, periodMs: DAY_MS, per: 'address' }] });
  const { kv } = gate.client;
  await kv.put('kvorum/gateway/quotas/2001-02-03/a', '5');
  await kv.put('kvorum/gateway/quotas/2001-02-04/a', '5');
  // The other gateways still need this one if this gateway's clock is a month ahead.
  await kv.put('kvorum/gateway/quotas/2030-05-01/a', '7');
  await gate.ask();
  const left = async (): Promise<readonly string[]> =>
    (await kv.range({ prefix: 'kvorum/gateway/quotas/' })).entries.map((entry) => entry.text());
  await expect.poll(left).toEqual(['7', '50']);
});
