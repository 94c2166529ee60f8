import { expect, test } from 'vitest';
import { encodeConfiguration } from '../../../src/core/raft/configuration-codec.ts';
import { votersOnly } from '../../../src/testing/simulation/scenario/cluster.ts';
import { memberOf, ScriptedCluster } from './scripted-cluster.ts';

const voters = (...ids: readonly number[]): object => ({ voters: ids, outgoing: [], learners: [] });

test('a learner gets the log, but counts neither for commits nor for elections', () => {
  const play = ScriptedCluster.withLeader(1);
  play.propose(1, 20);
  expect(play.addLearner()).toBe(2);
  expect(play.stateOf(2)).toMatchObject({ commitIndex: 22, appliedIndex: 22, role: 'follower' });
  expect(play.raft(1).members).toMatchObject([
    { id: 1, role: 'voter', matchIndex: 22, state: 'replicate', recentlyActive: true },
    { id: 2, role: 'learner', matchIndex: 22, state: 'replicate', recentlyActive: true },
  ]);
  // A learner that is down delays no commit.
  play.crash(2);
  expect(play.propose(1)).toBe('accepted');
  expect(play.stateOf(1).commitIndex).toBe(23);
  play.restart(2);
  play.crash(1);
  play.tick(100, [2]);
  expect(play.stateOf(2)).toMatchObject({ role: 'follower', term: 1 });
});

test('a learner that misses compacted entries gets a snapshot, which contains the members', () => {
  const play = ScriptedCluster.withLeader(3);
  play.propose(1, 10);
  play.raft(1).compact(8);
  play.settle();
  const id = play.addLearner();
  expect(play.stateOf(id)).toMatchObject({ commitIndex: 12, base: { index: 12 } });
  expect(play.configuration(id)).toEqual({ ...voters(1, 2, 3), learners: [4] });
});

test('a learner can be promoted only when it is active and has nearly caught up', () => {
  const play = ScriptedCluster.withLeader(3, { promoteLagEntriesMax: 5, appendEntriesMax: 1 });
  const id = play.addLearner();
  play.isolate(id);
  for (let n = 0; n < 6; n++) play.propose(1);
  expect(play.change([{ kind: 'promote', id }])).toMatchObject({
    code: 'LEARNER_BEHIND',
    message: 'learner 4 lacks 6 entries, and may lack at most 5',
  });
  play.heal();
  play.tick(3);
  play.isolate(id);
  for (let n = 0; n < 5; n++) play.propose(1);
  expect(play.configuration(1)).toEqual({ ...voters(1, 2, 3), learners: [4] });
  play.tick(25);
  expect(play.change([{ kind: 'promote', id }])).toMatchObject({
    code: 'LEARNER_BEHIND',
    message: 'learner 4 has not responded recently',
  });
  play.heal();
  play.tick(3);
  play.mustChange({ kind: 'promote', id });
  for (const each of [1, 2, 3, 4]) expect(play.configuration(each)).toEqual(voters(1, 2, 3, 4));
});

test('a learner that lacks few entries is not promoted if they are large', () => {
  const play = ScriptedCluster.withLeader(3, { promoteLagEntriesMax: 1_000 });
  const id = play.addLearner();
  play.isolate(id);
  const batch = new Uint8Array(96 * 1024);
  play.leader.propose(Array.from({ length: 200 }, () => batch));
  play.settle();
  expect(play.change([{ kind: 'promote', id }])).toMatchObject({
    code: 'LEARNER_BEHIND',
    message: 'learner 4 lacks 200 entries, and may lack at most 173',
  });
});

test('a configuration takes effect as soon as it is in the log, before it is committed', () => {
  const play = ScriptedCluster.withLeader(3);
  const id = play.addLearner();
  play.crash(3);
  play.cut(1, id);
  play.leader.changeMembers({ changes: [{ kind: 'promote', id }], transition: 'auto' });
  play.settle();
  expect(play.configuration(2)).toEqual(voters(1, 2, 3, 4));
  expect(play.stateOf(1)).toMatchObject({ commitIndex: 2, configurationIndex: 3 });
  play.heal();
  play.tick(2, [1]);
  expect(play.stateOf(1).commitIndex).toBe(3);
});

test('a restarted node reads the members from its state and its log', () => {
  const play = ScriptedCluster.withLeader(3);
  const four = play.addLearner();
  play.lost.add('append-accepted');
  play.change([{ kind: 'promote', id: four }]);
  play.lost.clear();
  for (const id of [2, four]) {
    play.crash(id);
    play.cluster.member(id).restart();
    expect(play.configuration(id)).toEqual(voters(1, 2, 3, 4));
    expect(play.stateOf(id).commitIndex).toBeLessThan(play.stateOf(id).configurationIndex);
  }
});

