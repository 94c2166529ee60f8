import { expect, test } from 'vitest';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import type { JobRun } from '../../../src/client/jobs/job-run.ts';
import { op } from '../../../src/client/txn/operations.ts';
import { field } from '../../../src/core/machine/framework/field.ts';
import { day, DAY_MS, flow, mail, off, open, start, stepsOf } from './fixture.ts';

function circular(): object {
  const response: Record<string, unknown> = {};
  return Object.assign(response, { response });
}

test('a retry skips completed steps, and each step commits its writes once', async () => {
  const store = open();
  const seen: unknown[] = [];
  await start(store, async (run) => {
    const first = await run.step('first', async (tx) => {
      tx.put('count', String(Number((await tx.get('count'))?.text() ?? 0) + 1));
      tx.do(store.job(mail).op.send({ to: 'ann' }));
      return { at: new Date(run.attempt) };
    });
    seen.push(first);
    await run.step('second', (tx) => {
      tx.put(`second/${run.attempt}`, '');
      if (run.attempt === 1) throw new Error('away');
    });
  });
  store.advance(10_000);
  await store.runDueJobs();
  expect(seen).toEqual([{ at: new Date(1) }, { at: new Date(1) }]);
  const { entries } = await store.kv.range({ prefix: '' });
  expect(entries.map((entry) => `${entry.key}=${entry.text()}`)).toEqual(['count=1', 'second/2=']);
  expect(await store.queues()).toMatchObject([{ queue: 'mail', counts: { ready: 1 } }]);
});

test('a waiting job holds no worker, uses no attempt, and is woken by a signal in a transaction', async () => {
  const store = open();
  const seen: unknown[] = [];
  const id = await start(store, async (run) => {
    try {
      for (let at = 0; at < 5; at++) await run.waitFor(`sleep ${at}`, { timeoutMs: 1 });
      seen.push(await run.waitFor('paid', day), run.attempt);
    } finally {
      seen.push('finally');
    }
  });
  expect(await store.job(flow).send({}, { unique: 'one' })).not.toBe(id);
  for (let at = 0; at < 6; at++) {
    await store.runDueJobs();
    store.advance(1);
  }
  expect(await store.queue('flow').counts()).toMatchObject({ delayed: 2, received: 0, ready: 0 });
  expect(await store.job(flow).signal(id, 'other')).toBe(true);
  const signalling = store.job(flow).op.signal(id, 'paid', { cents: 995n });
  await store.txn().if('open', 'exists').do(signalling).commit();
  await store.runDueJobs();
  expect(seen).toEqual([]);
  expect(await store.txn().do(op.put('paid', ''), signalling).commit()).toMatchObject({
    results: [{}, true],
  });
  await store.runDueJobs();
  expect(seen).toEqual([{ cents: 995n }, 1, 'finally']);
  expect(await store.job(flow).signal(id, 'paid')).toBe(false);
});

test('an early signal is kept, and a duplicate or late one is not accepted', async () => {
  const store = open();
  const job = store.job(flow);
  const id = await job.send({});
  expect([await job.signal(id, 'early', 1), await job.signal(id, 'early', 2)]).toEqual([true, false]);
  const seen: unknown[] = [];
  job.work(
    async (_, run) => void seen.push(await run.waitFor('early', day), await run.waitFor('late', day)),
    off,
  );
  await store.runDueJobs();
  await store.queue('flow').pause();
  store.advance(DAY_MS);
  expect(await job.signal(id, 'late')).toBe(false);
  await store.queue('flow').resume();
  await store.runDueJobs();
  expect(seen).toEqual([1, undefined]);
});

test('a job that gives up undoes each step once, last step first, and never moves forward again', async () => {
  const store = open();
  const calls: string[] = [];
  const id = await start(store, async (run) => {
    for (const name of ['a', 'b']) {
      const undo = (result: string): void => {
        if (name === 'a' && run.attempt === 1) throw new Error('away');
        calls.push(`undo ${result}`);
      };
      await run.step(name, () => name.toUpperCase(), { undo });
    }
    await run.step('c', (tx) => tx.put('c', ''), { undo: (_, tx) => tx.delete('c') });
    await run.step('d', () => {
      if (run.attempt === 1) throw run.giveUp('sold\nout');
      calls.push('d');
    });
  });
  expect(await stepsOf(store, id)).toEqual(['a done', 'b undone', 'c undone', 'sold out gave-up']);
  expect((await store.queue('flow').get(id))?.reason).toBe(
    'the step "a" could not be undone; caused by away',
  );
  expect(await store.job(flow).signal(id, 'paid')).toBe(false);
  await store.runAllJobs();
  expect(calls).toEqual(['undo B', 'undo A']);
  expect([await store.kv.get('c'), await store.queues()]).toEqual([undefined, []]);
});

test('giving up waits for parallel steps, and fails the result', async () => {
  const store = open();
  const job = store.job(defineJob('flow', { result: { n: field.integer() } }));
  const undone: string[] = [];
  job.work(async (_, run) => {
    await Promise.all([
      run.step('slow', () => store.kv.put('hotel', ''), { undo: () => undone.push('slow') }),
      run.step('quick', () => Promise.reject(run.giveUp('no flight'))),
    ]);
    return { n: 1 };
  }, off);
  await expect(job.result(await job.send({}))).rejects.toMatchObject({
    code: 'JOB_FAILED',
    message: expect.stringMatching(/gave up: no flight$/),
  });
  expect(undone).toEqual(['slow']);
});

