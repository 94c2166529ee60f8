import { expect, test } from 'vitest';
import { countsTowardsQuota } from '../../../src/core/machine/root/built-in-requests.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { builtInMachines } from '../../../src/node/built-in-machines.ts';
import { RequestQuotas } from '../../../src/node/clients/request-quotas.ts';
import { QuotaRefusals } from '../../../src/node/metrics/quota-refusals.ts';
import { clientOf } from '../../client/fixture.ts';
import { Store } from '../../core/machine/store.ts';
import { until } from '../../support/until.ts';
import { GuardedCluster, headersOf } from '../guarded-cluster.ts';
import { InProcessCluster, TestSession } from '../in-process-cluster.ts';

const GET = { machine: 'kv', body: { kind: 'get', key: 'a' } };

/**
 * Sets up quotas for a store in which `ann` and `bob` have the role `clerk`, and `eve` has the role `boss`, which
 * includes `clerk`.
 */
function setUp(): {
  readonly store: Store;
  readonly taken: (user: string, nowMs: number, times?: number) => number;
} {
  const store = new Store(builtInMachines()).upgrade();
  const auth = (body: object): unknown => store.run('kvorum-auth', body);
  auth({ kind: 'put-role', name: 'clerk', rights: [] });
  auth({ kind: 'put-role', name: 'boss', rights: [], roles: ['clerk'] });
  for (const name of ['ann', 'bob']) auth({ kind: 'put-user', name, roles: ['clerk'] });
  auth({ kind: 'put-user', name: 'eve', roles: ['boss'] });
  const quotas = new RequestQuotas(() => store.tree, new QuotaRefusals());
  const taken = (user: string, nowMs: number, times = 100): number =>
    Array.from({ length: times }, () => quotas.take(user, GET, nowMs)).filter((early) => early === undefined)
      .length;
  return { store, taken };
}

const limit = (store: Store, of: 'user' | 'role', name: string, perSecond: number): unknown =>
  store.run('kvorum-quota', { kind: 'limit-requests', of, name, perSecond });

test("a user can send one second's worth of requests in a burst, and then at the quota's rate", () => {
  const { store, taken } = setUp();
  expect(taken('ann', 0)).toBe(100);
  limit(store, 'user', 'ann', 10);
  expect(taken('ann', 0)).toBe(10);
  expect(taken('bob', 0)).toBe(100);
  expect(taken('ann', 99)).toBe(0);
  expect(taken('ann', 500)).toBe(5);
  expect(taken('ann', 60_000)).toBe(10);
  store.run('kvorum-auth', { kind: 'put-role', name: 'other', rights: [] });
  expect(taken('ann', 60_000)).toBe(0);
  limit(store, 'user', 'ann', 20);
  expect(taken('ann', 60_000)).toBe(20);
  store.run('kvorum-quota', { kind: 'free-requests', of: 'user', name: 'ann' });
  expect(taken('ann', 60_000)).toBe(100);
});

test('all users with a role share its quota, and rejected requests do not count', () => {
  const { store, taken } = setUp();
  limit(store, 'role', 'clerk', 20);
  limit(store, 'user', 'ann', 5);
  expect(taken('ann', 0)).toBe(5);
  expect(taken('eve', 0, 5)).toBe(5);
  expect(taken('bob', 0)).toBe(10);
  expect(taken('ann', 500)).toBe(2);
  expect(taken('*operator', 500)).toBe(100);
});

test('request quotas count only data requests', () => {
  const machines = builtInMachines().map(({ name }) => name);
  expect(
    machines.filter((machine) => countsTowardsQuota({ machine, body: { kind: 'list' } })).sort(),
  ).toEqual(['kv', 'kvorum-collection', 'kvorum-lease', 'kvorum-lock', 'kvorum-queue', 'registry', 'shop']);
  for (const [machine, kind] of [
    ['registry', 'heartbeat'],
    ['kvorum-lease', 'keep-alive'],
    ['kvorum-lock', 'release'],
    ['kvorum-queue', 'extend'],
  ] as const)
    expect(countsTowardsQuota({ machine, body: { kind } })).toBe(false);
});

test('an alarm names a user whose quota is nearly exhausted, or already rejects requests', () => {
  let nowMs = 0;
  const refusals = new QuotaRefusals(() => nowMs);
  const store = new Store(builtInMachines()).upgrade();
  limit(store, 'user', 'anonymous', 20);
  const quotas = new RequestQuotas(() => store.tree, refusals);
  const send = (times: number): void => {
    for (let sent = 0; sent < times; sent++) quotas.take('anonymous', GET, nowMs);
  };
  const messages = (): readonly string[] => refusals.alarms.map(({ message }) => message.replace(/:.*/, ''));
  send(18);
  expect(messages()).toEqual([]);
  send(1);
  expect(messages()).toEqual(['quotas will soon reject requests of the user anonymous']);
  send(2);
  expect(messages()).toEqual(['quotas are rejecting requests of the user anonymous']);
  nowMs = 60_001;
  expect(messages()).toEqual([]);
});

