import { expect, test } from 'vitest';
import { REQUEUE_MAX, WAKE_MS } from '../../../../../src/core/machine/features/queue/queue-limits.ts';
import { SCHEDULE_GROUP } from '../../../../../src/core/machine/features/queue/queue-requests.ts';
import type { QueueResult } from '../../../../../src/core/machine/features/queue/queue-types.ts';
import { freesSpace } from '../../../../../src/core/machine/root/txn/txn-budget.ts';
import { PROTOCOL_12, PROTOCOL_13 } from '../../../../support/protocols.ts';
import { body, Jobs, QUEUE, receiptOf } from './jobs-driver.ts';

const DAY_MS = 86_400_000;

function failAll(jobs: Jobs): void {
  for (let messages; (messages = jobs.receive({ max: 1_000 })).length > 0;)
    for (const message of messages) jobs.run('give-back', { ...receiptOf(message), isFinal: true });
}

/** Submits the current time as a scheduled time. */
function tick(jobs: Jobs): number {
  const dueWallMs = jobs.store.aheadMs + jobs.store.timeMs;
  return jobs.send({
    schedule: 'daily',
    group: SCHEDULE_GROUP,
    unique: SCHEDULE_GROUP,
    dueWallMs,
    attempts: 99,
  });
}

test('a job that has failed, was lost or was requeued does not absorb a newer one', () => {
  const jobs = new Jobs();
  const failed = jobs.send({ unique: 'failed' });
  jobs.run('give-back', { ...receiptOf(jobs.receive()[0]), delayMs: 1_000 });
  const requeued = jobs.send({ unique: 'requeued' });
  failAll(jobs);
  const lost = jobs.send({ unique: 'lost', losses: 3 });
  jobs.receive();
  jobs.pass(100);
  jobs.run('return');
  for (const [unique, id] of Object.entries({ failed, requeued, lost })) {
    const newer = jobs.send({ unique, replace: unique === 'lost' });
    expect(newer).toBeGreaterThan(id);
    expect(jobs.send({ unique })).toBe(newer);
  }
  expect(jobs.summary).toMatchObject({ counts: { ready: 5, delayed: 1 } });
});

test('replace keeps the id and the position in the group, and restarts the delay', () => {
  const jobs = new Jobs();
  const id = jobs.send({ unique: 'ann', group: 'g', delayMs: 100 });
  jobs.send({ group: 'g' });
  jobs.pass(99);
  const newer = Uint8Array.of(2);
  expect(jobs.send({ unique: 'ann', replace: true, delayMs: 100, body: newer })).toBe(id);
  jobs.pass(99);
  expect(jobs.receive()).toEqual([]);
  jobs.pass(1);
  const messages = jobs.receive({ max: 9 });
  expect(messages).toMatchObject([{ id, body: newer, group: 'g' }]);
  jobs.run('acknowledge', receiptOf(messages[0]));
  jobs.run('acknowledge', receiptOf(jobs.receive()[0]));
  expect(jobs.records).toEqual([]);
});

test('a scheduled run that has failed for a day is dead-lettered with its own time, and the next one runs', () => {
  const jobs = new Jobs();
  tick(jobs);
  jobs.pass(DAY_MS);
  const first = tick(jobs);
  const [message] = jobs.receive();
  jobs.run('give-back', { ...receiptOf(message), delayMs: 2 * DAY_MS });
  jobs.pass(DAY_MS);
  const second = tick(jobs);
  jobs.run('give-back', { ...receiptOf(jobs.receive()[0]), delayMs: 2 * DAY_MS });
  expect(jobs.message).toMatchObject({ id: first, state: 'failed', dueWallMs: message?.dueWallMs });
  expect(jobs.receive()).toMatchObject([{ id: second }]);
});

test.each([
  [PROTOCOL_12, 2],
  [PROTOCOL_13, 1],
])('at version %i, %i of a scheduled and a manual run start together', (version, count) => {
  const jobs = new Jobs(version);
  tick(jobs);
  jobs.send({ delayMs: DAY_MS });
  jobs.pass(10);
  tick(jobs);
  jobs.send();
  expect(jobs.receive({ max: 9 })).toHaveLength(count);
});

test('a job that is dead-lettered with its next lost worker is delivered alone', () => {
  const jobs = new Jobs();
  for (let at = 0; at < 3; at++) jobs.send({ losses: 3 });
  const counts = [0, 1, 2].map(() => {
    jobs.pass(100);
    return jobs.receive({ max: 9 }).length;
  });
  expect(counts).toEqual([3, 3, 1]);
});

test('dead idle consumers delay a rate-limited message only once', () => {
  const jobs = new Jobs();
  for (let at = 0; at < 20; at++) jobs.wait({ rate: { max: 1, perMs: 1_000 } });
  const { revision } = jobs.store;
  jobs.send();
  jobs.pass(WAKE_MS);
  expect(jobs.wokenSince(revision)).toBe(20);
});

test('dead letters are requeued once each although they fail again, and can be purged', () => {
  const jobs = new Jobs();
  for (let at = 0; at <= REQUEUE_MAX; at++) jobs.send();
  failAll(jobs);
  const first = jobs.run('return') as QueueResult & { kind: 'returned' };
  jobs.send();
  failAll(jobs);
  expect(first).toMatchObject({ count: REQUEUE_MAX, more: true });
  expect(jobs.run('return', { range: first.rest })).toEqual({ kind: 'returned', count: 1, more: false });
  failAll(jobs);
  const { rest } = jobs.run('purge') as QueueResult & { kind: 'purged' };
  expect(jobs.run('purge', { range: rest })).toEqual({ kind: 'purged', count: 2 });
  expect(jobs.records).toEqual([]);
});

