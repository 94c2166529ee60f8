/** Behaviour of a node when the connection to a peer breaks. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ScriptedCluster } from './scripted-cluster.ts';

/** Lets time pass on nodes 2 and 3 until one of them leads. Returns the number of ticks. */
function ticksUntilElected(play: ScriptedCluster): number {
  for (let ticks = 1; ticks < 100; ticks++) {
    play.tick(1, [2, 3]);
    if (play.raft(2).role === 'leader' || play.raft(3).role === 'leader') return ticks;
  }
  throw new Error('nobody was elected');
}

test('after the connection to the leader breaks, the first voter campaigns early', () => {
  const play = ScriptedCluster.withLeader(3, { electionTicksMin: 10, electionTicksMax: 42 });
  play.tick(3);
  play.crash(1);
  for (const id of [2, 3]) play.raft(id).peerLost(1);
  expect(ticksUntilElected(play)).toBeLessThanOrEqual(12);
  expect(play.raft(2).role).toBe('leader');
});

test.for([
  { size: 3, down: [1], leader: 2, ticks: 41 },
  { size: 5, down: [1], leader: 2, ticks: 41 },
  { size: 5, down: [1, 2], leader: 3, ticks: 44 },
])('the voters replace a silent leader after one timeout, in the order of their ranks: %o', (expected) => {
  const play = ScriptedCluster.withLeader(expected.size, { electionTicksMin: 40, electionTicksMax: 80 });
  play.tick(3);
  for (const id of expected.down) play.crash(id);
  const voters = [2, 3, 4, 5].filter((id) => id <= expected.size && !expected.down.includes(id));
  const leaders = () => voters.filter((id) => play.raft(id).role === 'leader');
  play.tick(expected.ticks - 1, voters);
  expect(leaders()).toEqual([]);
  play.tick(1, voters);
  expect(leaders()).toEqual([expected.leader]);
});

test('if the first voter is also gone, the next one campaigns', () => {
  const play = ScriptedCluster.withLeader(5, { electionTicksMin: 10, electionTicksMax: 42 });
  play.tick(3);
  for (const id of [1, 2]) play.crash(id);
  for (const id of [3, 4, 5]) play.raft(id).peerLost(1);
  play.tick(10 + 1 + 2 + 2, [3, 4, 5]);
  expect(play.raft(3).role).toBe('leader');
});

test('a leader remains leader if its heartbeats arrive again', () => {
  const play = ScriptedCluster.withLeader(3, { electionTicksMin: 10, electionTicksMax: 42 });
  play.tick(3);
  for (const id of [2, 3]) play.raft(id).peerLost(1);
  play.settle();
  play.tick(100);
  expect([play.raft(1).role, play.raft(1).term]).toEqual(['leader', 1]);
});

test('losing a connection to a follower starts no election', () => {
  const play = ScriptedCluster.withLeader(3, { electionTicksMin: 10, electionTicksMax: 10 });
  play.raft(2).peerLost(3);
  play.tick(20);
  expect(play.raft(1).role).toBe('leader');
});

/** Leases on demand, which a leader keeps for 30 ticks after a lease read. */
const ON_DEMAND = { clockDriftMax: 0.2, leaseIdleMs: 300 };

function notice(play: ScriptedCluster, ids: readonly number[]): void {
  for (const id of ids) play.raft(id).peerUnreachable(1);
  play.settle();
}

function leaseRead(play: ScriptedCluster): void {
  play.raft(1).readIndex(1, { lease: true });
  play.settle();
}

test('whatever their logs, and in whatever order they notice a crash, the voters hold one election without a tick', async () => {
  const cases = fc.constantFrom<number[]>([2, 3], [2, 3, 4], [2, 3, 4, 5]).chain((ids) =>
    fc.record({
      order: fc.shuffledSubarray(ids, { minLength: ids.length }),
      behind: fc.subarray(ids),
      pausesAfter: fc.subarray(ids),
    }),
  );
  await fc.assert(
    fc.property(cases, ({ order, behind, pausesAfter }) => {
      const play = ScriptedCluster.withLeader(order.length + 1, ON_DEMAND);
      play.tick(3);
      for (const id of behind) play.cut(1, id);
      play.propose(1);
      play.crash(1);
      for (const id of order) {
        play.raft(id).peerUnreachable(1);
        if (pausesAfter.includes(id)) play.settle();
      }
      play.settle();
      expect(play.leader.term).toBe(2);
    }),
    { numRuns: 300 },
  );
});

test('one follower that cannot reach the leader does not depose it', () => {
  const play = ScriptedCluster.withLeader(3, ON_DEMAND);
  notice(play, [2]);
  play.tick(30);
  expect(play.stateOf(2)).toMatchObject({ role: 'follower', leader: 1, term: 1 });
});

test('if the immediate pre-vote fails, the shortened timeout repeats it', () => {
  const play = ScriptedCluster.withLeader(3, { ...ON_DEMAND, electionTicksMax: 42 });
  play.crash(1);
  notice(play, [2]);
  expect(ticksUntilElected(play)).toBe(11);
});

test('a leader sends a heartbeat as soon as a peer has reconnected', () => {
  const play = ScriptedCluster.withLeader(3, ON_DEMAND);
  notice(play, [2]);
  play.raft(1).peerStarted(2);
  play.settle();
  expect(play.raft(2).leader).toBe(1);
});

