import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { StoppedClock } from '../../support/stopped-clock.ts';
import { until } from '../../support/until.ts';
import { clientOf, LEADERLESS, setUp, take } from '../fixture.ts';
import type { ScriptedCluster } from '../scripted-cluster.ts';

/** Returns the number of lock commands of this kind that the nodes have received. */
function sent(cluster: ScriptedCluster, kind: string): number {
  return cluster.seen.filter(
    ({ frame }) =>
      frame.kind === 'command' &&
      frame.machine === 'kvorum-lock' &&
      (frame.body as { readonly kind: string }).kind === kind,
  ).length;
}

test('a mutex has one holder at a time, and waiting clients acquire it in order', async () => {
  const { cluster, client } = await setUp(1);
  const other = clientOf(cluster.endpoints);
  const first = await client.locks.mutex('m').lock();
  const order: string[] = [];
  const second = other.locks.mutex('m').lock();
  void second.then(() => order.push('second'));
  await until('the second request', () => sent(cluster, 'acquire') === 2);
  const third = client.locks.mutex('m').lock();
  void third.then(() => order.push('third'));
  await until('the third request', () => sent(cluster, 'acquire') === 3);
  expect(await client.locks.mutex('m').tryLock()).toBeUndefined();
  expect(await client.locks.list()).toMatchObject([
    { name: 'm', held: 1, waiting: 2, holders: [{ token: first.token, program: / \d+$/ }] },
  ]);
  await first.release();
  const next = await second;
  expect(next.token).toBeGreaterThan(first.token);
  await next.release();
  await (await third).release();
  expect(order).toEqual(['second', 'third']);
  expect(await client.locks.list()).toEqual([]);
});

test('a caller that stops waiting for a lock withdraws its request', async () => {
  const { cluster, client } = await setUp(1);
  const mutex = client.locks.mutex('m');
  const held = await mutex.lock();
  await expect(mutex.lock({ timeoutMs: 20 })).rejects.toMatchObject({
    code: 'TIMEOUT',
    outcome: 'not-applied',
  });
  const controller = new AbortController();
  const waiting = mutex.lock({ signal: controller.signal });
  await until('the request', () => sent(cluster, 'acquire') === 3);
  controller.abort();
  await expect(waiting).rejects.toMatchObject({ code: 'ABORTED', outcome: 'not-applied' });
  await expect(mutex.lock({ signal: controller.signal })).rejects.toMatchObject({ code: 'ABORTED' });
  await until('all releases', () => sent(cluster, 'release') === sent(cluster, 'acquire') - 1);
  expect(await client.locks.list()).toMatchObject([{ held: 1, waiting: 0 }]);
  await held.release();
  expect(await client.locks.list()).toEqual([]);
});

test('if the reply to a lock request is lost, the lock is held once and can be released', async () => {
  const { cluster, client } = await setUp(1);
  await (await client.locks.mutex('m').lock()).release();
  let isLost = false;
  cluster.fault = (frame) => {
    if (isLost || frame.kind !== 'command' || frame.machine !== 'kvorum-lock') return undefined;
    isLost = true;
    return 'cut-after';
  };
  const held = await client.locks.mutex('m').lock();
  expect(isLost).toBe(true);
  expect(await client.locks.list()).toMatchObject([{ held: 1, waiting: 0 }]);
  await held.release();
  expect(await client.locks.list()).toEqual([]);
});

test('clients waiting for a lock or an election continue after a cluster outage', async () => {
  const { cluster, client } = await setUp(1, { timeoutMs: 50 });
  cluster.leader = undefined;
  const lock = client.locks.mutex('m').lock();
  const leader = client.locks.election('e').observe();
  const first = leader.next();
  await expect(client.locks.mutex('m').tryLock()).rejects.toMatchObject(LEADERLESS);
  await expect(client.kv.get('later')).rejects.toMatchObject(LEADERLESS);
  // From here on, no call may exceed the short timeout.
  using _ = StoppedClock.ofClients();
  cluster.leader = 1;
  expect(await first).toEqual({ done: false, value: undefined });
  await leader.return();
  await (await lock).release();
});

