import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { PROTOCOL_12 } from '../../../../support/protocols.ts';
import { body, Jobs, receiptOf } from './jobs-driver.ts';

test('a message wakes exactly one of the waiting consumers', () => {
  const jobs = new Jobs();
  const waiters = [jobs.wait(), jobs.wait(), jobs.wait()];
  expect(new Set(waiters).size).toBe(3);
  const { revision } = jobs.store;
  jobs.send();
  expect(jobs.wokenSince(revision)).toBe(1);
  expect(jobs.receive({ finishMs: 60_000 })).toHaveLength(1);
  jobs.pass(10_000);
  expect(jobs.wokenSince(revision)).toBe(1);
});

test('if the woken consumer does not receive the message, the other consumers are woken', () => {
  const jobs = new Jobs();
  for (let at = 0; at < 3; at++) jobs.wait();
  const { revision } = jobs.store;
  jobs.send();
  jobs.pass(1_999);
  expect(jobs.wokenSince(revision)).toBe(1);
  jobs.pass(1);
  expect(jobs.wokenSince(revision)).toBe(3);
});

test('a consumer that leaves after being woken passes the wake-up on', () => {
  const jobs = new Jobs();
  const [first, second] = [jobs.wait(), jobs.wait()];
  const { revision } = jobs.store;
  jobs.send();
  jobs.run('leave', { waiter: first });
  expect(jobs.wokenSince(revision)).toBe(2);
  jobs.run('leave', { waiter: second });
  jobs.run('remove', { id: 3 });
  jobs.receive();
  jobs.pass(10_000);
  jobs.receive({ max: 3 }).forEach(({ id, receipt }) => jobs.run('acknowledge', { id, receipt }));
  expect(jobs.records).toEqual([]);
});

test('a deduplication key applies while its message waits, but not while it is being processed', () => {
  const jobs = new Jobs();
  const first = jobs.send({ unique: 'ann' });
  expect(jobs.send({ unique: 'ann' })).toBe(first);
  expect(jobs.send({ unique: 'bob' })).not.toBe(first);
  const [message] = jobs.receive();
  const second = jobs.send({ unique: 'ann' });
  expect(second).not.toBe(first);
  jobs.run('give-back', receiptOf(message));
  expect(jobs.send({ unique: 'ann' })).toBe(second);
  for (const { id, receipt } of jobs.receive({ max: 10 })) jobs.run('acknowledge', { id, receipt });
  expect(jobs.records).toEqual([]);
});

test('before protocol 13, a deduplication key applies as long as any message with it is waiting', () => {
  const jobs = new Jobs(PROTOCOL_12);
  const first = jobs.send({ unique: 'ann' });
  const [message] = jobs.receive();
  const second = jobs.send({ unique: 'ann' });
  jobs.run('give-back', { ...receiptOf(message), delayMs: 1_000 });
  expect(jobs.receive()).toMatchObject([{ id: second }]);
  expect(jobs.send({ unique: 'ann' })).toBe(first);
});

test('a consumer that responds late, but before redelivery, does not count as lost', () => {
  const jobs = new Jobs();
  jobs.send({ attempts: 2, losses: 2 });
  const [message] = jobs.receive();
  for (let times = 0; times < 3; times++) {
    jobs.pass(100);
    expect(jobs.run('extend', { ...receiptOf(message), finishMs: 50 })).toEqual({ kind: 'done' });
  }
  jobs.pass(100);
  jobs.run('give-back', { ...receiptOf(message), unseen: true });
  expect(jobs.receive()).toMatchObject([{ attempt: 1, lost: 0 }]);
});

test('a poison message that kills its workers is dead-lettered, and losses do not count as attempts', () => {
  const jobs = new Jobs();
  jobs.send({ attempts: 2, losses: 3 });
  for (let lost = 0; lost < 3; lost++) {
    expect(jobs.receive({ host: 'web-1' })).toMatchObject([{ attempt: 1 }]);
    jobs.pass(100);
  }
  expect(jobs.message).toMatchObject({ state: 'failed', host: 'web-1', reason: /worker/ });
  jobs.run('return');
  expect(jobs.receive()).toMatchObject([{ attempt: 1, lost: 0 }]);
});

