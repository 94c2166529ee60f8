import { expect, test } from 'vitest';
import type { Message } from '../../../../src/core/raft/message.ts';
import { ReplicaCluster } from '../replica-cluster.ts';

test('a leader that has not replayed its log yet does not refuse a command finally for its version', () => {
  const cluster = new ReplicaCluster();
  const nodes = [...cluster.nodes.values()];
  const versions = () => nodes.map(({ replica }) => replica.status().clusterVersion);
  while (Math.max(...versions()) === 1) cluster.tick(1);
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
  const node = findLeader()!;
  const command = { machine: 'growing', session: undefined, body: 'new' };
  cluster.turn(node, { kind: 'command', caller: 1, command });
  expect(node.replies).toMatchObject([{ code: 'TOO_BUSY', message: 'the new leader is applying its log' }]);
});
