import { readFileSync } from 'node:fs';
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import type { JobRun } from '../../../src/client/jobs/job-run.ts';
import { RetryAfter } from '../../../src/client/queue/retry-after.ts';
import { day, DAY_MS, flow, off, open, start, stepsOf } from './fixture.ts';

/** Ends the loops of these tests, so that a regression fails instead of hanging. */
const ROUNDS_MAX = 10_000;

function fail(error: unknown): never {
  throw error;
}

test("jobs of different queues can have one ID, so the manual's idempotency key has the job's name", async () => {
  const store = open();
  const sends = ['order', 'subscription'].map((name) => store.job(defineJob(name)).op.send({}));
  const outcome = await store
    .txn()
    .do(...sends)
    .commit();
  expect('results' in outcome && new Set(outcome.results).size).toBe(1);
  const page = readFileSync(new URL('../../../src/docs/guides/steps-in-jobs.md', import.meta.url), 'utf8');
  expect(page.match(/`[^`]*run\.id[^`]*`/g)).toEqual(['`order/${run.id}/charge`']);
});

test.each<[string, (round: number) => string]>([
  ['new names', (round) => `pause ${round}`],
  ['one name', () => 'pause'],
])('a loop that catches every error, with %s, does not block a cancellation', async (_, nameOf) => {
  const store = open();
  let round = 0;
  const id = await start(store, async (run) => {
    await run.step('deposit', () => 1, { undo: () => undefined });
    for (round = 0; round < ROUNDS_MAX; round++)
      await run.sleep(nameOf(round), DAY_MS).catch(() => undefined);
  });
  await store.job(flow).cancel(id);
  await store.runDueJobs();
  expect(await stepsOf(store, id)).toContain('deposit undone');
  expect(round).toBeLessThan(ROUNDS_MAX);
});

test('a loop that catches every error stops once its attempt is aborted', async () => {
  const store = open();
  const job = store.job(defineJob('flow', { timeoutMs: 1, attempts: 1 }));
  let round = 0;
  job.work(async (_, run) => {
    await new Promise((resolve) => run.signal.addEventListener('abort', resolve));
    for (; round < ROUNDS_MAX; round++) await run.step(`try ${round}`, () => 1).catch(() => undefined);
  }, off);
  const id = await job.send({});
  await store.runAllJobs();
  expect((await store.queue('flow').get(id))?.reason).toContain('took longer');
  expect(round).toBeGreaterThan(0);
  expect(round).toBeLessThan(ROUNDS_MAX);
});

test('the error of a parallel step does not repeat a caught step that has used up its attempts', async () => {
  const store = open();
  let transfers = 0;
  const id = await start(store, async (run) => {
    const transfer = run
      .step('transfer', () => (transfers++, fail(new Error('closed'))), { attempts: 1 })
      .catch(() => undefined);
    await run.step('statement', () => transfer.then(() => run.attempt < 3 && fail(new Error('away'))));
  });
  await store.runAllJobs();
  expect([transfers, await stepsOf(store, id)]).toEqual([1, ['transfer failed', 'statement done']]);
});

test("a nested step's name that is used again after a wait dead-letters the job", async () => {
  const store = open();
  const id = await start(store, async (run) => {
    for (const month of [1, 2]) {
      await run.step(`bill ${month}`, () => run.step('charge', () => month));
      await run.sleep(`month ${month}`, 1);
    }
  });
  await store.runAllJobs();
  expect(await store.queue('flow').get(id)).toMatchObject({
    state: 'failed',
    reason: expect.stringContaining('"charge" is used twice'),
  });
});

test('a compensation is retried if the handler throws before it reaches the `undo`', async () => {
  const store = open();
  let outages = 0;
  const id = await start(store, async (run) => {
    if (outages-- > 0) throw new Error('ECONNREFUSED');
    await run.step('charge', () => 1, { undo: () => undefined });
    await run.waitFor('packed', day);
  });
  outages = 2;
  await store.job(flow).cancel(id);
  await store.runDueJobs();
  expect((await store.queue('flow').get(id))?.reason).toContain('ECONNREFUSED');
  await store.runAllJobs();
  expect(await stepsOf(store, id)).toContain('charge undone');
});

test('the handler does not see the RetryAfter of a step with attempts, which uses none of them', async () => {
  const store = open();
  let calls = 0;
  const id = await start(store, (run) =>
    run
      .step('charge', () => ++calls < 3 && fail(new RetryAfter(200)), { attempts: 1 })
      .catch(() => run.giveUp('payment failed')),
  );
  await store.runAllJobs();
  expect([calls, await stepsOf(store, id)]).toEqual([3, ['charge done']]);
});

test('a step that fails before the handler awaits it is no unhandled rejection', async () => {
  const store = open();
  const unhandled: unknown[] = [];
  const note = (error: unknown): number => unhandled.push(error);
  process.on('unhandledRejection', note);
  const id = await start(store, async (run) => {
    const hotel = run.step('hotel', () => run.attempt === 1 && fail(new Error('503')));
    await run.step('flight', () => store.kv.put('flight', '').then(() => setImmediate()));
    await run.step('car', () => 1);
    await hotel;
  });
  await store.runAllJobs();
  process.off('unhandledRejection', note);
  expect([unhandled, (await store.queue('flow').getRun(id))?.state]).toEqual([[], 'completed']);
});

test.each<[string, (run: JobRun) => Promise<unknown>]>([
  ['step', (run) => run.step('refund', () => 1)],
  ['wait', (run) => run.sleep('later', 1)],
])('a %s within an `undo` dead-letters the job with the reason', async (_, call) => {
  const store = open();
  const id = await start(store, async (run) => {
    await run.step('charge', () => 1, { undo: () => call(run) });
    throw run.giveUp('out of stock');
  });
  expect(await store.queue('flow').getRun(id)).toMatchObject({
    state: 'failed',
    notUndone: ['charge'],
    reason: expect.stringContaining('an `undo` cannot start a step or a wait'),
  });
});

test('parallel steps beyond the limit do not start', async () => {
  const store = open();
  let paid = 0;
  const id = await start(store, (run) =>
    Promise.all(Array.from({ length: 1_010 }, (_, at) => run.step(`pay ${at}`, () => void paid++))),
  );
  const run = await store.queue('flow').getRun(id);
  expect([paid, run?.steps.length, run?.state]).toEqual([1_000, 1_000, 'failed']);
});

test('a step that has timed out is named as not undone', async () => {
  const store = open();
  const id = await start(store, (run) =>
    run
      .step('charge', () => new Promise(() => undefined), { timeoutMs: 1 })
      .catch(() => run.giveUp('payment failed')),
  );
  expect(await store.queue('flow').getRun(id)).toMatchObject({ state: 'gave-up', notUndone: ['charge'] });
});

test('an `undo` that a deployment has added runs for a step that completed without it', async () => {
  const store = open();
  const undone: string[] = [];
  let options = {};
  const id = await start(store, async (run) => {
    await run.step('reserve', () => 1, { undo: () => undone.push('reserve') });
    await run.step('charge', () => 1, options);
    await run.waitFor('packed', day);
  });
  options = { undo: () => undone.push('charge') };
  await store.job(flow).cancel(id);
  await store.runDueJobs();
  expect(undone).toEqual(['charge', 'reserve']);
});
