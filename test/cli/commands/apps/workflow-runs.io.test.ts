import { expect, test } from 'vitest';
import { defineWorkflow } from '../../../../src/client/workflows/define-workflow.ts';
import { setUp } from '../../../client/fixture.ts';
import { captureWarnings } from '../../../support/capture-output.ts';
import { until } from '../../../support/until.ts';
import { run } from '../../run-cli.ts';

const order = defineWorkflow('order', { signals: { packed: true, withdrawn: true } });
const payment = defineWorkflow('payment');
const QUIET = { signals: false };

async function prepare() {
  captureWarnings();
  const { cluster, client } = await setUp(1);
  const kvorum = (...words: string[]) => run(['queue', ...words], { endpoints: cluster.endpoints });
  const show = async (...words: string[]) => JSON.parse((await kvorum('show', ...words, '--json')).stdout);
  const reaches = (state: string) =>
    until(state, async () => (await client.workflow(order).getRun('o'))?.state === state);
  await client.workflow(order).start({}, { id: 'o' });
  return { client, kvorum, show, reaches };
}

function fail(): never {
  throw new Error('timed out');
}

test('a parent and its child name each other, and a failed child is retried through its parent', async () => {
  const { client, kvorum, show, reaches } = await prepare();
  let isDown = true;
  client.workflow(order).work((_, own) => own.child('pay', payment, {}), QUIET);
  client
    .workflow(payment)
    .work((_, own) => own.step('charge', () => isDown && fail(), { attempts: 1 }), QUIET);
  await reaches('failed');
  const parent = await show('order', 'o');
  const child = String(parent.steps[0].child.id);
  expect((await kvorum('show', 'order', 'o')).stdout).toMatch(
    new RegExp(`CHILD[^]*pay +failed .* payment ${child} `),
  );
  expect(await show('payment', child)).toMatchObject({
    parent: { queue: 'order', id: parent.id },
    inDoubt: ['charge'],
  });
  expect((await kvorum('show', 'payment', child)).stdout).toMatch(
    /parent +order \d+\n[^]*in doubt +charge\n/,
  );
  expect(await kvorum('retry', 'payment', child, '--force')).toMatchObject({ status: 0 });
  await reaches('failed');
  isDown = false;
  expect(await kvorum('retry', 'order', 'o', '--step', 'pay')).toEqual({
    status: 0,
    stdout: '',
    stderr: '1 requeued\n',
  });
  await reaches('completed');
});

test('a run is retried from a step, and a step without an undo needs --force', async () => {
  const { client, kvorum, reaches } = await prepare();
  let prices = 0;
  client
    .workflow(order)
    .work(async (_, own) => (await own.step('price', () => ++prices)) === 1 && fail(), QUIET);
  await reaches('failed');
  expect(await kvorum('retry', 'order', '--from-step', 'price')).toMatchObject({ status: 2 });
  expect(await kvorum('retry', 'order', 'o', '--from-step', 'price')).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('force'),
  });
  expect(await kvorum('retry', 'order', 'o', '--from-step', 'price', '--force')).toMatchObject({ status: 0 });
  await reaches('completed');
});

test('a signal that its schema rejects stays unread, until a retry drops it', async () => {
  const { client, kvorum, show, reaches } = await prepare();
  await kvorum('signal', 'order', 'o', 'packed', '--data', '"wrong"');
  client.workflow(order).work((_, own) => own.waitFor('packed', { timeoutMs: 0 }), QUIET);
  await reaches('failed');
  expect(await show('order', 'o')).toMatchObject({ unreadSignals: ['packed'] });
  expect(await kvorum('retry', 'order', '--drop-signal', 'packed')).toMatchObject({ status: 2 });
  expect(await kvorum('retry', 'order', 'o', '--drop-signal', 'withdrawn')).toMatchObject({ status: 2 });
  expect(await kvorum('retry', 'order', 'o', '--drop-signal', 'packed')).toMatchObject({ status: 0 });
  await reaches('completed');
});

test('a step in backoff shows its next attempt and runs now, and a pivot step needs a forced cancellation', async () => {
  const { client, kvorum, show, reaches } = await prepare();
  client.workflow(order).work(async (_, own) => {
    await own.step('ship', ({ attempt }) => attempt === 1 && fail(), {
      pivot: true,
      retryMs: () => 3_600_000,
    });
    await own.waitFor(['packed', 'withdrawn']);
  }, QUIET);
  await reaches('delayed');
  const { nextAttemptAt, steps } = await show('order', 'o');
  expect(Date.parse(nextAttemptAt) - Date.parse(steps[0].at)).toBe(3_600_000);
  expect((await kvorum('list', 'order')).stdout).toContain('NEXT ATTEMPT');
  expect(await kvorum('promote', 'order', 'o')).toMatchObject({ status: 0 });
  await until('the wait', async () => (await kvorum('list', 'order')).stdout.includes('packed, withdrawn'));
  expect(await kvorum('promote', 'order', 'o')).toMatchObject({ status: 1 });
  expect((await kvorum('signal', 'order', 'o', 'pakced')).stderr).toContain(
    'waits for "packed" or "withdrawn"',
  );
  expect(await kvorum('cancel', 'order', 'o', '--yes')).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('--force'),
  });
  expect(await kvorum('cancel', 'order', 'o', '--yes', '--force')).toMatchObject({ status: 0 });
  await reaches('cancelled');
  expect(await show('order', 'o')).toMatchObject({ notUndone: ['ship'], unreadSignals: ['pakced'] });
});

test('a job in backoff shows its next attempt, and runs now', async () => {
  const { client, kvorum, show } = await prepare();
  const id = String(await client.queue('mails').send('hello'));
  await (await client.queue('mails').receive())[0]?.giveBack({ delayMs: 3_600_000, reason: 'down' });
  expect(await show('mails', id)).toMatchObject({ state: 'delayed', nextAttemptAt: expect.any(String) });
  expect(await kvorum('run-now', 'mails', id)).toMatchObject({ status: 0 });
  expect(await show('mails', id)).not.toHaveProperty('nextAttemptAt');
  expect(await client.queue('mails').receive()).toHaveLength(1);
});
