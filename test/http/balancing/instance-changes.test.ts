import { expect, test } from 'vitest';
import type {
  RegistryQueryResult,
  ServiceInstance,
} from '../../../src/core/machine/features/registry/registry-types.ts';
import { registry } from '../../../src/core/machine/features/registry/registry.ts';
import { Balancer } from '../../../src/http/balancing/balancer.ts';
import type { Instance } from '../../../src/http/balancing/instance.ts';
import { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { Store } from '../../core/machine/store.ts';
import { choose, createBalancer, instance, Traffic } from './traffic.ts';

const THREE = ['a', 'b', 'c'].map((id) => instance(id));
const STEADY = { perSecond: 500, seconds: 2, serve: () => ({ durationMs: 50 }) };

test('slow start: the share of a new instance grows linearly for 10 s', () => {
  const traffic = new Traffic({ policy: 'round-robin' });
  traffic.update(...THREE);
  traffic.run({ ...STEADY, seconds: 20 });
  traffic.update(...THREE, instance('new'));
  expect(traffic.balancer.report(traffic.nowMs)[3]?.note).toBe('new: slow start, at 10 % of its weight');
  const shares = Array.from({ length: 6 }, () => traffic.run(STEADY)['new'] ?? 0);
  // While it has the fraction p of its weight, its share is p / (3 + p).
  for (const [at, part] of [0.19, 0.37, 0.55, 0.73, 0.91, 1].entries()) {
    expect(Math.abs((shares[at] ?? 0) - part / (3 + part))).toBeLessThan(0.01);
  }
  expect(traffic.balancer.report(traffic.nowMs)[3]?.note).toBeUndefined();
});

test('the default policy also raises the share of a new instance slowly', () => {
  const traffic = new Traffic();
  traffic.update(...THREE);
  traffic.run({ ...STEADY, seconds: 20 });
  traffic.update(...THREE, instance('new'));
  const shares = Array.from({ length: 6 }, () => traffic.run(STEADY)['new'] ?? 0);
  expect(shares[0]).toBeLessThan(0.1);
  expect(shares.toSorted((one, other) => one - other)).toEqual(shares);
  expect(shares[5]).toBeGreaterThan(0.23);
});

test('if all instances are new, each gets its full share immediately', () => {
  const traffic = new Traffic();
  traffic.update(instance('a'));
  traffic.run({ ...STEADY, seconds: 9 });
  traffic.update(instance('a'), instance('b'));
  expect(traffic.run(STEADY)['b']).toBeGreaterThan(0.45);
  traffic.run(STEADY);
  expect(traffic.run(STEADY)['b']).toBeGreaterThan(0.45);
});

test.each(['draining', 'critical'] as const)('a %s instance gets no new request', (status) => {
  const balancer = createBalancer();
  balancer.update(THREE, 0);
  const before = choose(balancer, 0, { stickTo: 'a' });
  balancer.update([instance('a', { status, modRevision: 2 }), ...THREE.slice(1)], 1);
  for (let count = 0; count < 100; count++) expect(choose(balancer, 1).instance.id).not.toBe('a');
  expect(balancer.report(1)[0]).toMatchObject({ isUsed: false, inFlight: 1 });
  before.recordResult(200, 2);
  before.ended(2);
  expect(balancer.report(2)[0]).toMatchObject({ isUsed: false, inFlight: 0 });
});

test('a request can still complete after its instance was removed', () => {
  const balancer = createBalancer();
  balancer.update(THREE, 0);
  const choice = choose(balancer, 0);
  balancer.update([], 1);
  balancer.update([], 2);
  choice.recordResult('broken', 3);
  choice.ended(3);
  choice.ended(4);
  expect(balancer.inFlight).toBe(0);
});

test('a sticky session keeps its instance until that instance is unhealthy, draining or gone', () => {
  const balancer = createBalancer();
  const served = (isStrict = false): string => choose(balancer, 0, { stickTo: 'a', isStrict }).instance.id;
  balancer.update(THREE, 0);
  for (let count = 0; count < 20; count++) expect(served()).toBe('a');
  balancer.update([instance('a', { status: 'draining', modRevision: 2 }), ...THREE.slice(1)], 0);
  expect(served()).not.toBe('a');
  expect(served(true)).toBe('a');
  // A draining instance reports in its health check that it is not ready.
  const leaving = instance('a', { status: 'draining', modRevision: 2, illness: 'status 500' });
  balancer.update([leaving, ...THREE.slice(1)], 0);
  expect(served(true)).toBe('a');
  balancer.update([instance('a', { status: 'critical', modRevision: 3 }), ...THREE.slice(1)], 0);
  expect(served(true)).not.toBe('a');
  balancer.update(THREE.slice(1), 0);
  expect(served(true)).not.toBe('a');
});

test('a sticky session moves to another instance when the circuit breaker ejects its instance', () => {
  const balancer = createBalancer();
  balancer.update(THREE, 0);
  for (let count = 0; count < 5; count++) {
    const choice = choose(balancer, 0, { stickTo: 'a' });
    expect(choice.instance.id).toBe('a');
    choice.recordResult('unreachable', 0);
    choice.ended(0);
  }
  expect(choose(balancer, 0, { stickTo: 'a', isStrict: true }).instance.id).not.toBe('a');
});

/** Returns an instance with the same host and port as other instances. */
function registered(id: string, registerRevision: number, status: Instance['status'] = 'passing'): Instance {
  return instance(id, { address: 'a.local', registerRevision, modRevision: registerRevision, status });
}

test('a process that was killed and restarted counts once', () => {
  const traffic = new Traffic();
  traffic.update(registered('now', 3), registered('killed', 1), instance('b', { registerRevision: 2 }));
  const { now = 0, killed, b = 0 } = traffic.run(STEADY);
  expect(killed).toBeUndefined();
  expect(Math.abs(now - b)).toBeLessThan(0.1);
  expect(traffic.balancer.report(traffic.nowMs)[1]).toMatchObject({
    isUsed: false,
    note: 'replaced: another instance has started at its address',
  });
  // The host is now gone. A request that did not reach it is retried on the other host.
  for (let count = 0; count < 4; count++) {
    const first = choose(traffic.balancer, traffic.nowMs, { stickTo: 'now' });
    first.recordResult('unreachable', traffic.nowMs);
    const next = traffic.balancer.retry(first, { method: 'POST' }, traffic.nowMs);
    expect(next).toMatchObject({ kind: 'chosen', instance: { id: 'b' } });
    if (next.kind === 'chosen') next.ended(traffic.nowMs);
  }
});

test('processes that share a port are used as long as one of them is left', () => {
  const balancer = createBalancer();
  balancer.update([registered('first', 1), registered('second', 2)], 0);
  expect(choose(balancer).instance.id).toBe('second');
  balancer.update([registered('first', 1), registered('second', 2, 'critical')], 0);
  expect(choose(balancer).instance.id).toBe('first');
});

test("a draining worker does not take its service's last passing instance out of rotation", () => {
  const balancer = createBalancer();
  const workers = [registered('first', 1), registered('second', 2), registered('third', 3, 'draining')];
  const usedBeside = (...others: readonly Instance[]): readonly string[] => {
    balancer.update([...workers, ...others], 0);
    return balancer.report(0).flatMap((each) => (each.isUsed ? [each.instance.id] : []));
  };
  expect(usedBeside()).toEqual(['second']);
  expect(usedBeside(instance('idle', { meta: { weight: '0' } }))).toEqual(['second']);
  // The older registrations may also be those of killed predecessors of the draining process.
  expect(usedBeside(instance('elsewhere'))).toEqual(['elsewhere']);
});

test('an address that is configured twice gets twice its share', () => {
  const balancer = createBalancer({ policy: 'round-robin' });
  balancer.update([instance('1', { address: 'a.local' }), instance('2', { address: 'a.local' })], 0);
  expect([choose(balancer), choose(balancer)].map(({ instance: { id } }) => id)).toEqual(['1', '2']);
});

test('the balancer accepts instances in the form that the registry returns', () => {
  const store = new Store([registry]);
  const name = { service: 'users', address: '10.0.0.1', meta: { weight: '2' } };
  store.run('registry', { kind: 'register', id: 'a', port: 1, ...name });
  store.run('registry', { kind: 'register', id: 'b', port: 2, ...name });
  const result = store.ask<RegistryQueryResult>('registry', { kind: 'lookup', service: 'users' });
  const instances = result.kind === 'lookup' ? result.instances : [];
  const balancer = new Balancer<ServiceInstance>({ random: new SeededRandom(1), policy: 'round-robin' });
  balancer.update(instances, 0);
  const chosen = [balancer.choose({}, 0), balancer.choose({}, 0)];
  expect(chosen.map((choice) => choice.kind === 'chosen' && choice.instance)).toEqual(instances);
});
