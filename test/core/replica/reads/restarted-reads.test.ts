import { expect, test } from 'vitest';
import { members, put, type ReplicaCluster, started, type TestNode } from '../replica-cluster.ts';

const FOUND = { kind: 'result', result: { entry: { version: 1 } } };

/** Commits a put that no node has stored in its state yet. Returns the leader, which has applied it. */
function withPut(cluster: ReplicaCluster): TestNode {
  cluster.command('kv', put('a'), { id: cluster.open(), sequence: 1, ackedBelow: 1 });
  expect(cluster.query(cluster.leader, 'a', 'stale')).toMatchObject(FOUND);
  return cluster.leader;
}

function restartAlone(cluster: ReplicaCluster, node: TestNode): void {
  cluster.cut.add(node.replica.status().id);
  node.restart();
}

function watchOn(cluster: ReplicaCluster, node: TestNode): unknown {
  const selection = { machine: 'kv', key: 'a', prefix: false };
  cluster.give(node, {
    kind: 'watch',
    watch: node.watches.length + 1,
    selection,
    fromRevision: undefined,
    by: 'internal',
  });
  return node.watches.at(-1);
}

test('a node whose stored state lags behind its log refuses stale reads and watches until it has caught up', () => {
  const cluster = started();
  const node = withPut(cluster);
  const { revision } = node.replica.status();
  restartAlone(cluster, node);
  cluster.tick(60);
  expect(cluster.query(node, 'a', 'stale')).toMatchObject({ kind: 'error', code: 'NO_LEADER' });
  expect(watchOn(cluster, node)).toMatchObject({ kind: 'ended', code: 'NOT_LEADER' });

  cluster.cut.clear();
  cluster.tick(60);
  for (const id of members) cluster.cut.add(id);
  cluster.tick(60);
  expect(cluster.query(node, 'a', 'stale')).toMatchObject(FOUND);
  expect(watchOn(cluster, node)).toMatchObject({ kind: 'started', fromRevision: revision + 1 });
});

test('a node that had stored its whole state serves stale reads without a quorum', () => {
  const cluster = started();
  const node = withPut(cluster);
  const isStored = (): boolean => node.stored.records.has('kv/a');
  while (!isStored()) cluster.tick(1);
  restartAlone(cluster, node);
  expect(cluster.query(node, 'a', 'stale')).toMatchObject(FOUND);
});

test('a node whose last entries were never committed serves stale reads again once a new leader replaces them', () => {
  const cluster = started();
  const node = withPut(cluster);
  const session = cluster.open();
  cluster.cut.add(node.replica.status().id);
  for (let sequence = 1; sequence <= 20; sequence++)
    cluster.command('kv', put('lost'), { id: session, sequence, ackedBelow: 1 });
  const { lastIndex } = node.replica.status();
  node.restart();
  cluster.tick(40);
  cluster.cut.clear();
  cluster.tick(10);
  for (const id of members) cluster.cut.add(id);
  expect(node.replica.applied.index).toBeLessThan(lastIndex);
  expect(cluster.query(node, 'a', 'stale')).toMatchObject(FOUND);
});

test('a received snapshot is served only once it is stored, since a crash would take it back', () => {
  const cluster = started();
  const id = members.find((each) => cluster.node(each) !== cluster.leader)!;
  const node = cluster.node(id);
  const session = cluster.open();
  cluster.cut.add(id);
  for (let sequence = 1; sequence <= 400; sequence++)
    cluster.command('kv', put(`k${sequence}`), { id: session, sequence, ackedBelow: sequence });
  cluster.tick(30);
  node.holdsSnapshot = true;
  cluster.cut.clear();
  while (node.replica.applied.index < 400) cluster.tick(1);

  const body = { kind: 'get', key: 'k1' };
  const replies = (['stale', 'linearizable'] as const).map((consistency) =>
    cluster.ask(node, (caller) => ({
      kind: 'query',
      caller,
      machine: 'kv',
      body,
      consistency,
      by: 'internal',
    })),
  );
  cluster.tick(2);
  expect(replies.flatMap((read) => read())).toEqual([]);
  expect(watchOn(cluster, node)).toMatchObject({ kind: 'ended', code: 'NOT_LEADER' });

  node.holdsSnapshot = false;
  cluster.tick(2);
  expect(replies.flatMap((read) => read())).toMatchObject([FOUND, FOUND]);
  expect(watchOn(cluster, node)).toMatchObject({ kind: 'started' });
});
