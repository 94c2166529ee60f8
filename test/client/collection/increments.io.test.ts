import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';
import { anyOf } from '../../../src/client/collection/queries/index-range.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { probe } from '../../support/probe.ts';
import { clientOf } from '../fixture.ts';
import { connectWithoutBulkCommands } from './connect-without-bulk-commands.ts';

const schema = z.object({ id: z.string(), views: z.number().default(10), from: z.number(), to: z.number() });
const pages = defineCollection('pages', { schema, key: 'id', indexes: { byViews: { on: ['views'] } } });
const HOME = { id: 'home', from: 0, to: 10 };

test("one client's increments are in flight together, and stay in call order with its other writes", async () => {
  await using cluster = await InProcessCluster.start(1);
  const client = clientOf([cluster.address(1)]);
  const t = client.collection(pages);
  await t.ready();
  const raw = await client.collections.open('pages', { force: true });
  for (const [stored, start] of [
    [HOME, 10],
    [{ ...HOME, views: 0 }, 0],
  ] as const) {
    await raw.upsert(stored, { replace: true });
    const sums = Array.from({ length: 200 }, () => t.increment('home', 'views'));
    const deleted = t.delete('home');
    expect(await Promise.all(sums)).toEqual(sums.map((_, at) => start + at + 1));
    expect([await deleted, await t.increment('home', 'views')]).toEqual([true, undefined]);
  }
  await t.insert(HOME);
  const sums = Array.from({ length: 200 }, () => t.increment('home', 'views'));
  // A key's write does not wait for them, so it follows only those that were sent.
  await client.kv.put('marker', '');
  expect(await t.get('home')).toMatchObject({ views: 210 });
  await Promise.all(sums);
});

test('a deleteMany that reads first ends beside increments of its index, and spares a document that they move out of its range', async () => {
  await using cluster = await InProcessCluster.start(1);
  await using client = connectWithoutBulkCommands(cluster.endpoints);
  const t = client.collection(pages);
  await t.insertMany([HOME, { ...HOME, id: 'other' }]);
  const count = async (key: string, until: number): Promise<number | undefined> => {
    for (;;) {
      const views = await t.increment(key, 'views');
      if (views === undefined || views >= until) return views;
    }
  };
  const [deleted, views] = await Promise.all([t.deleteMany('byViews', { lte: 10 }), count('home', 20)]);
  expect([deleted, views]).toEqual([1, 20]);
  const counters = [1, 2, 3, 4].map(() => count('home', Infinity));
  expect(await t.deleteMany('byViews', { gte: 0 })).toBe(1);
  await Promise.all(counters);
});

test('patches beside increments still conflict with each other', async () => {
  await using cluster = await InProcessCluster.start(1);
  const client = clientOf([cluster.address(1)]);
  const ordered = defineCollection('pages', {
    schema: schema.refine(({ from, to }) => from <= to),
    independentCounters: true,
    key: 'id',
  });
  const t = client.collection(ordered);
  for (let round = 0; round < 10; round++) {
    await t.upsert(HOME, { replace: true });
    const patches = [{ from: 7 }, { to: 3 }].map((patch) => t.updateMany('id', {}, patch));
    await t.increment('home', 'views');
    expect((await Promise.allSettled(patches)).map(({ status }) => status).sort()).toEqual([
      'fulfilled',
      'rejected',
    ]);
    expect(await t.get('home')).toMatchObject({ views: 11 });
  }
});

test('without a conflict, an updateMany over many values logs each document without those values', async () => {
  await using cluster = await InProcessCluster.start(1);
  const t = clientOf([cluster.address(1)]).collection(pages);
  const views = Array.from({ length: 500 }, (_, at) => at);
  await t.insertMany(views.map((count) => ({ ...HOME, id: `p${count}`, views: count })));
  const logBytes = async (): Promise<number> => {
    const metrics = await (await probe(`http://${cluster.address(1)}/metrics`)).text();
    return Number(/^kvorum_log_bytes (\d+)/m.exec(metrics)?.[1]);
  };
  const before = await logBytes();
  expect(await t.updateMany('byViews', { equal: [anyOf(...views)] }, { to: 5 })).toBe(500);
  expect((await logBytes()) - before).toBeLessThan(500 * 1_000);
});
