import { expect, test } from 'vitest';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import type { JobRun } from '../../../src/client/jobs/job-run.ts';
import { op } from '../../../src/client/txn/operations.ts';
import { field } from '../../../src/core/machine/framework/field.ts';
import { listed, mail, off, open, sum } from './fixture.ts';

const minute = defineJob('minute', { cron: '* * * * *' });

test('a job is sent in the transaction of its data, and acknowledged in that of its effect', async () => {
  const store = open();
  const { job, kv } = { job: store.job(mail), kv: store.kv };
  job.work(async ({ to }, run) => {
    await store
      .txn()
      .do(op.put(`sent/${to}`, String(run.id)), run.op.acknowledge())
      .commit();
  }, off);
  const txn = await store
    .txn()
    .do(op.put('user/ann', ''), job.op.send({ to: 'ann' }))
    .commit();
  await store.runAllJobs();
  const id = txn.kind === 'success' ? txn.results[1] : undefined;
  expect((await kv.get('sent/ann'))?.text()).toBe(String(id));
});

test("a delayed job starts at its due time on the store's clock", async () => {
  const store = open();
  store.advance(86_400_000);
  const at = new Date(store.now().getTime() + 3_600_000);
  const late: number[] = [];
  store.job(mail).work((_, { dueAt }) => void late.push(store.now().getTime() - dueAt.getTime()), off);
  await store.job(mail).send({ to: 'ann' }, { at });
  await store.queue('mail').send('{"to":"bob"}', { at });
  await store.runAllJobs();
  expect(late).toEqual([0, 0]);
});

test('a transaction sends jobs of several kinds, and can acknowledge one job while sending another', async () => {
  const store = open();
  const [mails, sums] = [store.job(mail), store.job(sum)];
  const both = [mails.op.send({ to: 'ann' }), sums.op.send({ of: [1] })] as const;
  expect(
    await store
      .txn()
      .do(op.put('a', ''), ...both)
      .commit(),
  ).toMatchObject({ kind: 'success' });
  const [message] = await store.queue('mail').receive();
  const next = store.txn().do(message!.op.acknowledge(), mails.op.send({ to: 'bob' }));
  expect(await next.commit()).toMatchObject({ kind: 'success' });
  expect((await listed(store)).map((each) => new TextDecoder().decode(each.body))).toEqual(['{"to":"bob"}']);
  const twice = store.txn().do(mails.op.send({ to: 'ann' }), mails.op.send({ to: 'bob' }));
  expect(await twice.commit()).toMatchObject({ kind: 'success' });
  expect(await listed(store)).toHaveLength(3);
});

test('a schedule starts one job per scheduled time, however many workers there are', async () => {
  const store = open();
  const runs: JobRun[] = [];
  for (let at = 0; at < 5; at++) store.job(minute).work((_, run) => void runs.push(run), off);
  await store.runAllJobs();
  expect(runs).toEqual([]);
  for (let at = 0; at < 3; at++) {
    store.advance(60_000);
    await store.runAllJobs();
  }
  expect(runs).toHaveLength(3);
  expect(runs.map(({ dueAt }) => dueAt.getTime() % 60_000)).toEqual([0, 0, 0]);
  // After an outage, there is one catch-up run.
  store.advance(3_600_000);
  await store.runAllJobs();
  expect(runs).toHaveLength(4);
});

test('a failed job is retried at its next scheduled time, and keeps its own time', async () => {
  const store = open();
  const due: string[] = [];
  store.job(minute).work(
    (_, { attempt, dueAt }) => {
      due.push(`${attempt} ${Math.round((store.now().getTime() - dueAt.getTime()) / 1_000)}`);
      throw new Error('away');
    },
    { ...off, retryMs: () => 3_600_000 },
  );
  while ((await store.queue('minute').summary()).schedule === undefined);
  for (let at = 0; at < 3; at++) {
    store.advance(60_000 - (store.now().getTime() % 60_000));
    while ((await store.queue('minute').counts()).delayed === 0 || due.length === at);
  }
  expect(due).toEqual(['1 0', '2 60', '3 120']);
});

test('a worker ignores unknown fields, and reports invalid ones', async () => {
  const store = open();
  const got: unknown[] = [];
  store.job(mail).work((input) => void got.push(input), { ...off, retryMs: () => undefined });
  await store.queue('mail').send('{"to":"ann","cc":"bob"}');
  await store.queue('mail').send('{"to":17}');
  await store.queue('mail').send('hello');
  await store.runAllJobs();
  expect(got).toEqual([{ to: 'ann' }]);
  const reasons = (await listed(store)).map(({ reason }) => reason);
  expect(reasons).toEqual([
    expect.stringMatching(/to must be a string/),
    expect.stringMatching(/needs JSON/),
  ]);
});

test('invalid input is rejected before it is sent', async () => {
  const store = open();
  const wrong = { to: 17, bcc: '' } as unknown as { readonly to: string };
  await expect(store.job(mail).send(wrong)).rejects.toMatchObject({ code: 'BAD_REQUEST' });
  expect(() => defineJob('x', { cron: '0 0 * * *', fields: { to: field.integer() } })).toThrow(/schedule/);
});

test.each([{ attempts: 0 }, { timeoutMs: 0 }, { timeoutMs: NaN }, { rate: { max: 0, perMs: 1_000 } }])(
  'defining a job with %o throws, since all its runs would fail',
  (wrong) => {
    const [name = ''] = Object.keys(wrong);
    expect(() => defineJob('x', wrong)).toThrow(name);
    expect(defineJob('x', { timeoutMs: Infinity }).timeoutMs).toBe(Infinity);
    expect(defineJob('x', { timeoutMs: 1.1 * 60_000 }).timeoutMs).toBeCloseTo(66_000);
  },
);

test('a due time may be a string, and an invalid one is named in the error', async () => {
  const store = open();
  const at = new Date(store.now().getTime() + 60_000);
  const text = at.toISOString() as unknown as Date;
  const id = await store.job(mail).send({ to: 'ann' }, { at: text });
  expect((await store.queue('mail').get(id))?.dueWallMs).toBe(at.getTime());
  await expect(store.job(mail).send({ to: 'ann' }, { at: new Date('soon') })).rejects.toThrow(/`at` must be/);
});
