/** This release's client against nodes of each earlier release, which reject what they do not support. */

import { expect, test } from 'vitest';
import { builtCommit } from '../../../bench/targets/built-commit.ts';
import { KeyWriter } from '../../../src/apps/etcd/import/key-writer.ts';
import { type Client, connect, op } from '../../../src/client/client.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { PROTOCOL_6 } from '../../../src/lib/base/version.ts';
import { run } from '../../cli/run-cli.ts';
import { ticket, tickets } from '../../client/collection/fixture.ts';
import { registerSdk } from '../../client/tracing/fixture.ts';
import { PROTOCOL_11, PROTOCOL_13 } from '../../support/protocols.ts';
import { ProcessCluster } from '../processes/process-cluster.ts';
import { RELEASES, TESTED_RELEASES } from './releases.ts';

const USER = { name: 'ada', email: 'ada@example.org', password: 'correct horse' };
const API = { service: 'api', id: 'one', address: '10.0.0.1', port: 80 };

/** Calls that nodes of every release must support. */
const KNOWN: readonly ((client: Client) => Promise<unknown>)[] = [
  ({ kv }) => kv.put('k', '1'),
  ({ kv }) => kv.get('k', { from: 'any' }),
  ({ kv }) => kv.range({ prefix: '' }, { limit: 2 }),
  ({ registry }) => registry.registerOnce(API),
  ({ registry }) => registry.heartbeat('api', 'one', { status: 'passing' }),
  ({ registry }) => registry.lookup('api', { passingOnly: true }),
  ({ registry }) => registry.services(),
  ({ registry }) => registry.deregister('api', 'one'),
  ({ shop }) => shop.users.register(USER),
  ({ shop }) => shop.users.login('ada', 'correct horse'),
  ({ shop }) => shop.products.add({ name: 'tea', priceMinor: 100, stock: 5, active: true }),
  ({ shop }) => shop.products.update(1, { restock: 5, reason: 'a delivery' }),
  ({ shop }) => shop.products.page({ active: true }),
  ({ shop }) => shop.orders.create({ userId: 1, productId: 1, quantity: 1 }),
  ({ shop }) => shop.orders.cancel(1, { by: 'staff' }),
  ({ shop }) => shop.orders.page(1),
  ({ members }) => members.list(),
  ({ leader }) => leader.transfer(),
];

/** Calls that were added later, each with the release that it requires. */
const LATER: readonly (readonly [number, (client: Client) => Promise<unknown>])[] = [
  [PROTOCOL_6, ({ registry }) => registry.heartbeat('api', 'one', { status: 'critical' })],
  [PROTOCOL_6, ({ shop }) => shop.products.add({ name: 'cup', sku: 'C-1', priceMinor: 100, stock: 5 })],
  [PROTOCOL_6, ({ shop }) => shop.products.find('C-1')],
  [PROTOCOL_6, ({ shop }) => shop.users.find('ada@example.org')],
  [PROTOCOL_6, ({ shop }) => shop.users.update(1, { role: 'staff' })],
  [PROTOCOL_6, ({ shop }) => shop.users.delete(1)],
  [PROTOCOL_6, ({ shop }) => shop.users.sessions(1)],
  [PROTOCOL_6, ({ shop }) => shop.orders.place({ userId: 1, lines: [{ productId: 1, quantity: 1 }] })],
  [PROTOCOL_6, ({ shop }) => shop.orders.get(1, { carts: true })],
  [PROTOCOL_6, ({ shop }) => shop.orders.find()],
  [PROTOCOL_6, ({ shop }) => shop.settings()],
  [PROTOCOL_6, ({ shop }) => shop.events(0)],
  [PROTOCOL_6, ({ gateway }) => gateway.read()],
  [PROTOCOL_6, ({ gateway }) => gateway.apply({}, { base: 0 })],
  [PROTOCOL_11, ({ kv }) => kv.put('k', '1', { ttlMs: 60_000 })],
  [PROTOCOL_11, (client) => client.txn().do(op.put('k', '2')).commit()],
  [PROTOCOL_11, ({ leases }) => leases.list()],
  [PROTOCOL_11, ({ locks }) => locks.list()],
  [PROTOCOL_11, (client) => client.queue('mails').send('hi')],
  [PROTOCOL_11, ({ past }) => past.limits()],
  [PROTOCOL_11, ({ quotas }) => quotas.list()],
  [PROTOCOL_11, ({ auth }) => auth.users()],
  [PROTOCOL_11, ({ alerts }) => alerts.list()],
  [PROTOCOL_11, ({ spares }) => spares.list()],
  [PROTOCOL_11, (client) => client.txn().do(client.queue('mails').op.send('hi')).commit()],
  [PROTOCOL_13, (client) => client.collection(tickets).insert(ticket(1))],
  [PROTOCOL_13, (client) => client.collection(tickets).query('byEmail')],
  [PROTOCOL_13, ({ collections }) => collections.list()],
];

async function codeOf(call: Promise<unknown>): Promise<string> {
  try {
    await call;
    return 'answered';
  } catch (error) {
    return error instanceof StoreError ? error.code : String(error);
  }
}

test.each(TESTED_RELEASES)(
  'nodes of release $commit serve each call that they support',
  async ({ commit, protocol }) => {
    await using cluster = await ProcessCluster.create(3);
    cluster.local.program = (await builtCommit(commit)).program;
    await cluster.local.start();
    const leader = await cluster.leader();
    await cluster.statusWhere(leader, 'goes over', ({ clusterVersion }) => clusterVersion === protocol);
    await using client = connect(cluster.endpoints, { timeoutMs: 60_000 });
    // With an SDK, a message has a `traceparent`, which these nodes must not get.
    using _ = registerSdk(() => undefined);
    const calls = [...KNOWN.map((call) => [1, call] as const), ...LATER];
    const wrong: string[] = [];
    for (const [needed, call] of calls) {
      const code = await codeOf(call(client));
      if (code !== (needed <= protocol ? 'answered' : 'VERSION_UNSUPPORTED'))
        wrong.push(`${String(call)}: ${code}`);
    }
    expect(wrong).toEqual([]);
    // An import from etcd falls back to new revisions. Nodes that could keep etcd's refuse because of the keys above.
    const source = { name: 'etcd', revision: 100 };
    expect((await KeyWriter.open(client, source)).obstacle).toContain(
      protocol < PROTOCOL_13 ? 'needs version 13' : 'has user keys',
    );
  },
);

test('a dry run against nodes of release 0.21 changes nothing, and says that it is unchecked', async () => {
  const { commit } = RELEASES.find(({ number }) => number === '0.21.0')!;
  await using cluster = await ProcessCluster.create(3);
  cluster.local.program = (await builtCommit(commit)).program;
  await cluster.local.start();
  await using client = connect(cluster.endpoints, { timeoutMs: 60_000 });
  await client.kv.put('a', '1');
  for (const line of ['delete a', 'member remove 3'])
    expect(await run([...line.split(' '), '--dry-run'], { endpoints: cluster.endpoints })).toMatchObject({
      status: 0,
      stderr: expect.stringContaining('could not check: the leader runs a release before 0.22'),
    });
  expect(await client.kv.get('a')).toBeDefined();
  expect((await client.members.list()).members).toHaveLength(3);
});
