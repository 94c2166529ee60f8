import { expect, test } from 'vitest';
import { ScriptedCluster } from './scripted-cluster.ts';

test('a leader transfers the leadership to the requested voter without a pre-vote', () => {
  const play = ScriptedCluster.withLeader(3);
  play.lost.add('pre-vote-request');
  expect(play.raft(1).transferLeadership(3)).toEqual({ kind: 'accepted', to: 3 });
  play.settle();
  expect(play.raft(3)).toMatchObject({ role: 'leader', term: 2 });
  expect([play.raft(1).leader, play.raft(2).leader]).toEqual([3, 3]);
});

test('without a requested voter, the leader transfers to the active voter with the longest log', () => {
  const play = ScriptedCluster.withLeader(3);
  play.isolate(2);
  play.propose(1);
  play.heal();
  play.isolate(2);
  play.propose(1);
  expect(play.raft(1).transferLeadership()).toMatchObject({ to: 3 });
  play.settle();
  expect(play.raft(3).role).toBe('leader');
});

test('before a transfer the next leader gets its missing entries', () => {
  const play = ScriptedCluster.withLeader(3, { appendEntriesMax: 1, inflightAppendsMax: 1 });
  play.isolate(3);
  for (let n = 0; n < 5; n++) play.propose(1);
  expect(play.raft(1).transferLeadership(3).kind).toBe('accepted');
  play.settle();
  expect(play.raft(1).isTransferring).toBe(true);
  expect(play.raft(1).hasHandedOver).toBe(false);
  play.heal();
  play.tick(3, [1]);
  expect(play.raft(3)).toMatchObject({ role: 'leader', term: 2 });
  expect(play.stateOf(1).appliedIndex).toBe(7);
});

test('during a transfer, commands and membership changes are rejected', () => {
  const play = ScriptedCluster.withLeader(3);
  play.lost.add('timeout-now');
  expect(play.raft(1).transferLeadership(2).kind).toBe('accepted');
  play.settle();
  expect(play.propose(1)).toBe('TOO_BUSY');
  expect(play.change([{ kind: 'remove', id: 3 }])).toMatchObject({ code: 'TOO_BUSY' });
  // Repeating the request returns the same transfer. Another transfer must wait.
  expect(play.raft(1).transferLeadership(2)).toEqual({ kind: 'accepted', to: 2 });
  expect(play.raft(1).transferLeadership()).toEqual({ kind: 'accepted', to: 2 });
  expect(play.raft(1).transferLeadership(3)).toMatchObject({ code: 'TOO_BUSY' });
});

test('a failed transfer is aborted after an election timeout, and the leader continues', () => {
  const play = ScriptedCluster.withLeader(3);
  play.lost.add('timeout-now');
  play.raft(1).transferLeadership(2);
  play.tick(9);
  expect(play.raft(1).isTransferring).toBe(true);
  play.tick(1);
  expect(play.raft(1)).toMatchObject({ isTransferring: false, role: 'leader', term: 1 });
  expect(play.propose(1)).toBe('accepted');
});

test('a transfer to the leader itself changes nothing', () => {
  const play = ScriptedCluster.withLeader(3);
  expect(play.raft(1).transferLeadership(1)).toEqual({ kind: 'accepted', to: 1 });
  expect(play.propose(1)).toBe('accepted');
});

test('a transfer to a node that is dead, unknown or a learner is rejected', () => {
  const play = ScriptedCluster.withLeader(3);
  const learner = play.addLearner();
  play.crash(3);
  play.tick(20);
  expect(play.raft(1).transferLeadership(3)).toMatchObject({
    code: 'TRANSFER_FAILED',
    message: 'node 3 has not responded recently, so it cannot take over',
  });
  expect(play.raft(1).transferLeadership(9)).toMatchObject({ code: 'MEMBER_UNKNOWN' });
  expect(play.raft(1).transferLeadership(learner)).toMatchObject({ code: 'CHANGE_INVALID' });
  expect(play.raft(2).transferLeadership(1)).toMatchObject({ code: 'NOT_LEADER' });
  expect(play.propose(1)).toBe('accepted');
});

test('a single node cannot transfer its leadership', () => {
  expect(ScriptedCluster.withLeader(1).raft(1).transferLeadership()).toMatchObject({
    code: 'TRANSFER_FAILED',
  });
});

test('a late, duplicate or misdirected timeout-now message does no harm', () => {
  const play = ScriptedCluster.withLeader(3);
  const learner = play.addLearner();
  const call = { kind: 'timeout-now' as const, from: 1, term: 1 };
  play.raft(learner).step({ ...call, to: learner });
  play.settle();
  expect(play.stateOf(learner)).toMatchObject({ role: 'follower', term: 1 });
  play.raft(2).step({ ...call, to: 2 });
  play.raft(2).step({ ...call, to: 2 });
  play.settle();
  expect(play.raft(2)).toMatchObject({ role: 'leader', term: 2 });
  play.raft(3).step({ ...call, to: 3 });
  play.settle();
  expect(play.raft(2)).toMatchObject({ role: 'leader', term: 2 });
});

test('a transfer waits until a membership change is complete', () => {
  const play = ScriptedCluster.withLeader(3);
  const four = play.addLearner();
  play.lost.add('append-accepted');
  const result = play.raft(1).changeMembers({
    changes: [
      { kind: 'promote', id: four },
      { kind: 'remove', id: 2 },
    ],
    transition: 'auto',
  });
  play.settle();
  expect(result.kind).toBe('accepted');
  expect(play.raft(1).transferLeadership(four)).toMatchObject({ to: 4 });
  play.settle();
  expect(play.raft(1).hasHandedOver).toBe(false);
  play.lost.clear();
  play.tick(2, [1]);
  expect(play.raft(four).role).toBe('leader');
  expect(play.configuration(four)).toEqual({ voters: [1, 3, 4], outgoing: [], learners: [] });
});