test('a pre-candidate that cannot win does not starve one that can', () => {
  const play = ScriptedCluster.withLeader(5, ON_DEMAND);
  play.crash(1);
  for (const id of [4, 5]) play.cut(2, id);
  for (const id of [3, 4, 5]) play.tick(10, [id]);
  for (const role of ['follower', 'leader']) {
    for (const id of [2, 3]) play.raft(id).campaign();
    play.settle();
    expect(play.raft(3).role).toBe(role);
  }
});

test('a refused connection releases no promise', () => {
  const play = ScriptedCluster.withLeader(3, ON_DEMAND);
  play.tick(3);
  leaseRead(play);
  play.isolate(1);
  notice(play, [2, 3]);
  expect(play.stateOf(1).holdsLease).toBe(true);
  expect(ticksUntilElected(play)).toBe(11);
});

test('a leader holds a lease only from a lease read until `leaseIdleMs` after the last one', () => {
  const play = ScriptedCluster.withLeader(3, ON_DEMAND);
  play.tick(3);
  expect(play.stateOf(1).holdsLease).toBe(false);
  for (let read = 0; read < 2; read++) {
    leaseRead(play);
    play.tick(30);
    expect(play.stateOf(1).holdsLease).toBe(true);
  }
  play.tick(10);
  expect(play.stateOf(1).holdsLease).toBe(false);
  play.crash(1);
  notice(play, [2, 3]);
  expect(play.raft(2).role).toBe('leader');
});

test('a pre-candidate for which another withdraws asks all voters again that have ignored it', () => {
  const play = ScriptedCluster.withLeader(5, ON_DEMAND);
  play.crash(1);
  play.tick(19, [2]);
  play.tick(10, [4, 5]);
  play.tick(19, [3]);
  expect(play.leader.term).toBe(2);
});

/** Makes node 2 a candidate of five nodes, whose leader has crashed, and gives it these votes. */
function candidateWith(votes: Readonly<Record<number, boolean>>): ScriptedCluster {
  const play = ScriptedCluster.withLeader(5, ON_DEMAND);
  play.crash(1);
  play.lost.add('vote-request');
  notice(play, [2, 3, 4, 5]);
  for (const [from, granted] of Object.entries(votes))
    play.raft(2).step({ kind: 'vote-response', from: Number(from), to: 2, term: 2, granted });
  return play;
}

test.for([
  { vote: 'is split', votes: { 3: true, 4: false, 5: false }, gone: [], role: 'pre-candidate' },
  { vote: 'loses its last voter', votes: { 3: true, 4: false }, gone: [5], role: 'pre-candidate' },
  { vote: 'waits for a voter', votes: { 3: true, 4: false }, gone: [], role: 'candidate' },
  { vote: 'has no refusal', votes: { 3: true }, gone: [4, 5], role: 'candidate' },
  { vote: 'is lost', votes: { 3: false, 4: false, 5: false }, gone: [5], role: 'follower' },
])('a candidate whose vote $vote is a $role without a tick', ({ votes, gone, role }) => {
  const raft = candidateWith(votes).raft(2);
  for (const id of gone) raft.peerUnreachable(id);
  expect([raft.role, raft.term]).toEqual([role, 2]);
});

test('a split pre-vote is not repeated at once', () => {
  const raft = candidateWith({ 3: true, 4: false, 5: false }).raft(2);
  raft.ready();
  raft.step({ kind: 'pre-vote-response', from: 3, to: 2, term: 3, granted: true });
  for (const from of [4, 5]) raft.step({ kind: 'pre-vote-response', from, to: 2, term: 2, granted: false });
  expect(raft.ready().send).toEqual([]);
});

test.for(['voter', 'learner'])('a %s aborts only movable reads when its election timeout expires', (role) => {
  const play = ScriptedCluster.withLeader(3, { electionTicksMax: 20, readTicksMax: 50 });
  const raft = play.raft(role === 'voter' ? 2 : play.addLearner());
  raft.readIndex(1, { lease: false, isMovable: true });
  raft.readIndex(2, { lease: false });
  const aborted = Array.from({ length: 60 }, () => {
    const { abortedReads } = raft.ready();
    raft.tick();
    return abortedReads;
  });
  // A voter's first timeout depends on its rank.
  expect([aborted[role === 'voter' ? 11 : 20], aborted[50], aborted.flat()]).toEqual([[1], [2], [1, 2]]);
});

test('a heartbeat that asks for no promise leaves the earlier one in force', () => {
  const play = ScriptedCluster.withLeader(3, ON_DEMAND);
  play.tick(3);
  leaseRead(play);
  play.tick(34);
  play.isolate(1);
  notice(play, [2, 3]);
  expect([play.stateOf(1).holdsLease, play.leader.term]).toEqual([true, 1]);
});

test('a lease does not resume after a transfer has timed out, since its target may still campaign', () => {
  const play = ScriptedCluster.withLeader(3, ON_DEMAND);
  play.tick(3);
  leaseRead(play);
  play.lost.add('timeout-now');
  play.raft(1).transferLeadership(2);
  play.tick(15);
  expect(play.stateOf(1)).toMatchObject({ role: 'leader', transfer: undefined, holdsLease: false });
});
