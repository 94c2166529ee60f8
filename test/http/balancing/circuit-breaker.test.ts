import { expect, test } from 'vitest';
import type { Balancer } from '../../../src/http/balancing/balancer.ts';
import type { Instance } from '../../../src/http/balancing/instance.ts';
import type { PolicyName } from '../../../src/http/balancing/policy.ts';
import type { Result } from '../../../src/http/balancing/result.ts';
import { choose, createBalancer, instance } from './traffic.ts';

const FOUR = ['a', 'b', 'c', 'd'].map((id) => instance(id));

function respond(
  balancer: Balancer<Instance>,
  id: string,
  nowMs: number,
  ...results: readonly Result[]
): void {
  for (const result of results) {
    const choice = choose(balancer, nowMs, { stickTo: id });
    expect(choice.instance.id).toBe(id);
    choice.recordResult(result, nowMs);
    choice.ended(nowMs);
  }
}

function used(balancer: Balancer<Instance>, nowMs: number): string {
  const reports = balancer.report(nowMs).filter(({ isUsed }) => isUsed);
  return reports.map(({ instance }) => instance.id).join('');
}

const FIVE: readonly Result[] = [502, 503, 504, 'unreachable', 'timed-out'];

test('the circuit breaker ejects an instance after five consecutive failures, and not after four', () => {
  const balancer = createBalancer();
  balancer.update(FOUR, 0);
  respond(balancer, 'a', 0, ...FIVE.slice(1), 200, ...FIVE.slice(1));
  expect(used(balancer, 0)).toBe('abcd');
  respond(balancer, 'a', 0, 'broken');
  expect(used(balancer, 0)).toBe('bcd');
  expect(balancer.report(2_500)[0]?.note).toBe(
    'ejected for another 28 s: the connection broke (5 failures in a row)',
  );
});

test.each<PolicyName>(['adaptive', 'least-requests', 'round-robin', 'random'])(
  '%s never chooses an ejected instance',
  (policy) => {
    const balancer = createBalancer({ policy });
    balancer.update(FOUR, 0);
    respond(balancer, 'a', 0, ...FIVE);
    const chosen = Array.from({ length: 300 }, (_, at) => choose(balancer, at * 100).instance.id);
    expect(new Set(chosen)).toEqual(new Set(['b', 'c', 'd']));
  },
);

test('errors that the request itself may have caused eject no instance', () => {
  const balancer = createBalancer();
  balancer.update(FOUR, 0);
  respond(balancer, 'a', 0, ...Array<Result>(20).fill(500), ...Array<Result>(20).fill('not-sent'));
  for (let count = 0; count < 20; count++) choose(balancer, 0, { stickTo: 'a' }).ended(0);
  expect(used(balancer, 0)).toBe('abcd');
});

test('an instance is not ejected for requests that had little time left', () => {
  const balancer = createBalancer();
  balancer.update(FOUR, 0);
  const timeOut = (hadMs: number): void => {
    for (let count = 0; count < 5; count++) {
      const choice = choose(balancer, 0, { stickTo: 'a' });
      choice.timedOut(15_000, hadMs);
      choice.ended(hadMs);
    }
  };
  timeOut(7_000);
  expect(used(balancer, 7_000)).toBe('abcd');
  timeOut(8_000);
  expect(used(balancer, 8_000)).toBe('bcd');
});

test('each repeated ejection lasts 30 s longer, up to 5 minutes', () => {
  const balancer = createBalancer();
  balancer.update(FOUR, 0);
  const lengths: number[] = [];
  let nowMs = 0;
  for (let times = 0; times < 12; times++) {
    respond(balancer, 'a', nowMs, ...FIVE);
    const beganMs = nowMs;
    while (used(balancer, nowMs) === 'bcd') nowMs += 1_000;
    lengths.push((nowMs - beganMs) / 1_000);
  }
  expect(lengths).toEqual([30, 60, 90, 120, 150, 180, 210, 240, 270, 300, 300, 300]);
  nowMs += 300_000;
  respond(balancer, 'a', nowMs, ...FIVE);
  expect(used(balancer, nowMs + 29_999)).toBe('bcd');
  expect(used(balancer, nowMs + 30_000)).toBe('abcd');
});

