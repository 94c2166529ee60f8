/**
 * A node opens everything that earlier builds stored. Each file holds the data directory of a single-node cluster,
 * written by the commit that it is named after: a state on disk and a log that extends it, as left by a SIGKILL.
 * A file named `COMMIT-backups` holds a full backup and the log segments that follow it.
 */

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { expect, onTestFinished, test } from 'vitest';
import { type Client, connect } from '../../../src/client/client.ts';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import { nodeConfig } from '../../../src/node/config.ts';
import { startNode } from '../../../src/node/node.ts';
import { run } from '../../cli/run-cli.ts';
import { idsOf, ticket, tickets } from '../../client/collection/fixture.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';

function unpack(release: string): string {
  const directory = temporaryDirectory();
  const packed = readFileSync(new URL(`${release}.json.gz`, import.meta.url));
  const files: Readonly<Record<string, string>> = JSON.parse(gunzipSync(packed).toString());
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(join(directory, dirname(name)), { recursive: true });
    writeFileSync(join(directory, name), Buffer.from(content, 'base64'), { mode: 0o600 });
  }
  return directory;
}

test('a node opens data that 29fe4d5 stored, and continues with it', async () => {
  const settings = { id: 1, clusterId: 'release', directory: unpack('29fe4d5') };
  const members = [{ id: 1, address: '127.0.0.1:1' }];
  const node = await startNode(nodeConfig({ ...settings, members, listen: '127.0.0.1:0' }));
  const client = connect(node.address, { timeoutMs: 60_000 });
  try {
    const { entries, revision } = await client.kv.range({ prefix: 'key/' });
    expect(revision).toBe(50);
    expect(entries).toHaveLength(38);
    expect((await client.kv.get('key/3'))?.text()).toBe('changed');
    expect((await client.kv.get('late'))?.text()).toBe('after the restart');
    expect((await client.kv.get('text'))?.text()).toBe('žluťoučký kůň');
    expect((await client.kv.get('large'))?.value).toEqual(new Uint8Array(3_000).fill(7));
    expect(await client.registry.lookup('api')).toMatchObject([{ id: 'a1', address: '10.0.0.9', port: 80 }]);
    const user = await client.shop.users.login('ann', 'correct horse');
    expect(user).toMatchObject({ name: 'ann', email: 'ann@example.org' });
    const { value: order } = await client.shop.orders.list(user?.userId ?? 0).next();
    expect(order).toMatchObject({ userId: user?.userId, quantity: 2, totalMinor: 900 });
    const events = client.watch({ prefix: '', fromRevision: 48 });
    const changes = [await events.next(), await events.next(), await events.next()];
    expect(changes.map(({ value }) => [value?.kind, value?.key])).toEqual([
      ['put', 'late'],
      ['put', 'key/3'],
      ['delete', 'key/4'],
    ]);
    expect((await client.kv.put('new', 'x')).revision).toBe(51);
  } finally {
    await client.close();
    await node.stop();
  }
});

test('a node opens data that ab8c01b stored, and new features work with its orders', async () => {
  const settings = { id: 1, clusterId: 'release', directory: unpack('ab8c01b') };
  const members = [{ id: 1, address: '127.0.0.1:1' }];
  const node = await startNode(nodeConfig({ ...settings, members, listen: '127.0.0.1:0' }));
  const client = connect(node.address, { timeoutMs: 60_000 });
  const { orders, products, users } = client.shop;
  try {
    const { userId = 0 } = (await users.login('ann@example.org', 'correct horse')) ?? {};
    expect(await products.find('mug-1')).toMatchObject({ stock: 4, reserved: 5, sold: 1, active: false });
    const [first, paid, confirmed] = (await orders.page(userId)).orders;
    expect(paid).toMatchObject({ state: 'paid', paymentReference: 'invoice 17', lines: [{ quantity: 1 }] });
    // This needs the current cluster version, to which the node upgrades automatically.
    expect(await client.shop.setCurrency('EUR')).toMatchObject({ kind: 'settings' });
    expect(await orders.cancel(paid!.orderId)).toMatchObject({ order: { refundDueMinor: 450 } });
    const restock = [{ productId: confirmed!.productId, quantity: 1 }];
    await orders.refund(confirmed!.orderId, { amountMinor: 450, restock });
    expect(await products.find('mug-1')).toMatchObject({ stock: 6, reserved: 4, sold: 0 });
    expect((await orders.find({ state: 'created' })).orders[0]).toMatchObject({ orderId: first!.orderId });
  } finally {
    await client.close();
    await node.stop();
  }
});

