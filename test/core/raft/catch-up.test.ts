import { expect, test } from 'vitest';
import { entriesBehind, type RaftMemberStatus } from '../../../src/core/raft/member-status.ts';
import type { RaftConfig } from '../../../src/core/raft/raft-config.ts';
import { ScriptedCluster } from './scripted-cluster.ts';

/** Ticks after which a follower must have applied an entry that the leader has applied. */
const GRACE_TICKS = 12;

/** A cluster that node 1 leads. Its nodes apply entries only when the test says so. */
class Reporting {
  readonly play: ScriptedCluster;

  constructor(config: Partial<RaftConfig> = {}) {
    this.play = ScriptedCluster.withLeader(3, config);
    this.play.addLearner();
    this.play.cluster.reportsApplied = false;
    this.apply(1, 2, 3, 4);
    this.play.tick(1);
  }

  /** Lets these nodes apply all committed entries. */
  apply(...ids: readonly number[]): void {
    for (const id of ids) this.play.raft(id).applying.applied(this.play.raft(id).commitIndex);
    this.play.settle();
  }

  /** Commits entries that only these nodes apply, and lets time pass. */
  commit(count: number, applying: readonly number[], ticks = GRACE_TICKS): void {
    this.play.propose(1, count);
    this.apply(...applying);
    this.play.tick(ticks);
  }

  member(id: number): RaftMemberStatus {
    return this.play.raft(1).members[id - 1]!;
  }
}

test('a follower that has stored entries has not caught up once it is late in applying them', () => {
  const cluster = new Reporting();
  cluster.commit(1, [1, 2], GRACE_TICKS - 1);
  expect(cluster.member(3).behind).toBeUndefined();
  cluster.play.tick(1);
  expect(cluster.member(2).behind).toBeUndefined();
  expect(cluster.member(3)).toMatchObject({
    matchIndex: 3,
    appliedIndex: 2,
    behind: 'has applied the log up to entry 2, and the leader up to 3',
  });
  cluster.apply(3);
  expect(cluster.member(3).behind).toBeUndefined();
});

test('a member that has not applied its log is neither promoted nor asked to lead', () => {
  const cluster = new Reporting();
  const { play } = cluster;
  cluster.commit(3, [1, 2]);
  expect(play.raft(1).transferLeadership(3)).toMatchObject({ code: 'TRANSFER_FAILED', isBehind: true });
  expect(play.change([{ kind: 'promote', id: 4 }])).toMatchObject({ code: 'LEARNER_BEHIND' });
  expect(play.propose(1)).toBe('accepted');
  cluster.apply(4);
  expect(play.change([{ kind: 'promote', id: 4 }])).toMatchObject({ kind: 'accepted' });
});

test('the leader hands over once the target has applied the last entry, and continues if that takes too long', () => {
  const cluster = new Reporting();
  const { play } = cluster;
  cluster.commit(1, [1], 0);
  expect(play.raft(1).transferLeadership(3).kind).toBe('accepted');
  play.tick(10);
  expect(play.raft(1)).toMatchObject({ role: 'leader', isTransferring: false, hasHandedOver: false });
  cluster.apply(2, 3);
  cluster.commit(1, [1], 0);
  expect(play.raft(1).transferLeadership(3).kind).toBe('accepted');
  play.settle();
  expect(play.raft(3).applying.isRequested).toBe(true);
  cluster.apply(3);
  expect(play.raft(3).role).toBe('leader');
});

test('a stopping leader hands over to the follower that has applied most, even if none has caught up', () => {
  const cluster = new Reporting();
  const { play } = cluster;
  cluster.commit(2, [1, 3]);
  cluster.commit(2, [1]);
  expect(play.raft(1).transferLeadership()).toMatchObject({ isBehind: true });
  expect(play.raft(1).transferLeadership(undefined, { isForced: true })).toEqual({ kind: 'accepted', to: 3 });
  play.settle();
  expect(play.raft(3).role).toBe('leader');
});

test('a restarted follower has not caught up until it reports again', () => {
  const cluster = new Reporting();
  cluster.commit(1, [1, 2, 3]);
  cluster.play.raft(1).peerStarted(3);
  expect(cluster.member(3).behind).toBeDefined();
  cluster.play.settle();
  expect(cluster.member(3).behind).toBeUndefined();
});

test('a follower whose connection broke is behind by the entries that it has not stored', () => {
  const cluster = new Reporting();
  cluster.commit(5, [1, 2, 3]);
  const leader = cluster.play.raft(1);
  leader.peerLost(3);
  expect(entriesBehind(cluster.member(3), leader.lastIndex)).toBe(0);
  expect(entriesBehind(cluster.member(3), leader.lastIndex + 2)).toBe(2);
  expect(cluster.member(3).behind).toBe('has not reported yet how far it has applied the log');
});

test('a follower with a full backlog gets no entries until it has applied some', () => {
  const cluster = new Reporting({ unappliedEntriesMax: 4 });
  const { play } = cluster;
  cluster.commit(4, [1, 2], 1);
  cluster.commit(1, [1, 2], 1);
  const { lastIndex } = play.raft(1);
  for (let round = 0; round < 5; round++) cluster.commit(10, [1, 2], 1);
  expect([play.raft(2).lastIndex, play.raft(3).lastIndex]).toEqual([lastIndex + 50, lastIndex]);
  cluster.apply(3);
  play.tick(1);
  expect(play.raft(3).lastIndex).toBe(lastIndex + 50);
});

test('entries that the leader has not applied do not fill a backlog', () => {
  const cluster = new Reporting({ unappliedEntriesMax: 4 });
  for (let round = 0; round < 5; round++) cluster.commit(10, [], 1);
  expect(cluster.play.raft(3).commitIndex).toBe(cluster.play.raft(1).lastIndex);
});

test('a follower is far behind after two more election timeouts, and a missing leader alone changes nothing', () => {
  const cluster = new Reporting();
  const { play } = cluster;
  cluster.commit(1, [1, 2], GRACE_TICKS + 18);
  expect(play.raft(3).applying.isFarBehind).toBe(false);
  play.tick(2);
  expect(play.raft(3).applying.isFarBehind).toBe(true);
  play.isolate(2);
  play.tick(40, [2]);
  expect(play.raft(2).applying.isFarBehind).toBe(false);
  cluster.apply(3);
  expect(play.raft(3).applying.isFarBehind).toBe(false);
});