test('a client whose lease expired while it waited for a lock requests the lock again', async () => {
  using clock = StoppedClock.ofClients();
  const { cluster, client } = await setUp(1);
  const other = clientOf(cluster.endpoints);
  const held = await other.locks.mutex('m').lock({ ttlMs: 600_000 });
  const waiting = client.locks.mutex('m').lock({ ttlMs: 100 });
  await until('the request', () => sent(cluster, 'acquire') === 2);
  // The client must have read its token, since a stopped clock lets no lost lease be revoked.
  await client.kv.get('m');
  cluster.leader = undefined;
  const frames = cluster.seen.length;
  clock.advance(100);
  await until('a command after the end of the lease', () =>
    cluster.seen.slice(frames).some(({ frame }) => frame.kind === 'command'),
  );
  cluster.leader = 1;
  await until('the next request', () => sent(cluster, 'acquire') >= 3);
  await held.release();
  const next = await waiting;
  expect(next.token).toBeGreaterThan(held.token);
});

// node-redlock#299: after a long wait, the lock had already expired when its holder got it.
test('a client whose lease is granted too late requests another one', async () => {
  using clock = StoppedClock.ofClients();
  const { cluster, client } = await setUp(1);
  cluster.leader = undefined;
  const lock = client.locks.mutex('m').lock({ ttlMs: 500 });
  await until('a connection for the grant', () => cluster.node(1).connections > 0);
  clock.advance(500);
  cluster.leader = 1;
  expect((await lock).name).toBe('m');
});

test('breaking a lock takes it from all of its holders', async () => {
  await using store = memoryStore();
  const readers = Array.from({ length: 101 }, () => store.locks.readWrite('rw').read());
  const held = await Promise.all(readers);
  expect(await store.locks.break('rw')).toBe(101);
  expect(await store.locks.list()).toEqual([]);
  await until('all signals', () => held.every(({ signal }) => signal.aborted));
  expect(await store.locks.break('rw')).toBe(0);
});

test('after a process dies, the next waiter acquires its lock', async () => {
  const { cluster, client } = await setUp(1);
  const dying = clientOf(cluster.endpoints);
  const held = await dying.locks.mutex('m').lock();
  const next = client.locks.mutex('m').lock();
  await until('the request', () => sent(cluster, 'acquire') === 2);
  await dying.close();
  expect(held.signal.aborted).toBe(true);
  cluster.timeMs = 60_000;
  await client.kv.put('a', '');
  expect((await next).token).toBeGreaterThan(held.token);
});

test('the holder of a broken lock is notified, and its fenced writes are rejected', async () => {
  const { client } = await setUp(1);
  const held = await client.locks.mutex('m').lock();
  await client.kv.put('a', '1', { fence: held.fence });
  expect(held.signal.aborted).toBe(false);
  expect(await client.locks.break('m')).toBe(1);
  await until('the signal', () => held.signal.aborted);
  expect(held.signal.reason).toMatchObject({ code: 'LOCK_GONE' });
  const gone = { code: 'LOCK_GONE', outcome: 'not-applied' };
  await expect(client.kv.put('a', '2', { fence: held.fence })).rejects.toMatchObject(gone);
  await expect(client.kv.delete('a', { fence: held.fence })).rejects.toMatchObject(gone);
  expect((await client.kv.get('a'))?.text()).toBe('1');
  await held.release();
});

test('readers share a lock, a writer holds it exclusively, and a semaphore limits its holders', async () => {
  const { cluster, client } = await setUp(1);
  const lock = client.locks.readWrite('rw');
  const readers = [await lock.read(), await lock.read()];
  const writer = lock.write();
  await until('the writer', () => sent(cluster, 'acquire') === 3);
  const late = lock.read();
  await until('the late reader', () => sent(cluster, 'acquire') === 4);
  expect(await client.locks.list()).toMatchObject([{ held: 2, waiting: 2 }]);
  await Promise.all(readers.map((reader) => reader.release()));
  await (await writer).release();
  await (await late).release();
  const semaphore = client.locks.semaphore('s', 2);
  const permits = [await semaphore.tryAcquire(), await semaphore.acquire()];
  expect(await semaphore.tryAcquire()).toBeUndefined();
  await permits[0]?.release();
  expect(await semaphore.tryAcquire()).toBeDefined();
});

