import fc from 'fast-check';
import { expect, test } from 'vitest';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import type { JobRun } from '../../../src/client/jobs/job-run.ts';
import type { RunRecord } from '../../../src/client/queue/run-record.ts';
import { op } from '../../../src/client/txn/operations.ts';
import type { RunOutcome } from '../../../src/core/machine/features/queue/run-types.ts';
import { field } from '../../../src/core/machine/framework/field.ts';
import { type MemoryStore, memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { cases } from '../../support/cases.ts';
import { day, DAY_MS, flow, mail, off, open, start, stepsOf, sum, startWorker } from './fixture.ts';

async function historyOf(
  store: MemoryStore,
  queue: string,
  state?: RunOutcome,
): Promise<readonly RunRecord[]> {
  const runs: RunRecord[] = [];
  for await (const run of store.queue(queue).history(state && { state })) runs.push(run);
  return runs;
}

function charge(run: JobRun, seen: string[], action: () => unknown = () => 'receipt'): Promise<unknown> {
  return run.step('charge', async () => (seen.push('charge'), action()), { undo: () => seen.push('refund') });
}

test('a webhook that arrives twice starts one order, which is cancelled, and the history shows the refund', async () => {
  const store = open();
  const job = store.job(flow);
  const seen: string[] = [];
  startWorker(store, (run) => charge(run, seen, () => run.customId).then(() => run.waitFor('packed', day)));
  const id = await job.send({}, { id: 'order-42' });
  await store.runDueJobs();
  expect(await job.send({}, { id: 'order-42' })).toBe(id);
  expect((await store.queue('flow').getRun('order-42'))?.steps[0]?.result).toBe('"order-42"');
  const cancelling = job.op.cancel('order-42', { reason: 'ann@example.com asked' });
  expect(await store.txn().do(op.put('order/42', 'cancelled'), cancelling).commit()).toMatchObject({
    results: [{}, true],
  });
  expect([await job.cancel(id), await job.signal('order-42', 'packed')]).toEqual([false, false]);
  await store.runDueJobs();
  store.advance(DAY_MS);
  expect(seen).toEqual(['charge', 'refund']);
  expect(await stepsOf(store, 'order-42')).toEqual([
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

test.each(['a further step', 'a wait', 'its end', 'an error'])(
  'a job that is cancelled during a step undoes it instead of %s',
  async (next) => {
    const store = open();
    const seen: string[] = [];
    const id = await start(store, async (run) => {
      await charge(run, seen, () => store.job(flow).cancel(run.id));
      if (next === 'a further step') await run.step('ship', () => seen.push('ship'));
      if (next === 'a wait') await run.waitFor('paid', day);
      if (next === 'an error') throw new Error('away');
    });
    expect([seen, (await store.queue('flow').getRun(id))?.state]).toEqual([
      ['charge', 'refund'],
      'cancelled',
    ]);
  },
);

test.each([flow, defineJob('flow', { result: {} })])(
  'a job that is cancelled after its last step is undone too',
  async (defined) => {
    const store = open();
    const job = store.job(defined);
    const seen: string[] = [];
    job.work((_, run) => charge(run, seen).then(async () => void (await job.cancel(run.id))), off);
    const id = await job.send({});
    await store.runDueJobs();
    expect(seen).toEqual(['charge', 'refund']);
    await expect(job.result(id)).rejects.toMatchObject({ code: 'JOB_FAILED' });
  },
);

test('cancelling a dead letter undoes its steps, even if a mistake in the handler has put it there', async () => {
  const store = open();
  const seen: string[] = [];
  const id = await start(store, (run) => charge(run, seen).then(() => charge(run, seen)));
  expect(await store.queue('flow').counts()).toMatchObject({ failed: 1 });
  expect(await store.job(flow).cancel(id)).toBe(true);
  await store.runDueJobs();
  expect([seen, await store.queues()]).toEqual([['charge', 'refund'], []]);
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
  full.work(async (input, run) => {
    await run.step('a', () => 17);
    await run.step('b', () => Promise.reject(new Error('away'))).catch(() => undefined);
    return input;
  }, off);
  for (const job of [summary, store.job(mail)]) job.work(() => undefined, off);
  const [id = 0] = await Promise.all([full, summary, store.job(mail)].map((job) => job.send({ to: 'ann' })));
  await store.runDueJobs();
  store.advance(DAY_MS);
  const steps = [{ result: '17' }, { state: 'failed', error: { message: 'away', stack: /workflow-runs/ } }];
  expect(await historyOf(store, 'full')).toMatchObject([
    { input: '{"to":"ann"}', result: '{"to":"ann"}', steps },
  ]);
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
  const property = fc.asyncProperty(fc.array(action, { maxLength: 25, size: 'max' }), async (actions) => {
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
