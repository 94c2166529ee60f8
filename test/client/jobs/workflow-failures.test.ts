import { randomUUID } from 'node:crypto';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import type { JobRun } from '../../../src/client/jobs/job-run.ts';
import { RetryAfter } from '../../../src/client/queue/retry-after.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { ticket, tickets } from '../collection/fixture.ts';
import { day, DAY_MS, flow, off, open, start, stepsOf, startWorker } from './fixture.ts';

class CardDeclined extends Error {
  readonly status = 402;
}

function fail(error: unknown): never {
  throw error;
}

test('a replay throws a caught error again, with its class, properties and cause', async () => {
  const store = open();
  const thrown = [
    new CardDeclined('no', { cause: new TypeError('closed') }),
    new StoreError('DUPLICATE', 'taken'),
    { code: 7n },
  ];
  const caught: unknown[] = [];
  let calls = 0;
  await start(store, async (run) => {
    for (const [at, error] of thrown.entries())
      await run.step(`card ${at}`, () => (calls++, fail(error))).catch((each: unknown) => caught.push(each));
    await run.sleep('pause', 1);
  });
  await store.runAllJobs();
  expect(calls).toBe(3);
  expect(caught).toStrictEqual([...thrown, ...thrown]);
  expect(caught[3]).not.toBe(thrown[0]);
});

test.each<[string, (run: JobRun, error: unknown) => unknown]>([
  ['rethrows', (_, error) => fail(error)],
  ['takes another step', (run) => run.step('invoice', () => fail(new Error('paid twice')))],
  ['waits', (run) => run.sleep('later', 1)],
  ['gives up', (run) => run.giveUp('unknown error')],
  ['returns', () => undefined],
])(
  "a worker that does not know an error's class and %s stops, until it is declared",
  async (_, otherwise) => {
    const store = open();
    const payments: string[] = [];
    const handler = async (_: unknown, run: JobRun): Promise<void> => {
      try {
        await run.step('card', () => (payments.push('card'), fail(new CardDeclined())));
      } catch (error) {
        if (!(error instanceof CardDeclined)) return void (await otherwise(run, error));
        await run.step('wallet', () => payments.push('wallet'));
      }
      await run.waitFor('packed', day);
    };
    const first = store.job(flow).work(handler, off);
    const id = await store.job(flow).send({});
    await store.runDueJobs();
    await first.close();
    const second = store.job(flow).work(handler, off);
    await store.runAllJobs();
    expect((await store.queue('flow').get(id))?.reason).toContain('pass `errors: [CardDeclined]` to work()');
    await second.close();
    store.job(flow).work(handler, { ...off, errors: [CardDeclined] });
    await store.queue('flow').returnFailed();
    await store.runAllJobs();
    expect([payments, (await store.queue('flow').getRun(id))?.state]).toEqual([
      ['card', 'wallet'],
      'completed',
    ]);
  },
);

test('a replayed error is an instance of a declared base class', async () => {
  class CardExpired extends CardDeclined {}
  const store = open();
  const seen: boolean[] = [];
  await store.job(flow).send({});
  for (const _ of ['first', 'restarted']) {
    await using worker = store.job(flow).work(
      async (_input, run) => {
        await run
          .step('card', () => fail(new CardExpired()))
          .catch((error: unknown) => seen.push(error instanceof CardDeclined));
        await run.sleep('pause', 1);
      },
      { ...off, errors: [CardDeclined] },
    );
    store.advance(1);
    await store.runDueJobs();
    await worker.close();
  }
  expect(seen).toEqual([true, true]);
});

test('a handler may call a failed step again under its name, and a replay repeats none of those calls', async () => {
  const store = open();
  let calls = 0;
  const id = await start(store, async (run) => {
    const charge = (): Promise<unknown> => run.step('card', () => ++calls < 3 && fail(new Error('away')));
    await charge().catch(charge).catch(charge);
    await run.sleep('pause', 1);
  });
  await store.runAllJobs();
  expect([calls, await stepsOf(store, id)]).toEqual([
    3,
    ['card failed', 'card #2 failed', 'card #3 done', 'pause timed-out'],
  ]);
});

test('a caught failure is final even if a later step throws the same value', async () => {
  const store = open();
  const refused = new Error('refused');
  const calls: string[] = [];
  await start(store, async (run) => {
    const step = (name: string, isRefused: boolean): Promise<unknown> =>
      run.step(name, () => (calls.push(name), isRefused && fail(refused)));
    await step('card', run.attempt === 1).catch(() => step('wallet', false));
    await step('ship', run.attempt === 1);
  });
  await store.runAllJobs();
  expect(calls).toEqual(['card', 'wallet', 'ship', 'ship']);
});

