import { once } from 'node:events';
import { expect, test } from 'vitest';
import { type DefinedJob, defineJob } from '../../../src/client/jobs/define-job.ts';
import { PrefetchBuffer } from '../../../src/client/jobs/prefetch-buffer.ts';
import type { QueueMessage } from '../../../src/client/queue/queue-message.ts';
import { field } from '../../../src/core/machine/framework/field.ts';
import { until } from '../../support/until.ts';
import { off, open } from './fixture.ts';

const JOBS = 300;
const fields = { n: field.integer() };
const quick = defineJob('quick', { fields });
const options = { ...off, concurrency: 1, prefetch: 40 };

/** Starts a worker on a backlog. Its handler blocks at the first job that it finds others prefetched with. */
async function workOn(job: DefinedJob<{ readonly n: number }, unknown>, { isRaw = false } = {}) {
  const store = open();
  const queue = store.queue(job.name);
  for (let n = 0; n < JOBS; n++) await (isRaw ? queue.send(`{"n":${n}}`) : store.job(job).send({ n }));
  const unblock = new AbortController();
  const seen = { order: [] as number[], attempts: new Set<number>(), isBlocked: false };
  const worker = store.job(job).work(async ({ n }, { attempt }) => {
    seen.order.push(n);
    seen.attempts.add(attempt);
    if (seen.isBlocked || (await queue.counts()).received < 10) return;
    seen.isBlocked = true;
    await once(unblock.signal, 'abort');
  }, options);
  return { store, queue, worker, seen, unblock: () => unblock.abort() };
}

test('jobs prefetched behind a slow job return to the queue, and then run once and in order', async () => {
  const { store, queue, seen, unblock } = await workOn(quick);
  await until('jobs are prefetched', () => seen.isBlocked);
  await until('they are given back', async () => (await queue.counts()).received === 1);
  unblock();
  await store.runAllJobs();
  expect(seen.order).toEqual(Array.from({ length: JOBS }, (_, n) => n));
  expect([...seen.attempts]).toEqual([1]);
});

test('a closed worker gives back its prefetched jobs without starting them', async () => {
  const { queue, worker, seen, unblock } = await workOn(quick);
  await until('jobs are prefetched', () => seen.isBlocked);
  const started = seen.order.length;
  const closed = worker.close();
  unblock();
  await closed;
  expect(seen.order).toHaveLength(started);
  expect(await queue.counts()).toMatchObject({ ready: JOBS - started, received: 0 });
  for await (const message of queue.list()) expect(message.attempts).toBe(0);
});

test('prefetched jobs of a lost worker use no attempt', async () => {
  const { store, queue, seen, unblock } = await workOn({ ...quick, attempts: 1 });
  await until('jobs are prefetched', () => seen.isBlocked);
  store.advance(30_000);
  expect(await queue.counts()).toMatchObject({ received: 0, failed: 0 });
  for await (const message of queue.list()) expect(message.attempts).toBe(0);
  unblock();
});

test.each([
  ['under a rate limit', defineJob('quick', { fields, rate: { max: 1_000, perMs: 1_000 } }), false],
  ['under a limit per key', defineJob('quick', { fields, limit: { by: 'n', concurrency: 1 } }), false],
  ['if a lost worker would count as an attempt', quick, true],
])('nothing is prefetched %s', async (_, job, isRaw) => {
  const { seen, unblock } = await workOn(job, { isRaw });
  await until('all jobs have run', () => seen.isBlocked || seen.order.length === JOBS);
  unblock();
  expect(seen.isBlocked).toBe(false);
});

test('prefetching starts after ten short jobs, and stops at a slow one or at one that must not be held', () => {
  const givenBack: QueueMessage[] = [];
  const buffer = new PrefetchBuffer(40, (message) => givenBack.push(message));
  const [plain, limited] = [{ mayPrefetch: true }, { mayPrefetch: false }] as [QueueMessage, QueueMessage];
  const extraAfter = (...durationsMs: readonly number[]): number => {
    for (const ms of durationsMs) buffer.onDone(plain, ms);
    return buffer.extra;
  };
  const nine = Array.from({ length: 9 }, () => 4);
  expect([extraAfter(...nine), extraAfter(4), extraAfter(5), extraAfter(...nine, 4)]).toEqual([0, 40, 0, 40]);
  buffer.hold([plain, limited]);
  expect([buffer.take(), buffer.extra, givenBack]).toEqual([undefined, 0, [plain, limited]]);
});
