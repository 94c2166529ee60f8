import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { Client } from '../../../src/client/client.ts';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import { settableClock } from '../../../src/client/jobs/host-clock.ts';
import { ScheduleTimes } from '../../../src/client/jobs/schedule-times.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { makeSchedule } from '../../../src/lib/calendar/schedule.ts';
import { MemoryChannel } from '../../../src/testing/memory/memory-channel.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;

test('a clock that was a day ahead follows its schedule once it is corrected', () => {
  const times = new ScheduleTimes(makeSchedule({ everyMs: MINUTE_MS }));
  // The clocks of all hosts were ahead, so the cluster accepted the time.
  expect(times.due(DAY_MS)).toBe(DAY_MS);
  times.onResult(DAY_MS, DAY_MS, undefined);
  expect(times.due(DAY_MS + 1)).toBeUndefined();
  expect(times.due(MINUTE_MS + 1)).toBe(MINUTE_MS);
});

test("a clock ahead of the leader's submits only the times that are due on both clocks", () => {
  const times = new ScheduleTimes(makeSchedule({ everyMs: MINUTE_MS }));
  const nowMs = DAY_MS + 100;
  times.onResult(DAY_MS, nowMs, 2 * MINUTE_MS + 50);
  expect(times.due(nowMs)).toBe(2 * MINUTE_MS);
  times.onResult(2 * MINUTE_MS, nowMs, undefined);
  expect(times.next(nowMs + 40_000)).toBe(nowMs + MINUTE_MS - 50);
});

test('after a sleep, a run is submitted until the leader has followed the clock, and then nothing polls', () => {
  const times = new ScheduleTimes(makeSchedule({ everyMs: DAY_MS }));
  times.onResult(0, 0, undefined);
  const wokeMs = DAY_MS + 1_000;
  times.onResult(DAY_MS, wokeMs, 1_000);
  expect(times.due(wokeMs)).toBeUndefined();
  const laterMs = times.next(wokeMs);
  expect([laterMs - wokeMs, times.due(laterMs)]).toEqual([30_000, DAY_MS]);
  times.onResult(DAY_MS, laterMs, undefined);
  expect([times.due(laterMs), times.next(laterMs)]).toEqual([undefined, 2 * DAY_MS]);
});

test('a wait for tomorrow ends when the clock is set backwards or forwards', async () => {
  const { signal } = new AbortController();
  let nowMs = DAY_MS;
  const clock = settableClock(() => nowMs, 1);
  for (const setMs of [0, 3 * DAY_MS]) {
    const waited = clock.until(2 * DAY_MS, signal);
    await setImmediate();
    nowMs = setMs;
    await waited;
  }
});

test('a worker continues after its host wakes from sleep, even though its session has expired', async () => {
  const channel = new MemoryChannel({ time: 'virtual' });
  const command = channel.command.bind(channel);
  const lost = new Set(['receive', 'send']);
  channel.command = (machine, make, options, shape) => {
    const { kind } = make() as { readonly kind: string };
    if (lost.delete(kind)) return Promise.reject(new StoreError('SESSION_EXPIRED', 'it slept'));
    return command(machine, make, options, shape);
  };
  const client = new Client({}, channel);
  onTestFinished(() => client.close());
  const minute = defineJob('minute', { everyMs: MINUTE_MS });
  await new Promise<void>((resolve, reject) => {
    const worker = client.job(minute).work(() => resolve(), { signals: false });
    worker.done.catch(reject);
    void client
      .job(minute)
      .send({})
      .catch(() => client.job(minute).send({}));
  });
});

test('each scheduled time runs once while workers are redeployed', async () => {
  const store = memoryStore({ time: 'virtual' });
  onTestFinished(() => store.close());
  const random = new SeededRandom(Number(process.env['SEED']));
  const due: number[] = [];
  // Both definitions mean every minute.
  const releases = [defineJob('tick', { everyMs: MINUTE_MS }), defineJob('tick', { cron: '* * * * *' })];
  const start = (): { close(): Promise<void> } =>
    store.job(random.pick(releases)).work((_, run) => void due.push(run.dueAt.getTime()), { signals: false });
  let worker = start();
  await store.runAllJobs();
  for (let deployments = 0; deployments < 100; deployments++) {
    store.advance(random.integer(1, MINUTE_MS));
    const before = worker;
    if (random.chance(0.3)) worker = start();
    await store.runAllJobs();
    if (before !== worker) await before.close();
  }
  expect(due.length).toBeGreaterThan(10);
  expect(due.map((timeMs, at) => timeMs - (due[0] ?? 0) - at * MINUTE_MS)).toEqual(due.map(() => 0));
});
