/** The memory that runs take in a store, and in a worker. */

import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { defineWorkflow } from '../../../src/client/workflows/define-workflow.ts';
import { RESULT_TTL_MS } from '../../../src/core/machine/features/queue/queue-limits.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { collectGarbage } from '../../support/garbage.ts';
import { until } from '../../support/until.ts';
import { open } from '../collection/fixture.ts';

const report = defineWorkflow('report', { signals: { go: true } });
const ALONE = { concurrency: 1, signals: false };

test('results that use up the shared budget hold back new runs, but no undo, key or other queue', async () => {
  await using cluster = await InProcessCluster.start(1, { stateBytesMax: 4_000_000 });
  await using client = connect(cluster.address(1));
  const [flow, queue] = [client.workflow(report), client.queue('report')];
  await flow.start({}, { id: 'open' });
  const ids = await Promise.all(Array.from({ length: 60 }, () => flow.start({})));
  flow.work(async (_, run) => {
    if (run.customId === undefined) return 'x'.repeat(50_000);
    await run.step('charge', () => {}, { undo: (__, { tx }) => tx.put('refunded', 'yes') });
    return run.waitFor('go');
  }, ALONE);
  await until('runs are held back', async () => (await queue.summary()).counts.delayed > 20);
  await client.queue('mails').send('hello');
  await flow.cancel('open');
  await expect(flow.result('open')).rejects.toThrow('was cancelled');
  expect((await client.kv.get('refunded'))?.text()).toBe('yes');
  expect((await queue.summary()).bytes).toBeGreaterThan(1_700_000);
  await Promise.all(ids.map((id) => flow.result(id).then(() => queue.forgetRun(id))));
});

test("a queue's own budget holds back new runs and plain messages until results expire or it is raised", async () => {
  const store = open();
  const queue = store.queue('report');
  await queue.configure({ bytesMax: 15_000 });
  for (let at = 0; at < 4; at++) await Promise.all([store.workflow(report).start({}), queue.send('{}')]);
  store.workflow(report).work(() => 'x'.repeat(10_000), ALONE);
  const heldAfter = async (ms: number) => {
    store.advance(ms);
    await store.runDueJobs();
    return (await queue.summary()).counts.delayed;
  };
  expect(await heldAfter(0)).toBe(6);
  expect(await heldAfter(RESULT_TTL_MS + 1_000)).toBe(4);
  await queue.configure({ bytesMax: 1_000_000 });
  expect(await heldAfter(1_000)).toBe(0);
  expect((await queue.summary()).counts.ready).toBe(0);
});

test.each([
  ['after', ['failed', 'large', 'held']],
  ['before', ['failed', 'waiting', 'held', 'large']],
])('a dead letter that is cancelled %s a new run of its group is held back is undone', async (_, ids) => {
  captureWarnings();
  const store = open();
  const [flow, queue] = [store.workflow(report), store.queue('report')];
  await queue.configure({ bytesMax: 15_000 });
  for (const id of ids) await flow.start({}, { id, ...(id !== 'large' && { group: 'ann' }) });
  flow.work(async (__, run) => {
    if (run.customId === 'waiting') return run.waitFor('go');
    if (run.customId !== 'failed') return 'x'.repeat(20_000);
    await run.step('charge', () => {}, { undo: (___, { tx }) => tx.put('refunded', 'yes') });
    throw new Error('down');
  }, ALONE);
  await store.runDueJobs();
  await queue.pause();
  for await (const { id, customId } of queue.list()) if (customId === 'waiting') await queue.remove(id);
  await flow.cancel('failed');
  await queue.resume();
  await store.runDueJobs();
  expect((await store.kv.get('refunded'))?.text()).toBe('yes');
  expect((await flow.getRun('held'))?.state).toBe('delayed');
  store.advance(RESULT_TTL_MS + 1_000);
  await store.runDueJobs();
  expect((await flow.getRun('held'))?.state).toBe('completed');
});

