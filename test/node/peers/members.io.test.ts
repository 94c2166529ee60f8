/** Membership changes in a running cluster. The sockets are real, and the disks are in memory. */

import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { identityOfJoinedNode } from '../../../src/node/peers/join-directory.ts';
import { freePorts } from '../../support/free-ports.ts';
import { until } from '../../support/until.ts';
import { InProcessCluster } from '../in-process-cluster.ts';
import { MemoryDirectory } from '../memory-storages.ts';
import { RawClient } from '../raw-client.ts';

const addresses = (cluster: InProcessCluster): readonly string[] =>
  cluster.members.map(({ address }) => address);

/** Sends a join request, and starts the new member with its own directory. */
async function join(
  cluster: InProcessCluster,
  { wantsVote = false, directory = new MemoryDirectory() } = {},
): Promise<number> {
  const [port = 0] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  const incarnation = crypto.randomUUID().replaceAll('-', '');
  await using client = connect(addresses(cluster));
  const joined = await client.members.join({ address, incarnation });
  const newcomer = { address, incarnation, wantsVote, replaces: undefined };
  directory.identity = identityOfJoinedNode(joined, newcomer);
  cluster.directories.set(joined.id, directory);
  await cluster.startNode(joined.id, { members: [], address });
  return joined.id;
}

test('a joining node gets one member id, even if it asks again, and every node lists it', async () => {
  await using cluster = await InProcessCluster.create(1);
  await cluster.startNode(1);
  await cluster.leader();
  await using client = connect(addresses(cluster));
  const candidate = { address: 'h:4', incarnation: 'i4' };
  const { id, clusterId, members } = await client.members.join(candidate);
  expect({ id, clusterId }).toEqual({ id: 2, clusterId: 'test' });
  expect(members.map((member) => [member.id, member.role])).toEqual([
    [1, 'voter'],
    [2, 'learner'],
  ]);
  expect((await client.members.join(candidate)).id).toBe(2);
  expect((await client.members.add('h:5')).id).toBe(3);
  expect((await client.members.add('h:5')).id).toBe(3);
  expect((await client.members.join({ address: 'h:5', incarnation: 'i5' })).id).toBe(3);
  await expect(client.members.join({ address: 'h:5', incarnation: 'i6' })).rejects.toMatchObject({
    code: 'MEMBER_EXISTS',
  });
  const { settled, leader, members: listed } = await client.members.list({ consistency: 'stale' });
  expect({ settled, leader, ids: listed.map((member) => member.id) }).toEqual({
    settled: true,
    leader: 1,
    ids: [1, 2, 3],
  });
});

test('an impossible membership change is rejected with an error code', async () => {
  await using cluster = await InProcessCluster.create(1);
  await cluster.startNode(1);
  await cluster.leader();
  await using client = connect(addresses(cluster));
  const codes = await Promise.all(
    [
      client.members.join({ address: 'nowhere', incarnation: 'i' }),
      client.members.remove(9),
      client.members.remove(1),
      client.members.promote(1),
      client.leader.transfer(9),
      client.leader.transfer(1),
    ].map((call) =>
      call.then(
        () => 'done',
        (error: { readonly code: string }) => error.code,
      ),
    ),
  );
  expect(codes).toEqual([
    'BAD_REQUEST',
    'MEMBER_UNKNOWN',
    'CHANGE_INVALID',
    'CHANGE_INVALID',
    'MEMBER_UNKNOWN',
    'done',
  ]);
});

test('a node can join, catch up, be promoted to voter, and be removed', async () => {
  await using cluster = await InProcessCluster.create(1);
  await cluster.startNode(1);
  await cluster.leader();
  await using client = connect(addresses(cluster));
  const { revision } = await client.kv.put('a', '1');
  const id = await join(cluster);
  const node = cluster.nodes.get(id);
  await until('it has caught up', () => node?.status().revision === revision || undefined);
  await client.members.promote(id);
  // The leader also appends internal entries, such as a new member's memory limit. So the node may briefly lag by an entry.
  const voter = await until('it has every entry', async () => {
    const { members } = await client.members.list();
    const member = members.find((each) => each.id === id);
    return member?.progress?.entriesBehind === 0 ? member : undefined;
  });
  expect(voter).toMatchObject({
    role: 'voter',
    progress: { state: 'replicate', recentlyActive: true, entriesBehind: 0, bytesBehind: 0 },
  });
  expect(node?.members).toEqual([...cluster.members, { id, address: node?.address }]);

  await client.members.remove(id);
  expect(await node?.stopped).toMatchObject({ code: 'MEMBER_REMOVED' });
  cluster.nodes.delete(id);
  const { directories } = cluster;
  expect(directories.get(id)?.identity?.removed).toBe(true);
  await client.kv.put('a', '2');
});

