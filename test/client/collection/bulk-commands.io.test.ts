/** Bulk calls give the same results, documents and events as bulk commands and, after a refusal of those, as transactions. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { type Client, connect } from '../../../src/client/client.ts';
import { defineCollection, each } from '../../../src/client/collection/define-collection.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { cases } from '../../support/cases.ts';
import { probe } from '../../support/probe.ts';
import type { Untyped } from '../../support/untyped.ts';
import { connectWithoutBulkCommands } from './connect-without-bulk-commands.ts';

const schema = z.object({ id: z.number(), email: z.number(), tags: z.array(z.number()), views: z.number() });
const indexes = { byEmail: { on: ['email'], unique: true }, byTag: { on: [each('tags')] } };
const open = (client: Client, name: string): Untyped =>
  client.collection(defineCollection(name, { schema, key: 'id', indexes } as never));
const itemAt = (id: number, email = id) => ({
  id,
  email,
  tags: Array.from({ length: id % 40 }, (_, at) => at),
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

const connectAsUsual = (endpoints: readonly string[]): Client => connect(endpoints, { timeoutMs: 60_000 });

async function play(
  cluster: InProcessCluster,
  connectClient: (endpoints: readonly string[]) => Client,
  name: string,
  { calls, documentsMax }: Program,
): Promise<unknown> {
  const endpoints = cluster.members.map(({ address }) => address);
  await using client = connectClient(endpoints);
  await using other = connectAsUsual(endpoints);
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
      failsOver && cluster.stop(leader).then(() => cluster.startNode(leader)),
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
  await using fallback = await InProcessCluster.start(3);
  await using usual = await InProcessCluster.start(3);
  let count = 0;
  const property = fc.property(program, async (given) => {
    const name = `items${count++}`;
    expect(await play(usual, connectAsUsual, name, given)).toEqual(
      await play(fallback, connectWithoutBulkCommands, name, given),
    );
  });
  await fc.assert(property, { numRuns: cases(9), endOnFailure: true });
});

test('a client uses transactions only if the bulk commands are refused', async () => {
  await using cluster = await InProcessCluster.start(1);
  await using usual = connectAsUsual(cluster.endpoints);
  await using refused = connectWithoutBulkCommands(cluster.endpoints);
  const transactions = async () => {
    const metrics = await (await probe(`http://${cluster.address(1)}/metrics`)).text();
    return /_count\{machine="kvorum-txn",kind="command"\} (\d+)/.exec(metrics)?.[1];
  };
  const usesBoth = async (client: Client) => {
    const items = open(client, 'items');
    const before = await transactions();
    expect(await items.insertMany([itemAt(1)])).toMatchObject([{ kind: 'inserted' }]);
    expect(await items.deleteMany('id')).toBe(1);
    return (await transactions()) === before;
  };
  expect([await usesBoth(refused), await usesBoth(usual)]).toEqual([false, true]);
});
