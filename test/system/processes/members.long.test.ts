/** Membership changes in a running cluster, through the operator's commands. */

import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { kvorum } from './command.ts';
import { allBack, at, list, listWhere, voters } from './member-lists.ts';
import { ProcessCluster } from './process-cluster.ts';

/** All tests change the members of this cluster, one after another. */
const shared = ProcessCluster.forAll(3);

test('a command transfers the leadership, and rejects nodes that cannot lead', async () => {
  const cluster = shared();
  const leader = await cluster.leader();
  const [next = 0] = cluster.local.ids.filter((id) => id !== leader);
  const moved = await kvorum('leader', 'transfer', String(next), '--json', ...at(cluster));
  expect(moved).toMatchObject({ status: 0, stderr: '' });
  expect(JSON.parse(moved.stdout)).toMatchObject({ leader: next });
  expect(await kvorum('leader', 'transfer', String(next), ...at(cluster))).toMatchObject({ status: 0 });
  await cluster.statusWhere(next, 'leads', ({ role }) => role === 'leader');
  const wrong = await kvorum('leader', 'transfer', '9', ...at(cluster));
  expect(wrong).toMatchObject({ status: 2 });
  expect(wrong.stderr).toContain('MEMBER_UNKNOWN');
  const nobody = await kvorum('leader', 'transfer', 'nine', ...at(cluster));
  expect(nobody).toMatchObject({ status: 2, stdout: '' });
});

test('removing a member is refused if no majority of the remaining voters is responsive', async () => {
  const cluster = shared();
  const { local } = cluster;
  const leader = await cluster.leader();
  const [dead = 0, alive = 0] = local.ids.filter((id) => id !== leader);
  await local.kill(dead);
  await listWhere(cluster, 'the dead one is missed', ({ members }) =>
    members.some(({ id, progress }) => id === dead && progress?.recentlyActive === false),
  );
  const refused = await kvorum('member', 'remove', String(alive), ...at(cluster));
  expect(refused).toMatchObject({ status: 6, stdout: '' });
  expect(refused.stderr).toContain('QUORUM_AT_RISK');
  expect(voters(await list(cluster))).toEqual([1, 2, 3]);
  await local.start([dead]);
  await allBack(cluster);
});

test('a command replaces a dead node, and the new node survives a restart of all nodes', async () => {
  const cluster = shared();
  const { local } = cluster;
  await using client = connect(cluster.endpoints);
  await client.kv.put('a', '1');
  const leader = await cluster.leader();
  const [dead = 0] = local.ids.filter((id) => id !== leader);
  await local.kill(dead);
  const { path } = local.directory;
  const replaced = await kvorum('cluster', 'replace', String(dead), '--dir', path, '--json');
  expect(replaced).toMatchObject({ status: 0 });
  expect(JSON.parse(replaced.stdout)).toEqual({ replaced: dead, by: 4 });
  cluster.reopen();
  expect(voters(await list(cluster))).toEqual([1, 2, 3, 4].filter((id) => id !== dead));
  await listWhere(cluster, 'all entries are applied', ({ members }) =>
    members.every(({ progress }) => progress?.entriesBehind === 0),
  );
  const tables = await kvorum('member', 'list', ...at(cluster));
  expect(tables.stdout).toMatch(/^MEMBER {2}ROLE {4}STATE {2}MATCH {2}BEHIND {2}ADDRESS\nn/);

  await cluster.killAll();
  await cluster.local.start();
  await cluster.leader();
  expect((await client.kv.get('a', { timeoutMs: 90_000 }))?.text()).toBe('1');
  await allBack(cluster);
});

test('a removed node stops, and cannot return', async () => {
  const cluster = shared();
  const { local } = cluster;
  const leader = await cluster.leader();
  // The leader itself is removed. Another node leads once its removal is committed.
  const removed = await kvorum('member', 'remove', String(leader), ...at(cluster));
  const risk = 'Node failures that the cluster tolerates: 1 before, 0 afterwards.';
  expect(removed).toMatchObject({ status: 0, stderr: `removed node ${leader}\n${risk}\n` });
  expect(await cluster.exitOf(leader)).toContain('MEMBER_REMOVED');
  await local.start([leader]);
  expect(await cluster.exitOf(leader)).toContain('was removed from cluster');
  await using client = connect(cluster.endpoints);
  await client.kv.put('a', '1');
  expect(voters(await list(cluster))).toEqual(local.ids.filter((id) => id !== leader));
  const again = await kvorum('member', 'remove', String(leader), ...at(cluster));
  expect(again).toMatchObject({ status: 2 });
  expect(again.stderr).toContain('MEMBER_UNKNOWN');
});
