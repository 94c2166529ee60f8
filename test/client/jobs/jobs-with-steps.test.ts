/** Jobs whose stored record has steps or signals. No handler can add to those, so the tests send the commands. */

import { expect, test } from 'vitest';
import { toValue } from '../../../src/client/bytes.ts';
import type { Client } from '../../../src/client/client.ts';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import type { JobFailure } from '../../../src/client/jobs/job-failure.ts';
import { defineWorkflow } from '../../../src/client/workflows/define-workflow.ts';
import { field } from '../../../src/core/machine/framework/field.ts';
import type { MemoryStore } from '../../../src/testing/memory/memory-store.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import type { Untyped } from '../../support/untyped.ts';
import { DAY_MS, flow, mail, off, open } from './fixture.ts';

const REASON = expect.stringMatching(/steps or signals.*queue show.*and delete it$/);
const CHARGE = { kind: 'step', name: 'charge', state: 'done', value: toValue('17'), hasUndo: true };
const WAIT = { kind: 'wait', name: 'paid', timeoutMs: DAY_MS };
const GIVE_BACK = { kind: 'give-back', unseen: true };

async function send(client: Client, command: object): Promise<Untyped> {
  return (await client.machine('kvorum-queue').command({ queue: 'flow', ...command })).result;
}

/** Receives the next job as a worker with steps does. Returns its delivery. */
async function receive(client: Client): Promise<object> {
  const { messages } = await send(client, { kind: 'receive', max: 1, finishMs: 30_000, stepsVersion: 14 });
  return { id: messages[0].id, receipt: messages[0].receipt };
}

/** Receives the next job, and sends these commands for it. */
async function record(client: Client, ...commands: readonly object[]): Promise<void> {
  const delivery = await receive(client);
  for (const command of commands)
    expect((await send(client, { ...delivery, ...command })).kind).not.toBe('refused');
}

function failedStep(stored: string, state = 'failed'): object {
  return { kind: 'step', name: 'ship', state, value: toValue(stored) };
}

async function stepsOf(store: MemoryStore, id: number): Promise<readonly string[] | undefined> {
  return (await store.queue('flow').getRun(id))?.steps.map(({ name, state }) => `${name} ${state}`);
}

test.each<[string, (store: MemoryStore, id: number) => Promise<unknown>, readonly string[]]>([
  ['has completed a step', (store) => record(store, CHARGE, GIVE_BACK), ['charge done']],
  [
    'has lost its worker',
    (store) => record(store, CHARGE).then(() => store.advance(30_000)),
    ['charge done'],
  ],
  ['waits', (store) => record(store, CHARGE, WAIT), ['charge done', 'paid waiting']],
  [
    'retries a step',
    (store) => record(store, failedStep('{"value":"1"}', 'retrying'), GIVE_BACK),
    ['ship retrying'],
  ],
  [
    'is cancelled, and must undo a step',
    (store, id) => record(store, CHARGE, GIVE_BACK).then(() => store.job(flow).cancel(id)),
    ['charge done', 'cancelled gave-up'],
  ],
])(
  'a job that %s is dead-lettered without a call of the handler, and keeps its steps',
  async (_, begin, steps) => {
    const store = open();
    const id = await store.job(flow).send({});
    await begin(store, id);
    const plain = await store.job(flow).send({});
    const [calls, dead, failures]: [number[], unknown[], string[]] = [[], [], []];
    const onFailure = async ({ describeNext }: JobFailure) => void failures.push(await describeNext());
    store
      .job(flow)
      .work((__, run) => calls.push(run.id), { ...off, onFailure, onDeadLetter: (job) => dead.push(job) });
    await store.runAllJobs();
    expect([calls, dead]).toMatchObject([[plain], [{ id, reason: REASON }]]);
    expect(failures).toEqual(['It moved to the dead-letter queue']);
    expect(await store.queue('flow').getRun(id)).toMatchObject({ state: 'failed', reason: REASON });
    expect(await stepsOf(store, id)).toEqual(steps);
    await expect(store.job(flow).result(id)).rejects.toMatchObject({ code: 'JOB_FAILED', message: REASON });

    await store.queue('flow').returnFailed(id);
    await store.runAllJobs();
    expect([calls, dead.length, await stepsOf(store, id)]).toEqual([[plain], 2, steps]);
  },
);

test('a job that has only received a signal runs, since it has no step to repeat', async () => {
  const store = open();
  const id = await store.job(flow).send({});
  await store.queue('flow').signal(id, 'paid', true);
  const calls: number[] = [];
  store.job(flow).work((_, run) => calls.push(run.id), off);
  await store.runAllJobs();
  expect([calls, await store.queue('flow').getRun(id)]).toMatchObject([[id], { state: 'completed' }]);
});

test('after a retry, a worker with steps continues where the job has stopped', async () => {
  const store = open();
  const id = await store.job(flow).send({});
  await record(store, CHARGE, WAIT);
  await store.queue('flow').signal(id, 'paid', 5);
  const worker = store.job(flow).work(() => undefined, off);
  await store.runDueJobs();
  await worker.close();
  expect(await store.queue('flow').returnFailed(id)).toBe(1);
  const delivery = await receive(store);
  expect(await send(store, { ...delivery, ...CHARGE })).toMatchObject({ reason: 'step-known' });
  expect(await send(store, { ...delivery, ...WAIT })).toMatchObject({ step: { state: 'signalled' } });
  await send(store, { ...delivery, kind: 'acknowledge' });
  expect(await store.queue('flow').getRun(id)).toMatchObject({ state: 'completed' });
});

