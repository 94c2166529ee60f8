/** Bulk calls give the same results, documents and events as bulk commands and, on an older cluster, as transactions. */

import fc from 'fast-check';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { type Client, connect } from '../../../src/client/client.ts';
import { defineCollection, each } from '../../../src/client/collection/define-collection.ts';
import { SINCE } from '../../../src/lib/base/version.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { cases } from '../../support/cases.ts';
import { probe } from '../../support/probe.ts';
import { until } from '../../support/until.ts';
import type { Untyped } from '../../support/untyped.ts';

const OLD = SINCE.bulkCommands - 1;
const schema = z.object({ id: z.number(), email: z.number(), tags: z.array(z.number()), views: z.number() });
const indexes = { byEmail: { on: ['email'], unique: true }, byTag: { on: [each('tags')] } };
const open = (client: Client, name: string): Untyped =>
  client.collection(defineCollection(name, { schema, key: 'id', indexes } as never));
const itemAt = (id: number, email = id) => ({
  id,
  email,
  tags: Array.from({ length: id % 20 }, (_, at) => at),
  views: 0,
});

const call = fc.record({
  action: fc.oneof(
    fc.record({
      from: fc.nat(150),
      count: fc.nat(150),
      replace: fc.boolean(),
      duplicates: fc.array(fc.tuple(fc.nat(200), fc.nat(200)), { maxLength: 1 }),
    }),
    fc.record({
      index: fc.constantFrom('id', 'byEmail'),
      range: fc.record(
        { gte: fc.nat(100), lt: fc.nat(400) },
        { requiredKeys: ['gte'], noNullPrototype: true },
      ),
    }),
    fc.record({ index: fc.constant('byTag'), range: fc.nat(5).map((tag) => ({ equal: [tag] })) }),
  ),
  fence: fc.constantFrom('none', 'none', 'held', 'released'),
  failsOver: fc.constantFrom(false, false, false, true),
});
const program = fc.record({
  calls: fc.array(call, { minLength: 2, maxLength: 4 }),
  documentsMax: fc.constantFrom(180, 1_000),
});
type Program = typeof program extends fc.Arbitrary<infer Value> ? Value : never;

async function start(size: number, protocol: number): Promise<InProcessCluster> {
  const cluster = await InProcessCluster.create(size);
  await Promise.all(cluster.members.map(({ id }) => cluster.startNode(id, { protocol })));
  return cluster;
}

async function play(
  cluster: InProcessCluster,
  protocol: number,
  name: string,
  { calls, documentsMax }: Program,
): Promise<unknown> {
  const endpoints = cluster.members.map(({ address }) => address);
  await using client = connect(endpoints, { timeoutMs: 60_000 });
  await using other = connect(endpoints, { timeoutMs: 60_000 });
  const items = open(client, name);
  await client.collections.limit(name, { documentsMax });
  const { revision } = await client.kv.put('start', '');
  await items.insertMany([
    { ...itemAt(0), id: -1, email: -1 },
    ...Array.from({ length: 130 }, (_, id) => itemAt(id)),
  ]);
  const results = [];
  for (const { action, fence, failsOver } of calls) {
    const lock = fence === 'none' ? undefined : await client.locks.mutex(name).lock({ ttlMs: 600_000 });
    if (fence === 'released') await lock?.release();
    const options = { timeoutMs: 60_000, ...(lock && { fence: lock.fence }) };
    const leader = await cluster.leader();
    const made =
      'index' in action
        ? items.deleteMany(action.index, action.range, options)
        : items
            .insertMany(
              [
                ...Array.from({ length: action.count }, (_, at) => itemAt(action.from + at)),
                ...action.duplicates.map((pair) => itemAt(...pair)),
              ],
              { ...options, replace: action.replace },
            )
            .then((all: Untyped[]) => all.map(({ kind, error }) => error?.message ?? kind));
    const [result] = await Promise.all([
      made.catch(({ code, message, count, cursor }: Untyped) => ({ code, message, count, cursor })),
      open(other, name).increment(-1, 'views', 1),
      failsOver && cluster.stop(leader).then(() => cluster.startNode(leader, { protocol })),
    ]);
    results.push(result);
    await lock?.release();
  }
  const { documents } = await items.query('id', { limit: 1_000 });
  const status = await client.collections.describe(name);
  await client.collections.drop(name);
  const revisions = new Map<number, unknown[]>();
  for await (const event of client
    .machine('kvorum-collection')
    .watch({ prefix: `${name}/`, fromRevision: revision })) {
    if (event.kind === 'drop') break;
    if (event.key !== `${name}/-1`)
      revisions.set(event.revision, [...(revisions.get(event.revision) ?? []), event.value]);
  }
  return { results, documents, status, events: [...revisions.values()] };
}

test('both paths agree, with duplicates, quotas, fences, another writer and failovers', async () => {
  await using old = await start(3, OLD);
  await using current = await start(3, SINCE.bulkCommands);
  let count = 0;
  const property = fc.asyncProperty(program, async (given) => {
    const name = `items${count++}`;
    expect(await play(current, SINCE.bulkCommands, name, given)).toEqual(await play(old, OLD, name, given));
  });
  await fc.assert(property, { numRuns: cases(9), endOnFailure: true });
});

test('a client uses the bulk commands once its cluster is upgraded', async () => {
  await using cluster = await start(1, OLD);
  await using client = connect(cluster.address(1), { timeoutMs: 60_000 });
  const items = open(client, 'items');
  const transactions = async () => {
    const metrics = await (await probe(`http://${cluster.address(1)}/metrics`)).text();
    return /_count\{machine="kvorum-txn",kind="command"\} (\d+)/.exec(metrics)?.[1];
  };
  const usesBoth = async () => {
    const before = await transactions();
    expect(await items.insertMany([itemAt(1)])).toMatchObject([{ kind: 'inserted' }]);
    expect(await items.deleteMany('id')).toBe(1);
    return (await transactions()) === before;
  };
  expect(await usesBoth()).toBe(false);
  await cluster.stop(1);
  await cluster.startNode(1);
  await until('the client uses both commands', usesBoth);
});
