import { expect, test } from 'vitest';
import { op } from '../../../src/client/txn/operations.ts';
import { StoppedClock } from '../../support/stopped-clock.ts';
import { until } from '../../support/until.ts';
import { clientOf, LEADERLESS, setUp, take } from '../fixture.ts';

test('a consumer receives a message as soon as it is sent, without polling', async () => {
  const { cluster, client } = await setUp(1);
  const queue = client.queue('mails');
  const waiting = clientOf(cluster.endpoints).queue('mails').receive();
  await until('the watch', () => cluster.seen.some(({ frame }) => frame.kind === 'watch'));
  const id = await queue.send('hello', { group: 'ann' });
  const [message] = await waiting;
  expect(message).toMatchObject({ id, attempt: 1, group: 'ann' });
  expect(message?.text()).toBe('hello');
  expect(await queue.counts()).toMatchObject({ ready: 0, received: 1 });
  expect(await client.queues()).toMatchObject([{ queue: 'mails' }]);
  expect(await message?.acknowledge()).toBe(true);
  expect(await message?.acknowledge()).toBe(false);
  expect(await client.queues()).toEqual([]);
});

test('a wait for messages ends on its timeout, or when the caller aborts it', async () => {
  const { client } = await setUp(1);
  const queue = client.queue('mails');
  expect(await queue.receive({ waitMs: 10 })).toEqual([]);
  const controller = new AbortController();
  const waiting = queue.receive({ signal: controller.signal });
  setTimeout(() => controller.abort(), 10);
  await expect(waiting).rejects.toMatchObject({ code: 'ABORTED' });
});

// taskforcesh/bullmq#648: workers stopped permanently when their store was unavailable.
test('a waiting consumer continues after a cluster outage', async () => {
  const { cluster, client } = await setUp(1, { timeoutMs: 50 });
  cluster.leader = undefined;
  const waiting = client.queue('mails').receive();
  await expect(client.kv.get('later')).rejects.toMatchObject(LEADERLESS);
  // From here on, no call may exceed the short timeout.
  using _ = StoppedClock.ofClients();
  cluster.leader = 1;
  await clientOf(cluster.endpoints).queue('mails').send('hello');
  expect((await waiting).map((message) => message.text())).toEqual(['hello']);
});

// bbc/sqs-consumer#346: a stopped consumer held on to the messages that were in flight to it.
test('messages that arrive after their consumer aborted are released to the queue', async () => {
  const { cluster, client } = await setUp(1);
  const queue = client.queue('mails');
  await queue.send('hello', { attempts: 1 });
  const controller = new AbortController();
  cluster.fault = (frame) => {
    if (frame.kind === 'command' && (frame.body as { kind?: unknown }).kind === 'receive') controller.abort();
    return undefined;
  };
  const { signal } = controller;
  await expect(queue.receive({ signal })).rejects.toMatchObject({
    code: 'ABORTED',
    outcome: 'not-applied',
  });
  expect((await queue.receive())[0]).toMatchObject({ attempt: 1 });
  await expect(queue.receive({ signal })).rejects.toMatchObject({ code: 'ABORTED' });
});

test('a consumer past its visibility timeout cannot acknowledge its message or commit its work', async () => {
  const { cluster, client } = await setUp(1);
  const queue = client.queue('payments');
  await queue.send('17');
  const [slow] = await queue.receive({ finishMs: 100 });
  cluster.timeMs = 100;
  const [next] = await queue.receive();
  const pay = (by: typeof slow): Promise<{ readonly kind: string }> =>
    client.txn().do(op.put('paid/17', 'yes'), by!.op.acknowledge()).commit();
  expect((await pay(slow)).kind).toBe('refused');
  expect(await client.kv.get('paid/17')).toBeUndefined();
  expect((await pay(next)).kind).toBe('success');
  expect((await pay(next)).kind).toBe('refused');
});

test('messages that fail too often are dead-lettered, and can be requeued', async () => {
  const { client } = await setUp(1);
  const queue = client.queue('mails');
  for (const text of ['a', 'b']) await queue.send(text, { attempts: 1 });
  for await (const message of queue.messages()) {
    await message.giveBack();
    if (message.text() === 'b') break;
  }
  expect(await queue.counts()).toMatchObject({ ready: 0, failed: 2 });
  const failed = await take(queue.list({ state: 'failed' }), 9);
  expect(failed.map(({ body }) => new TextDecoder().decode(body))).toEqual(['a', 'b']);
  expect(await queue.returnFailed(failed[1]!.id)).toBe(1);
  expect(await queue.remove(failed[1]?.id ?? 0)).toBe(true);
  expect(await queue.returnFailed()).toBe(1);
  expect(await queue.counts()).toMatchObject({ ready: 1, failed: 0 });
});