test('an election has one leader, and observers see each change', async () => {
  const { cluster, client } = await setUp(1);
  const other = clientOf(cluster.endpoints);
  const election = client.locks.election('e');
  expect(await election.leader()).toBeUndefined();
  const seen = client.locks.election('e').observe();
  expect(await take(seen, 1)).toEqual([undefined]);
  const led = await election.campaign('one:80');
  expect(await take(seen, 1)).toMatchObject([{ value: 'one:80', token: led.token }]);
  const next = other.locks.election('e').campaign('two:80');
  await until('the other one', () => sent(cluster, 'acquire') === 2);
  expect(await election.leader()).toMatchObject({ value: 'one:80' });
  await election.resign();
  const { token } = await next;
  expect(await take(seen, 1)).toMatchObject([{ value: 'two:80', token }]);
  await seen.return();
});

test('observing an election ends without an error when the client closes, even without a leader', async () => {
  const { client } = await setUp(1);
  const seen = client.locks.election('e').observe();
  expect(await take(seen, 1)).toEqual([undefined]);
  await client.close();
  expect(await seen.next()).toEqual({ done: true, value: undefined });
});

// microsoft/etcd3#158: after a restart, two processes each believed that they were the leader.
test('a restarted process becomes leader only after its previous leadership has expired', async () => {
  const { cluster, client } = await setUp(1);
  const former = await client.locks.election('e').campaign('one');
  await client.close();
  expect(former.signal.aborted).toBe(true);
  const again = clientOf(cluster.endpoints).locks.election('e');
  await expect(again.campaign('one', { timeoutMs: 50 })).rejects.toMatchObject({ code: 'TIMEOUT' });
  const before = sent(cluster, 'acquire');
  const leading = again.campaign('one');
  await until('the request', () => sent(cluster, 'acquire') > before);
  expect(await again.leader()).toMatchObject({ token: former.token });
  cluster.timeMs = 60_000;
  await clientOf(cluster.endpoints).kv.put('a', '');
  const { token } = await leading;
  expect(token).toBeGreaterThan(former.token);
  expect(await again.leader()).toMatchObject({ token });
});

test('clients wait at a barrier until its holder releases it', async () => {
  const { cluster, client } = await setUp(1);
  const barrier = client.locks.barrier('b');
  await barrier.wait();
  const held = await barrier.hold();
  let hasPassed = false;
  const waiting = barrier.wait().then(() => (hasPassed = true));
  await until('the wait', () => sent(cluster, 'acquire') === 3);
  expect(hasPassed).toBe(false);
  await held.release();
  await waiting;
  expect(await client.locks.list()).toEqual([]);
});

test('a counter sums the increments of all clients', async () => {
  const { cluster, client } = await setUp(1);
  const other = clientOf(cluster.endpoints).locks.counter('hits');
  const counter = client.locks.counter('hits');
  await Promise.all(Array.from({ length: 50 }, (_, at) => (at % 2 === 0 ? counter : other).add()));
  expect(await counter.value()).toBe(50);
  expect(await counter.add(-60, { min: 0 })).toEqual({ value: 50, changed: false });
  expect((await client.kv.get('hits'))?.text()).toBe('50');
  await client.kv.put('hits', 'many');
  await expect(counter.add()).rejects.toMatchObject({ code: 'BAD_REQUEST' });
  await expect(counter.value()).rejects.toMatchObject({ code: 'BAD_REQUEST' });
});

test('a lock with a TTL of 60 days does not overflow its timers', async () => {
  const setTimer = vi.spyOn(globalThis, 'setInterval');
  onTestFinished(() => setTimer.mockRestore());
  await using store = memoryStore();
  const held = await store.locks.mutex('long').lock({ ttlMs: 60 * 86_400_000 });
  await held.release();
  const pauses = setTimer.mock.calls.map(([, timeMs = 0]) => timeMs);
  expect(pauses).not.toEqual([]);
  // Node fires a timer immediately if its delay does not fit into 31 bits.
  expect(Math.max(...pauses)).toBeLessThan(2 ** 31);
});

