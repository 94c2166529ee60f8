import { EventEmitter, once } from 'node:events';
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import type { Client } from '../../../src/client/client.ts';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import { op } from '../../../src/client/txn/operations.ts';
import { field } from '../../../src/core/machine/framework/field.ts';
import { run } from '../../cli/run-cli.ts';
import { until } from '../../support/until.ts';
import { InProcessCluster } from '../in-process-cluster.ts';

const VALUE = new Uint8Array(20_000);

/** Puts keys until the store rejects one. Returns how many it accepted. */
async function fill(client: Client): Promise<number> {
  for (let count = 0; ; count++) {
    const refused = await client.kv.put(`fill/${count}`, VALUE).then(
      () => undefined,
      (error: unknown) => error,
    );
    if (refused === undefined) continue;
    expect(refused).toMatchObject({ code: 'NO_SPACE', outcome: 'not-applied' });
    return count;
  }
}

test('a new client of a full store can delete keys, which frees space immediately', async () => {
  await using cluster = await InProcessCluster.start(1, { stateBytesMax: 200_000 });
  await using writer = connect(cluster.address(1));
  for (let round = 0; round < 3; round++) {
    expect(await fill(writer)).toBeGreaterThanOrEqual(10);
    await using cleaner = connect(cluster.address(1));
    const full = { code: 'NO_SPACE', kind: 'store-full', message: expect.stringContaining('stateBytesMax') };
    expect((await cleaner.status(cluster.address(1))).alarms).toEqual([full]);
    // The node checks its capacity for the log only at each tick.
    await until('the warning', () => cluster.logged('store full').length === round + 1);
    await cleaner.kv.deletePrefix('fill/');
    expect((await cleaner.status(cluster.address(1))).alarms).toEqual([]);
    expect(await cleaner.kv.count({ prefix: 'fill/' })).toBe(0);
    await until('the end of the warning', () => cluster.logged('store has room again').length === round + 1);
  }
});

test('operators see how full the store is, and are warned before it rejects writes', async () => {
  await using cluster = await InProcessCluster.start(1, { stateBytesMax: 200_000 });
  const address = cluster.address(1);
  await using client = connect(address);
  const warnings: unknown[] = [];
  for (const bytes of [150_000, 165_000, 185_000]) {
    await client.kv.put('a', new Uint8Array(bytes));
    warnings.push((await client.status(address)).alarms.map(({ message }) => /^[\w ]+/.exec(message)?.[0]));
  }
  expect(warnings).toEqual([[], ['the store is getting full'], ['the store is nearly full']]);
  const { stderr } = await run(['status'], { endpoints: [address] });
  expect(stderr).toMatch(/^records use 18\d KiB of 195 KiB, the limit configured on the node$/m);
});

test('a full store accepts a write that makes a document smaller, also from a new client', async () => {
  await using cluster = await InProcessCluster.start(1, { stateBytesMax: 200_000 });
  const schema = { id: field.integer(), text: field.text({ max: 1_000_000 }), tag: field.text({ max: 100 }) };
  const notes = defineCollection('notes', { schema, key: 'id', indexes: { byTag: { on: ['tag'] } } });
  await using first = connect(cluster.address(1));
  await first.collection(notes).insert({ id: 1, text: 'x'.repeat(400_000), tag: '' });
  await using client = connect(cluster.address(1));
  const collection = client.collection(notes);
  await collection.update(1, { text: 'x'.repeat(350_000) });
  await collection.upsert({ id: 1, text: 'x'.repeat(300_000), tag: 'a' });
  const more = defineCollection('notes', { schema, key: 'id', indexes: { byId: { on: ['id'] } } });
  for (const growing of [
    () => collection.update(1, { text: 'x'.repeat(300_001) }),
    () => collection.update(1, { text: 'x'.repeat(299_950), tag: 'x'.repeat(50) }),
    () => collection.upsert({ id: 2, text: '', tag: '' }),
    () => client.collection(more).upsert({ id: 1, text: '', tag: '' }),
  ])
    await expect(growing()).rejects.toMatchObject({ code: 'NO_SPACE' });
  await collection.update(1, { text: '' });
  await collection.insert({ id: 2, text: '', tag: '' });
});

test('status names the maximum as the cause of a limit, and a limit that cannot be addressed is lowered', async () => {
  await using cluster = await InProcessCluster.create(1);
  const endpoints = [cluster.address(1)];
  const node = await cluster.startNode(1, { memoryBytes: 2 ** 36 });
  await until('the limit', () => node.status().counts['stateBytesMax'] === 2 ** 34);
  expect((await run(['status'], { endpoints })).stderr).toMatch(
    / of 16(\.0)? GiB, the highest automatic limit/,
  );
  await using large = await InProcessCluster.start(1, { stateBytesMax: 2 ** 50 });
  await until('the limit', () => large.nodes.get(1)!.status().counts['stateBytesMax'] === 2 ** 40);
  expect(large.logged('limit lowered')).toHaveLength(1);
});

test('a node whose records exceed its memory raises an alarm, whatever its limit is', async () => {
  await using cluster = await InProcessCluster.create(1, { stateBytesMax: 2 ** 30 });
  const node = await cluster.startNode(1, { memoryBytes: 2 ** 29 });
  await using client = connect(cluster.address(1), { timeoutMs: 60_000 });
  for (let key = 0; key < 105; key++) await client.kv.put(`${key}`, new Uint8Array(1_000_000));
  const message = expect.stringContaining('the records exceed the memory of node 1');
  expect(node.status().alarms).toEqual([{ code: 'NO_SPACE', kind: 'memory-exceeded', message }]);
});

test('messages fill at most half of the store, so that keys can still be put', async () => {
  await using cluster = await InProcessCluster.start(1, { stateBytesMax: 200_000 });
  const address = cluster.address(1);
  await using client = connect(address);
  const queue = client.queue('mails');
  const refusal = { code: 'NO_SPACE', message: expect.stringContaining('half of stateBytesMax') };
  let sent = 0;
  const send = async (): Promise<unknown> =>
    queue.send(VALUE).then(
      () => sent++,
      (error: unknown) => error,
    );
  let last: unknown;
  while (typeof (last = await send()) === 'number');
  expect([last, sent]).toEqual([expect.objectContaining(refusal), 5]);
  expect((await client.status(address)).alarms).toEqual([{ ...refusal, kind: 'queues-full' }]);
  const body = { kind: 'send', queue: 'mails', body: VALUE };
  const txn = client.txn().do(op.put('a', '1'), op.command('kvorum-queue', body));
  await expect(txn.commit()).rejects.toMatchObject(refusal);
  await client.kv.put('a', VALUE);
  const [message] = await queue.receive();
  await message?.acknowledge();
  expect(await send()).toBe(5);
});

test('a worker of a scheduled job survives a store that is full of messages', async () => {
  await using cluster = await InProcessCluster.start(1, { stateBytesMax: 200_000 });
  await using client = connect(cluster.address(1));
  const mails = client.queue('mails');
  while (await mails.send(VALUE).catch(() => false));
  const report = client.job(defineJob('report', { everyMs: 20 }));
  const events = new EventEmitter();
  const hasRun = once(events, 'run');
  await using worker = report.work(() => events.emit('run'), { signals: false });
  // The cluster rejects the schedule's first run before it responds to this listing.
  for await (const { id } of mails.list()) await mails.remove(id);
  await Promise.race([hasRun, worker.done.then(() => expect.fail('the worker has ended'))]);
});