test('a consumer can report progress, a failure reason, and that a failure is final', () => {
  const jobs = new Jobs();
  jobs.send({ attempts: 9 });
  const [first] = jobs.receive();
  jobs.run('extend', { ...receiptOf(first), finishMs: 50, progress: '2 of 3' });
  jobs.run('give-back', { ...receiptOf(first), reason: 'no paper' });
  const [second] = jobs.receive();
  expect(second).toMatchObject({ progress: '2 of 3', reason: 'no paper', attempt: 2 });
  jobs.run('give-back', { ...receiptOf(second), reason: 'no printer', isFinal: true });
  expect(jobs.message).toMatchObject({ state: 'failed', attempts: 2, reason: 'no printer' });
  jobs.run('return');
  const [third] = jobs.receive();
  jobs.run('give-back', receiptOf(third));
  expect(jobs.message).toMatchObject({ state: 'ready' });
});

test('a paused queue delivers nothing, and wakes its consumers when it is resumed', () => {
  const jobs = new Jobs();
  jobs.run('pause');
  jobs.wait();
  const { revision } = jobs.store;
  jobs.send();
  jobs.pass(10_000);
  expect(jobs.wokenSince(revision)).toBe(0);
  expect(jobs.receive()).toEqual([]);
  expect(jobs.summary).toMatchObject({ isPaused: true, counts: { ready: 1 } });
  jobs.run('resume');
  expect(jobs.wokenSince(revision)).toBe(1);
  expect(jobs.receive()).toHaveLength(1);
});

test('a scheduled time sends one message, however many senders there are', () => {
  const jobs = new Jobs();
  const wallMs = jobs.store.aheadMs + jobs.store.timeMs;
  const at = (dueWallMs: number, fields: object = {}): unknown => {
    const result = jobs.run('send', { body, schedule: '* * * * * UTC', dueWallMs, ...fields });
    if (result.kind !== 'skipped') return result.kind;
    return result.wallMs === undefined ? 'known' : 'too-early';
  };
  expect(at(wallMs - 10, { isJoining: true })).toBe('known');
  expect(at(wallMs + 1)).toBe('too-early');
  jobs.pass(50);
  expect([at(wallMs + 50), at(wallMs + 50), at(wallMs + 40)]).toEqual(['sent', 'known', 'known']);
  // The old and new versions of an application run side by side for a while.
  expect(at(wallMs + 20, { schedule: '0 * * * * UTC', isJoining: true })).toBe('known');
  jobs.pass(50);
  expect([at(wallMs + 100), at(wallMs + 100, { schedule: '0 * * * * UTC' })]).toEqual(['sent', 'known']);
  expect(jobs.summary).toMatchObject({ lastWallMs: wallMs + 100, counts: { ready: 2 } });
  jobs.run('unschedule');
  expect(jobs.summary).not.toHaveProperty('schedule');
});

test("the next scheduled time ends a failed job's retry delay, even if another job is waiting", () => {
  const jobs = new Jobs();
  const wallMs = jobs.store.aheadMs + jobs.store.timeMs;
  const tick = (dueWallMs: number): number =>
    jobs.send({ schedule: 'every 1 ms', group: 's', unique: 's', dueWallMs });
  tick(wallMs);
  jobs.pass(10);
  const first = tick(wallMs + 1);
  const [message] = jobs.receive();
  const second = tick(wallMs + 2);
  jobs.run('give-back', { ...receiptOf(message), delayMs: 3_600_000 });
  expect(tick(wallMs + 3)).toBe(second);
  expect(jobs.receive()).toMatchObject([{ id: first, dueWallMs: wallMs + 1 }]);
});

test('a requeued job does not stop the next scheduled time from ending a retry delay', () => {
  const jobs = new Jobs();
  const wallMs = jobs.store.aheadMs + jobs.store.timeMs;
  const tick = (dueWallMs: number): number =>
    jobs.send({ schedule: 'every 1 ms', group: 's', unique: 's', dueWallMs });
  tick(wallMs);
  jobs.pass(10);
  const older = tick(wallMs + 1);
  jobs.run('give-back', { ...receiptOf(jobs.receive()[0]), isFinal: true });
  const delayed = tick(wallMs + 2);
  jobs.run('give-back', { ...receiptOf(jobs.receive()[0]), delayMs: 3_600_000 });
  jobs.run('return', { id: older });
  tick(wallMs + 3);
  expect(jobs.receive()).toMatchObject([{ id: delayed }]);
});

