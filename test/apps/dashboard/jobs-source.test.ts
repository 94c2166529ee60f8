import { expect, test } from 'vitest';
import { z } from 'zod';
import type { RunAction } from '../../../src/apps/dashboard/actions/action.ts';
import { performAction } from '../../../src/apps/dashboard/actions/perform-action.ts';
import type { JobsData, RunsPage } from '../../../src/apps/dashboard/sources/jobs-data.ts';
import { followJobs } from '../../../src/apps/dashboard/sources/jobs-source.ts';
import type { Client } from '../../../src/client/client.ts';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import { defineWorkflow } from '../../../src/client/workflows/define-workflow.ts';
import type { MemoryStore } from '../../../src/testing/memory/memory-store.ts';
import { open } from '../../client/collection/fixture.ts';
import { storeJobWithSteps } from '../../support/job-with-steps.ts';
import { firstData } from './source-data.ts';

const order = defineWorkflow('order', { history: 'full', signals: { paid: z.object({ by: z.string() }) } });

const read = (client: Client, query: string): Promise<JobsData> => firstData(followJobs, client, query);

async function pageOf(client: Client, query: string): Promise<RunsPage> {
  return (await read(client, `queue=order&${query}`)).page as RunsPage;
}

/** Runs a workflow for each ID. Those in `broken` fail, and those that start with `waits` wait for a signal. */
async function start(ids: readonly string[], broken: ReadonlySet<string>): Promise<MemoryStore> {
  const store = open();
  store.workflow(order).work(async (_, run) => {
    await run.step('reserve', () => ({ seats: 2n }));
    await run.step(
      'charge',
      () => {
        if (broken.has(run.customId ?? '')) throw new Error('card declined');
      },
      { attempts: 1 },
    );
    if (run.customId?.startsWith('waits')) await run.waitFor('paid', { timeoutMs: 86_400_000 });
  });
  for (const id of ids) await store.workflow(order).start({}, { id });
  await store.runDueJobs();
  return store;
}

test('runs are listed with failures first, and a search covers the unfinished and finished ones of all pages', async () => {
  const completed = Array.from({ length: 119 }, (_, at) => `done-${at}.`);
  const store = await start([...completed, 'waits', 'broken'], new Set(['broken']));
  const listed: string[] = [];
  for (let skip: number | undefined = 0; skip !== undefined;) {
    const { runs, next } = await pageOf(store, `skip=${skip}`);
    listed.push(...runs.map(({ customId }) => customId));
    skip = next || undefined;
  }
  expect(listed).toEqual(['broken', 'waits', ...completed.toReversed()]);
  expect(await pageOf(store, 'q=DONE-0.')).toMatchObject({
    runs: [{ state: 'completed' }],
    searched: 121,
    isComplete: true,
  });
  for (const query of ['q=declined', 'state=failed', 'only=wrong'])
    expect((await pageOf(store, query)).runs).toMatchObject([{ customId: 'broken' }]);
});

test('a run is found in all queues by its number or ID, and shows its results and its failure', async () => {
  const store = await start(['done', 'broken'], new Set(['broken']));
  await store.queue('mails').send('hello', { id: 'broken' });
  const { found } = await read(store, 'find=broken');
  expect(found).toMatchObject([{ queue: 'order' }, { queue: 'mails' }]);
  expect((await read(store, 'find=done')).found).toMatchObject([{ state: 'completed' }]);
  for (const id of ['0', '999', '9'.repeat(30), 'other'])
    expect((await read(store, `find=${id}`)).found).toEqual([]);
  const id = (await store.queue('order').getRun('broken'))?.id;
  const { run } = await read(store, `queue=order&run=${id}`);
  expect(run).toMatchObject({
    state: 'failed',
    reason: expect.stringContaining('card declined'),
    failure: { step: 'charge', stack: expect.stringContaining('jobs-source.test') },
  });
  expect(run && run.timeline[0]).toMatchObject({ name: 'reserve', result: '{"seats":{"$bigint":"2"}}' });
});

test('retry, signal and cancel affect one run, and a cancelled run no longer waits', async () => {
  const ids = ['broken-1', 'broken-2', 'waits-1', 'waits-2', 'waits-3'];
  const broken = new Set(ids.slice(0, 2));
  const store = await start(ids, broken);
  const runs = () => Promise.all(ids.map((id) => store.queue('order').getRun(id)));
  const [retried = 0, , signalled = 0, cancelled = 0] = (await runs()).map((run) => run?.id);
  const perform = async (action: RunAction): Promise<boolean> =>
    (await performAction(action, { client: store, user: '' })).isDone;
  const signal = { kind: 'signal-run', queue: 'order', id: signalled, name: 'paid' } as const;
  expect(await perform({ ...signal, data: 'not JSON' })).toBe(false);
  broken.clear();
  const acts: readonly RunAction[] = [
    { kind: 'retry-run', queue: 'order', id: retried },
    { kind: 'cancel-run', queue: 'order', id: cancelled, reason: 'a mistake' },
  ];
  for (const action of acts) expect([await perform(action), await perform(action)]).toEqual([true, false]);
  const paid = { ...signal, data: '{"by":"ann"}' };
  expect(await perform(paid)).toBe(true);
  await store.runDueJobs();
  expect(await perform(paid)).toBe(false);
  const after = await runs();
  expect(after.map((run) => run?.state)).toEqual([
    'completed',
    'failed',
    'completed',
    'cancelled',
    'delayed',
  ]);
  const waits = after.slice(2).map((run) => run?.steps.find(({ name }) => name === 'paid'));
  expect(waits).toMatchObject([{ result: '{"by":"ann"}' }, { state: 'cancelled' }, { state: 'waiting' }]);
  expect(waits[1]).not.toHaveProperty('untilWallMs');
});

test('the stored steps of a job are shown, and it accepts the signal that it waits for', async () => {
  const store = open();
  const id = await storeJobWithSteps(store, 'order');
  expect((await read(store, `queue=order&run=${id}`)).run).toMatchObject({
    timeline: [
      { name: 'charge', state: 'done', result: '"a secret"' },
      { name: 'paid', state: 'waiting' },
    ],
  });
  const signal = { kind: 'signal-run', queue: 'order', id, name: 'paid', data: 'true' } as const;
  for (const isDone of [true, false])
    expect(await performAction(signal, { client: store, user: '' })).toMatchObject({
      isDone,
    });
  expect(await store.queue('order').get(id)).toMatchObject({ state: 'ready' });
});

test('a search finds text of an input that JSON escapes', async () => {
  const store = open();
  await store.queue('order').send(JSON.stringify({ file: 'C:\\Temp\\a.csv' }));
  expect((await pageOf(store, `q=${encodeURIComponent('c:\\temp')}`)).runs).toHaveLength(1);
});

test('a run that awaits a retry is a warning, and one that awaits its time is not', async () => {
  const store = open();
  const job = store.job(defineJob('order', { attempts: 3 }));
  job.work(() => Promise.reject(new Error('card declined')), { onFailure: async () => undefined });
  await job.send({}, { id: 'retried' });
  await job.send({}, { id: 'later', delayMs: 86_400_000 });
  await store.runDueJobs();
  expect((await pageOf(store, '')).runs.map(({ health }) => health)).toEqual(['warning', 'fine']);
  expect((await pageOf(store, 'only=wrong')).runs).toMatchObject([{ customId: 'retried' }]);
});
