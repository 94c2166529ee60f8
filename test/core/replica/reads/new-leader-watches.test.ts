import { expect, test } from 'vitest';
import type { Input } from '../../../../src/core/replica/shared/input.ts';
import { members, put, type ReplicaCluster, started, type TestNode } from '../replica-cluster.ts';

function watch(id: number): Input {
  const selection = { machine: 'kv', key: 'a', prefix: false };
  return { kind: 'watch', watch: id, selection, fromRevision: undefined, by: 'internal' };
}

function putKey(cluster: ReplicaCluster): void {
  cluster.command('kv', put('a'), { id: cluster.open(), sequence: 1, ackedBelow: 1 });
}

/** Commits a put, restarts all nodes, and elects one whose first entry reaches no follower yet. */
function withNewLeader(): { cluster: ReplicaCluster; node: TestNode; revision: number } {
  const cluster = started();
  putKey(cluster);
  const node = cluster.leader;
  const { revision } = node.replica.status();
  for (const id of members) {
    cluster.node(id).restart();
    cluster.cut.add(id);
  }
  cluster.tick(60);
  cluster.cut.clear();
  const leads = (): boolean => node.replica.status().role === 'leader';
  while (!leads()) {
    let messages = cluster.turn(node, { kind: 'tick', idleTicks: 1 });
    while (messages.length > 0 && !leads())
      messages = messages.flatMap((message) =>
        cluster.turn(cluster.node(message.to), { kind: 'message', message }),
      );
  }
  return { cluster, node, revision };
}

test('a new leader holds a watch, and starts it after the last acknowledged write', () => {
  const { cluster, node, revision } = withNewLeader();
  cluster.turn(node, watch(1));
  expect(node.watches).toEqual([]);
  cluster.tick(20);
  expect(node.watches).toEqual([{ kind: 'started', watch: 1, fromRevision: revision + 1 }]);
});

test('a held watch can be cancelled and paused', () => {
  const { cluster, node } = withNewLeader();
  cluster.turn(node, watch(1), watch(2), { kind: 'unwatch', watch: 1 }, { kind: 'watch-pause', watch: 2 });
  cluster.tick(20);
  putKey(cluster);
  expect(node.watches).toMatchObject([{ kind: 'started', watch: 2 }]);
  cluster.give(node, { kind: 'watch-resume', watch: 2 });
  expect(node.watches.at(-1)).toMatchObject({ kind: 'events', watches: [2] });
});

test('held watches count against the limit', () => {
  const { cluster, node } = withNewLeader();
  cluster.turn(node, ...Array.from({ length: 11 }, (_, at) => watch(at + 1)));
  expect(node.watches).toMatchObject([{ kind: 'ended', watch: 11, code: 'WATCH_LIMIT' }]);
});

test('a leader that steps down before it serves sends its held watches elsewhere', () => {
  const { cluster, node } = withNewLeader();
  cluster.cut.add(node.replica.status().id);
  cluster.turn(node, watch(1));
  expect(node.watches).toEqual([]);
  cluster.tick(60);
  expect(node.watches).toMatchObject([{ kind: 'ended', watch: 1, code: 'NOT_LEADER' }]);
});