test('delivery never exceeds the rate limit, and no message starves', async () => {
  const rate = { max: 5, perMs: 1_000 };
  const step = fc.record({ ms: fc.nat(400), sent: fc.nat(4), max: fc.integer({ min: 1, max: 9 }) });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
      const jobs = new Jobs();
      const given: number[] = [];
      let sent = 0;
      const take = (max: number): number => {
        const { length } = jobs.receive({ max, finishMs: 1_000_000, rate, waits: true });
        for (let at = 0; at < length; at++) given.push(jobs.store.timeMs);
        return length;
      };
      for (const { ms, sent: count, max } of steps) {
        jobs.pass(ms);
        for (let at = 0; at < count; at++) jobs.send();
        sent += count;
        take(max);
      }
      // From here on, the consumer receives only after being woken.
      while (take(9) > 0);
      for (let waitedMs = 0; given.length < sent; waitedMs += 50) {
        expect(waitedMs).toBeLessThan(60_000);
        const { revision } = jobs.store;
        jobs.pass(50);
        if (jobs.wokenSince(revision) > 0) while (take(9) > 0);
      }
      for (const from of given)
        expect(given.filter((timeMs) => timeMs >= from && timeMs < from + rate.perMs).length).toBeLessThan(6);
    }),
    { numRuns: 50 },
  );
});

test('one command acknowledges several messages, skipping those with a stale receipt', () => {
  const jobs = new Jobs();
  const ids = [jobs.send(), jobs.send(), jobs.send({ group: 'g' }), jobs.send({ group: 'g' })];
  const receipts = jobs.receive({ max: 9 }).map(({ id, receipt }) => ({ id, receipt }));
  expect(receipts.map(({ id }) => id)).toEqual(ids.slice(0, 3));
  const [lost = { id: 0, receipt: 0 }, ...others] = receipts;
  jobs.run('give-back', lost);
  expect(jobs.run('acknowledge-all', { receipts: [lost, ...others, ...others] })).toEqual({ kind: 'done' });
  const left = jobs.receive({ max: 9 }).map(({ id, receipt }) => ({ id, receipt }));
  expect(left.map(({ id }) => id)).toEqual([ids[0], ids[3]]);
  jobs.run('acknowledge-all', { receipts: left });
  expect(jobs.records).toEqual([]);
});

test('a job with an early signal still starts by the wall clock after an outage', () => {
  const jobs = new Jobs();
  const id = jobs.send({ delayMs: 60_000, dueWallMs: jobs.store.timeMs + jobs.store.aheadMs + 60_000 });
  jobs.run('signal', { id, name: 'go', value: new Uint8Array() });
  jobs.store.aheadMs += 120_000;
  jobs.pass(1);
  expect(jobs.receive()).toMatchObject([{ id }]);
});

test.each([true, false])('an outage extends a wait unless it ends at a date: %s', (isDate) => {
  const jobs = new Jobs();
  jobs.send();
  const wait = { name: 'the day', timeoutMs: 60_000, isDate };
  jobs.run('wait', { ...receiptOf(jobs.receive()[0]), ...wait });
  jobs.store.aheadMs += 30_000;
  jobs.pass(29_999);
  expect(jobs.receive()).toEqual([]);
  jobs.pass(1_001);
  const early = jobs.receive();
  expect(early).toHaveLength(Number(isDate));
  if (!isDate) jobs.pass(29_000);
  const delivery = receiptOf(early[0] ?? jobs.receive()[0]);
  expect(jobs.run('wait', { ...delivery, ...wait })).toMatchObject({ step: { state: 'timed-out' } });
  // The date does not end a later delay.
  jobs.run('give-back', { ...delivery, delayMs: 50 });
  jobs.pass(49);
  expect(jobs.receive()).toEqual([]);
});
