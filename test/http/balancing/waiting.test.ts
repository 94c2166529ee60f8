import { expect, test } from 'vitest';
import type { Balancer } from '../../../src/http/balancing/balancer.ts';
import type { Choice } from '../../../src/http/balancing/choice.ts';
import type { Instance } from '../../../src/http/balancing/instance.ts';
import { choose, createBalancer, instance } from './traffic.ts';

const REFUSED = { kind: 'refused', retryAfterMs: 1_000 };

/** Sends requests that get queued. Returns the numbers of those that were served later, in order. */
function wait(
  balancer: Balancer<Instance>,
  count: number,
): { served: number[]; choices: Choice<Instance>[] } {
  const served: number[] = [];
  const choices: Choice<Instance>[] = [];
  for (let number = 0; number < count; number++) {
    const onChosen = (choice: Choice<Instance>): void => {
      served.push(number);
      choices.push(choice);
    };
    expect(balancer.choose({ onChosen }, 0)).toMatchObject({ kind: 'waiting' });
  }
  return { served, choices };
}

test('a request waits at most one second for an instance', () => {
  const balancer = createBalancer();
  expect(balancer.choose({}, 5)).toEqual({ ...REFUSED, reason: 'no-instance' });
  const waiting = balancer.choose({ onChosen: () => expect.fail('it gave up') }, 5);
  if (waiting.kind !== 'waiting') throw new Error(waiting.kind);
  expect(waiting.untilMs).toBe(1_005);
  const { served } = wait(balancer, 3);
  expect(waiting.giveUp()).toEqual({ ...REFUSED, reason: 'no-instance' });
  expect(waiting.giveUp()).toBeUndefined();
  balancer.update([instance('a', { status: 'critical' })], 10);
  expect(served).toEqual([]);
  balancer.update([instance('a')], 20);
  expect(served).toEqual([0, 1, 2]);
  expect(balancer.inFlight).toBe(3);
});

test('at most 1,024 requests are in flight and 256 are queued, and further ones are rejected', () => {
  const balancer = createBalancer();
  balancer.update([instance('a'), instance('b')], 0);
  const running = Array.from({ length: 1_024 }, () => choose(balancer));
  expect(balancer.choose({}, 0)).toEqual({ ...REFUSED, reason: 'too-busy' });
  const { served, choices } = wait(balancer, 256);
  expect(balancer.choose({ onChosen: () => undefined }, 0)).toEqual({ ...REFUSED, reason: 'too-busy' });
  for (const choice of running.slice(0, 3)) choice.ended(1);
  expect(served).toEqual([0, 1, 2]);
  expect(balancer.inFlight).toBe(1_024);
  for (const choice of running) choice.ended(2);
  for (const choice of choices) choice.ended(3);
  expect(served).toHaveLength(256);
  expect(balancer.inFlight).toBe(0);
});

test('a request blocked on its client frees its concurrency slot, and can resume at any time', () => {
  const balancer = createBalancer({ limits: { requestsInFlightMax: 1 } });
  balancer.update([instance('a')], 0);
  const slow = choose(balancer);
  const { served, choices } = wait(balancer, 2);
  slow.clientAwaited(1);
  slow.clientAwaited(1);
  expect(served).toEqual([0]);
  slow.clientResumed();
  expect(balancer.inFlight).toBe(2);
  choices[0]?.ended(3);
  expect(served).toEqual([0]);
  slow.clientAwaited(4);
  expect(served).toEqual([0, 1]);
  slow.ended(5);
  slow.clientAwaited(6);
  expect(balancer.inFlight).toBe(1);
  expect(balancer.report(6)).toMatchObject([{ inFlight: 1 }]);
});

test('a retry does not queue again behind waiting requests', () => {
  const balancer = createBalancer({ limits: { requestsInFlightMax: 2 } });
  balancer.update([instance('a'), instance('b')], 0);
  const [failed] = [choose(balancer), choose(balancer)];
  const { served } = wait(balancer, 1);
  failed.recordResult('unreachable', 1);
  const again = balancer.retry(failed, { method: 'POST' }, 1);
  expect([again.kind, served, balancer.inFlight]).toEqual(['chosen', [], 2]);
  if (again.kind === 'chosen') again.ended(2);
  expect([served, balancer.inFlight]).toEqual([[0], 2]);
});
