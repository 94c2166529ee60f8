import { expect, test } from 'vitest';
import { readMembers } from '../../../../src/core/machine/framework/root-records.ts';
import { decodeConfiguration } from '../../../../src/core/raft/configuration-codec.ts';
import {
  type ConfigurationChange,
  type MemberChange,
  NO_CONFIGURATION,
} from '../../../../src/core/raft/configuration.ts';
import type { Input } from '../../../../src/core/replica/shared/input.ts';
import type { ReplicaReply } from '../../../../src/core/replica/shared/output.ts';
import { put, started, type ReplicaCluster, type TestNode } from '../replica-cluster.ts';

const four = { id: 4, address: 'node-4', incarnation: 'i4' };

function change(
  cluster: ReplicaCluster,
  changes: readonly MemberChange[],
  transition: ConfigurationChange['transition'] = 'auto',
): () => readonly ReplicaReply[] {
  return cluster.ask(cluster.leader, (caller) => ({
    kind: 'change-members',
    caller,
    change: { changes, transition },
  }));
}

const idOf = ({ replica }: TestNode): number => replica.status().id;
const others = (cluster: ReplicaCluster): readonly TestNode[] =>
  [...cluster.nodes.values()].filter((node) => node !== cluster.leader);
const result = (voters: readonly number[], learners: readonly number[] = []): object => ({
  kind: 'result',
  result: { voters, outgoing: [], learners },
});

test('two membership changes both get a reply, even if a commit precedes its local write', () => {
  const cluster = started();
  const { leader } = cluster;
  const { replica } = leader;
  // The followers commit the first change while the leader's own disk is still writing it.
  const turn = replica.turn.bind(replica);
  let written: Input | undefined;
  replica.turn = (inputs, now) => {
    written = inputs.findLast(({ kind }) => kind === 'written') ?? written;
    return turn(
      inputs.filter(({ kind }) => kind !== 'written'),
      now,
    );
  };
  cluster.join(4);
  cluster.join(5);
  const first = change(cluster, [{ kind: 'add-learner', member: four }]);
  const second = change(cluster, [
    { kind: 'add-learner', member: { id: 5, address: 'node-5', incarnation: 'i5' } },
  ]);
  replica.turn = turn;
  cluster.give(leader, written!);
  cluster.tick(100);
  expect(first()).toMatchObject([result([1, 2, 3], [4])]);
  expect(second()).toMatchObject([result([1, 2, 3], [4, 5])]);
});

test('the first leader writes the members to the log, and every node stores them', () => {
  const cluster = started();
  cluster.tick(5);
  for (const { replica } of cluster.nodes.values()) {
    const { voters, members } = decodeConfiguration(readMembers(replica.records)!);
    expect([voters, members.get(2)?.address]).toEqual([[1, 2, 3], 'node-2']);
    expect(replica.status().members).toMatchObject([
      { id: 1, address: 'node-1', role: 'voter' },
      { id: 2, role: 'voter' },
      { id: 3, role: 'voter' },
    ]);
  }
});

test('a node can join as a learner, get the state, and be promoted', () => {
  const cluster = started();
  const id = cluster.open();
  for (let sequence = 1; sequence <= 100; sequence++) {
    cluster.command('kv', put(`key-${sequence}`), { id, sequence, ackedBelow: sequence });
  }
  const node = cluster.join(4);
  const added = change(cluster, [{ kind: 'add-learner', member: four }]);
  expect(added()).toMatchObject([result([1, 2, 3], [4])]);
  cluster.tick(20);
  expect(node.talksTo).toEqual([1, 2, 3, 4]);
  const { leader } = cluster;
  expect([...node.replica.records.range('', undefined)]).toEqual([
    ...leader.replica.records.range('', undefined),
  ]);
  expect(leader.replica.status().members.at(3)).toMatchObject({
    id: 4,
    address: 'node-4',
    incarnation: 'i4',
    role: 'learner',
    matchIndex: leader.replica.status().lastIndex,
    state: 'replicate',
    recentlyActive: true,
  });
  expect(change(cluster, [{ kind: 'promote', id: 4 }])()).toMatchObject([result([1, 2, 3, 4])]);
});

test('a change with a joint phase gets its reply when the phase ends', () => {
  const cluster = started();
  cluster.join(4);
  change(cluster, [{ kind: 'add-learner', member: four }]);
  cluster.tick(10);
  const dead = idOf(others(cluster)[0]!);
  cluster.cut.add(dead);
  const remaining = [1, 2, 3, 4].filter((id) => id !== dead);
  const replaced = change(cluster, [
    { kind: 'promote', id: 4 },
    { kind: 'remove', id: dead },
  ]);
  expect(replaced()).toMatchObject([result(remaining)]);
  expect(cluster.leader.talksTo).toEqual(remaining);
});