test.each<[string, (run: JobRun, error: unknown) => Promise<unknown>, number]>([
  [
    'pauses the queue for it after a further step',
    (run, cause) => run.step('notify', () => 1).then(() => fail(new RetryAfter(5, { cause }))),
    2,
  ],
  [
    'rethrows it after a further step',
    (run, error) => run.step('notify', () => 1).then(() => fail(error)),
    2,
  ],
  [
    'wraps it after a wait',
    (run, cause) => run.sleep('pause', 1).then(() => fail(new Error('no', { cause }))),
    2,
  ],
  ['throws another error at once', async () => fail(new Error('no')), 2],
  [
    'continues, and then throws another error',
    (run) => run.step('wallet', () => 1).then(() => fail(new Error('no'))),
    1,
  ],
])(
  'if the handler catches the error of a step and %s, the step is retried unless it has continued',
  async (_, then, expected) => {
    const store = open();
    let calls = 0;
    await start(store, (run) =>
      run
        .step('card', () => ++calls === 1 && fail(new Error('away')))
        .catch((error: unknown) => then(run, error)),
    );
    await store.runAllJobs();
    expect(calls).toBe(expected);
  },
);

test("a replay gets the generated defaults of the input, but not the handler's changes of it", async () => {
  const store = open();
  const fields = z.object({
    key: z.string().default(randomUUID),
    tags: z.array(z.string()).default(() => []),
    fee: z.number().default(5),
  });
  const job = store.job(defineJob('flow', { fields }));
  const seen: unknown[] = [];
  job.work(async (input, run) => {
    input.tags.push('seen');
    input.fee += 100;
    seen.push(input);
    await run.step('charge', () => run.attempt === 1 && fail(new Error('away')));
  }, off);
  const id = await job.send({});
  await store.runAllJobs();
  expect(seen).toEqual([seen[0], seen[0]]);
  expect(await stepsOf(store, id)).toEqual(['charge done']);
});

test('a wait that has begun does not read its arguments again', async () => {
  const store = open();
  let timeoutMs = DAY_MS;
  const id = await start(store, (run) => run.waitFor('due', { timeoutMs }));
  timeoutMs = Number.NaN;
  await store.runAllJobs();
  expect(await stepsOf(store, id)).toEqual(['due timed-out']);
});

test('sleep and sleepUntil end at their time, and a past date does not sleep', async () => {
  const store = open();
  const startMs = store.now().getTime();
  const days: number[] = [];
  await start(store, async (run) => {
    const note = (name: string): Promise<unknown> =>
      run.step(name, () => days.push(Math.round((store.now().getTime() - startMs) / DAY_MS)));
    await run.sleep('first', DAY_MS).then(() => note('a'));
    await run.sleepUntil('second', new Date(startMs + 3 * DAY_MS)).then(() => note('b'));
    await run.sleepUntil('third', new Date(0)).then(() => note('c'));
  });
  await store.runAllJobs();
  expect(days).toEqual([1, 3, 3]);
});

test('the handler catches a refusal of the writes, and the run names that step as not undone', async () => {
  const store = open();
  await store.collection(tickets).insert(ticket(1));
  const calls: unknown[] = [];
  const id = await start(store, async (run) => {
    await run.step('charge', () => 1, { undo: () => calls.push('refund') });
    await run
      .step('insert', (tx) => tx.do(store.collection(tickets).op.insert(ticket(1))), { attempts: 5 })
      .catch((error: StoreError) => (calls.push(error.code), fail(run.giveUp('taken'))));
  });
  expect(calls).toEqual(['DUPLICATE', 'refund']);
  expect(await store.queue('flow').getRun(id)).toMatchObject({ state: 'gave-up', notUndone: ['insert'] });
});

