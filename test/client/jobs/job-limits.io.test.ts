import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import type { DeadLetter } from '../../../src/client/queue/dead-letter-hook.ts';
import { RetryAfter } from '../../../src/client/queue/retry-after.ts';
import { op } from '../../../src/client/txn/operations.ts';
import { field } from '../../../src/core/machine/framework/field.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { until } from '../../support/until.ts';
import { mail, off, open } from './fixture.ts';

const fields = { text: field.text({ max: 100_000 }) };
const NO_SPACE = { code: 'NO_SPACE' };

test('jobs of one transaction start by priority, and replace debounces', async () => {
  const store = open();
  const jobs = store.job(mail);
  await store
    .txn()
    .do(jobs.op.send({ to: 'low' }), jobs.op.send({ to: 'high' }, { priority: 1 }))
    .commit();
  for (const to of ['old', 'new']) await jobs.send({ to }, { unique: 'u', replace: true, delayMs: 1_000 });
  await expect(jobs.send({ to: 'x' }, { replace: true })).rejects.toMatchObject({ code: 'BAD_REQUEST' });
  const seen: string[] = [];
  jobs.work(({ to }) => seen.push(to), off);
  await store.runAllJobs();
  expect(seen).toEqual(['high', 'low', 'new']);
});

test("a limit holds across workers, and one key's backlog does not delay another key", async () => {
  expect(() => defineJob('sync', { fields, limit: { by: 'shop' } })).toThrow('not one of its fields');
  expect(() => defineJob('sync', { fields, limit: { by: 'text', concurrency: 0 } })).toThrow('concurrency');
  const store = open();
  const jobs = store.job(defineJob('sync', { fields, limit: { by: 'text', concurrency: 2 } }));
  const started: string[] = [];
  const hang = ({ text }: { readonly text: string }): Promise<void> => new Promise(() => started.push(text));
  for (let at = 0; at < 2; at++) jobs.work(hang, { ...off, stopMs: 0 });
  for (const text of 'aaaaaaaaab') await jobs.send({ text });
  await until('the job starts', () => started.includes('b'));
  expect(await store.queue('sync').counts()).toMatchObject({ received: 3, ready: 7 });
});

test('RetryAfter pauses the whole queue, and uses no attempt', async () => {
  const store = open();
  const runs: (readonly [string, number, number])[] = [];
  const startMs = Number(store.now());
  store.job(mail).work(({ to }, { attempt }) => {
    runs.push([to, attempt, Math.floor((Number(store.now()) - startMs) / 30_000)]);
    if (runs.length === 1) throw new RetryAfter(30_000);
  }, off);
  await store.job(mail).send({ to: 'ann' });
  await store.runDueJobs();
  await store.job(mail).send({ to: 'bob' });
  await store.runAllJobs();
  expect(runs).toEqual([
    ['ann', 1, 0],
    ['ann', 1, 1],
    ['bob', 1, 1],
  ]);
  expect(() => new RetryAfter(Number.NaN)).toThrow('needs a delay');
});

test('the hook learns of failed jobs, invalid payloads, and jobs that failed while no worker ran', async () => {
  const store = open();
  const dead: DeadLetter<unknown>[] = [];
  const options = {
    ...off,
    retryMs: () => undefined,
    onDeadLetter: (job: DeadLetter<unknown>) => dead.push(job),
  };
  const worker = store.job(mail).work(() => Promise.reject(new Error('no paper')), options);
  await store.job(mail).send({ to: 'ann' });
  await until('the hook is called', () => dead.length === 1);
  await store.queue('mail').send('not JSON');
  await until('the hook is called', () => dead.length === 2);
  await worker.close();
  await store.queue('mail').send('{"to":"bob"}', { attempts: 1 });
  await store.queue('mail').receive();
  store.advance(60_000);
  store.job(mail).work(() => undefined, options);
  await until('the hook is called', () => dead.length === 3);
  expect(dead).toMatchObject([
    { input: { to: 'ann' }, reason: 'no paper' },
    { input: undefined },
    { input: { to: 'bob' } },
  ]);
});

test('a worker runs a job that has lost two workers alone', async () => {
  const store = open();
  const log: string[] = [];
  for (const to of ['a', 'b']) await store.job(mail).send({ to });
  for (let lost = 0; lost < 2; lost++) {
    await store.queue('mail').receive({ max: 9 });
    store.advance(30_000);
  }
  await store.job(mail).send({ to: 'first' }, { priority: 1 });
  await store.job(mail).send({ to: 'last' });
  store.job(mail).work(async ({ to }) => {
    log.push(to);
    for (let at = 0; at < 20; at++) await store.kv.get('a');
    log.push(to);
  }, off);
  await store.runAllJobs();
  expect(log.join()).toBe('first,first,a,a,b,b,last,last');
});

test('a backlog stops neither other queues nor the steps that drain it', async () => {
  await using cluster = await InProcessCluster.start(1, { stateBytesMax: 1_000_000 });
  await using client = connect(cluster.address(1));
  const load = client.queue('load');
  const large = new Uint8Array(20_000);
  while (await load.send(large).catch(() => false));
  await expect(load.send('')).rejects.toMatchObject(NO_SPACE);
  await client.queue('mail').send('ann');
  const step = async (bytes: number): Promise<unknown> => {
    const [message] = await load.receive();
    const next = op.command('kvorum-queue', { kind: 'send', queue: 'load', body: new Uint8Array(bytes) });
    return client.txn().do(message!.op.acknowledge(), next).commit();
  };
  await expect(step(20_001)).rejects.toMatchObject(NO_SPACE);
  expect(await step(20_000)).toMatchObject({ kind: 'success' });
  for (let at = 0; await client.kv.put(`key/${at}`, large).catch(() => false); at++);
  expect(await step(20_000)).toMatchObject({ kind: 'success' });
});

test.each([
  ['the shared budget', 0, 23],
  ['its own budget', 50_000, 3],
])('a queue whose results use up %s stops delivering until they are gone', async (_, bytesMax, count) => {
  await using cluster = await InProcessCluster.start(1, { stateBytesMax: 1_000_000 });
  await using client = connect(cluster.address(1));
  const queue = client.queue('render');
  await queue.configure({ bytesMax });
  for (let at = 0; at < 30; at++) await queue.send('');
  let finished = 0;
  for (let message; ([message] = await queue.receive().catch(() => [])) && message; finished++) {
    const result = op.put(`kvorum/jobs/render/${message.id}`, new Uint8Array(20_000), { ttlMs: 3_600_000 });
    await client.txn().do(result, message.op.acknowledge()).commit();
  }
  expect(finished).toBe(count);
  await expect(queue.send('')).rejects.toMatchObject(NO_SPACE);
  await client.queue('mail').send('ann');
  await client.kv.deletePrefix('kvorum/jobs/');
  expect(await queue.receive()).toHaveLength(1);
});