test('a transfer to a voter that is being removed is refused', () => {
  const play = ScriptedCluster.withLeader(3);
  play.lost.add('append-accepted');
  play.raft(1).changeMembers({ changes: [{ kind: 'remove', id: 3 }], transition: 'joint' });
  play.settle();
  expect(play.raft(1).transferLeadership(3)).toMatchObject({ code: 'CHANGE_INVALID' });
  expect(play.raft(1).transferLeadership()).toMatchObject({ to: 2 });
});

test('a leader whose disk stalls for an election timeout transfers the leadership', () => {
  const play = ScriptedCluster.withLeader(3, { diskStallTicks: 10 });
  play.stallDisk(1);
  // The other two nodes hold the entry, so it is committed without the leader's own copy.
  play.propose(1);
  expect(play.stateOf(1)).toMatchObject({ role: 'leader', commitIndex: 2, appliedIndex: 1 });
  play.tick(9);
  expect(play.raft(1).role).toBe('leader');
  play.tick(2);
  expect([play.raft(2).role, play.raft(3).role]).toContain('leader');
  expect(play.leader.term).toBe(2);
  for (const id of [2, 3]) play.crash(id);
  play.tick(40, [1]);
  expect(play.raft(1).role).toBe('follower');
  play.freeDisk(1);
  // The wait for the disk has extended the election timeout.
  play.tick(100, [1]);
  expect(play.raft(1).role).toBe('pre-candidate');
});

test('a leader whose disk stalls steps down if no other node can take over in time', () => {
  const play = ScriptedCluster.withLeader(3, { diskStallTicks: 10 });
  play.lost.add('timeout-now');
  play.stallDisk(1);
  play.propose(1);
  play.tick(19);
  expect(play.raft(1).role).toBe('leader');
  play.tick(2);
  expect(play.raft(1).role).not.toBe('leader');
});

test('a leader with a slow disk that makes progress continues', () => {
  const play = ScriptedCluster.withLeader(3, { diskStallTicks: 10 });
  play.stallDisk(1);
  for (let n = 0; n < 10; n++) {
    play.propose(1);
    play.tick(8);
    play.cluster.member(1).complete(1);
  }
  expect(play.raft(1)).toMatchObject({ role: 'leader', term: 1 });
});

test('a single node waits for its disk, since no other node can replace it', () => {
  const play = ScriptedCluster.withLeader(1, { diskStallTicks: 10 });
  play.stallDisk(1);
  play.propose(1);
  play.tick(100);
  expect(play.raft(1).role).toBe('leader');
  play.freeDisk(1);
  expect(play.stateOf(1).commitIndex).toBe(2);
});

test('a follower whose disk stalls does not campaign', () => {
  const play = ScriptedCluster.withLeader(3, { diskStallTicks: 10 });
  play.stallDisk(2);
  play.propose(1);
  play.tick(15);
  play.crash(1);
  play.crash(3);
  play.tick(60, [2]);
  expect(play.raft(2)).toMatchObject({ role: 'follower', term: 1 });
  play.freeDisk(2);
  play.tick(20, [2]);
  expect(play.raft(2).role).toBe('pre-candidate');
});

test('a follower that is asked to forget its leader can help to elect another', () => {
  const play = ScriptedCluster.withLeader(3);
  play.raft(2).campaign();
  play.settle();
  expect(play.raft(1)).toMatchObject({ role: 'leader', term: 1 });
  play.raft(3).forgetLeader();
  expect(play.raft(3).leader).toBeUndefined();
  play.raft(2).campaign();
  play.settle();
  expect(play.raft(2)).toMatchObject({ role: 'leader', term: 2 });
  // A leader does not forget itself.
  play.raft(2).forgetLeader();
  expect(play.raft(2).leader).toBe(2);
});

test('a leader whose disk stalls stays until another disk is ahead', () => {
  const play = ScriptedCluster.withLeader(3);
  for (const id of [1, 2, 3]) play.stallDisk(id);
  play.propose(1);
  play.tick(50);
  expect(play.stateOf(1)).toMatchObject({ role: 'leader', transfer: undefined });
  for (const id of [2, 3]) play.freeDisk(id);
  play.tick(10);
  expect(play.leader.term).toBe(2);
});

test.for([2, 3])(
  "a transfer among %i nodes waits for the leader's disk for half an election timeout",
  (size) => {
    const play = ScriptedCluster.withLeader(size);
    play.stallDisk(1);
    play.propose(1);
    play.raft(1).transferLeadership(2);
    play.tick(4);
    expect(play.raft(2).term).toBe(1);
    play.tick(1);
    expect(play.raft(2).term).toBe(2);
  },
);

test.for([
  { unfit: [2], to: 3 },
  { unfit: [2, 3], to: 2 },
])('a leader that must go chooses node $to if $unfit are unfit', ({ unfit, to }) => {
  const { leader } = ScriptedCluster.withLeader(3);
  leader.unfit = unfit;
  expect(leader.transferLeadership(undefined, { isForced: true })).toEqual({ kind: 'accepted', to });
});

test('each node records why its role has changed', () => {
  const play = ScriptedCluster.withLeader(3);
  const causeOf = (id: number) => play.raft(id).inspect().roleCause;
  play.raft(1).transferLeadership(3);
  play.settle();
  expect([1, 2, 3].map(causeOf)).toEqual(['higher-term', 'higher-term', 'transfer']);
  play.isolate(3);
  while (play.raft(3).role === 'leader') play.tick(1, [3]);
  expect(causeOf(3)).toBe('quorum-lost');
  play.tick(40, [3]);
  expect(causeOf(3)).toBe('election-timeout');
});