test("steps with attempts of their own back off without a worker, and use none of the job's", async () => {
  const store = open();
  const seen: string[] = [];
  const id = await start(store, async (run) => {
    for (const name of ['a', 'b'])
      await run.step(
        name,
        (_, { attempt }) => (
          seen.push(`${name}${attempt}/${run.attempt}`),
          attempt < 4 && fail(new Error('away'))
        ),
        { attempts: 4, retryMs: (attempt) => attempt * 1_000 },
      );
  });
  store.advance(999);
  expect(await store.queue('flow').get(id)).toMatchObject({ state: 'delayed', failure: { step: 'a' } });
  await store.runAllJobs();
  expect(seen.join(' ')).toBe('a1/1 a2/1 a3/1 a4/1 b1/1 b2/1 b3/1 b4/1');
  expect((await store.queue('flow').getRun(id))?.steps).toMatchObject([{ attempts: 4 }, { attempts: 4 }]);
});

test('a step that has used up its attempts dead-letters the job with its name, time and stack, and a retry starts anew', async () => {
  const store = open();
  const attempts: number[] = [];
  const id = await start(store, (run) =>
    run.step('outer', () =>
      run.step(
        'call',
        (_, { attempt }) => fail(attempts.push(attempt) === 1 ? new RetryAfter(5) : new Error('away')),
        { attempts: 2 },
      ),
    ),
  );
  await store.runAllJobs();
  const { failure, ...message } = (await store.queue('flow').get(id)) ?? {};
  expect(message).toMatchObject({ state: 'failed', attempts: 1, reason: 'away' });
  expect(failure).toEqual({
    step: 'call',
    wallMs: store.now().getTime(),
    stack: expect.stringContaining('workflow-failures.test.ts'),
  });
  await store.queue('flow').returnFailed();
  await store.runAllJobs();
  expect(attempts).toEqual([1, 1, 2, 1, 2]);
});

test('a step that times out is aborted, commits nothing, and can be caught', async () => {
  const store = open();
  const seen: unknown[] = [];
  await start(store, (run) =>
    run
      .step(
        'hangs',
        (tx, { signal }) =>
          new Promise(() => (tx.put('a', ''), signal.addEventListener('abort', () => seen.push('abort')))),
        { timeoutMs: 1 },
      )
      .catch((error: StoreError) => seen.push(error.code)),
  );
  expect([seen, await store.kv.get('a')]).toEqual([['abort', 'TIMEOUT'], undefined]);
});

test('a closing worker finishes the current step, and hands the job over without using an attempt', async () => {
  const store = open();
  const seen: string[] = [];
  let closed: Promise<void> | undefined;
  const handler = (by: string) => async (run: JobRun) => {
    for (const name of ['a', 'b'])
      await run.step(name, async () => {
        closed ??= first.close();
        await run.step(`within ${name}`, () => seen.push(`${name} by ${by} in attempt ${run.attempt}`));
      });
  };
  const first = startWorker(store, handler('old'));
  await store.job(flow).send({});
  await store.runDueJobs();
  await closed;
  startWorker(store, handler('new'));
  await store.runDueJobs();
  expect(seen).toEqual(['a by old in attempt 1', 'b by new in attempt 1']);
});

test('compensation reaches nested steps and goes past added ones, without running those', async () => {
  const store = open();
  const seen: string[] = [];
  let isDeployed = false;
  const step = (run: JobRun, name: string): Promise<unknown> =>
    run.step(name, () => seen.push(name), { undo: () => seen.push(`-${name}`) });
  const id = await start(store, async (run) => {
    if (isDeployed) await step(run, 'added');
    await run.step('trip', async () => {
      await run.step('hotel', () => step(run, 'room'));
      await step(run, 'flight');
      seen.push('booked');
    });
    await step(run, 'charge');
    await run.waitFor('paid', day);
  });
  isDeployed = true;
  await store.job(flow).cancel(id);
  await store.runDueJobs();
  expect(seen.join(' ')).toBe('room flight booked charge -charge -flight -room');
});

test('steps that cannot be undone are named, and do not block the others', async () => {
  const store = open();
  const undone: string[] = [];
  let names = ['a', 'removed', 'broken', 'd'];
  const id = await start(store, async (run) => {
    for (const name of names)
      await run.step(name, () => 1, {
        undo: () => (name === 'broken' ? fail(new Error('away')) : undone.push(name)),
      });
    await run.waitFor('paid', day);
  });
  names = ['a', 'broken', 'd'];
  await store.job(flow).cancel(id);
  await store.runDueJobs();
  expect(undone).toEqual(['d', 'a']);
  expect(await store.queue('flow').getRun(id)).toMatchObject({
    notUndone: ['removed', 'broken'],
    reason: expect.stringMatching(
      /"broken" could not be undone, and the step "removed" cannot be undone.*away/,
    ),
  });
});