test('a run that is cancelled before its first turn ends, although a consumer holds it while results use up the budget', async () => {
  captureWarnings();
  const store = open();
  const [flow, queue] = [store.workflow(report), store.queue('report')];
  const large = flow.work(() => 'x'.repeat(20_000), ALONE);
  await flow.start({});
  await store.runDueJobs();
  await large.close();
  await flow.start({}, { id: 'run' });
  const receive = (fields: object) =>
    store
      .machine('kvorum-queue')
      .command({ kind: 'receive', queue: 'report', max: 1, finishMs: 1_000, ...fields });
  // A worker receives the run, and dies. The next consumer is no worker of the workflow.
  await receive({ workflow: { version: 1 } });
  await flow.cancel('run');
  await queue.configure({ bytesMax: 15_000 });
  store.advance(2_000);
  await receive({});
  flow.work(() => '', ALONE);
  await store.runDueJobs();
  expect((await flow.getRun('run'))?.state).toBe('cancelled');
});

test('held runs continue although the first of them is cancelled as the budget frees up', async () => {
  const store = open();
  const [flow, queue] = [store.workflow(report), store.queue('report')];
  await queue.configure({ bytesMax: 15_000 });
  for (const id of ['large', 'first', 'second']) await flow.start({}, { id });
  flow.work(() => 'x'.repeat(20_000), ALONE);
  await store.runDueJobs();
  await queue.forgetRun('large');
  await flow.cancel('first');
  store.advance(1_000);
  await store.runDueJobs();
  expect((await flow.getRun('second'))?.state).toBe('completed');
});

test.each([
  [false, { held: 1, skippedRuns: 2 }],
  [true, { held: 3, skippedRuns: undefined }],
])(
  'each scheduled time is held or counted while results use up the budget (overlap: %s)',
  async (overlap, expected) => {
    const store = open();
    const flow = store.workflow(defineWorkflow('report', { everyMs: 60_000, overlap }));
    await store.queue('report').configure({ bytesMax: 15_000 });
    flow.work(() => 'x'.repeat(20_000), ALONE);
    await store.runDueJobs();
    for (let minute = 0; minute < 4; minute++) {
      store.advance(60_000);
      await store.runDueJobs();
    }
    const { counts, skippedRuns } = await store.queue('report').summary();
    expect({ held: counts.delayed, skippedRuns }).toEqual(expected);
    await expect(flow.start({})).rejects.toThrow('results expire');
  },
);

test('a worker keeps the values of waiting runs up to a size, and none of runs that have ended', async () => {
  await using cluster = await InProcessCluster.start(1);
  await using client = connect(cluster.address(1));
  const [flow, queue] = [client.workflow(report), client.queue('report')];
  const pages: WeakRef<object>[] = [];
  const countKept = async () => (
    await collectGarbage(),
    pages.filter((page) => page.deref() !== undefined).length
  );
  flow.work(async (_, run) => {
    const page = await run.step('fetch', () => ({ text: 'x'.repeat(1_000_000) }));
    pages.push(new WeakRef(page));
    await run.waitFor('go');
    return page.text.length;
  }, ALONE);
  const ids = await Promise.all(Array.from({ length: 40 }, () => flow.start({})));
  await until('all runs wait', async () => (await queue.summary()).counts.delayed === ids.length);
  await until('32 MiB are left', async () => (await countKept()) === 33);
  for (const id of ids) await (id % 2 === 0 ? flow.cancel(id) : queue.remove(id));
  // Each count blocks the event loop, for seconds if the heap is large, which would starve the node and the worker.
  await until('all runs have ended', async () =>
    Object.values((await queue.summary()).counts).every((count) => count === 0),
  );
  await until('nothing is left', async () => (await countKept()) === 0);
});

test('the sends of steps to a queue that waits for space leave small queues their reserve', async () => {
  const warnings = captureWarnings();
  await using cluster = await InProcessCluster.start(1, { stateBytesMax: 4_000_000 });
  await using client = connect(cluster.address(1));
  const [pages, orders] = [client.workflow(defineWorkflow('page')), client.workflow(defineWorkflow('order'))];
  await client.queue('page').configure({ bytesMax: 10_000 });
  pages.work(() => 'x'.repeat(20_000), ALONE);
  await pages.result(await pages.start({}));
  await Promise.all(Array.from({ length: 60 }, () => orders.start({})));
  const start = client.queue('page').op.send('x'.repeat(40_000));
  orders.work((_, run) => run.step('print', ({ tx }) => tx.do(start)), { ...ALONE, stopMs: 1 });
  await until('a refused step', () =>
    warnings.some(({ message }) => message.startsWith('a step of "order"')),
  );
  expect((await client.queue('page').summary()).bytes).toBeGreaterThan(1_000_000);
  await client.queue('mails').send('hello');
});
