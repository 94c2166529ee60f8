/** Collections on real nodes: during an upgrade from the last release without them, across a failover, and in an erasure. */

import { expect, test } from 'vitest';
import { z } from 'zod';
import { builtCommit } from '../../../bench/targets/built-commit.ts';
import type { CollectionsData } from '../../../src/apps/dashboard/sources/collections-data.ts';
import { followCollections } from '../../../src/apps/dashboard/sources/collections-source.ts';
import { type Client, connect, op } from '../../../src/client/client.ts';
import { defineCollection, each } from '../../../src/client/collection/define-collection.ts';
import { anyOf } from '../../../src/client/collection/queries/index-range.ts';
import { isAny } from '../../../src/client/collection/shape/check-shape.ts';
import type * as Library from '../../../src/index.ts';
import type { StoreError } from '../../../src/lib/base/errors.ts';
import { SINCE } from '../../../src/lib/base/version.ts';
import { firstData } from '../../apps/dashboard/source-data.ts';
import { run } from '../../cli/run-cli.ts';
import { ticket, tickets } from '../../client/collection/fixture.ts';
import { filesHolding, markOf } from '../../support/files-holding.ts';
import { PROTOCOL_12, PROTOCOL_13, PROTOCOL_14 } from '../../support/protocols.ts';
import { until } from '../../support/until.ts';
import { ProcessCluster } from '../processes/process-cluster.ts';

const unchanged = {
  target: 'documents',
  collection: 'tickets',
  index: { name: '', on: ['id'] },
  from: '',
  to: '',
  count: 0,
};

const CALLS: readonly ((client: Client) => Promise<unknown>)[] = [
  (client) => client.collection(tickets).ready(),
  (client) => client.collection(tickets).insert(ticket(1)),
  (client) => client.collection(tickets).upsert(ticket(1)),
  (client) => client.collection(tickets).update('t1', { status: 'done' }),
  (client) => client.collection(tickets).get('t1', { from: 'any' }),
  (client) => client.collection(tickets).query('byEmail'),
  (client) => client.collection(tickets).count(),
  (client) => client.collection(tickets).delete('t1'),
  async (client) => {
    await using live = client.collection(tickets).watch();
    await live.next();
  },
  (client) =>
    client
      .txn()
      .do(op.put('a', ''), client.collection(tickets).op.insert(ticket(2)))
      .commit(),
  (client) => client.transact((tx) => tx.collection(tickets).insert(ticket(3))),
  (client) => client.machine('kvorum-txn').command({ kind: 'txn', compare: [unchanged] }),
  ({ collections }) => collections.list(),
  ({ collections }) => collections.limit('tickets', {}),
  ({ collections }) => collections.dropIndex('tickets', 'byEmail'),
  ({ collections }) => collections.drop('tickets'),
];

/** Makes every call, and describes those that end otherwise than expected. */
async function otherThan(expected: string, client: Client): Promise<readonly string[]> {
  const wrong: string[] = [];
  for (const call of CALLS) {
    const code = await call(client).then(
      () => 'done',
      (error: StoreError) => error.code,
    );
    if (code !== expected) wrong.push(`${String(call)}: ${code}`);
  }
  return wrong;
}

test('collections are refused until the last node is upgraded, whichever node leads', async () => {
  await using cluster = await ProcessCluster.create(3);
  const { local, endpoints } = cluster;
  local.program = (await builtCommit('3517d66e')).program;
  await local.start();
  await cluster.statusWhere(
    await cluster.leader(),
    'runs',
    ({ clusterVersion }) => clusterVersion === PROTOCOL_12,
  );
  await using client = connect(endpoints, { timeoutMs: 60_000 });
  expect(await otherThan('VERSION_UNSUPPORTED', client)).toEqual([]);
  local.program = undefined;
  await local.restart(1);
  await cluster.statusWhere(1, 'has a leader', ({ leader }) => leader !== undefined);
  for (const leader of [2, 1]) {
    await until(`node ${leader} leads`, async () => {
      await client.leader.transfer(leader).catch(() => undefined);
      return (await cluster.leader()) === leader;
    });
    expect(await otherThan('VERSION_UNSUPPORTED', client)).toEqual([]);
  }
  expect(await client.kv.get('a')).toBeUndefined();
  expect(await run(['export'], { endpoints })).toMatchObject({ status: 0, stderr: '' });
  for (const id of [2, 3]) await local.restart(id);
  for (const id of local.ids)
    await cluster.statusWhere(id, 'is upgraded', ({ clusterVersion }) => clusterVersion >= PROTOCOL_13);
  expect(await client.collections.list()).toEqual([]);
  expect(await otherThan('done', client)).toEqual([]);
});