test('only one change at a time is allowed, after the leader has committed an entry', () => {
  const play = ScriptedCluster.withLeader(3);
  const four = play.addLearner();
  play.isolate(1);
  const change = { changes: [{ kind: 'promote', id: four } as const], transition: 'auto' as const };
  expect(play.raft(1).changeMembers(change).kind).toBe('accepted');
  expect(play.raft(1).changeMembers(change)).toMatchObject({
    code: 'TOO_BUSY',
    message: 'another change of the members is under way',
  });
  expect(play.raft(2).changeMembers(change)).toMatchObject({ code: 'NOT_LEADER' });
  const fresh = new ScriptedCluster(3);
  fresh.lost.add('append-accepted');
  fresh.raft(1).campaign();
  fresh.settle();
  expect(fresh.raft(1).role).toBe('leader');
  expect(fresh.raft(1).changeMembers({ ...change, changes: [{ kind: 'remove', id: 2 }] })).toMatchObject({
    code: 'TOO_BUSY',
    message: 'the leader has not committed an entry of its own term yet',
  });
});

test('a change is rejected if no majority of the new voters is responsive', () => {
  const play = ScriptedCluster.withLeader(3);
  play.crash(3);
  play.tick(25);
  expect(play.change([{ kind: 'remove', id: 2 }])).toMatchObject({
    code: 'QUORUM_AT_RISK',
    message: 'of the voters 1, 3 no majority has responded recently',
  });
  expect(play.change([{ kind: 'add-voter', member: memberOf(4) }])).toMatchObject({ code: 'QUORUM_AT_RISK' });
  // Replacing the dead voter is allowed.
  const four = play.addLearner();
  play.mustChange({ kind: 'promote', id: four }, { kind: 'remove', id: 3 });
  expect(play.configuration(four)).toEqual(voters(1, 2, 4));
});

test('an invalid change is refused with the reason', () => {
  const play = ScriptedCluster.withLeader(3);
  expect(play.change([{ kind: 'remove', id: 9 }])).toMatchObject({ code: 'MEMBER_UNKNOWN' });
  expect(play.change([{ kind: 'add-learner', member: memberOf(2) }])).toMatchObject({
    code: 'MEMBER_EXISTS',
  });
  expect(play.change([])).toMatchObject({ code: 'CHANGE_INVALID' });
});

test('a node that lost its state can vote, but cannot lead', () => {
  const play = ScriptedCluster.withLeader(3);
  play.propose(1, 5);
  play.tick(1);
  play.raft(3).compact(4);
  play.settle();
  const three = play.cluster.member(3);
  three.crash();
  three.loseState();
  three.disk.configuration = votersOnly([]);
  three.disk.configurationIndex = 0;
  play.cut(1, 3);
  play.restart(3);
  play.tick(40, [3]);
  expect(play.stateOf(3)).toMatchObject({ role: 'follower', configuration: { voters: [] } });
  play.crash(1);
  play.tick(15, [2]);
  play.elect(2);
  play.heal();
  play.tick(5);
  expect(play.configuration(3)).toEqual(voters(1, 2, 3));
});

test('a snapshot with older members does not replace newer ones in the log', () => {
  const play = new ScriptedCluster(3);
  const raft = play.raft(2);
  const newer = encodeConfiguration(votersOnly([1, 2]));
  raft.step({
    kind: 'append-request',
    from: 1,
    to: 2,
    term: 1,
    previous: { index: 0, term: 0 },
    entries: [
      { index: 1, term: 1, kind: 'noop', data: new Uint8Array(0) },
      { index: 2, term: 1, kind: 'command', data: new Uint8Array(1) },
      { index: 3, term: 1, kind: 'configuration', data: newer },
    ],
    commitIndex: 0,
  });
  raft.installSnapshot({ index: 2, term: 1 }, votersOnly([1, 2, 3]));
  expect([raft.configuration.voters, raft.inspect().configurationIndex]).toEqual([[1, 2], 3]);
  // The log does not contain this snapshot's last entry, so it is emptied, and its configurations are discarded.
  raft.installSnapshot({ index: 9, term: 1 }, votersOnly([1, 2, 3]));
  expect([raft.configuration.voters, raft.inspect().configurationIndex]).toEqual([[1, 2, 3], 9]);
});

test('the members of a new cluster are written to its log once', () => {
  const play = ScriptedCluster.withLeader(3);
  for (let n = 0; n < 2; n++) {
    play.raft(1).recordConfiguration();
    play.raft(2).recordConfiguration();
    play.settle();
  }
  expect(play.stateOf(3)).toMatchObject({ configurationIndex: 2, commitIndex: 2 });
  expect(play.configuration(3)).toEqual(voters(1, 2, 3));
});

test('each node learns of new members as soon as they are in its log', () => {
  const play = ScriptedCluster.withLeader(2);
  const reported: (readonly number[])[] = [];
  play.addLearner();
  const { raft } = play.cluster.member(2);
  raft.step({
    kind: 'append-request',
    from: 1,
    to: 2,
    term: 1,
    previous: { index: 2, term: 1 },
    entries: [{ index: 3, term: 1, kind: 'configuration', data: encodeConfiguration(votersOnly([1, 2, 3])) }],
    commitIndex: 2,
  });
  while (raft.hasReady) {
    const { configuration, write } = raft.ready();
    if (configuration !== undefined) reported.push([...configuration.members.keys()]);
    if (write !== undefined) raft.written(write.id);
  }
  expect(reported).toEqual([[1, 2, 3]]);
});
