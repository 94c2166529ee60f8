/** Workflows on the in-memory store in virtual time, as users test them. */

import { setTimeout as pause } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineWorkflow } from '../../../src/client/workflows/define-workflow.ts';
import type { WorkflowRun } from '../../../src/client/workflows/workflow-run.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { open } from '../collection/fixture.ts';
import { gate } from './fixture.ts';

const DAY_MS = 86_400_000;
const plain = defineWorkflow('plain', { signals: { go: true } });

test.for<[string, (run: WorkflowRun) => Promise<unknown>, RegExp]>([
  ['an unstable name', (run) => run.step(`mail-${Math.random()}`, () => 1), /move what varies into a step/],
  ['a foreign await', (run) => pause(1).then(() => run.step('a', () => 1)), /run\.sleep|into a step/],
  ['a timer in a race', (run) => Promise.race([run.step('a', () => 1), pause(5)]), /run\.sleep/],
])('%s fails a unit test with advice, before any action runs', async ([name, handler, advice]) => {
  const warnings = captureWarnings();
  const flow = open().workflow(defineWorkflow(name));
  flow.work((_, run) => handler(run));
  const id = await flow.start({});
  await expect(flow.result(id)).rejects.toMatchObject({
    code: 'JOB_FAILED',
    message: expect.stringMatching(advice),
  });
  expect((await flow.getRun(id))?.steps.filter(({ state }) => state === 'done')).toEqual([]);
  await expect.poll(() => warnings.length).toBe(1);
});

test('schemas run once, so every replay gets the same defaults', async () => {
  let drawn = 0;
  const schema = z.object({ token: z.number().default(() => ++drawn) });
  const flow = open().workflow(
    defineWorkflow('flow', { input: schema, signals: { go: schema }, result: z.array(z.number()) }),
  );
  const seen = new Set<string>();
  flow.work(async ({ token }, run) => {
    const signal = await run.waitFor('go');
    seen.add(`${token} ${signal.token}`);
    await run.step('a', () => {});
    return [token, signal.token];
  });
  const id = await flow.start({});
  await expect(flow.signal(id, 'go', { token: 'x' } as never)).rejects.toMatchObject({ code: 'BAD_REQUEST' });
  await expect(flow.signal(id, 'og' as never, {} as never)).rejects.toMatchObject({ code: 'BAD_REQUEST' });
  await flow.signal(id, 'go', {});
  expect([(await flow.result(id)).join(' ')]).toEqual([...seen]);
});

test('operations start, signal and cancel a run only if their transaction commits', async () => {
  const store = open();
  const flow = store.workflow(plain);
  flow.work((_, run) => run.waitFor('go'));
  const failing = store.transact(async (tx) => {
    tx.do(flow.op.start({}, { id: 'never' }));
    throw new Error('no stock');
  });
  await expect(failing).rejects.toThrow('no stock');
  await store
    .txn()
    .do(flow.op.start({}, { id: 'a' }), flow.op.start({}, { id: 'b' }))
    .commit();
  await store.txn().do(flow.op.signal('a', 'go'), flow.op.cancel('b')).commit();
  await store.runDueJobs();
  const runs = await Promise.all(['never', 'a', 'b'].map((id) => flow.getRun(id)));
  expect(runs.map((run) => run?.state)).toEqual([undefined, 'completed', 'cancelled']);
});

test('a cron schedule starts runs, each with keys of its own', async () => {
  const store = open();
  const keys = new Set<string>();
  const flow = store.workflow(defineWorkflow('report', { cron: '0 3 * * *' }));
  flow.work((_, run) => run.step('send', ({ idempotencyKey }) => void keys.add(idempotencyKey)));
  for (let day = 0; day < 3; day++) {
    await store.runDueJobs();
    store.advance(DAY_MS);
  }
  await expect.poll(() => keys.size).toBe(3);
});

