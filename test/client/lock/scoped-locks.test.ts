import { once } from 'node:events';
import { expect, test } from 'vitest';
import type { Client } from '../../../src/client/client.ts';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import { toLeaseId } from '../../../src/client/lease/lease-id.ts';
import type { LockScope } from '../../../src/client/lock/run-with-lock.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { until } from '../../support/until.ts';

/** Work that ends only when the test lets it, whatever its signal says. */
function pendingWork() {
  const runs: { readonly scope: LockScope; end(result: unknown): void; fail(error: Error): void }[] = [];
  const work = (scope: LockScope) => new Promise((end, fail) => void runs.push({ scope, end, fail }));
  return { runs, work, run: (at: number) => until(`run ${at}`, () => runs[at]) };
}

test('`run` holds the lock while its work runs, and then releases it and aborts the signal', async () => {
  await using client = memoryStore({ time: 'virtual' });
  const mutex = client.locks.mutex('m');
  const scope = await mutex.run(async (given) => {
    expect([await mutex.tryLock(), given.signal.aborted]).toEqual([undefined, false]);
    await client.kv.put('a', '1', given);
    return given;
  });
  expect([scope.signal.aborted, await client.locks.list()]).toEqual([true, []]);
  await expect(client.kv.put('a', '2', { fence: scope.fence })).rejects.toMatchObject({ code: 'LOCK_GONE' });
  const error = new Error('failed');
  await expect(mutex.run(() => Promise.reject(error))).rejects.toBe(error);
  expect(await client.locks.list()).toEqual([]);
});

test('`run` reports a lost lock, even if its work returns a result', async () => {
  await using client = memoryStore({ time: 'virtual' });
  const ran = client.locks.mutex('m').run(async ({ signal }) => {
    await Promise.all([once(signal, 'abort'), client.locks.break('m')]);
    return 'done';
  });
  await expect(ran).rejects.toMatchObject({ code: 'LOCK_GONE', outcome: 'unknown' });
});

test("the caller's abort asks the work to stop, and the lock is held until it has", async () => {
  await using client = memoryStore({ time: 'virtual' });
  const { work, run } = pendingWork();
  const stop = new AbortController();
  const ran = client.locks.mutex('m').run(work, { signal: stop.signal });
  const { scope, end } = await run(0);
  stop.abort();
  expect([scope.signal.aborted, await client.locks.mutex('m').tryLock()]).toEqual([true, undefined]);
  end('stopped');
  expect([await ran, await client.locks.list()]).toEqual(['stopped', []]);
});

test('`lead` waits for its work after a lost leadership, ignores the outcome, and campaigns again', async () => {
  await using client = memoryStore({ time: 'virtual' });
  const { runs, work, run } = pendingWork();
  const election = client.locks.election('e');
  const led = election.lead('me', work);
  const losses = [() => client.locks.break('e'), () => election.resign()];
  for (const [at, lose] of losses.entries()) {
    const { scope, end, fail } = await run(at);
    expect(await election.leader()).toMatchObject({ value: 'me', token: scope.token });
    await Promise.all([once(scope.signal, 'abort'), lose()]);
    expect([await election.leader(), runs.length]).toEqual([undefined, at + 1]);
    if (at === 0) fail(new Error('ignored'));
    else end('ignored');
  }
  (await run(2)).end('done');
  expect([await led, await election.leader()]).toEqual(['done', undefined]);
});

test('`lead` ends with the error of its work while it leads', async () => {
  await using client = memoryStore({ time: 'virtual' });
  const error = new Error('failed');
  await expect(client.locks.election('e').lead('me', () => Promise.reject(error))).rejects.toBe(error);
  expect(await client.locks.list()).toEqual([]);
});

test.each(['TIMEOUT', 'UNREACHABLE', 'NO_LEADER', 'TOO_BUSY'] as const)(
  '`lead` resigns, warns and campaigns again after its work has failed with %s',
  async (code) => {
    await using client = memoryStore({ time: 'virtual' });
    const warnings = captureWarnings();
    const tokens = new Set<number>();
    const led = client.locks.election('e').lead('me', ({ token }) => {
      if (tokens.add(token).size === 1) throw new StoreError(code, 'failed');
      return 'done';
    });
    expect([await led, warnings]).toMatchObject(['done', [{ code: 'KVORUM_LEADER_RESIGNED' }]]);
  },
);

