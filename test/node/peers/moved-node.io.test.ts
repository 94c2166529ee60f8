import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { hashPassword } from '../../../src/lib/passwords/password.ts';
import type { RunningNode } from '../../../src/node/running-node.ts';
import { freePorts } from '../../support/free-ports.ts';
import { until } from '../../support/until.ts';
import { Disks, isReady, leaderOf } from '../disks.ts';
import { InProcessCluster, TestSession } from '../in-process-cluster.ts';

test('a moved node catches up even if the others were started with its old address', async () => {
  await using cluster = await InProcessCluster.start(3);
  const leader = await cluster.leader();
  const moved = (leader % 3) + 1;
  await cluster.stop(moved);
  const client = await cluster.client(leader);
  const session = await TestSession.open(client);
  await session.put('a', '1');
  const [port] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  await cluster.startNode(moved, { address });

  const { lastIndex } = cluster.nodes.get(leader)!.status();
  await until(
    'the moved node has everything',
    () => cluster.nodes.get(moved)!.status().appliedIndex >= lastIndex || undefined,
  );
  // Clients learn the working address.
  await until('a client is told', () =>
    client.frames.some(
      (frame) => frame.kind === 'cluster' && frame.members.some((member) => member.address === address),
    ),
  );
  const logged = cluster.logged('addresses differ').find(({ peer }) => peer === moved);
  expect(logged).toMatchObject({ address, given: cluster.address(moved) });
  expect(logged?.['message']).toContain('Correct --members');
});

test('a node that advertises a wrong address still works', async () => {
  await using cluster = await InProcessCluster.start(3);
  const leader = await cluster.leader();
  const other = (leader % 3) + 1;
  await cluster.stop(other);
  const [wrong] = await freePorts(1);
  await cluster.startNode(other, { address: `127.0.0.1:${wrong}`, listen: cluster.address(other) });
  const { lastIndex } = cluster.nodes.get(leader)!.status();
  await until(
    'the node has everything',
    () => cluster.nodes.get(other)!.status().appliedIndex >= lastIndex || undefined,
  );
  expect(cluster.nodes.get(leader)!.members).toEqual(cluster.members);
});

/** Waits until every running node is ready and follows the same leader. */
async function untilConverged(cluster: InProcessCluster): Promise<void> {
  await until('all nodes follow one leader', async () => {
    const all = [...cluster.nodes.values()];
    const ready = await Promise.all(all.map(isReady));
    return ready.every(Boolean) && new Set(all.map((node) => node.status().leader)).size === 1;
  });
}

/** Restarts nodes at other addresses, and waits until they converge. They know only what their directories hold. */
async function move(cluster: InProcessCluster, addresses: Readonly<Record<number, string>>): Promise<void> {
  const ids = Object.keys(addresses).map(Number);
  await Promise.all(ids.map((id) => cluster.stop(id)));
  await Promise.all(ids.map((id) => cluster.startNode(id, { address: addresses[id]!, members: [] })));
  await untilConverged(cluster);
}

const newAddresses = async (count: number): Promise<readonly string[]> =>
  (await freePorts(count)).map((port) => `127.0.0.1:${port}`);

test('three nodes can move one after another, even while one of them is stopped', async () => {
  await using cluster = await InProcessCluster.start(3);
  await cluster.leader();
  const [one = '', two = '', three = ''] = await newAddresses(3);
  await move(cluster, { 1: one });
  await move(cluster, { 2: two });
  await cluster.stop(3);
  await untilConverged(cluster);
  // Node 3 comes back at its old address, and moves last.
  await cluster.startNode(3, { address: cluster.address(3), members: [] });
  await untilConverged(cluster);
  await move(cluster, { 3: three });
  await move(cluster, { 1: one, 2: two, 3: three });
});

test('nodes that swap their addresses find each other', async () => {
  await using cluster = await InProcessCluster.start(3);
  await cluster.leader();
  const [one, two, three] = [1, 2, 3].map((id) => cluster.address(id)) as [string, string, string];
  await move(cluster, { 1: two, 2: one });
  await cluster.stop(3);
  await move(cluster, { 1: one, 2: two });
  await cluster.startNode(3, { address: three, members: [] });
  await untilConverged(cluster);
  await move(cluster, { 1: two, 2: three, 3: one });
});

test('nodes with an outdated member list find each other', async () => {
  await using cluster = await InProcessCluster.start(3);
  await cluster.leader();
  const [one = '', two = ''] = await newAddresses(2);
  for (const [id, address] of [
    [1, one],
    [2, two],
  ] as const) {
    await cluster.stop(id);
    await cluster.startNode(id, { address });
    await untilConverged(cluster);
  }
  await cluster.stop(3);
  await untilConverged(cluster);
});

test('after a restart, nodes use the stored addresses of the others', async () => {
  await using disks = await Disks.create(2);
  const [first, second] = await disks.startAll();
  await leaderOf([first!, second!]);
  const addresses = await newAddresses(2);
  const startMoved = (id: number): Promise<RunningNode> =>
    disks.start(id, { address: addresses[id - 1]!, members: [] });
  await first!.stop();
  const one = await startMoved(1);
  // The leader may still be ready from before, without having heard from the moved node.
  await until('the moved node is ready', () => isReady(one));
  await second!.stop();
  const two = await startMoved(2);
  await until('the other one is ready', () => isReady(two));
  await Promise.all([one.stop(), two.stop()]);

  // Their log has only their initial addresses. One corrupt file does no harm.
  const file = join(disks.directory(1), 'addresses.json');
  expect(JSON.parse(await readFile(file, 'utf8'))).toMatchObject({ 2: [addresses[1], disks.addresses[1]] });
  await writeFile(file, '{"2": 7');
  await leaderOf(await Promise.all([startMoved(1), startMoved(2)]));
});

test('nodes that moved at the same time find each other while RBAC is enforced', async () => {
  await using cluster = await InProcessCluster.start(3);
  const session = await TestSession.open(await cluster.client(await cluster.leader()));
  const password = await hashPassword('open');
  const secret = new Uint8Array(32).fill(7);
  await session.run('kvorum-auth', { kind: 'put-user', name: 'root', roles: ['admin'], password, secret });
  expect(await session.run('kvorum-auth', { kind: 'set-mode', mode: 'on' })).toEqual({ kind: 'done' });
  const [two = '', three = ''] = await newAddresses(2);
  await move(cluster, { 2: two, 3: three });
  const areLinked = (): boolean =>
    [...cluster.nodes.values()].every((node) => node.status().counts['plainPeers'] === 4);
  await until('each node has links with both others', () => areLinked() || undefined);
});
