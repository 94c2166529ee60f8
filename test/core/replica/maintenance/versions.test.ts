import { expect, test } from 'vitest';
import { readVersion } from '../../../../src/core/machine/framework/root-records.ts';
import type { WatchOutput } from '../../../../src/core/replica/shared/output.ts';
import { PROTOCOL_2, PROTOCOL_VERSION, PROTOCOL_6 } from '../../../../src/lib/base/version.ts';
import { members, put, started, ReplicaCluster, type TestNode } from '../replica-cluster.ts';

const learner = { kind: 'add-learner', member: { id: 4, address: 'node-4', incarnation: '' } } as const;

function addLearner(cluster: ReplicaCluster): ReturnType<ReplicaCluster['ask']> {
  return cluster.ask(cluster.leader, (caller) => ({
    kind: 'change-members',
    caller,
    change: { changes: [learner], transition: 'auto' },
  }));
}

const version = (node: TestNode): number => node.replica.status().clusterVersion;

/** A cluster with one node of the current release and two nodes of the first release. */
function mixed(): ReplicaCluster {
  const cluster = new ReplicaCluster([PROTOCOL_2, PROTOCOL_VERSION, PROTOCOL_2]);
  cluster.tick(60);
  return cluster;
}

function upgrade(cluster: ReplicaCluster, id: number): void {
  cluster.node(id).protocol = PROTOCOL_VERSION;
  cluster.node(id).restart();
  cluster.introduce(id);
  cluster.tick(60);
}

test('a cluster adopts a version once all its nodes support it, and persists it', () => {
  const cluster = started();
  cluster.join(4);
  cluster.tick(10);
  for (const id of members) {
    const node = cluster.node(id);
    expect(version(node)).toBe(PROTOCOL_VERSION);
    expect(readVersion(node.replica.records)).toBe(PROTOCOL_VERSION);
    expect(node.stored.records.get('root/version')).toBe(PROTOCOL_VERSION);
  }
  expect(addLearner(cluster)().map(({ kind }) => kind)).toEqual(['result']);
});

test('a command that needs a newer version is refused until every node supports it', () => {
  const cluster = mixed();
  const session = cluster.open();
  let sequence = 0;
  const run = (machine: string, body: unknown): ReturnType<ReplicaCluster['command']> => {
    sequence++;
    return cluster.command(machine, body, { id: session, sequence, ackedBelow: sequence });
  };
  for (const id of [1, 3]) {
    const refusal = run('growing', 'new');
    expect(refusal).toMatchObject({ kind: 'error', code: 'VERSION_UNSUPPORTED' });
    expect(refusal).toHaveProperty(
      'message',
      expect.stringContaining(`node 3 supports only up to version 2`),
    );
    expect(version(cluster.leader)).toBe(PROTOCOL_2);
    expect(run('growing', 'old')).toMatchObject({ kind: 'result', result: null });
    expect(run('kv', put('k')).kind).toBe('result');
    upgrade(cluster, id);
  }
  for (const id of members) expect(version(cluster.node(id))).toBe(PROTOCOL_VERSION);
  for (const body of ['old', 'new'])
    expect(run('growing', body)).toMatchObject({ kind: 'result', result: null });
});

test('a watch for previous records is refused while a member runs an earlier release, and works later', () => {
  const cluster = new ReplicaCluster([PROTOCOL_6, PROTOCOL_VERSION, PROTOCOL_6]);
  cluster.tick(60);
  const session = cluster.open();
  const node = cluster.node(2);
  const selection = { machine: 'kv', key: '', prefix: true, previous: true };
  let sequence = 0;
  const watch = (): WatchOutput | undefined => {
    cluster.give(node, {
      kind: 'watch',
      watch: ++sequence,
      selection,
      fromRevision: undefined,
      by: 'internal',
    });
    cluster.command('kv', put('k'), { id: session, sequence, ackedBelow: sequence });
    cluster.tick(10);
    return node.watches.at(-1);
  };
  expect(watch()).toMatchObject({ kind: 'ended', code: 'VERSION_UNSUPPORTED' });
  for (const id of [1, 3]) upgrade(cluster, id);
  expect(watch()).toMatchObject({ kind: 'events', events: [{ value: { previous: { version: 1 } } }] });
});

test('a cluster with nodes of the first release accepts new members', () => {
  const cluster = mixed();
  cluster.join(4);
  expect(addLearner(cluster)().map(({ kind }) => kind)).toEqual(['result']);
});

test('removing an unavailable node with an old version lets the others use the new version', () => {
  const cluster = mixed();
  const gone = [1, 3].find((id) => cluster.node(id) !== cluster.leader)!;
  cluster.cut.add(gone);
  for (const id of [1, 3]) if (id !== gone) upgrade(cluster, id);
  cluster.tick(60);
  expect(version(cluster.leader)).toBe(PROTOCOL_2);
  const change = { changes: [{ kind: 'remove', id: gone }], transition: 'auto' } as const;
  const replies = cluster.ask(cluster.leader, (caller) => ({ kind: 'change-members', caller, change }));
  cluster.tick(10);
  expect(replies().map(({ kind }) => kind)).toEqual(['result']);
  expect(version(cluster.leader)).toBe(PROTOCOL_VERSION);
});

test('a node of an older release stops applying entries after the cluster was upgraded', () => {
  const cluster = started();
  cluster.tick(10);
  const old = [...cluster.nodes.values()].find((node) => node !== cluster.leader)!;
  old.protocol = 1;
  old.restart();
  cluster.tick(5);
  expect(old.outdated).toBe(true);
  const { appliedIndex } = old.replica.status();
  cluster.open();
  cluster.tick(5);
  expect(old.replica.status()).toMatchObject({ appliedIndex, protocol: 1, clusterVersion: PROTOCOL_VERSION });
});
