import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import type { RunRecord } from '../../../src/client/queue/run-record.ts';
import { op } from '../../../src/client/txn/operations.ts';
import { defineWorkflow } from '../../../src/client/workflows/define-workflow.ts';
import type { RunOutcome } from '../../../src/core/machine/features/queue/run-types.ts';
import { field } from '../../../src/core/machine/framework/field.ts';
import { type MemoryStore, memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { cases } from '../../support/cases.ts';
import { DAY_MS, flow, mail, off, open, sum } from './fixture.ts';

async function historyOf(
  store: MemoryStore,
  queue: string,
  state?: RunOutcome,
): Promise<readonly RunRecord[]> {
  const runs: RunRecord[] = [];
  for await (const run of store.queue(queue).history(state && { state })) runs.push(run);
  return runs;
}

test('a webhook that arrives twice starts one order, which is cancelled, and the history shows the refund', async () => {
  const store = open();
  const job = store.workflow(defineWorkflow('flow', { signals: { packed: true } }));
  const seen: string[] = [];
  job.work(async (_, run) => {
    await run.step('charge', () => (seen.push('charge'), run.customId), { undo: () => seen.push('refund') });
    await run.waitFor('packed', { timeoutMs: DAY_MS });
  }, off);
  const id = await job.start({}, { id: 'order-42' });
  await store.runDueJobs();
  expect(await job.start({}, { id: 'order-42' })).toBe(id);
  expect((await store.queue('flow').getRun('order-42'))?.steps[0]?.result).toBe('"order-42"');
  const cancelling = job.op.cancel('order-42', { reason: 'ann@example.com asked' });
  expect(await store.txn().do(op.put('order/42', 'cancelled'), cancelling).commit()).toMatchObject({
    results: [{}, true],
  });
  expect([await job.cancel(id), await job.signal('order-42', 'packed')]).toEqual([false, false]);
  await store.runDueJobs();
  store.advance(DAY_MS);
  expect(seen).toEqual(['charge', 'refund']);
  expect((await job.getRun('order-42'))?.steps.map(({ name, state }) => `${name} ${state}`)).toEqual([
    'charge undone',
    'packed cancelled',
    'cancelled gave-up',
  ]);
  const runs = await historyOf(store, 'flow', 'cancelled');
  expect(runs).toMatchObject([{ id, customId: 'order-42', notUndone: [] }]);
  expect(JSON.stringify(runs)).not.toMatch(/ann@|result|input/);
  await expect(job.result('order-42')).rejects.toMatchObject({
    code: 'JOB_FAILED',
    message: /was cancelled/,
  });
});

test.each([
  ['returns', 'completed'],
  ['throws', 'cancelled'],
])('a job that is cancelled while it runs, and then %s, is not run again', async (end, state) => {
  const store = open();
  const job = store.job(flow);
  const accepted: boolean[] = [];
  job.work(async (_, run) => {
    accepted.push(await job.cancel(run.id), await job.cancel(run.id));
    if (end === 'throws') throw new Error('away');
  }, off);
  await job.send({}, { id: 'a' });
  await store.runAllJobs();
  expect([accepted, await store.queues()]).toEqual([[true, false], []]);
  expect(await store.queue('flow').getRun('a')).toMatchObject({ state });
});

test('cancelling a dead letter ends it without a worker', async () => {
  const store = open();
  const job = store.job(flow);
  const id = await job.send({}, { id: 'a' });
  for (const message of await store.queue('flow').receive()) await message.giveBack({ isFinal: true });
  expect(await store.txn().do(job.op.cancel(id)).commit()).toMatchObject({ results: [true] });
  expect(await store.queue('flow').getRun('a')).toMatchObject({ state: 'cancelled' });
});

test('cancelling a job that has not started needs no worker, and fails a waiting `result`', async () => {
  const job = open().job(sum);
  const result = job
    .result(await job.send({ of: [] }, { id: 'a', delayMs: 1 }))
    .catch((error: unknown) => error);
  await expect(job.result('b')).rejects.toMatchObject({ code: 'JOB_UNKNOWN' });
  expect(await job.cancel('a')).toBe(true);
  expect(await result).toMatchObject({ code: 'JOB_FAILED' });
});

test('only a job that opts in leaves a history without steps, or retains its input, results and errors', async () => {
  const store = open();
  const fields = { to: field.text({ max: 9 }) };
  const full = store.job(defineJob('full', { fields, result: fields, history: 'full' }));
  const summary = store.job(defineJob('summary', { fields, history: 'summary' }));
  full.work((input) => input, off);
  const steps = store.workflow(defineWorkflow('steps', { history: 'full' }));
  steps.work(async (_, run) => {
    await run.step('a', () => 17);
    await run.step('b', () => Promise.reject(new Error('away')), { attempts: 1 }).catch(() => undefined);
  }, off);
  await steps.start({});
  for (const job of [summary, store.job(mail)]) job.work(() => undefined, off);
  const [id = 0] = await Promise.all([full, summary, store.job(mail)].map((job) => job.send({ to: 'ann' })));
  await store.runDueJobs();
  store.advance(DAY_MS);
  const error = { message: 'away', stack: expect.stringContaining('job-runs') };
  expect(await historyOf(store, 'steps')).toMatchObject([
    { steps: [{ result: '17' }, { state: 'failed', error }] },
  ]);
  expect(await historyOf(store, 'full')).toMatchObject([{ input: '{"to":"ann"}', result: '{"to":"ann"}' }]);
  expect(await full.result(id)).toEqual({ to: 'ann' });
  expect((await historyOf(store, 'summary')).map(({ state, input }) => [state, input])).toEqual([
    ['completed', undefined],
  ]);
  expect(await historyOf(store, 'mail')).toEqual([]);
});

test.each<[RegExp, object]>([
  [/not just digits/, { id: '42' }],
  [/either `id` or `unique`/, { id: 'a', unique: 'a' }],
])('a wrong ID is refused: %s', async (message, options) => {
  await expect(open().job(flow).send({}, options)).rejects.toThrow(message);
});

test('IDs and the history agree with a model, through cancellations, deletions and expiry', async () => {
  const action = fc.tuple(
    fc.constantFrom('send', 'send', 'finish', 'cancel', 'remove', 'forget', 'day'),
    fc.constantFrom('a', 'ü/%'),
  );
  const property = fc.property(fc.array(action, { maxLength: 25, size: 'max' }), async (actions) => {
    await using store = memoryStore({ time: 'virtual' });
    const [queue, job] = [store.queue('flow'), store.job(flow)];
    await queue.configure({ historyTtlMs: 1.5 * DAY_MS, idTtlMs: 2.5 * DAY_MS });
    let runs: { id: number; customId: string; state: string; days: number; isListed: boolean }[] = [];
    for (const [kind, customId] of actions) {
      const run = runs.find((each) => each.customId === customId);
      const live = run?.state === 'ready' ? run : undefined;
      if (kind === 'send') {
        const id = await job.send({}, { id: customId });
        expect(id === run?.id).toBe(run !== undefined);
        if (run === undefined) runs.unshift({ id, customId, state: 'ready', days: 0, isListed: true });
      } else if (kind === 'cancel') {
        expect(await job.cancel(customId)).toBe(live !== undefined);
        if (live) live.state = 'cancelled';
      } else if (kind === 'forget') {
        expect(await queue.forgetRun(customId)).toBe(run !== live);
        if (!live) runs = runs.filter((each) => each !== run);
      } else if (kind === 'day') {
        store.advance(DAY_MS);
        for (const each of runs) if (each.state !== 'ready') each.isListed = ++each.days < 2;
        runs = runs.filter(({ days }) => days < 3);
      } else if (kind === 'remove' && live)
        live.state = (await queue.remove(live.id)) ? 'deleted' : 'unknown';
      else if (kind === 'finish')
        for (const message of await queue.receive({ waitMs: 0 }))
          runs.find(({ id }) => id === message.id)!.state = (await message.acknowledge())
            ? 'completed'
            : 'unknown';
      const listed = runs.filter(({ state, isListed }) => isListed && state !== 'ready');
      expect(await historyOf(store, 'flow')).toMatchObject(listed.map(({ id, state }) => ({ id, state })));
      expect((await historyOf(store, 'flow', 'cancelled')).length).toBe(
        listed.filter(({ state }) => state === 'cancelled').length,
      );
    }
  });
  await fc.assert(property, { numRuns: cases(45) });
});