test('retention counts from the failure, and also applies to existing dead letters', () => {
  const jobs = new Jobs();
  const late = jobs.send({ delayMs: DAY_MS });
  for (let at = 0; at < 300; at++) jobs.send();
  failAll(jobs);
  jobs.pass(DAY_MS);
  failAll(jobs);
  jobs.run('configure', { failedTtlMs: DAY_MS });
  for (let at = 0; at < 2; at++) jobs.pass(1);
  expect([jobs.summary, jobs.message]).toMatchObject([{ counts: { failed: 1 } }, { id: late }]);
  jobs.pass(DAY_MS);
  expect(jobs.message).toBeUndefined();
  jobs.send();
  failAll(jobs);
  jobs.pass(DAY_MS);
  expect(jobs.message).toBeUndefined();
  jobs.run('configure', { failedTtlMs: 0 });
  expect(jobs.records).toEqual([]);
});

test('a dead letter is reported to one consumer at a time, until one has handled it', () => {
  const jobs = new Jobs();
  const report = (fields: object = {}) =>
    jobs.run('report', { finishMs: 500, ...fields }) as QueueResult & { kind: 'report' };
  expect(report()).toEqual({ kind: 'report' });
  const id = jobs.send({ losses: 1 });
  jobs.receive();
  jobs.pass(100);
  const first = report().claimed;
  expect(first?.message).toMatchObject({ id, reason: expect.stringContaining('worker') });
  expect(report()).toEqual({ kind: 'report', retryMs: 500 });
  jobs.pass(500);
  const second = report().claimed;
  expect(report({ handled: { id, receipt: first?.receipt } })).toHaveProperty('retryMs');
  expect(report({ handled: { id, receipt: second?.receipt } })).toEqual({ kind: 'report' });
  for (const kind of ['return', 'purge']) {
    jobs.send();
    failAll(jobs);
    jobs.run(kind);
    expect(report()).toEqual({ kind: 'report' });
  }
});

test('a timed pause is never shortened by another, and wakes a consumer when it expires', () => {
  const jobs = new Jobs();
  for (const forMs of [100, 1_000, 200]) jobs.run('pause', { forMs });
  jobs.wait();
  const { revision } = jobs.store;
  jobs.send();
  jobs.pass(999);
  expect([jobs.receive(), jobs.wokenSince(revision)]).toEqual([[], 0]);
  jobs.pass(1);
  expect(jobs.wokenSince(revision)).toBe(1);
  jobs.run('acknowledge', receiptOf(jobs.receive()[0]));
  jobs.run('pause', { forMs: 100 });
  jobs.run('resume');
  expect(jobs.records).toEqual([]);
});

test("a queue's size includes its results, and ignores what was stored before the upgrade", () => {
  const jobs = new Jobs(PROTOCOL_12);
  const large = new Uint8Array(10_000);
  const putResult = (id: number, ttlMs: number): unknown =>
    jobs.store.run('kv', { kind: 'put', key: `kvorum/jobs/q/${id}`, value: large, ttlMs });
  const tens = (): number => Math.floor((jobs.summary as { bytes: number }).bytes / 10_000);
  const old = jobs.send({ body: large });
  putResult(1, 100);
  jobs.store.upgrade();
  const id = jobs.send({ body: large });
  putResult(2, 1_000);
  putResult(2, 1_000);
  expect(tens()).toBe(2);
  jobs.run('remove', { id: old });
  jobs.pass(100);
  expect(tens()).toBe(2);
  jobs.run('remove', { id });
  expect(tens()).toBe(1);
  jobs.pass(900);
  expect(jobs.records).toEqual([]);
});

test("a workflow's steps count towards its queue's size, and do not pass as freeing space", () => {
  const jobs = new Jobs();
  const bytes = (): number => (jobs.summary as { bytes: number }).bytes;
  jobs.send();
  const before = bytes();
  const id = jobs.send();
  const value = new Uint8Array(10_000);
  for (const name of ['a', 'b']) jobs.run('signal', { id, name, value });
  expect(Math.floor(bytes() / 10_000)).toBe(2);
  const signal = {
    kind: 'command',
    machine: QUEUE,
    body: { kind: 'signal', queue: 'q', id, name: 'c', value },
  };
  const txn = { kind: 'txn', compare: [], success: [signal], failure: [] };
  expect(freesSpace({ machine: 'kvorum-txn', body: txn }, jobs.store.root.builtIn, jobs.store.tree)).toBe(
    false,
  );
  jobs.run('remove', { id });
  expect(bytes()).toBe(before);
});

test('several messages of one transaction get rising ids that are never reused', () => {
  const jobs = new Jobs();
  const send = { kind: 'command', machine: QUEUE, body: { kind: 'send', queue: 'q', body } };
  const txn = { kind: 'txn', compare: [], success: [send, send, send], failure: [] };
  const { results } = jobs.store.run<{ results: { id: number }[] }>('kvorum-txn', txn);
  for (const message of jobs.receive({ max: 9 })) jobs.run('acknowledge', receiptOf(message));
  const ids = [...results.map(({ id }) => id), jobs.send()];
  expect(ids.map((id) => id - (ids[0] ?? 0))).toEqual([0, 1, 2, 3]);
});
