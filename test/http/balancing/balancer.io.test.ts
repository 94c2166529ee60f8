import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Balancer } from '../../../src/http/balancing/balancer.ts';
import type { Choice } from '../../../src/http/balancing/choice.ts';
import type { Instance } from '../../../src/http/balancing/instance.ts';
import type { PolicyName } from '../../../src/http/balancing/policy.ts';
import type { Result } from '../../../src/http/balancing/result.ts';
import { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { instance } from './traffic.ts';

const status = fc.constantFrom<Instance['status'][]>('passing', 'passing', 'draining', 'critical');
const instances = fc.uniqueArray(
  fc.record({
    id: fc.constantFrom('a', 'b', 'c', 'd', 'e'),
    status,
    modRevision: fc.nat(3),
    weight: fc.nat(3),
  }),
  { selector: ({ id }) => id },
);
const result = fc.constantFrom<Result[]>(
  200,
  404,
  500,
  503,
  'unreachable',
  'not-sent',
  'broken',
  'timed-out',
);
const step = fc.oneof(
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('update' as const), instances }) },
  { weight: 20, arbitrary: fc.record({ kind: fc.constant('choose' as const), mayWait: fc.boolean() }) },
  { weight: 20, arbitrary: fc.record({ kind: fc.constant('answer' as const), at: fc.nat(), result }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('pass' as const), ms: fc.nat(40_000) }) },
);
const scenario = fc.record({
  seed: fc.nat(),
  policy: fc.constantFrom<PolicyName[]>('adaptive', 'least-requests', 'round-robin', 'random'),
  steps: fc.array(step, { minLength: 100, maxLength: 300 }),
});
type Scenario = typeof scenario extends fc.Arbitrary<infer T> ? T : never;

/**
 * Fails unless the instance may be used: it is passing, and may have an open circuit breaker only if too few others are
 * left or the request has tried them all.
 */
function checkUsable(
  balancer: Balancer<Instance>,
  { instance: { id }, tried }: Choice<Instance>,
  nowMs: number,
): void {
  const passing = balancer
    .report(nowMs)
    .filter(({ instance: { status, meta } }) => status === 'passing' && meta['weight'] !== '0');
  const usable = passing.filter(({ note }) => note?.startsWith('ejected') !== true);
  const former = tried.slice(0, -1).map((member) => member.instance.id);
  const isLeft = usable.some(({ instance: each }) => !former.includes(each.id));
  const allowed = usable.length < passing.length / 2 || !isLeft ? passing : usable;
  expect(allowed.map(({ instance }) => instance.id)).toContain(id);
}

/** Runs the steps, and checks each choice. Returns the ids of the chosen instances. */
function runScenario({ seed, policy, steps }: Scenario): string {
  const limits = { requestsInFlightMax: 10, requestsWaitingMax: 3 };
  const balancer = new Balancer({ random: new SeededRandom(seed), policy, limits });
  const running: Choice<Instance>[] = [];
  const ids: string[] = [];
  let nowMs = 0;
  balancer.update(
    ['a', 'b', 'c', 'd', 'e'].map((id) => instance(id)),
    nowMs,
  );
  const onChosen = (choice: Choice<Instance>): void => {
    running.push(choice);
    ids.push(choice.instance.id);
    checkUsable(balancer, choice, nowMs);
  };
  for (const each of steps) {
    if (each.kind === 'pass') nowMs += each.ms;
    if (each.kind === 'update') {
      const registered = each.instances.map(({ weight, ...more }) =>
        instance(more.id, { ...more, meta: { weight: String(weight) } }),
      );
      balancer.update(registered, nowMs);
    }
    if (each.kind === 'choose') {
      const decision = balancer.choose(each.mayWait ? { onChosen } : {}, nowMs);
      if (decision.kind === 'chosen') onChosen(decision);
    }
    if (each.kind === 'answer' && running.length > 0) {
      const [choice] = running.splice(each.at % running.length, 1);
      // Two instances always fail, so that their circuit breakers open.
      choice?.recordResult(/[ab]/.test(choice.instance.id) ? 503 : each.result, nowMs);
      const again = choice && balancer.retry(choice, { method: 'GET' }, nowMs);
      if (again?.kind === 'chosen') onChosen(again);
      choice?.ended(nowMs);
    }
    expect(balancer.inFlight).toBe(running.length);
    expect(balancer.inFlight).toBeLessThanOrEqual(limits.requestsInFlightMax);
  }
  while (running.length > 0) running.pop()?.ended(nowMs);
  expect(balancer.inFlight).toBe(0);
  expect(balancer.report(nowMs).every(({ inFlight }) => inFlight === 0)).toBe(true);
  return ids.join('');
}

test('only usable instances are chosen, and a seed determines all choices', async () => {
  await fc.assert(
    fc.property(scenario, (steps) => {
      const chosen = runScenario(steps);
      expect(runScenario(steps)).toBe(chosen);
    }),
  );
});
