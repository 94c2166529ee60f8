import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { ProcessCluster } from './process-cluster.ts';

test('nodes of two different clusters reject each other', async () => {
  await using ours = await ProcessCluster.start(3);
  await using theirs = await ProcessCluster.create(3);
  const [first, , third] = theirs.local.nodes;
  if (first === undefined || third === undefined) throw new Error('a cluster of three has three nodes');
  // The other cluster's nodes are configured with one of our nodes as their second member.
  const members = [first, { id: 2, address: ours.local.addressOf(2) }, third];
  for (const { id } of [first, third]) theirs.startExtra({ id, dataOf: id, members });
  await theirs.logged(first.id, 'CLUSTER_MISMATCH');
  await using client = connect(ours.endpoints);
  await client.kv.put('a', '1');
  expect((await client.kv.get('a'))?.text()).toBe('1');
  await using mismatched = connect(ours.endpoints, { clusterId: theirs.local.clusterId, timeoutMs: 3_000 });
  await expect(mismatched.kv.get('a')).rejects.toMatchObject({ code: 'CLUSTER_MISMATCH' });
});
