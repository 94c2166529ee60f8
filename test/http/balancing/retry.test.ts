import { expect, test } from 'vitest';
import type { PolicyName } from '../../../src/http/balancing/policy.ts';
import type { Result } from '../../../src/http/balancing/result.ts';
import type { RetryInfo } from '../../../src/http/balancing/retry-rule.ts';
import { choose, createBalancer, instance, weighted } from './traffic.ts';

const GET: RetryInfo = { method: 'GET' };
const POST: RetryInfo = { method: 'POST' };
const KEYED: RetryInfo = { method: 'POST', hasIdempotencyKey: true };
const TWO = [instance('a'), instance('b')];

test.each<[string, RetryInfo, Result, string]>([
  ['GET', GET, 503, 'after a pause'],
  ['GET', GET, 'broken', 'after a pause'],
  ['GET', GET, 'unreachable', 'at once'],
  ['GET', GET, 'timed-out', 'not-repeatable'],
  ['GET', GET, 500, 'not-repeatable'],
  ['GET', GET, 404, 'not-repeatable'],
  ['POST', POST, 503, 'not-repeatable'],
  ['POST', POST, 'broken', 'not-repeatable'],
  ['POST', POST, 'unreachable', 'at once'],
  ['POST', POST, 'not-sent', 'at once'],
  ['POST with a key', KEYED, 502, 'after a pause'],
  ['PATCH', { method: 'PATCH' }, 504, 'not-repeatable'],
  ['PUT', { method: 'PUT' }, 504, 'after a pause'],
  ['PUT whose body is gone', { method: 'PUT', isBodyGone: true }, 504, 'not-repeatable'],
])('retry decision for %s: %j after %s is: %s', (_, request, result, expected) => {
  const balancer = createBalancer();
  balancer.update(TWO, 0);
  const failed = choose(balancer, 0);
  failed.recordResult(result, 10);
  const decision = balancer.retry(failed, request, 10);
  if (decision.kind === 'refused') {
    expect(decision.reason).toBe(expected);
  } else {
    expect(decision.pauseMs === 0 ? 'at once' : 'after a pause').toBe(expected);
    expect(decision.instance.id).not.toBe(failed.instance.id);
    decision.ended(10);
  }
  failed.ended(10);
  expect(balancer.inFlight).toBe(0);
});

test.each<PolicyName>(['adaptive', 'least-requests', 'round-robin', 'random'])(
  '%s retries after a backoff of 25 to 250 ms, and never on the same instance',
  (policy) => {
    const balancer = createBalancer({ policy });
    balancer.update([weighted('a', 100), weighted('b', 1), weighted('c', 0.01)], 0);
    const pauses = Array.from({ length: 500 }, (_, at) => {
      const nowMs = at * 100;
      const failed = choose(balancer, nowMs);
      failed.recordResult(at % 2 === 0 ? 200 : 503, nowMs);
      const decision = balancer.retry(failed, GET, nowMs);
      failed.ended(nowMs);
      if (decision.kind === 'refused') return [];
      expect(decision.instance.id).not.toBe(failed.instance.id);
      decision.recordResult(200, nowMs + decision.pauseMs);
      decision.ended(nowMs + decision.pauseMs);
      return [decision.pauseMs];
    }).flat();
    expect(pauses).toHaveLength(250);
    expect(Math.min(...pauses)).toBeGreaterThanOrEqual(25);
    expect(Math.min(...pauses)).toBeLessThan(35);
    expect(Math.max(...pauses)).toBeGreaterThan(240);
    expect(Math.max(...pauses)).toBeLessThanOrEqual(250);
  },
);

test('a request is retried at most once', () => {
  const balancer = createBalancer();
  balancer.update(TWO, 0);
  const first = choose(balancer, 0);
  first.recordResult(503, 0);
  const second = balancer.retry(first, GET, 0);
  if (second.kind === 'refused') throw new Error(second.reason);
  second.recordResult(503, 100);
  expect(balancer.retry(second, GET, 100)).toMatchObject({ reason: 'retried-before' });
});

test('a request that no instance has received tries each of them once', () => {
  const balancer = createBalancer();
  const ids = ['a', 'b', 'c', 'd', 'e'];
  balancer.update(
    ids.map((id) => instance(id)),
    0,
  );
  let choice = choose(balancer);
  const tried = [choice.instance.id];
  for (;;) {
    choice.recordResult('unreachable', 0);
    const next = balancer.retry(choice, POST, 0);
    if (next.kind === 'refused') break;
    tried.push(next.instance.id);
    choice = next;
  }
  expect(tried.toSorted()).toEqual(ids);
});

test('a GET is retried once, however many instances were unreachable before', () => {
  const balancer = createBalancer();
  balancer.update(
    ['a', 'b', 'c', 'd', 'e'].map((id) => instance(id)),
    0,
  );
  let choice = choose(balancer);
  for (const result of ['unreachable', 'broken', 'unreachable'] as const) {
    choice.recordResult(result, 0);
    const next = balancer.retry(choice, GET, 0);
    if (next.kind === 'refused') throw new Error(next.reason);
    choice = next;
  }
  choice.recordResult('broken', 0);
  expect(balancer.retry(choice, GET, 0)).toMatchObject({ reason: 'retried-before' });
});

test('a request is retried only if enough time is left', () => {
  const balancer = createBalancer();
  balancer.update(TWO, 0);
  const failed = choose(balancer, 0);
  failed.recordResult(503, 0);
  expect(balancer.retry(failed, { ...GET, leftMs: 25 }, 0)).toMatchObject({ reason: 'no-time-left' });
  expect(balancer.retry(failed, { ...GET, leftMs: 251 }, 0)).toMatchObject({ kind: 'chosen' });
});

test('a request is retried on a sole instance only if an idle connection had closed', () => {
  const balancer = createBalancer();
  balancer.update(TWO.slice(0, 1), 0);
  const [refused, closed] = [choose(balancer, 0), choose(balancer, 0)];
  refused.recordResult('unreachable', 0);
  closed.recordResult('not-sent', 0);
  expect(balancer.retry(refused, GET, 0)).toMatchObject({ reason: 'no-other-instance' });
  expect(balancer.retry(closed, POST, 0)).toMatchObject({ kind: 'chosen', pauseMs: 0 });
});

test.each([
  [2, 2],
  [100, 100],
  [200, 140],
  [1_000, 300],
])('when %d requests fail at the same time, the retry budget allows %d retries', (inFlight, expected) => {
  const balancer = createBalancer();
  balancer.update(TWO, 0);
  const choices = Array.from({ length: inFlight }, () => choose(balancer, 0));
  for (const choice of choices) choice.recordResult('not-sent', 0);
  const decisions = choices.map((choice) => balancer.retry(choice, GET, 0));
  expect(decisions.filter(({ kind }) => kind === 'chosen')).toHaveLength(expected);
  expect(balancer.inFlight).toBe(inFlight);
});

test('the retry budget is a fifth of the requests plus ten per second', () => {
  const balancer = createBalancer();
  balancer.update(TWO, 0);
  let retries = 0;
  for (let nowMs = 0; nowMs < 200_000; nowMs++) {
    const failed = choose(balancer, nowMs);
    // This result opens no circuit breaker.
    failed.recordResult('not-sent', nowMs);
    const decision = balancer.retry(failed, GET, nowMs);
    failed.ended(nowMs);
    if (decision.kind === 'refused') continue;
    decision.ended(nowMs);
    if (nowMs >= 100_000) retries++;
  }
  expect(retries / 100).toBeCloseTo(210, -1);
});
