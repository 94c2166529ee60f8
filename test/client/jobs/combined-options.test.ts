import { expect, test } from 'vitest';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import { RetryAfter } from '../../../src/client/queue/retry-after.ts';
import { defineWorkflow } from '../../../src/client/workflows/define-workflow.ts';
import { field } from '../../../src/core/machine/framework/field.ts';
import type { MemoryStore } from '../../../src/testing/memory/memory-store.ts';
import { DAY_MS, mail, off, open } from './fixture.ts';

const day = { timeoutMs: DAY_MS };
const serial = { ...off, concurrency: 1 };

const mails = defineWorkflow('mail', { input: { to: field.text({ max: 9 }) }, signals: { go: true } });

/** Starts a workflow that waits for the signal `go`. Returns what it has done so far. */
function workOnMails(store: MemoryStore): string[] {
  const seen: string[] = [];
  store.workflow(mails).work(async ({ to }, run) => {
    await run.step('start', () => void seen.push(`start ${to}`));
    const go = await run.waitFor('go', day);
    await run.step('end', () => void seen.push(`${String(go)} ${to}`));
  }, serial);
  return seen;
}

test('a workflow keeps its priority across a wait, and deleting it frees its group', async () => {
  const store = open();
  const runs = store.workflow(mails);
  const seen = workOnMails(store);
  const low = await runs.start({ to: 'low' });
  const high = await runs.start({ to: 'high' }, { priority: 1 });
  const head = await runs.start({ to: 'head' }, { group: 'g' });
  await runs.start({ to: 'next' }, { group: 'g' });
  await store.runDueJobs();
  seen.length = 0;
  await store.queue('mail').pause();
  for (const id of [low, high]) await runs.signal(id, 'go');
  await store.queue('mail').remove(head);
  await store.queue('mail').resume();
  await store.runDueJobs();
  expect(seen).toEqual(['true high', 'true low', 'start next']);
});

test('retention deletes a dead-lettered workflow without undoing it, and spares a waiting one', async () => {
  const store = open();
  const runs = store.workflow(mails);
  await store.queue('mail').configure({ failedTtlMs: 60_000 });
  const undone: string[] = [];
  runs.work(async ({ to }, run) => {
    await run.step('start', () => undefined, { undo: () => undone.push(to) });
    if (to === 'bad') throw new Error('away');
    await run.waitFor('go', day);
  }, serial);
  const ids = [await runs.start({ to: 'bad' }), await runs.start({ to: 'ann' })];
  await store.runDueJobs();
  store.advance(120_000);
  expect(await store.queue('mail').purgeFailed()).toBe(0);
  expect(await Promise.all(ids.map((id) => runs.signal(id, 'go')))).toEqual([false, true]);
  await store.runAllJobs();
  expect(undone).toEqual([]);
});

test('priorities hold under a rate limit, and under that of a key', async () => {
  const fields = { to: field.text({ max: 9 }), n: field.integer() };
  const rate = { max: 1, perMs: 3_000 };
  for (const limits of [{ rate }, { limit: { by: 'to', rate } }]) {
    const store = open();
    const jobs = store.job(defineJob('limited', { fields, ...limits }));
    const seen: number[] = [];
    for (const n of [1, 2, 3]) await jobs.send({ to: 'ann', n });
    jobs.work(async ({ n }) => {
      if (seen.push(n) === 1) await jobs.send({ to: 'ann', n: 9 }, { priority: 1 });
    }, off);
    await store.runAllJobs();
    expect(seen).toEqual([1, 9, 2, 3]);
  }
});

test('the job that has paused its queue is the first to run when the pause ends', async () => {
  const store = open();
  const seen: string[] = [];
  await store.job(mail).send({ to: 'low' });
  await store.job(mail).send({ to: 'high' }, { priority: 1 });
  store.job(mail).work(({ to }) => {
    if (seen.push(to) === 1) throw new RetryAfter(30_000);
  }, serial);
  await store.runDueJobs();
  expect(seen).toEqual(['high']);
  await store.queue('mail').resume();
  await store.runDueJobs();
  expect(seen).toEqual(['high', 'high', 'low']);
});

test('RetryAfter in a compensation uses no attempt', async () => {
  const store = open();
  const runs = store.workflow(mails);
  let calls = 0;
  const undo = (): void => {
    if (++calls === 1) throw new RetryAfter(30_000);
  };
  runs.work(async (_, run) => {
    await run.step('charge', () => undefined, { undo, attempts: 1 });
    throw run.giveUp('not paid');
  }, serial);
  const id = await runs.start({ to: 'ann' });
  await store.runAllJobs();
  expect([calls, await runs.getRun(id)]).toMatchObject([2, { state: 'gave-up', notUndone: [] }]);
});
