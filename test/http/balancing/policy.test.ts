import { expect, test } from 'vitest';
import type { PolicyName } from '../../../src/http/balancing/policy.ts';
import { choose, createBalancer, instance, type Load, Traffic, weighted } from './traffic.ts';

const POLICIES: readonly PolicyName[] = ['adaptive', 'least-requests', 'round-robin', 'random'];
const FOUR = ['a', 'b', 'c', 'd'].map((id) => instance(id));
const BUSY = { perSecond: 1_000, seconds: 20, serve: () => ({ durationMs: 50 }) };

/** One instance takes this long, and the others 20 ms. */
function serveSlowly(slow: string, durationMs: number): Load['serve'] {
  return (id) => ({ durationMs: id === slow ? durationMs : 20 });
}

test.each(POLICIES)('%s spreads requests evenly over equal instances', (policy) => {
  const traffic = new Traffic({ policy });
  traffic.update(...FOUR);
  const shares = Object.values(traffic.run(BUSY));
  expect(Math.min(...shares)).toBeGreaterThan(0.24);
  expect(Math.max(...shares)).toBeLessThan(0.26);
});

test.each(POLICIES)('%s gives an instance more requests in proportion to its weight', (policy) => {
  const traffic = new Traffic({ policy });
  traffic.update(weighted('a', 1), weighted('b', 1), weighted('c', 3));
  const { a = 0, b = 0, c = 0 } = traffic.run(BUSY);
  expect(Math.abs(a - 0.2)).toBeLessThan(0.015);
  expect(Math.abs(b - 0.2)).toBeLessThan(0.015);
  expect(Math.abs(c - 0.6)).toBeLessThan(0.025);
});

test.each(POLICIES)('%s still uses a low-weight instance when there are few requests', (policy) => {
  const traffic = new Traffic({ policy });
  traffic.update(weighted('light', 1), weighted('heavy', 3));
  const { light } = traffic.run({ perSecond: 10, seconds: 200, serve: () => ({ durationMs: 10 }) });
  expect(light).toBeGreaterThan(policy === 'adaptive' ? 0.01 : 0.2);
  expect(light).toBeLessThan(0.3);
});

/** Returns the order in which instances with these weights get ten requests. */
function order(...weights: readonly number[]): string {
  const balancer = createBalancer({ policy: 'round-robin' });
  const instances = weights.map((weight, at) => weighted('abc'.charAt(at), weight));
  balancer.update(instances, 0);
  return Array.from({ length: 10 }, () => choose(balancer).instance.id).join('');
}

test('round robin rotates through the instances, and spreads out the extra requests of a high-weight instance', () => {
  expect(order(1, 1, 1)).toBe('abcabcabca');
  expect(order(2, 1)).toBe('abaabaabaa');
  expect(order(3, 1, 1)).toBe('aabcaaabca');
});

test('round robin keeps its order when an instance joins or leaves', () => {
  const balancer = createBalancer({ policy: 'round-robin' });
  const next = (count: number): string =>
    Array.from({ length: count }, () => choose(balancer).instance.id).join('');
  balancer.update(FOUR, 0);
  expect(next(6)).toBe('abcdab');
  balancer.update(FOUR.slice(0, 3), 0);
  expect(next(4)).toBe('cabc');
  balancer.update(FOUR, 0);
  expect(next(8).split('').sort().join('')).toBe('aabbccdd');
});

test('least requests chooses the instance with fewer requests in flight', () => {
  const balancer = createBalancer({ policy: 'least-requests' });
  balancer.update(FOUR.slice(0, 2), 0);
  const first = choose(balancer).instance.id;
  const second = choose(balancer);
  expect(second.instance.id).not.toBe(first);
  second.ended(0);
  expect(choose(balancer).instance.id).toBe(second.instance.id);
});

test('by default a slow instance gets few requests, until it is fast again', () => {
  const traffic = new Traffic();
  traffic.update(...FOUR);
  const slow = { perSecond: 500, seconds: 30, serve: serveSlowly('a', 300) };
  expect(traffic.run(slow)['a']).toBeLessThan(0.03);
  const healthy = { ...slow, serve: () => ({ durationMs: 20 }) };
  traffic.run(healthy);
  expect(traffic.run(healthy)['a']).toBeGreaterThan(0.2);
});

test('by default an instance that fails fast does not get more requests', () => {
  const traffic = new Traffic();
  traffic.update(...FOUR);
  // The requests themselves may have caused status 500, so the instance is not ejected.
  const load: Load = {
    perSecond: 1_000,
    seconds: 60,
    serve: (id) => (id === 'a' ? { durationMs: 1, result: 500 } : { durationMs: 50 }),
  };
  expect(traffic.run(load)['a']).toBeLessThan(0.005);
  expect(traffic.balancer.report(traffic.nowMs).every(({ isUsed }) => isUsed)).toBe(true);
});

test('by default an instance that hangs gets few requests even before the first timeout', () => {
  const traffic = new Traffic();
  traffic.update(...FOUR);
  traffic.run({ perSecond: 500, seconds: 5, serve: () => ({ durationMs: 20 }) });
  const hanging = { perSecond: 500, seconds: 14, serve: serveSlowly('a', 15_000) };
  expect(traffic.run(hanging)['a']).toBeLessThan(0.01);
});

test("by default a slow upload does not reduce an instance's share of other requests", () => {
  const traffic = new Traffic();
  traffic.update(...FOUR);
  traffic.run({ perSecond: 500, seconds: 5, serve: () => ({ durationMs: 20 }) });
  const upload = choose(traffic.balancer, traffic.nowMs);
  upload.bodyBegins(traffic.nowMs);
  const { id } = upload.instance;
  const load = { perSecond: 500, seconds: 30, serve: () => ({ durationMs: 20 }) };
  expect(traffic.run(load)[id]).toBeGreaterThan(0.15);
  upload.bodyEnded(traffic.nowMs);
  upload.recordResult(200, traffic.nowMs + 20);
  upload.ended(traffic.nowMs + 20);
  expect(traffic.run(load)[id]).toBeGreaterThan(0.2);
});

test('a few errors at every instance do not change the shares', () => {
  const traffic = new Traffic();
  traffic.update(...FOUR);
  let requests = 0;
  const serve = (): { durationMs: number; result: number } => ({
    durationMs: 20,
    result: ++requests % 97 === 0 ? 500 : 200,
  });
  const shares = Object.values(traffic.run({ perSecond: 500, seconds: 60, serve }));
  expect(Math.min(...shares)).toBeGreaterThan(0.22);
  expect(Math.max(...shares)).toBeLessThan(0.28);
});

test.each(['', '0x10', '-1', 'heavy', '1e3', '1,5', ' 2'])('a weight of "%s" counts as 1', (weight) => {
  const balancer = createBalancer({ policy: 'round-robin' });
  balancer.update([instance('a', { meta: { weight } }), instance('b')], 0);
  expect(Array.from({ length: 4 }, () => choose(balancer).instance.id)).toEqual(['a', 'b', 'a', 'b']);
});

test.each(POLICIES)('%s gives an instance of weight 0 no requests', (policy) => {
  const traffic = new Traffic({ policy });
  traffic.update(weighted('a', 0), weighted('b', 0.5));
  expect(traffic.run({ ...BUSY, seconds: 1 })).toEqual({ b: 1 });
  expect(traffic.balancer.report(traffic.nowMs)[0]?.note).toBe('its weight is 0');
});
