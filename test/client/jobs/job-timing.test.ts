import { once } from 'node:events';
import { expect, test } from 'vitest';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import { retryAfterMs } from '../../../src/client/jobs/job-failure.ts';
import { until } from '../../support/until.ts';
import { DAY_MS, mail, off, open } from './fixture.ts';

test('in virtual time, only the jobs that are due run, by `at` and by `delayMs`', async () => {
  const store = open();
  const job = store.job(mail);
  const sent: string[] = [];
  job.work(({ to }) => void sent.push(to), off);
  store.advance(10 * DAY_MS);
  await job.send({ to: 'now' });
  await job.send({ to: 'at' }, { at: new Date(store.now().getTime() + DAY_MS), group: 'a' });
  await job.send({ to: 'behind' }, { group: 'a' });
  await store
    .txn()
    .do(job.op.send({ to: 'delay' }, { delayMs: 2 * DAY_MS - 0.5 }))
    .commit();
  await store.queue('without worker').send('');
  const stages: string[][] = [];
  for (const ms of [0, DAY_MS - 1, 1, DAY_MS - 1, 1]) {
    store.advance(ms);
    await store.runDueJobs();
    stages.push(sent.splice(0));
  }
  expect(stages).toEqual([['now'], [], ['at', 'behind'], [], ['delay']]);
});

test('an unknown or contradictory option is refused, and sends no job', async () => {
  const store = open();
  const job = store.job(mail);
  const ann = { to: 'ann' };
  await expect(job.send(ann, { delay: 5 } as never)).rejects.toThrow(
    'no option "delay": did you mean "delayMs"?',
  );
  expect(() => job.op.send(ann, { jobId: 'a' } as never)).toThrow('no option "jobId"');
  await expect(job.send(ann, { delayMs: 5, at: new Date() })).rejects.toThrow('not both');
  await expect(job.send(ann, { delayMs: -5 })).rejects.toThrow('delayMs');
  expect(await store.queues()).toEqual([]);
});

test('the default backoff has a jitter of up to a quarter', () => {
  const delays = Array.from({ length: 200 }, () => retryAfterMs(2, new Error()) ?? 0);
  expect(Math.min(...delays)).toBeGreaterThanOrEqual(22_500);
  expect(Math.max(...delays)).toBeLessThanOrEqual(30_000);
  expect(new Set(delays).size).toBeGreaterThan(100);
});

test('a handler past its timeout does not overlap its retry in the same worker', async () => {
  const store = open();
  const job = store.job(defineJob('slow', { timeoutMs: 5, attempts: 1_000_000 }));
  const release = new AbortController();
  const calls: string[] = [];
  job.work(
    async () => {
      calls.push('start');
      if (!release.signal.aborted) await once(release.signal, 'abort');
      calls.push('end');
    },
    { ...off, retryMs: () => 0 },
  );
  const id = await job.send({});
  await until('the job is retried', async () => (await store.queue('slow').get(id))!.attempts > 2);
  release.abort();
  await store.runAllJobs();
  expect(calls).toEqual(['start', 'end', 'start', 'end']);
});