const LONG_WAITS: Record<string, (client: Client) => Promise<unknown>> = {
  'a lock': ({ locks }) => locks.mutex('e').lock({ timeoutMs: 1 }),
  "a job's result": async (client) => {
    const jobs = client.job(defineJob('unserved', { result: {} }));
    return jobs.result(await jobs.send({}), { timeoutMs: 1 });
  },
  "a transaction's callback": (client) =>
    client.transact(() => new Promise(() => undefined), { timeoutMs: 1 }),
};

test.each(Object.entries(LONG_WAITS))(
  '`lead` ends if a wait for %s times out on a healthy cluster',
  async (_, wait) => {
    await using client = memoryStore({ time: 'virtual' });
    await expect(client.locks.election('e').lead('me', () => wait(client))).rejects.toMatchObject({
      code: 'TIMEOUT',
    });
  },
);

test("`lead` ends with any error after its caller's abort", async () => {
  await using client = memoryStore({ time: 'virtual' });
  const stop = new AbortController();
  const error = new StoreError('UNREACHABLE', 'failed');
  const work = () => Promise.reject(error).finally(() => stop.abort());
  await expect(client.locks.election('e').lead('me', work, { signal: stop.signal })).rejects.toBe(error);
});

test.each(['ABORTED', 'CLOSED'])(
  '`lead` ends with %s, both while it waits and after its work',
  async (code) => {
    await using client = memoryStore({ time: 'virtual' });
    const { runs, work, run } = pendingWork();
    const stop = new AbortController();
    const lead = () =>
      client.locks
        .election('e')
        .lead('', work, { signal: stop.signal })
        .catch((error: unknown) => error);
    const [leading, waiting] = [lead(), lead()];
    const { scope, end } = await run(0);
    await until('the second candidate', async () => (await client.locks.get('e'))?.waiting === 1);
    if (code === 'CLOSED') await client.close();
    else stop.abort();
    expect([await waiting, scope.signal.aborted]).toMatchObject([{ code }, true]);
    if (code === 'ABORTED') await client.locks.break('e');
    if (code === 'ABORTED') await client.kv.get('after the event');
    end('ignored');
    expect([await leading, runs.length]).toMatchObject([{ code }, 1]);
  },
);

test('a callback in the wrong place is refused, with the right call', async () => {
  await using client = memoryStore({ time: 'virtual' });
  const work = Object(() => undefined);
  await expect(client.locks.mutex('m').lock(work)).rejects.toMatchObject({
    advice: expect.stringContaining('mutex.run(work)'),
  });
  await expect(client.locks.election('e').lead(work, work.missing)).rejects.toMatchObject({
    code: 'BAD_REQUEST',
  });
  expect(await client.locks.list()).toEqual([]);
});

test("revoking a lock's lease aborts the holder's signal before its next renewal, and releasing does not", async () => {
  await using client = memoryStore({ time: 'virtual' });
  const released = await client.locks.mutex('released').lock();
  await released.release();
  const { signal } = await client.locks.mutex('m').lock();
  const [lease] = await client.leases.list();
  // As another client would. This client's own `revoke` ends the lease locally.
  const revoked = client.machine('kvorum-lease').command({ kind: 'revoke', id: toLeaseId(lease!.id) });
  await Promise.all([once(signal, 'abort'), revoked]);
  expect(released.signal.aborted).toBe(false);
  await (await client.locks.mutex('m').lock()).release();
});

test('`resign` aborts the signal of a campaign before a successor can lead', async () => {
  await using client = memoryStore({ time: 'virtual' });
  const election = client.locks.election('e');
  const { signal } = await election.campaign('first');
  const resigned = election.resign();
  expect(signal.reason).toMatchObject({ code: 'LOCK_GONE' });
  await resigned;
  expect(await election.leader()).toBeUndefined();
});

test("a semaphore's `run` holds one permit while its work runs", async () => {
  await using client = memoryStore({ time: 'virtual' });
  const semaphore = client.locks.semaphore('s', 2);
  const { work, run } = pendingWork();
  const ran = [semaphore.run(work), semaphore.run(work)];
  const runs = [await run(0), await run(1)];
  expect(await semaphore.tryAcquire()).toBeUndefined();
  for (const { end } of runs) end('done');
  expect([await Promise.all(ran), await client.locks.list()]).toEqual([['done', 'done'], []]);
});
