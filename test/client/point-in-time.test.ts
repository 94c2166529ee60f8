import { expect, test } from 'vitest';
import { defineJob } from '../../src/client/jobs/define-job.ts';
import { defineWorkflow } from '../../src/client/workflows/define-workflow.ts';
import { memoryStore } from '../../src/testing/memory/memory-store.ts';

const HOUR_MS = 3_600_000;

test.each([
  ['a Date', (timeMs: number) => new Date(timeMs)],
  ['an Instant', (timeMs: number) => Temporal.Instant.fromEpochMilliseconds(timeMs)],
  [
    'a ZonedDateTime',
    (timeMs: number) => Temporal.Instant.fromEpochMilliseconds(timeMs).toZonedDateTimeISO('Asia/Tokyo'),
  ],
])('messages, jobs, runs and sleeps wait for %s', async (_, timeOf) => {
  await using store = memoryStore({ time: 'virtual' });
  const dueMs = store.now().getTime() + HOUR_MS;
  const at = timeOf(dueMs);
  const done: string[] = [];
  const job = store.job(defineJob('job'));
  const flow = store.workflow(defineWorkflow('flow'));
  void job.work(() => void done.push('job'));
  void flow.work(async (_input, run) => {
    done.push('run');
    await run.sleepUntil('later', timeOf(dueMs + HOUR_MS));
    done.push('sleep');
  });
  await Promise.all([store.queue('queue').send('', { at }), job.send({}, { at }), flow.start({}, { at })]);
  const doneAfter = async (ms: number): Promise<unknown> => {
    store.advance(ms);
    await store.runDueJobs();
    return [(await store.queue('queue').counts()).ready, ...new Set(done.toSorted())];
  };
  expect(await doneAfter(HOUR_MS - 1)).toEqual([0]);
  expect(await doneAfter(1)).toEqual([1, 'job', 'run']);
  expect(await doneAfter(HOUR_MS)).toEqual([1, 'job', 'run', 'sleep']);
});

test('a time without a time zone is refused', async () => {
  await using store = memoryStore();
  const at = Temporal.PlainDateTime.from('2030-01-01T09:00') as never;
  await expect(store.queue('queue').send('', { at })).rejects.toThrow('`at` must be a point in time');
});