test('a deadline cancels a run, unless its pivot step has begun', async () => {
  const store = open();
  const flow = store.workflow(
    defineWorkflow('flow', { input: z.object({ pivot: z.boolean() }), deadlineMs: DAY_MS }),
  );
  flow.work(async ({ pivot }, run) => {
    await run.step('ship', () => {}, { pivot });
    await run.sleep('transit', 3 * DAY_MS);
  });
  const ids = [await flow.start({ pivot: false }), await flow.start({ pivot: true })];
  await store.runDueJobs();
  await store.runAllJobs();
  expect(await Promise.all(ids.map((id) => flow.getRun(id)))).toMatchObject([
    { state: 'cancelled', notUndone: ['ship'] },
    { state: 'completed' },
  ]);
});

test('runAllJobs fails for a wait that time cannot end', async () => {
  const store = open();
  store.workflow(plain).work((_, run) => run.waitFor('go'));
  await store.workflow(plain).start({});
  await expect(store.runAllJobs()).rejects.toMatchObject({
    code: 'TIMEOUT',
    message: expect.stringContaining('without a timeout'),
  });
});

test('a closing worker records its running step, and leaves the next one to another worker', async () => {
  const flow = open().workflow(plain);
  const [started, finish] = [gate(), gate()];
  const calls: string[] = [];
  const startWorker = (name: string) =>
    flow.work(async (_, run) => {
      await run.step('a', () => (calls.push(`a by ${name}`), started.open(), finish.opened), { attempts: 1 });
      await run.step('b', () => void calls.push(`b by ${name}`), { attempts: 1 });
    });
  const first = startWorker('first');
  const id = await flow.start({});
  await started.opened;
  const closed = first.close();
  finish.open();
  await closed;
  startWorker('second');
  await flow.result(id);
  expect(calls).toEqual(['a by first', 'b by second']);
});

test.for([
  { overlap: false, started: 1, skippedRuns: 3 },
  { overlap: true, started: 6, skippedRuns: undefined },
])('a schedule behind an open run counts its skips, or overlaps: %o', async ({ overlap, ...expected }) => {
  const store = open();
  const flow = store.workflow(
    defineWorkflow('payout', { cron: '0 0 * * *', overlap, signals: { go: true } }),
  );
  const dueTimes: number[] = [];
  flow.work((_, run) =>
    run.step('note', () => dueTimes.push(run.dueAt.getTime())).then(() => run.waitFor('go')),
  );
  const passDay = async () => (store.advance(DAY_MS), store.runDueJobs());
  await store.runDueJobs();
  for (let day = 0; day < 5; day++) await passDay();
  await flow.start({});
  await store.runDueJobs();
  const { skippedRuns } = await store.queue('payout').summary();
  expect({ started: dueTimes.length, skippedRuns }).toEqual(expected);
  expect(Number(dueTimes[0]) % DAY_MS).toBe(0);
  for await (const { id } of flow.list()) await flow.signal(id, 'go');
  await store.runDueJobs();
  await passDay();
  expect(await store.queue('payout').summary()).not.toHaveProperty('skippedRuns');
});

test('a grandchild does not wait behind its scheduled ancestor', async () => {
  const store = open();
  const crawl = defineWorkflow('crawl', {
    everyMs: DAY_MS,
    input: z.object({ isLeaf: z.boolean().default(false) }),
  });
  store.workflow(crawl).work(({ isLeaf }, run) => isLeaf || run.child('folder', plain, {}));
  store.workflow(plain).work((_, run) => run.child('file', crawl, { isLeaf: true }));
  await store.runDueJobs();
  const id = await store.workflow(crawl).start({});
  await store.runDueJobs();
  expect((await store.workflow(crawl).getRun(id))?.state).toBe('completed');
});

test('the reason why a run was stopped is kept like a result, and not in its summary', async () => {
  const store = open();
  const flow = store.workflow(plain);
  const [first, second] = [await flow.start({}), await flow.start({})];
  await flow.cancel(second, { reason: 'by mistake' });
  flow.work((_, run) => run.giveUp('no stock'));
  await expect(flow.result(first)).rejects.toThrow('" gave up: no stock');
  await expect(flow.result(second)).rejects.toThrow('" was cancelled: by mistake');
  await store.queue('plain').forgetRun(second);
  await expect(flow.result(second)).rejects.toMatchObject({ code: 'JOB_UNKNOWN' });
  store.advance(DAY_MS);
  await expect(flow.result(first)).rejects.toThrow(/" gave up(?!:)/);
  expect(await store.queues()).toEqual([]);
});