test('a rejected change gets an immediate reply with the reason', () => {
  const cluster = started();
  expect(change(cluster, [{ kind: 'remove', id: 9 }])()).toMatchObject([
    { kind: 'error', code: 'MEMBER_UNKNOWN' },
  ]);
  const [follower] = others(cluster);
  const replies = cluster.ask(follower!, (caller) => ({
    kind: 'change-members',
    caller,
    change: { changes: [{ kind: 'remove', id: 1 }], transition: 'auto' },
  }));
  expect(replies()).toMatchObject([{ code: 'NOT_LEADER', leader: idOf(cluster.leader) }]);
  const left = cluster.ask(cluster.leader, (caller) => ({ kind: 'leave-joint', caller }));
  expect(left()).toMatchObject([{ code: 'CHANGE_INVALID' }]);
});

test('an explicit joint phase gets a reply when it starts and when it ends', () => {
  const cluster = started();
  const [follower] = others(cluster);
  const gone = idOf(follower!);
  const begun = change(cluster, [{ kind: 'demote', id: gone }], 'explicit');
  expect(begun()).toMatchObject([{ kind: 'result', result: { outgoing: [1, 2, 3] } }]);
  const left = cluster.ask(cluster.leader, (caller) => ({ kind: 'leave-joint', caller }));
  expect(left()).toMatchObject([
    result(
      [1, 2, 3].filter((id) => id !== gone),
      [gone],
    ),
  ]);
});

test('a change has an unknown outcome if its leader is partitioned', () => {
  const cluster = started();
  const old = cluster.leader;
  cluster.cut.add(idOf(old));
  const replies = change(cluster, [{ kind: 'remove', id: idOf(others(cluster)[0]!) }]);
  expect(replies()).toEqual([]);
  cluster.tick(60);
  expect(replies()).toMatchObject([{ kind: 'error', code: 'LEADERSHIP_LOST' }]);
  expect(old.replica.configuration.voters).toHaveLength(2);
  cluster.cut.clear();
  cluster.tick(20);
  expect(old.replica.configuration.voters).toEqual([1, 2, 3]);
});

test('a removed node is notified and stops, and a removed leader stops after transferring the leadership', () => {
  const cluster = started();
  const [follower] = others(cluster);
  change(cluster, [{ kind: 'remove', id: idOf(follower!) }]);
  cluster.tick(2);
  expect(follower!.removed).toBe(true);
  const { leader } = cluster;
  const replies = change(cluster, [{ kind: 'remove', id: idOf(leader) }]);
  expect(replies()).toMatchObject([{ kind: 'result' }]);
  cluster.tick(2);
  expect(leader.removed).toBe(true);
  expect(cluster.leader).not.toBe(leader);
  expect(cluster.leader.removed).toBe(false);
  const { term } = cluster.leader.replica.status();
  cluster.tick(100);
  expect(cluster.leader.replica.status().term).toBe(term);
  expect(cluster.leader.replica.configuration.members.size).toBe(1);
});

test('a leader that is replaced replies to the request before it stops', () => {
  const cluster = started();
  cluster.join(4);
  change(cluster, [{ kind: 'add-learner', member: four }]);
  cluster.tick(10);
  const old = cluster.leader;
  const replaced = change(cluster, [
    { kind: 'promote', id: 4 },
    { kind: 'remove', id: idOf(old) },
  ]);
  expect(replaced()).toMatchObject([{ kind: 'result' }]);
  expect(cluster.leader).not.toBe(old);
});

test('a restarted node takes the members from its state and log, not from its initial configuration', () => {
  const cluster = started();
  const node = cluster.join(4);
  change(cluster, [{ kind: 'add-learner', member: four }]);
  cluster.tick(10);
  change(cluster, [{ kind: 'promote', id: 4 }]);
  for (const stored of [false, true]) {
    // Restart once before the state is stored, when only the log contains the members, and once afterwards.
    if (stored) cluster.tick(10);
    for (const each of [node, cluster.node(2)]) {
      each.restart(NO_CONFIGURATION);
      expect(each.replica.configuration.voters).toEqual([1, 2, 3, 4]);
      each.restart();
      expect(each.replica.configuration.voters).toEqual([1, 2, 3, 4]);
    }
  }
});