async function changesOf(client: Client, key: string): Promise<readonly (string | undefined)[]> {
  const values: (string | undefined)[] = [];
  for await (const event of client.past.history(key)) values.push(event.text());
  return values;
}

test.each([
  ['00bcaf52', []],
  ['3517d66e', []],
  ['159d9b45', [{ queue: 'order', counts: { delayed: 1 } }]],
  ['96b59f8d', [{ queue: 'order', counts: { delayed: 1 } }]],
  ['2b928a96', [{ queue: 'order', counts: { delayed: 1 } }]],
  ['62c0d778', [{ queue: 'order', counts: { delayed: 1 } }]],
  ['1ff93cfb', [{ queue: 'order', counts: { delayed: 1 } }]],
  ['8a3197f6', [{ queue: 'order', counts: { delayed: 1 } }]],
  ['7c8b181f', [{ queue: 'order', counts: { delayed: 1 } }]],
  ['07bda401', [{ queue: 'order', counts: { delayed: 1 } }]],
  ['02b9d67a', [{ queue: 'order', counts: { delayed: 1 } }]],
  ['5a7382eb5', [{ queue: 'order', counts: { delayed: 1 } }]],
  ['5b8bd1399', [{ queue: 'order', counts: { delayed: 1 } }]],
  ['65163e20e', [{ queue: 'order', counts: { delayed: 1 } }]],
])('a node opens the data of every state machine that %s stored', async (commit, workflows) => {
  const settings = { id: 1, clusterId: 'release', directory: unpack(commit) };
  const members = [{ id: 1, address: '127.0.0.1:1' }];
  const limits = { logSegmentBytes: 1 << 20 };
  const node = await startNode(nodeConfig({ ...settings, members, limits, listen: '127.0.0.1:0' }));
  const client = connect(node.address, { timeoutMs: 60_000 });
  const { kv, auth, alerts, shop } = client;
  const listOf = async (name: string): Promise<unknown> =>
    (await client.machine(name).query({ kind: 'list' })).result;
  try {
    expect(await kv.count({ prefix: '' })).toBe(46);
    expect((await kv.range({ prefix: 'both/' })).entries.map((entry) => entry.text())).toEqual(['1', '2']);
    expect((await kv.get('late'))?.text()).toBe('after the restart');
    expect(await changesOf(client, 'key/3')).toEqual(['changed', 'value 3']);
    expect(await client.past.limits()).toMatchObject({ ageMs: 365 * 86_400_000 });
    expect(await client.leases.keys(17n)).toEqual(['leased']);
    expect((await kv.timeToLive('timed'))?.leftMs).toBeGreaterThan(86_400_000);
    expect(await client.locks.list()).toMatchObject([{ name: 'report', holders: [{ program: 'reporter' }] }]);
    expect(await client.locks.counter('visits').add(1)).toMatchObject({ value: 8 });
    expect(await client.queues()).toMatchObject([
      { counts: { ready: 1, delayed: 1, received: 1 } },
      ...workflows,
    ]);
    expect(await client.quotas.list()).toMatchObject({
      keys: [{ prefix: 'key/', keysMax: 100, keys: 38 }],
    });
    expect(await auth.users()).toMatchObject([{ name: 'bob', roles: ['reader'], hasPassword: true }]);
    expect((await auth.roles()).at(-1)).toMatchObject({ name: 'reader', read: ['kv:key/'] });
    expect(await auth.tokens()).toMatchObject([{ user: 'bob', label: 'a program' }]);
    const [plans, good] = [[{ plan: 'nightly' }], [{ file: 'a.kvorum', revision: 5 }]];
    expect(await listOf('kvorum-backup')).toMatchObject({ plans, good, runs: good });
    expect(await listOf('kvorum-hold')).toMatchObject({ holds: [{ member: 1, reason: 'work' }] });
    const silences = [{ reason: 'a new disk comes' }];
    expect(await alerts.list()).toMatchObject({ alerts: [{ name: 'disk-full', subject: 'n1' }], silences });
    expect((await alerts.events()).map(({ name }) => name)).toEqual(['alert-began', 'silenced', 'restarted']);
    expect(await client.gateway.read()).toMatchObject({ revision: 1, document: '{"routes":[]}' });
    const checks = [{ id: 'http', output: '200' }];
    expect(await client.registry.lookup('api')).toMatchObject([{ id: 'a1', host: 'h1', checks }]);
    const { userId = 0 } = (await shop.users.login('ann', 'correct horse')) ?? {};
    expect(await shop.users.sessions(userId)).toMatchObject([{ label: 'a laptop' }]);
    const { orders } = await shop.orders.page(userId, { carts: true });
    expect(orders.map(({ state }) => state)).toEqual(['paid', 'created', 'cart']);
    expect(await shop.orders.checkout(orders[2]!.orderId)).toMatchObject({ order: { totalMinor: 1_350 } });
    const [message] = await client.queue('mails').receive();
    expect(message?.text()).toBe('to eve');
    expect((await kv.put('new', 'x')).revision).toBeGreaterThan(69);
  } finally {
    await client.close();
    await node.stop();
  }
});

