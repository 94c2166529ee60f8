/** Tests when followers learn that entries are committed, if the leader may delay the notice. */

import { expect, test } from 'vitest';
import { hasCommitNotice } from '../../../src/core/raft/replication.ts';
import type { Untyped } from '../../support/untyped.ts';
import { ScriptedCluster } from './scripted-cluster.ts';

const commits = (play: ScriptedCluster): readonly number[] =>
  [1, 2, 3].map((id) => play.stateOf(id).commitIndex);

test('followers learn of a commit with the next entries', () => {
  const play = ScriptedCluster.withLeader(3, { holdsCommitNotice: true });
  play.tick(1);
  expect(commits(play)).toEqual([1, 1, 1]);
  play.propose(1);
  expect(commits(play)).toEqual([2, 1, 1]);
  expect(play.raft(1).hasCommitNotice).toBe(true);
  play.propose(1);
  expect(commits(play)).toEqual([3, 2, 2]);
});

test('without new entries, followers learn of a commit at the next tick', () => {
  const play = ScriptedCluster.withLeader(3, { holdsCommitNotice: true, heartbeatTicks: 3 });
  play.tick(1);
  play.propose(1);
  play.tick(1);
  expect(commits(play)).toEqual([2, 2, 2]);
  expect(play.raft(1).hasCommitNotice).toBe(false);
});

test('followers learn of a commit immediately on request', () => {
  const play = ScriptedCluster.withLeader(3, { holdsCommitNotice: true });
  play.tick(1);
  play.propose(1);
  play.raft(1).sendCommitNotice();
  play.settle();
  expect(commits(play)).toEqual([2, 2, 2]);
});

test('a follower that does a lease read learns of a commit immediately', () => {
  const play = ScriptedCluster.withLeader(3, { holdsCommitNotice: true, clockDriftMax: 0.1 });
  play.tick(2);
  play.propose(1);
  expect(commits(play)).toEqual([2, 1, 1]);
  expect(play.raft(1).inspect().holdsLease).toBe(true);
  play.raft(2).readIndex(7, { lease: true });
  play.settle();
  expect(play.stateOf(2).commitIndex).toBe(2);
});

test('if commit notices are not delayed, followers learn of a commit immediately', () => {
  const play = ScriptedCluster.withLeader(3, { holdsCommitNotice: false });
  play.propose(1);
  expect(commits(play)).toEqual([2, 2, 2]);
  expect(play.raft(1).hasCommitNotice).toBe(false);
});

test('a removed follower is owed no notice until its removal is committed', () => {
  const progress: Untyped = { isPaused: false, nextIndex: 1 };
  const isOwed = (isConfigurationCommitted: boolean): boolean => {
    const state: Untyped = { log: { lastIndex: 1 }, membership: new Set(), isConfigurationCommitted };
    return hasCommitNotice(state, { followers: new Map([[2, progress]]) } as Untyped);
  };
  expect([isOwed(false), isOwed(true)]).toEqual([false, true]);
});

test('an idle leader sends heartbeats every heartbeatTicks, and not in between', () => {
  const { cluster, leader } = ScriptedCluster.withLeader(3, { heartbeatTicks: 3 });
  const heartbeats = Array.from({ length: 6 }, () => {
    leader.tick();
    return cluster.turn(cluster.member(1)).send.filter(({ kind }) => kind === 'heartbeat-request').length;
  });
  expect(heartbeats).toEqual([0, 0, 2, 0, 0, 2]);
});