test("a workflow's worker dead-letters a job with steps too, and warns", async () => {
  const [warnings, store] = [captureWarnings(), open()];
  const id = await store.job(flow).send({});
  await record(store, CHARGE, GIVE_BACK);
  store.workflow(defineWorkflow('flow')).work(() => expect.unreachable(), off);
  await store.runDueJobs();
  expect(await store.queue('flow').getRun(id)).toMatchObject({ state: 'failed', reason: REASON });
  await expect.poll(() => warnings).toMatchObject([{ code: 'KVORUM_JOB_FAILED' }]);
});

test('a dead letter whose steps need no undo is cancelled without a worker', async () => {
  const store = open();
  const id = await store.job(flow).send({});
  await record(store, { ...CHARGE, hasUndo: false }, { kind: 'give-back', isFinal: true });
  expect(await store.job(flow).cancel(id)).toBe(true);
  expect(await store.queue('flow').getRun(id)).toMatchObject({ state: 'cancelled' });
});

const properties = (fields: object): object =>
  Object.fromEntries(Object.entries(fields).map(([key, value]) => [key, JSON.stringify(value)]));
const error = (fields: object, cause?: object): object => ({
  class: 'Error',
  bases: [],
  properties: properties({ name: 'Error', ...fields }),
  hidden: ['name', 'code', 'message', 'stack'],
  cause,
});

test.each<[unknown, object]>([
  [
    error({ message: 'away', stack: 'Error: away\n    at f' }),
    { message: 'away', stack: 'Error: away\n    at f' },
  ],
  [error({ name: 'TypeError', message: 'no' }), { message: 'TypeError: no' }],
  [error({ message: '' }), { message: 'Error' }],
  [error({}), { message: 'Error' }],
  [error({ name: 5, message: 'odd' }), { message: "it threw 'odd'" }],
  [
    error({ message: 'a', stack: 'both' }, error({ message: 'b', stack: 'b' })),
    { message: 'a; caused by b', stack: 'both' },
  ],
  [error({ message: 'a' }, { value: '7' }), { message: 'a; caused by 7' }],
  [{ value: '"text"' }, { message: "it threw 'text'" }],
  [{ value: '' }, { message: 'it threw undefined' }],
  [{ value: 'null' }, { message: 'it threw null' }],
  [{ value: '{"status":503}' }, { message: 'it threw { status: 503 }' }],
  [{ value: '{"name":"Busy","message":"later","stack":"s"}' }, { message: 'Busy: later', stack: 's' }],
  [{ value: '{' }, { message: '{"value":"{"}' }],
  [null, { message: 'null' }],
  ['no JSON', { message: 'no JSON' }],
])('the stored error %j is readable', async (stored, shown) => {
  const store = open();
  const id = await store.job(flow).send({});
  await record(store, failedStep(typeof stored === 'string' ? stored : JSON.stringify(stored)));
  expect((await store.queue('flow').getRun(id))?.steps[0]?.error).toEqual(shown);
});

test('a worker that has lost its job records no step', async () => {
  const store = open();
  const id = await store.job(flow).send({});
  const lost = await receive(store);
  store.advance(30_000);
  await store.runDueJobs();
  expect(await send(store, { ...lost, ...CHARGE })).toMatchObject({ reason: 'message-gone' });
  expect(await stepsOf(store, id)).toEqual([]);
});

test('deleting a waiting job deletes its steps', async () => {
  const store = open();
  const id = await store.job(flow).send({});
  await record(store, WAIT);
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
  await Promise.all([job.send({ shop: 'a' }), job.send({ shop: 'a' })]);
  await record(store, WAIT);
  await record(store, WAIT);
  expect(await store.queue('flow').counts()).toMatchObject({ delayed: 2, ready: 0 });
});

test.each([
  [false, '{"to":"old"}'],
  [true, '{"to":"new"}'],
])(
  'a job with an early signal is still unique, and keeps the signal (replace: %s)',
  async (replace, input) => {
    const store = open();
    const jobs = store.job({ ...mail, name: 'flow' });
    const id = await jobs.send({ to: 'old' }, { unique: 'u' });
    await store.queue('flow').signal(id, 'go', 'early');
    expect(await jobs.send({ to: 'new' }, { unique: 'u', replace })).toBe(id);
    expect(await store.queue('flow').getRun(id)).toMatchObject({
      input,
      steps: [{ name: 'go', result: '"early"' }],
    });
  },
);

test('replace leaves a job alone that has completed a step', async () => {
  const store = open();
  const options = { unique: 'u', replace: true };
  const id = await store.job(flow).send({}, options);
  await record(store, CHARGE, WAIT);
  await store.queue('flow').signal(id, 'paid', true);
  expect(await store.job(flow).send({}, options)).not.toBe(id);
  expect(await stepsOf(store, id)).toEqual(['charge done', 'paid signalled']);
});
