import { expect, test } from 'vitest';
import { decodeLogged } from '../../../../src/core/machine/framework/logged-command.ts';
import { readVersion } from '../../../../src/core/machine/framework/root-records.ts';
import type { Message } from '../../../../src/core/raft/message.ts';
import { PROTOCOL_VERSION, PROTOCOL_VERSION_MIN } from '../../../../src/lib/base/version.ts';
import { msgpackCodec } from '../../../../src/lib/codec/msgpack-codec.ts';
import { PROTOCOL_11 } from '../../../support/protocols.ts';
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

/** A cluster with one node of the current release and two nodes of the last release. */
function mixed(): ReplicaCluster {
  const cluster = new ReplicaCluster([PROTOCOL_VERSION_MIN, PROTOCOL_VERSION, PROTOCOL_VERSION_MIN]);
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
      expect.stringContaining(`node 3 supports only up to version ${PROTOCOL_VERSION_MIN}`),
    );
    expect(version(cluster.leader)).toBe(PROTOCOL_VERSION_MIN);
    expect(run('growing', 'old')).toMatchObject({ kind: 'result', result: null });
    expect(run('kv', put('k')).kind).toBe('result');
    upgrade(cluster, id);
  }
  for (const id of members) expect(version(cluster.node(id))).toBe(PROTOCOL_VERSION);
  for (const body of ['old', 'new'])
    expect(run('growing', body)).toMatchObject({ kind: 'result', result: null });
});

test('a cluster with nodes of the last release accepts new members', () => {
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
  expect(version(cluster.leader)).toBe(PROTOCOL_VERSION_MIN);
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
  old.protocol = PROTOCOL_VERSION_MIN;
  old.restart();
  cluster.tick(5);
  expect(old.outdated).toBe(true);
  const { appliedIndex } = old.replica.status();
  cluster.open();
  cluster.tick(5);
  expect(old.replica.status()).toMatchObject({
    appliedIndex,
    protocol: PROTOCOL_VERSION_MIN,
    clusterVersion: PROTOCOL_VERSION,
  });
});

/** A cluster whose stored version is below the minimum, and whose nodes have restarted with this release, all cut off. */
function afterStopAll(): ReplicaCluster {
  const cluster = new ReplicaCluster(members.map(() => PROTOCOL_11));
  cluster.tick(60);
  for (const id of members) {
    cluster.cut.add(id);
    cluster.node(id).protocol = PROTOCOL_VERSION;
    cluster.node(id).restart();
  }
  return cluster;
}

test('below the minimum version, a node serves no read and no watch until a majority has raised it', () => {
  const cluster = afterStopAll();
  const node = cluster.node(1);
  expect(version(node)).toBe(PROTOCOL_11);
  const selection = { machine: 'kv', key: '', prefix: true };
  cluster.give(node, { kind: 'watch', watch: 1, selection, fromRevision: undefined, by: 'internal' });
  expect(node.watches).toMatchObject([{ kind: 'ended' }]);
  expect(cluster.query(node, 'k', 'stale')?.kind).not.toBe('result');
  cluster.cut.clear();
  cluster.tick(60);
  expect(cluster.query(node, 'k', 'stale')?.kind).toBe('result');
});

test('a member that was never seen counts as the minimum version, until it connects', () => {
  const cluster = afterStopAll();
  for (const [id, peer] of [[1, 2] as const, [2, 1] as const]) {
    cluster.cut.delete(id);
    cluster.give(cluster.node(id), { kind: 'peer-version', peer, version: PROTOCOL_VERSION });
  }
  cluster.tick(60);
  expect(version(cluster.leader)).toBe(PROTOCOL_VERSION_MIN);
  expect(cluster.command('kv', put('k'), { id: cluster.open(), sequence: 1, ackedBelow: 1 }).kind).toBe(
    'result',
  );
  cluster.cut.delete(3);
  cluster.introduce(3);
  cluster.tick(60);
  for (const id of members) expect(version(cluster.node(id))).toBe(PROTOCOL_VERSION);
});

test('a command that arrives below the minimum version enters the log after the entry that raises it', () => {
  const cluster = afterStopAll();
  const node = cluster.node(1);
  const deliver = (messages: readonly Message[]): Message[] =>
    messages.flatMap((message) => cluster.turn(cluster.node(message.to), { kind: 'message', message }));
  let messages: Message[] = [];
  while (node.replica.status().role !== 'leader') {
    cluster.stop(10);
    messages = messages.length > 0 ? deliver(messages) : cluster.turn(node, { kind: 'tick', idleTicks: 1 });
  }
  const { lastIndex } = node.replica.status();
  const command = { machine: 'sessions', session: undefined, body: { kind: 'open', ttlMs: 60_000 } };
  messages.push(...cluster.turn(node, { kind: 'command', caller: 1, command, by: 'internal' }));
  expect([version(node), node.replies]).toEqual([PROTOCOL_11, []]);
  while (messages.length > 0) messages = deliver(messages);
  const logged = node.stored.entries
    .filter(({ index }) => index > lastIndex)
    .map(({ data }) => decodeLogged(msgpackCodec, data));
  expect(logged).toMatchObject([{ body: { raiseTo: PROTOCOL_VERSION_MIN } }, { machine: 'sessions' }]);
  expect(node.replies).toMatchObject([{ caller: 1, kind: 'result' }]);
});