test.each([
  [1, 'a'],
  [2, 'a'],
  [3, 'ab'],
  [4, 'ab'],
])('when all %d instances fail, %s are still used', (count, left) => {
  const balancer = createBalancer();
  const instances = FOUR.slice(0, count);
  balancer.update(instances, 0);
  for (const { id } of instances) respond(balancer, id, 0, ...FIVE);
  expect(used(balancer, 0)).toBe(left);
});

test('every request succeeds while two instances are restarted one after the other', () => {
  const balancer = createBalancer();
  balancer.update(FOUR.slice(0, 2), 0);
  /** Returns the instance that responds, or undefined if the request fails. */
  const ask = (down: string, nowMs: number): string | undefined => {
    let choice = choose(balancer, nowMs);
    while (choice.instance.id === down) {
      choice.recordResult('unreachable', nowMs);
      const next = balancer.retry(
        choice,
        { method: 'POST', hasIdempotencyKey: false, isBodyGone: false },
        nowMs,
      );
      if (next.kind === 'refused') return undefined;
      choice = next;
    }
    choice.recordResult(200, nowMs);
    choice.ended(nowMs);
    return choice.instance.id;
  };
  for (let at = 0; at < 100; at++) expect(ask('a', at * 10)).toBe('b');
  expect(used(balancer, 1_000)).toBe('b');
  for (let at = 0; at < 100; at++) expect(ask('b', 1_000 + at * 10)).toBe('a');
  expect(used(balancer, 2_000)).toBe('a');
});

test('an outage of all instances excludes none of them for longer than its first ejection', () => {
  const balancer = createBalancer();
  balancer.update(FOUR.slice(0, 2), 0);
  for (let times = 0; times < 50; times++)
    respond(balancer, used(balancer, times).slice(0, 1), times, ...FIVE);
  expect(used(balancer, 30_040)).toHaveLength(1);
  expect(used(balancer, 30_050)).toBe('ab');
  expect(balancer.ejections).toBe(1);
});

test.each<[string, Partial<Instance>]>([
  ['registers again', { modRevision: 2 }],
  ['starts again at another port', { modRevision: 2, port: 81 }],
])('an ejected instance that %s is used immediately', (_, change) => {
  const balancer = createBalancer();
  balancer.update(FOUR, 0);
  respond(balancer, 'a', 0, ...FIVE);
  balancer.update(FOUR, 10);
  expect(used(balancer, 10)).toBe('bcd');
  balancer.update([instance('a', change), ...FOUR.slice(1)], 20);
  expect(used(balancer, 20)).toBe('abcd');
});

test('an ejected instance that passes its health checks again is used immediately', () => {
  const balancer = createBalancer();
  balancer.update(FOUR, 0);
  respond(balancer, 'a', 0, ...FIVE);
  balancer.update([instance('a', { illness: 'status 500' }), ...FOUR.slice(1)], 10);
  expect(used(balancer, 10)).toBe('bcd');
  balancer.update(FOUR, 20);
  expect(used(balancer, 20)).toBe('abcd');
});

test('unhealthy instances are used if too few others are left', () => {
  const balancer = createBalancer();
  const ill = FOUR.map(({ id }) => instance(id, { illness: 'status 500' }));
  balancer.update([...ill.slice(0, 2), ...FOUR.slice(2)], 0);
  expect(used(balancer, 0)).toBe('cd');
  expect(balancer.report(0)[0]?.note).toBe('unhealthy: it fails its health checks (status 500)');
  balancer.update(ill, 0);
  expect(used(balancer, 0)).toBe('abcd');
});

test('if fewer than half of the passing instances are usable, all passing instances are used', () => {
  const balancer = createBalancer();
  balancer.update(FOUR, 0);
  respond(balancer, 'a', 0, ...FIVE);
  respond(balancer, 'b', 0, ...FIVE);
  expect(used(balancer, 0)).toBe('cd');
  balancer.update([...FOUR.slice(0, 3), instance('d', { status: 'critical', modRevision: 2 })], 1);
  expect(used(balancer, 1)).toBe('abc');
  expect(balancer.report(1).map(({ note }) => note?.replace(/.*; /, ''))).toEqual([
    'used anyway, because too few other instances are left',
    'used anyway, because too few other instances are left',
    undefined,
    'critical: its heartbeats stopped, or it reports that it is not ready',
  ]);
});