test('a follower rate-limits the reads that it serves, and names the user', async () => {
  await using cluster = await InProcessCluster.start(2);
  const leader = await cluster.leader();
  const follower = 3 - leader;
  const session = await TestSession.open(await cluster.client(leader));
  await session.run('kvorum-quota', { kind: 'limit-requests', of: 'user', name: 'anonymous', perSecond: 1 });
  const reader = await cluster.client(follower);
  const read = (): ReturnType<typeof reader.ask> =>
    reader.ask({ kind: 'query', machine: 'kv', consistency: 'stale', body: { kind: 'get', key: 'a' } });
  const refusal = await until('a refusal', async () => {
    const response = await read();
    return response.kind === 'error' ? response : undefined;
  });
  expect(refusal).toMatchObject({ code: 'TOO_BUSY', message: expect.stringContaining('the user anonymous') });
  expect(cluster.nodes.get(follower)?.status().alarms).toMatchObject([{ code: 'TOO_BUSY' }]);
  expect(cluster.nodes.get(leader)?.status().alarms).toEqual([]);
});

test('a caller that cannot wait for its quota learns which quota it is, and what to do', async () => {
  await using cluster = await InProcessCluster.start(1);
  const client = clientOf([cluster.address(1)]);
  await client.quotas.setRequests({ user: 'anonymous' }, 1);
  const refusal = await until('a refusal', async () => {
    const error = await client.kv.put('a', '', { timeoutMs: 200 }).catch((reason: unknown) => reason);
    return error instanceof StoreError && error.code === 'TOO_BUSY' ? error : undefined;
  });
  expect(refusal).toMatchObject({
    outcome: 'not-applied',
    message: expect.stringContaining('the quota of the user anonymous is 1 requests a second'),
    advice: 'Slow down, and retry later.',
  });
});

test('a rate-limited user keeps their session, leases, locks and registrations', async () => {
  await using guarded = await GuardedCluster.start(1, {
    ann: [{ machine: '*', may: 'own', from: '' }],
  });
  const root = await guarded.session('root');
  await root.run('kvorum-quota', { kind: 'limit-requests', of: 'user', name: 'ann', perSecond: 2 });
  const headers = headersOf('ann');
  const ann = await TestSession.open(await guarded.cluster.client(1, headers));
  const id = '12345678';
  await ann.run('kvorum-lease', { kind: 'grant', ttlMs: 60_000, id });
  const held = await ann.run<{ readonly token: number }>('kvorum-lock', {
    kind: 'acquire',
    name: 'a',
    lease: id,
    request: 1,
    holders: 1,
  });
  const early = await ann.put('a', 'b');
  expect(early).toMatchObject({
    code: 'TOO_BUSY',
    outcome: 'not-applied',
    message: 'the quota of the user ann is 2 requests a second at each node',
  });
  expect(early.kind === 'error' && early.retryAfterMs).toBeGreaterThan(0);
  for (let round = 0; round < 5; round++) {
    await ann.run('kvorum-lease', { kind: 'keep-alive', ids: [id] });
    await ann.run('registry', { kind: 'register', service: 's', id: '1', address: 'h', port: 1 });
    await ann.run('registry', { kind: 'heartbeat', service: 's', id: '1' });
    await ann.run('kvorum-quota', { kind: 'limit-keys', prefix: 'a', keysMax: 5 });
  }
  await ann.run('kvorum-lock', { kind: 'release', name: 'a', token: held.token });
  await root.put('a', 'b');
  const address = guarded.cluster.address(1);
  const asRoot = { headers: headersOf('root') };
  const metrics = await (await fetch(`http://${address}/metrics`, asRoot)).text();
  expect(metrics).toMatch(/^kvorum_quota_requests_refused_total\{of="user",name="ann"\} [1-9]/m);
  const status = await (await fetch(`http://${address}/status`, asRoot)).text();
  expect(status).toContain('quotas are rejecting requests of the user ann');
});

test('the calls of a rate-limited client wait, and then succeed', async () => {
  await using cluster = await InProcessCluster.start(1);
  const client = clientOf([cluster.address(1)]);
  await client.quotas.setRequests({ user: 'anonymous' }, 5);
  const startMs = performance.now();
  await Promise.all(Array.from({ length: 8 }, (_, at) => client.kv.put(`${at}`, '')));
  expect(performance.now() - startMs).toBeGreaterThan(500);
  const session = await TestSession.open(await cluster.client(1));
  const responses = await Promise.all(Array.from({ length: 9 }, () => session.put('a', '')));
  const early = responses.find(({ kind }) => kind === 'error');
  expect(early).toMatchObject({ code: 'TOO_BUSY', retryAfterMs: expect.any(Number) });
});