test('a deployment may add a step, and a dead letter resumes at the step that failed', async () => {
  const store = open();
  const calls: string[] = [];
  let names = ['a', 'broken'];
  const id = await start(store, async (run) => {
    for (const name of names)
      await run.step(name, () => (name === 'broken' ? Promise.reject(new Error('bug')) : calls.push(name)));
  });
  await store.runAllJobs();
  expect(await stepsOf(store, id)).toEqual(['a done', 'broken retrying']);
  names = ['new', 'a', 'b'];
  await store.queue('flow').returnFailed();
  await store.runAllJobs();
  expect(calls).toEqual(['a', 'new', 'b']);
});

test('a worker that has lost its job commits nothing, even if its handler catches the error', async () => {
  const store = open();
  const calls: string[] = [];
  await start(store, async (run) => {
    await run.step('a', () => undefined, { undo: () => calls.push('undo') });
    const step = run.step('b', async (tx) => {
      tx.put(`b/${calls.push('b')}`, '');
      if (calls.length === 1) store.advance(30_000);
    });
    await step.catch(() => Promise.reject(run.giveUp('b failed')));
  });
  await store.runAllJobs();
  expect(calls).toEqual(['b', 'b']);
  expect((await store.kv.range({ prefix: '' })).entries.map(({ key }) => key)).toEqual(['b/2']);
});

test.each<[RegExp, (run: JobRun) => Promise<unknown>]>([
  [/used twice/, (run) => run.step('a', () => 1).then(() => run.step('a', () => 2))],
  [/one line of 1 to 200/, (run) => run.step('', () => 1)],
  [/while a step runs/, (run) => run.step('a', () => run.waitFor('b', day))],
  [/needs `timeoutMs`/, (run) => run.waitFor('a', {} as never)],
  [/no option "compensate"/, (run) => run.step('a', () => 1, { compensate: () => 1 } as never)],
  [
    /at most 1000 steps and signals/,
    async (run) => {
      for (const name of ['a', 'b']) await run.step(name, () => 'x'.repeat(600_000));
    },
  ],
  [
    /"a" cannot be undone/,
    async (run) => {
      if (run.attempt > 1) throw run.giveUp('too early');
      await run.step('a', () => 1, { undo: () => 1 });
      throw new Error('away');
    },
  ],
  [/cannot be stored as JSON/, (run) => run.step('a', circular).catch(() => 'caught')],
  [/starts during another wait/, (run) => Promise.race([run.waitFor('a', day), run.sleep('b', 1)])],
  [/starts while a step runs/, (run) => Promise.race([run.step('a', () => 1), run.sleep('b', 1)])],
  [/needs a valid date/, (run) => run.sleepUntil('a', new Date('tomorrow'))],
  [/`attempts` with it/, (run) => run.step('a', () => 1, { retryMs: () => 1 })],
])('a mistake in a workflow dead-letters it at once, with the reason %s', async (reason, handler) => {
  const store = open();
  const id = await start(store, handler);
  await store.runAllJobs();
  expect(await store.queue('flow').get(id)).toMatchObject({
    state: 'failed',
    attempts: String(reason).includes('cannot be undone') ? 2 : 1,
    reason: expect.stringMatching(reason),
  });
});

test('deleting a waiting job deletes its steps', async () => {
  const store = open();
  const id = await start(store, (run) => run.waitFor('paid', day));
  const stored = async (): Promise<unknown> =>
    (await store.machine('kvorum-queue').query({ kind: 'steps', queue: 'flow', id })).result;
  expect(await stored()).toMatchObject({ steps: [{ name: 'paid', state: 'waiting' }] });
  await store.queue('flow').remove(id);
  expect(await stored()).toMatchObject({ steps: [] });
});

test('a waiting job frees the slot of its limit key', async () => {
  const store = open();
  const fields = { shop: field.text({ max: 9 }) };
  const job = store.job(defineJob('flow', { fields, limit: { by: 'shop', concurrency: 1 } }));
  job.work((_, run) => run.waitFor('paid', day), off);
  await Promise.all([job.send({ shop: 'a' }), job.send({ shop: 'a' })]);
  await store.runDueJobs();
  expect(await store.queue('flow').counts()).toMatchObject({ delayed: 2, ready: 0 });
});

test('the next scheduled time does not disturb a waiting run', async () => {
  const store = open();
  const attempts: number[] = [];
  store.job(defineJob('flow', { everyMs: DAY_MS })).work(async (_, run) => {
    attempts.push(run.attempt);
    await run.waitFor('approved', { timeoutMs: 9 * DAY_MS });
  }, off);
  for (let days = 0; days < 5; days++) {
    await store.runDueJobs();
    store.advance(DAY_MS);
  }
  expect(attempts).toEqual([1]);
});

test.each(['returns', 'starts a step', 'waits'])(
  'a handler that calls giveUp and then %s gives up',
  async (then) => {
    const store = open();
    const seen: string[] = [];
    const id = await start(store, async (run) => {
      await run.step('charge', () => seen.push('charge'), { undo: () => seen.push('refund') });
      run.giveUp('not paid');
      if (then === 'starts a step') await run.step('ship', () => seen.push('ship'));
      if (then === 'waits') await run.waitFor('paid', day);
    });
    expect(seen).toEqual(['charge', 'refund']);
    expect(await store.queue('flow').get(id)).toBeUndefined();
  },
);