test('a new node is ready after it has caught up and been promoted to voter', async () => {
  await using cluster = await InProcessCluster.create(1);
  await cluster.startNode(1);
  await cluster.leader();
  await using client = connect(addresses(cluster));
  const { revision } = await client.kv.put('a', '1');
  const readiness = async (id: number): Promise<{ ready: boolean; reason?: string }> =>
    (await fetch(`http://${cluster.nodes.get(id)!.address}/ready`)).json() as never;

  // A learner with a slow disk: it learns of the leader long before it has the records.
  const directory = new MemoryDirectory();
  const letWrite = directory.log.block();
  const learner = await join(cluster, { directory });
  await until('it has a leader', () => cluster.nodes.get(learner)!.status().leader);
  const early = await readiness(learner);
  letWrite();
  expect(early).toMatchObject({ ready: false, reason: expect.stringContaining('catching up') });
  await until('it is ready', async () => (await readiness(learner)).ready);
  expect(cluster.nodes.get(learner)!.status().revision).toBe(revision);

  const voter = await join(cluster, { wantsVote: true });
  await until(
    'it waits for its vote',
    async () => (await readiness(voter)).reason === 'this node is not a voter yet',
  );
  await until('the leader has its report', async () => {
    const { members } = await client.members.list();
    return members.find(({ id }) => id === voter)?.progress?.caughtUp;
  });
  await client.members.promote(voter);
  await until('it is ready', async () => (await readiness(voter)).ready);
});

test('clients are notified of a new leader immediately', async () => {
  await using cluster = await InProcessCluster.start(3);
  const leader = await cluster.leader();
  const raw = await cluster.client(leader);
  await using client = connect(addresses(cluster));
  const next = await client.leader.transfer();
  expect(next).not.toBe(leader);
  await until('word of the new leader', async () => (await raw.next('cluster')).leader === next || undefined);
  expect((await client.members.list()).leader).toBe(next);
});

test('a leader that is stopped transfers the leadership first', async () => {
  await using cluster = await InProcessCluster.start(3);
  const leader = await cluster.leader();
  await using client = connect(addresses(cluster));
  await client.kv.put('a', '1');
  const term = cluster.nodes.get(leader)?.status().term ?? 0;
  await cluster.stop(leader);
  expect(cluster.logged('handed over')).toHaveLength(1);
  await client.kv.put('a', '2');
  const terms = [...cluster.nodes.values()].map((node) => node.status().term);
  // No node had to campaign twice, as can happen in an election without a transfer.
  expect(terms).toEqual([term + 1, term + 1]);
});

test('malformed membership changes are rejected with an error code', async () => {
  await using cluster = await InProcessCluster.create(1);
  await cluster.startNode(1);
  const raw = await RawClient.open(cluster.address(await cluster.leader()));
  raw.send({ kind: 'member-change', request: 1, changes: [] });
  expect(await raw.next('error')).toMatchObject({ request: 1, code: 'CHANGE_INVALID' });
  raw.send({
    kind: 'member-change',
    request: 2,
    changes: [{ kind: 'add-voter', member: { id: 7, address: 'x', incarnation: '' } }],
  });
  expect(await raw.next('error')).toMatchObject({ request: 2, code: 'BAD_REQUEST' });
  raw.send({
    kind: 'member-change',
    request: 3,
    changes: [{ kind: 'add-learner', member: { id: 2 ** 40, address: 'h:4', incarnation: '' } }],
  });
  expect(await raw.next('error')).toMatchObject({ request: 3, code: 'CHANGE_INVALID' });
  raw.send({ kind: 'member-list', request: 4 });
  expect(await raw.next('members')).toMatchObject({ request: 4, nodeId: 1, leader: 1 });
  raw.close();
});