test.each(['held', 'being released'])(
  'a lock that is lost while %s is freed after the outage, unlike a lease of the user',
  async (state) => {
    using clock = StoppedClock.ofClients();
    const { cluster, client } = await setUp(1);
    const ttlMs = 200;
    const own = await client.leases.grant({ ttlMs });
    const held = await client.locks.mutex('m').lock({ ttlMs });
    cluster.leader = undefined;
    const released = state === 'held' ? undefined : held.release();
    clock.advance(ttlMs);
    // A release does not wait for the cluster.
    await Promise.all([released, held.release()]);
    expect(own.signal.aborted).toBe(true);
    clock.advance(ttlMs / 10);
    cluster.leader = 1;
    const other = clientOf(cluster.endpoints);
    await until('the revocation', async () => (await other.locks.list()).length === 0);
    expect(await other.leases.list()).toMatchObject([{ id: own.id }]);
  },
);

test.each([900, 5_000])(
  'a holder that notices its loss after %i ms has a tenth of the TTL to stop',
  async (lostMs) => {
    using clock = StoppedClock.ofClients();
    await using store = memoryStore({ time: 'virtual' });
    const held = await store.locks.mutex('m').lock({ ttlMs: 1_000 });
    clock.advance(lostMs);
    expect(held.signal.aborted).toBe(true);
    clock.advance(99);
    // Gives an early revocation the time to happen.
    await sleep(100);
    expect(await store.locks.list()).toHaveLength(1);
    clock.advance(1);
    await until('the revocation', async () => (await store.locks.list()).length === 0);
  },
);

test('a closing client withdraws its waiting requests, and keeps its held locks', async () => {
  const { cluster, client } = await setUp(1);
  const leaving = clientOf(cluster.endpoints);
  await client.locks.election('e').campaign('old');
  const held = await leaving.locks.mutex('m').lock();
  const campaign = leaving.locks
    .election('e')
    .campaign('gone')
    .catch((error: unknown) => error);
  await until('the candidate', async () => (await client.locks.get('e'))?.waiting === 1);
  await leaving.close();
  expect([await campaign, held.signal.aborted]).toMatchObject([{ code: 'CLOSED' }, true]);
  expect(await client.locks.list()).toMatchObject([
    { name: 'e', waiting: 0 },
    { name: 'm', held: 1 },
  ]);
});

test("in an outage, `tryLock` fails after the client's timeout, although its lease is still valid", async () => {
  using _ = StoppedClock.ofClients();
  const { cluster, client } = await setUp(1, { timeoutMs: 20, onConnection: () => undefined });
  const mutex = client.locks.mutex('m');
  const options = { ttlMs: 3_600_000 };
  await (await mutex.lock(options)).release();
  await cluster.close();
  await expect(mutex.tryLock(options)).rejects.toMatchObject({ code: 'TIMEOUT', outcome: 'not-applied' });
});

test('a TTL that is too short to be renewed causes one warning, and the call keeps trying', async () => {
  const { cluster, client } = await setUp(1);
  const warnings = captureWarnings();
  await client.locks.mutex('m').lock();
  const waiting = clientOf(cluster.endpoints).locks.mutex('m').lock({ ttlMs: 1 });
  waiting.catch(() => undefined);
  await until('the warning', () => warnings.length > 0);
  const frames = cluster.seen.length;
  await until('further attempts', () => cluster.seen.length > frames + 20);
  expect(warnings).toMatchObject([
    { code: 'KVORUM_TTL_TOO_SHORT', message: expect.stringContaining('1 ms') },
  ]);
});

test('`lead` campaigns again if its work learns of the loss before the notification arrives', async () => {
  const { cluster, client } = await setUp(1);
  const other = clientOf(cluster.endpoints);
  let runs = 0;
  const led = client.locks.election('e').lead('me', async ({ fence }) => {
    if (++runs === 2) return 'done';
    cluster.node(1).dropsNextEvents = true;
    await other.locks.break('e');
    return other.kv.put('a', '', { fence });
  });
  expect(await led).toBe('done');
});