/** Checks the batch, the collection and the waiting job with steps, which the data has from protocol 13 on. */
async function expectRecordsOfProtocol13(client: Client): Promise<void> {
  for (const key of ['key/10', 'key/11', 'key/12'])
    expect((await client.kv.get(key))?.text()).toBe('batched');
  const collection = client.collection(tickets);
  const { documents } = await collection.query('byEmail');
  expect(documents).toEqual([ticket(1), ticket(2, { status: 'done' }), ticket(4)]);
  expect(idsOf(await collection.query('byStatus', { equal: ['open'] }))).toEqual(['t1', 't4']);
  await expect(collection.insert(ticket(1, { id: 'new' }))).rejects.toMatchObject({ code: 'DUPLICATE' });

  const job = client.job(defineJob('order'));
  const queue = client.queue('order');
  let calls = 0;
  captureWarnings();
  await using _ = job.work(
    () => {
      calls++;
    },
    { signals: false },
  );
  const { value: waiting } = await queue.list({ state: 'delayed' }).next();
  const signal = { kind: 'signal', queue: 'order', id: waiting!.id, name: 'paid', value: Buffer.from('995') };
  await client.machine('kvorum-queue').command(signal);
  await until('the dead letter', async () => (await queue.counts()).failed === 1);
  expect(calls).toBe(0);
  expect((await queue.getRun(waiting!.id))?.steps).toMatchObject([
    { name: 'charge', state: 'done', result: '"receipt 17"' },
    { name: 'paid', state: 'signalled', result: '995' },
  ]);
}

test.each([
  '159d9b45',
  '96b59f8d',
  '2b928a96',
  '62c0d778',
  '1ff93cfb',
  '8a3197f6',
  '7c8b181f',
  '07bda401',
  '02b9d67a',
  '5a7382eb5',
  '5b8bd1399',
  '65163e20e',
])('a node continues with the batches, collections and jobs with steps that %s stored', async (commit) => {
  const settings = { id: 1, clusterId: 'release', directory: unpack(commit) };
  const members = [{ id: 1, address: '127.0.0.1:1' }];
  const limits = { logSegmentBytes: 1 << 20 };
  const node = await startNode(nodeConfig({ ...settings, members, limits, listen: '127.0.0.1:0' }));
  onTestFinished(() => node.stop());
  await using client = connect(node.address, { timeoutMs: 60_000 });
  await expectRecordsOfProtocol13(client);
});

test.each([
  '159d9b45',
  '96b59f8d',
  '2b928a96',
  '62c0d778',
  '1ff93cfb',
  '8a3197f6',
  '7c8b181f',
  '07bda401',
  '02b9d67a',
  '5a7382eb5',
  '5b8bd1399',
  '65163e20e',
])('a restore replays the log segments that %s shipped', async (commit) => {
  const directory = join(temporaryDirectory(), 'data');
  const restored = await run([
    'backup',
    'restore',
    unpack(`${commit}-backups`),
    directory,
    '--latest',
    '--json',
  ]);
  expect(restored).toMatchObject({ status: 0 });
  const { clusterId } = JSON.parse(restored.stdout) as { readonly clusterId: string };
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const node = await startNode(nodeConfig({ id: 1, clusterId, directory, address }));
  onTestFinished(() => node.stop());
  await using client = connect(address, { timeoutMs: 60_000 });
  expect((await client.kv.get('early'))?.text()).toBe('in the full backup');
  expect((await client.kv.get('late'))?.text()).toBe('after the restart');
  expect(await client.kv.count({ prefix: 'key/' })).toBe(38);
  expect(await client.shop.users.login('ann', 'correct horse')).toMatchObject({ name: 'ann' });
  await expectRecordsOfProtocol13(client);
});
