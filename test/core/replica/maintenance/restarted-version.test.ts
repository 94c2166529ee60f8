import { expect, test } from 'vitest';
import type { Message } from '../../../../src/core/raft/message.ts';
import { ReplicaCluster, type TestNode } from '../replica-cluster.ts';

const BUSY = { code: 'TOO_BUSY', message: 'the new leader is applying its log' };

/** Restarts all nodes, and returns the first leader before it has applied an entry. */
function restartAll(cluster: ReplicaCluster): TestNode {
  const nodes = [...cluster.nodes.values()];
  for (const node of nodes) node.restart();
  const findLeader = () => nodes.find(({ replica }) => replica.status().role === 'leader');
  const messages: Message[] = [];
  for (let step = 0; step < 1_000 && findLeader() === undefined; step++) {
    const message = messages.shift();
    cluster.stop(10);
    if (message === undefined)
      messages.push(...nodes.flatMap((each) => cluster.turn(each, { kind: 'tick' })));
    else messages.push(...cluster.turn(cluster.node(message.to), { kind: 'message', message }));
  }
  return findLeader()!;
}

function submit(cluster: ReplicaCluster, node: TestNode, machine: string, body: unknown) {
  cluster.turn(node, {
    kind: 'command',
    caller: 0,
    command: { machine, session: undefined, body },
    by: 'internal',
  });
  return node.replies.findLast(({ caller }) => caller === 0);
}

test('a leader that has not replayed its log yet does not refuse a command finally for its version', () => {
  const cluster = new ReplicaCluster();
  while ([...cluster.nodes.values()].every(({ replica }) => replica.status().clusterVersion === 1))
    cluster.tick(1);
  expect(submit(cluster, restartAll(cluster), 'growing', 'new')).toMatchObject(BUSY);
});

test('nor does it refuse one for space that its log has freed, but it reports a full disk', () => {
  const cluster = new ReplicaCluster();
  cluster.tick(100);
  const id = cluster.open();
  let sequence = 0;
  const write = (body: object) =>
    cluster.command('kv', body, { id, sequence: ++sequence, ackedBelow: sequence });
  const put = { kind: 'put', key: 'a', value: new Uint8Array(50_000) };
  while (write({ ...put, key: `a${sequence}` }).kind === 'result') cluster.tick(5);
  cluster.tick(20);
  // Only the first change after a pause is stored at once.
  for (const key of ['missing', 'a0']) expect(write({ kind: 'delete', key }).kind).toBe('result');
  const node = restartAll(cluster);
  expect(submit(cluster, node, 'kv', put)).toMatchObject(BUSY);
  cluster.turn(node, { kind: 'disk-space', diskSpace: 'full' });
  expect(submit(cluster, node, 'kv', put)).toMatchObject({ code: 'NO_SPACE' });
});
