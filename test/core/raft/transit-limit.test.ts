/** A leader's message that takes longer than an election timeout, which is 10 to 19 ticks here. */

import { expect, test } from 'vitest';
import { ScriptedCluster } from './scripted-cluster.ts';

const IDS = [1, 2, 3];

function createCluster(): ScriptedCluster {
  const play = ScriptedCluster.withLeader(3, { clockDriftMax: 0.2 });
  for (const id of IDS) for (const peer of IDS) play.raft(id).peerStarted(peer);
  play.tick(1);
  return play;
}

/** Lets an entry of the leader arrive for this many ticks, with heartbeats behind it. Returns whether it still leads. */
function survives(play: ScriptedCluster, ticks: number, beforeEnd?: () => void): boolean {
  const { id, term } = play.leader.inspect();
  play.lost.add('append-request').add('heartbeat-request').add('pre-vote-request');
  play.propose(id);
  for (let tick = 0; tick < ticks; tick++) {
    for (const follower of IDS) play.raft(follower).peerSending(id);
    play.tick(1);
  }
  beforeEnd?.();
  const leads = IDS.every((each) => play.raft(each).leader === id && play.raft(each).term === term);
  play.lost.clear();
  play.tick(leads ? 2 : 40);
  return leads;
}

function transferTo(play: ScriptedCluster, id: number): void {
  play.leader.transferLeadership(id, { isForced: true });
  play.tick(2);
}

test('each message counts as contact for five election timeouts', () => {
  const play = createCluster();
  expect([50, 50, 50, 75].map((ticks) => survives(play, ticks))).toEqual([true, true, true, false]);
});

test('the limit doubles with each election that it causes', () => {
  const play = createCluster();
  expect([1, 2, 3, 4].map(() => survives(play, 190))).toEqual([false, false, true, true]);
});

test('a deposed leader has the doubled limit too', () => {
  const play = createCluster();
  expect([survives(play, 90), survives(play, 90)]).toEqual([false, true]);
  transferTo(play, 3);
  expect(survives(play, 90)).toBe(true);
});

test('the limit is reset after a term that did not need it', () => {
  const play = createCluster();
  expect(survives(play, 90)).toBe(false);
  transferTo(play, 3);
  expect(survives(play, 90)).toBe(false);
});

test('an incomplete message confirms no read and no lease', () => {
  const play = createCluster();
  play.raft(1).readIndex(7, { lease: false });
  survives(play, 30, () => {
    expect(play.stateOf(1)).toMatchObject({ role: 'leader', holdsLease: false });
    expect(play.cluster.member(1).reads).toEqual([]);
  });
  expect(play.cluster.member(1).reads).toHaveLength(1);
});

test("another node's message is no contact", () => {
  const play = createCluster();
  play.crash(1);
  for (let tick = 0; tick < 20; tick++) {
    play.raft(2).peerSending(3);
    play.raft(3).peerSending(2);
    play.tick(1);
  }
  expect(play.leader.term).toBe(2);
});

test("a follower that has timed out in a gap of the leader's message follows it again", () => {
  const play = createCluster();
  play.tick(19, [2]);
  expect(play.raft(2).role).toBe('pre-candidate');
  expect(survives(play, 30)).toBe(true);
});
