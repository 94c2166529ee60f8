import { once } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { Client } from '../../../src/client/client.ts';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import type { JobRun } from '../../../src/client/jobs/job-run.ts';
import { op } from '../../../src/client/txn/operations.ts';
import { field } from '../../../src/core/machine/framework/field.ts';
import type { StoreError } from '../../../src/lib/base/errors.ts';
import { MemoryChannel } from '../../../src/testing/memory/memory-channel.ts';
import type { MemoryStore } from '../../../src/testing/memory/memory-store.ts';
import { DAY_MS, off, open, sum } from './fixture.ts';

/** Advances the store's time until a call completes. */
async function passUntil<Result>(store: MemoryStore, call: Promise<Result>): Promise<Result> {
  const isFinished = call.then(() => true);
  while (!(await Promise.race([isFinished, nextTurn(false)]))) store.advance(1_000);
  return call;
}

test('a result is retained for an hour, and a failed job has none', async () => {
  const store = open();
  const job = store.job(sum);
  job.work(
    ({ of }) => {
      if (of.length === 0) throw new RangeError('nothing to add');
      return { sum: of.reduce((one, other) => one + other, 0) };
    },
    { ...off, retryMs: () => undefined },
  );
  const id = await job.send({ of: [1, 2, 3] });
  expect(await job.result(id)).toEqual({ sum: 6 });
  await expect(job.result(await job.send({ of: [] }))).rejects.toMatchObject({
    code: 'JOB_FAILED',
    message: expect.stringContaining('RangeError: nothing to add'),
  });
  store.advance(3_600_000);
  await expect(job.result(id)).rejects.toMatchObject({ code: 'JOB_UNKNOWN' });
});

test.each(['missing', 'exists'] as const)(
  'a job completes after one run, even if its transaction acknowledges it only on condition %s',
  async (is) => {
    const store = open();
    const job = store.job(sum);
    const runs: string[] = [];
    job.work(async (_, run) => {
      const txn = store.txn().if('paid', is).do(op.put('paid', ''), run.op.acknowledge());
      runs.push((await txn.commit()).kind);
      return { sum: 17 };
    }, off);
    const id = await job.send({ of: [] });
    await store.runAllJobs();
    expect(runs).toEqual([is === 'missing' ? 'success' : 'failure']);
    expect(await job.result(id)).toEqual({ sum: 17 });
  },
);

test('a caller waiting for a result learns that the job was dead-lettered', async () => {
  /** Dead-letters the job between the first query's response and the next query. */
  class Channel extends MemoryChannel {
    #isFirst = true;
    override async query<T>(...args: Parameters<MemoryChannel['query']>): Promise<T> {
      const result = await super.query(...args);
      if (!this.#isFirst) return result as T;
      this.#isFirst = false;
      const [message] = await client.queue('sum').receive();
      await message?.giveBack({ isFinal: true, reason: 'no' });
      return result as T;
    }
  }
  await using client = new Client({}, new Channel({ time: 'virtual' }));
  const id = await client.job(sum).send({ of: [] });
  await expect(client.job(sum).result(id)).rejects.toMatchObject({ code: 'JOB_FAILED' });
});

test('a caller waiting for a result learns that the job was removed', async () => {
  const store = open();
  const job = store.job(sum);
  const id = await job.send({ of: [] }, { at: new Date(store.now().getTime() + DAY_MS) });
  const end = job.result(id).catch(({ code }: StoreError) => code);
  await store.queue('sum').remove(id);
  expect(await passUntil(store, end)).toBe('JOB_UNKNOWN');
});

test.each(['ends', 'is lost'])(
  "a caller keeps waiting for an acknowledged job's result until its worker %s",
  async (how) => {
    const store = open();
    const job = store.job(sum);
    const acknowledged = new AbortController();
    const finish = new AbortController();
    const handler = async (
      { of }: { readonly of: readonly number[] },
      run: JobRun,
    ): Promise<{ sum: number }> => {
      await store.txn().do(run.op.acknowledge()).commit();
      await run.progress('paid');
      acknowledged.abort();
      await once(finish.signal, 'abort');
      return { sum: of.length };
    };
    job.work(handler, { ...off, stopMs: 20 });
    const id = await job.send({ of: [1] });
    if (!acknowledged.signal.aborted) await once(acknowledged.signal, 'abort');
    const end = job.result(id).catch(({ code }: StoreError) => code);
    for (let at = 0; at < 20; at++) await store.queues();
    if (how === 'ends') finish.abort();
    expect(await passUntil(store, end)).toEqual(how === 'ends' ? { sum: 1 } : 'JOB_UNKNOWN');
  },
);

test('an oversized result dead-letters its job without a retry', async () => {
  const store = open();
  const large = defineJob('large', { result: { text: field.text({ max: 20_000_000 }) } });
  store.job(large).work(() => ({ text: 'x'.repeat(10 * 1_024 * 1_024) }), off);
  const id = await store.job(large).send({});
  await expect(store.job(large).result(id)).rejects.toMatchObject({
    code: 'JOB_FAILED',
    message: expect.stringMatching(/its result was refused: .* bytes/),
  });
  expect((await store.queue('large').get(id))?.attempts).toBe(1);
});

test('a wait for a result ends at once if its signal is already aborted', async () => {
  const job = open().job(sum);
  const result = job.result(await job.send({ of: [1] }), { signal: AbortSignal.abort() });
  await expect(result).rejects.toMatchObject({ code: 'ABORTED' });
});