test('new kinds of index wait for the last node of 0.13, and its clients then maintain them', async () => {
  const { program, library } = await builtCommit('159d9b45');
  const released = (await import(library)) as typeof Library;
  await using cluster = await ProcessCluster.create(3);
  const { local, endpoints } = cluster;
  local.program = program;
  await local.start();
  await cluster.statusWhere(
    await cluster.leader(),
    'runs',
    ({ clusterVersion }) => clusterVersion === PROTOCOL_13,
  );
  await using client = connect(endpoints, { timeoutMs: 60_000 });
  await using oldClient = released.connect(endpoints, { timeoutMs: 60_000 });
  const schema = z.object({
    id: z.number(),
    name: z.string(),
    tags: z.array(z.string()),
    n: z.number().optional(),
  });
  const byName = { on: ['name'] } as const;
  const old = oldClient.collection(
    released.defineCollection('posts', { schema, key: 'id', indexes: { byName } }),
  );
  const plain = client.collection(defineCollection('posts', { schema, key: 'id', indexes: { byName } }));
  const posts = client.collection(
    defineCollection('posts', {
      schema,
      key: 'id',
      indexes: {
        byTag: { on: [each('tags'), 'n'], missing: 'last' },
        unique: { on: ['name'], unique: true, collation: 'caseless', where: { n: null } },
      },
    }),
  );
  await old.insert({ id: 1, name: 'Ann', tags: ['a'] });
  local.program = undefined;
  for (const upgraded of [1, 2, 3]) {
    for (const call of [
      () => posts.ready(),
      () => posts.insert({ id: 9, name: 'Zoe', tags: [] }),
      () =>
        client
          .txn()
          .do(plain.op.increment(1, 'n', 1, { initial: 0 }))
          .commit(),
      () => plain.getMany([1]),
      () => plain.query('byName', { equal: [anyOf('Ann', 'Bob')] }),
    ])
      await expect(call()).rejects.toMatchObject({ code: 'VERSION_UNSUPPORTED' });
    const { found } = await firstData<CollectionsData>(followCollections, client, 'collection=posts&find=1');
    expect(found).toEqual({ key: '1' });
    await using live = plain.watch('byName', { limit: 1 });
    expect((await live.next()).value).toMatchObject({ kind: 'enter', key: 1 });
    expect(await plain.updateMany('byName', { filter: ({ id }) => id === 1 }, { tags: ['a', 'b'] })).toBe(1);
    await local.restart(upgraded);
  }
  for (const id of local.ids)
    await cluster.statusWhere(
      id,
      'is upgraded',
      ({ clusterVersion }) => clusterVersion >= SINCE.collectionQueries,
    );
  await posts.ready();
  await old.insert({ id: 2, name: 'Bob', tags: ['b'], n: 5 });
  await old.upsert({ id: 3, name: 'ANN', tags: ['c'], n: 1 });
  await old.update(3, { tags: ['b'] });
  await expect(old.insert({ id: 4, name: 'ann', tags: [] })).rejects.toMatchObject({ code: 'DUPLICATE' });
  const { documents } = await posts.query('byTag', { equal: [anyOf('a', 'b', 'c')] });
  expect(documents.map(({ id }) => id)).toEqual([3, 2, 1]);
  expect(await (await oldClient.collections.open('posts')).count()).toBe(3);
  const { cursor } = await old.query('byName', { gte: 'A', limit: 1 });
  expect((await plain.query('byName', { gte: 'A', cursor })).documents).toHaveLength(2);
});

test('live queries continue across a killed leader, and an erasure leaves no deleted document in any file', async () => {
  await using cluster = await ProcessCluster.start(3);
  const { local, endpoints } = cluster;
  await using client = connect(endpoints, { timeoutMs: 90_000 });
  const collection = client.collection(tickets);
  await collection.ready();
  await using busy = collection.watch('byStatus', { equal: ['open'] });
  await using idle = collection.watch('byEmail', { equal: ['late@example.com'] });
  for (const live of [busy, idle]) expect((await live.next()).value).toMatchObject({ kind: 'ready' });
  const late = idle.next();
  const leader = await cluster.leader();
  const numbers = Array.from({ length: 20 }, (_, at) => at);
  const writing = Promise.all(
    numbers.map(async (number) => {
      await collection.insert(ticket(number));
      for (let at = 1; at <= 10; at++) await collection.upsert(ticket(number, { createdAt: new Date(at) }));
      await collection.upsert(ticket(number, { status: 'done' }));
    }),
  );
  const seen = new Map(numbers.map((number) => [`t${number}`, [] as unknown[]]));
  for (let count = 0; count < 12 * numbers.length; count++) {
    if (count === 25) await local.kill(leader);
    const { kind, key, document } = (await busy.next()).value;
    seen.get(key)?.push(kind === 'change' ? document.createdAt.getTime() : kind);
  }
  await writing;
  expect([...seen.values()]).toEqual(numbers.map(() => ['enter', 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 'leave']));
  await collection.insert(ticket(51, { email: 'late@example.com' }));
  for (const next of [late, busy.next()])
    expect((await next).value).toMatchObject({ kind: 'enter', key: 't51' });

  await local.start([leader]);
  const marks = [markOf('j'), markOf('q')];
  await collection.insert(ticket(50, { id: marks[0], email: marks[1], status: 'done' }));
  await collection.delete(markOf('j'));
  const holders = (): readonly string[] =>
    local.ids.flatMap((id) => filesHolding(local.directory.dataPath(id), marks));
  expect(holders()).not.toEqual([]);
  expect(await run(['erase', '--yes', '--wait', '90s', '--timeout', '90s'], { endpoints })).toMatchObject({
    status: 0,
  });
  expect(holders()).toEqual([]);
});

test('beside a node of 0.14, ready() publishes no shape, and a patch is retried after an increment', async () => {
  await using cluster = await ProcessCluster.create(3);
  const { local, endpoints } = cluster;
  local.program = (await builtCommit('96b59f8d')).program;
  await local.start();
  await cluster.statusWhere(
    await cluster.leader(),
    'version 14',
    ({ clusterVersion }) => clusterVersion === PROTOCOL_14,
  );
  await using client = connect(endpoints, { timeoutMs: 60_000 });
  const increments: Promise<unknown>[] = [];
  let left = 0;
  const disturb = (): boolean =>
    left-- <= 0 || increments.push(client.txn().do(t.op.increment('a', 'views')).commit()) > 0;
  const schema = z.object({ id: z.string(), title: z.string(), views: z.number() }).refine(() => disturb());
  const t = client.collection(defineCollection('posts', { schema, key: 'id', independentCounters: true }));
  const check = async (hasShape: boolean): Promise<void> => {
    await t.ready();
    await t.upsert({ id: 'a', title: 'old', views: 0 }, { replace: true });
    left = 8;
    increments.length = 0;
    await t.update('a', { title: 'new' });
    left = 0;
    await Promise.all(increments);
    expect(await t.get('a')).toEqual({ id: 'a', title: 'new', views: increments.length });
    expect(isAny(await client.collections.shapeOf('posts'))).toBe(!hasShape);
  };
  await check(false);
  local.program = undefined;
  await local.restart(1);
  await until('node 1 leads', async () => {
    await client.leader.transfer(1).catch(() => undefined);
    return (await cluster.leader()) === 1;
  });
  await check(false);
  for (const id of [2, 3]) await local.restart(id);
  for (const id of local.ids)
    await cluster.statusWhere(
      id,
      'is upgraded',
      ({ clusterVersion }) => clusterVersion >= SINCE.collectionShapes,
    );
  await check(true);
});
