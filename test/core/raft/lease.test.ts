import { expect, test } from 'vitest';
import { Lease } from '../../../src/core/raft/lease.ts';
import { Membership } from '../../../src/core/raft/membership.ts';
import type { HeartbeatResponse } from '../../../src/core/raft/message.ts';
import { RAFT_CONFIG, votersOnly } from '../../../src/testing/simulation/scenario/cluster.ts';

const config = { ...RAFT_CONFIG, id: 1, clockDriftMax: 0.2 };
const voters = new Membership(votersOnly([1, 2, 3]));
/** Duration of a follower's promise not to vote, in ms: 10 ticks of 10 ms. The lease is a fifth shorter. */
const PROMISE_MS = 100;
const LEASE_MS = 80;

const response = (
  from: number,
  sentMs: number,
  clockMs = sentMs,
  promiseMs = PROMISE_MS,
): HeartbeatResponse => ({
  kind: 'heartbeat-response',
  from,
  to: 1,
  term: 1,
  readRound: 0,
  sentMs,
  clockMs,
  promiseMs,
});

test('a lease is counted from sending the heartbeat, and shortened by the clock drift', () => {
  const lease = new Lease(config, 0);
  expect(lease.isHeld(1, voters, 0)).toBe(false);
  lease.onHeartbeatResponse(response(2, 10), 40);
  expect([lease.isHeld(1, voters, 9 + LEASE_MS), lease.isHeld(1, voters, 10 + LEASE_MS)]).toEqual([
    true,
    false,
  ]);
});

test('a lease needs responses from a majority', () => {
  const five = new Membership(votersOnly([1, 2, 3, 4]));
  const lease = new Lease(config, 0);
  lease.onHeartbeatResponse(response(2, 10), 11);
  expect(lease.isHeld(1, five, 20)).toBe(false);
  lease.onHeartbeatResponse(response(3, 5), 11);
  expect([lease.isHeld(1, five, 4 + LEASE_MS), lease.isHeld(1, five, 5 + LEASE_MS)]).toEqual([true, false]);
});

test('a late response does not shorten a lease, and a response without a promise grants no lease', () => {
  const lease = new Lease(config, 0);
  lease.onHeartbeatResponse(response(2, 50), 51);
  lease.onHeartbeatResponse(response(2, 10), 60);
  expect(lease.isHeld(1, voters, 49 + LEASE_MS)).toBe(true);
  const other = new Lease(config, 0);
  other.onHeartbeatResponse(response(2, 50, 50, 0), 51);
  expect(other.isHeld(1, voters, 51)).toBe(false);
});

test('a single node always holds its lease, but a cluster without a drift limit never does', () => {
  const alone = new Membership(votersOnly([1]));
  expect(new Lease(config, 0).isHeld(1, alone, 5)).toBe(true);
  expect(new Lease({ ...config, clockDriftMax: 0 }, 0).isHeld(1, alone, 5)).toBe(false);
});

test('a leader that transfers leadership loses its lease permanently', () => {
  const lease = new Lease(config, 0);
  lease.onHeartbeatResponse(response(2, 10), 11);
  lease.giveUp();
  lease.onHeartbeatResponse(response(2, 20), 21);
  expect(lease.isHeld(1, voters, 22)).toBe(false);
});

test('after a pause of the leader, only responses to new heartbeats count for its lease', () => {
  const lease = new Lease(config, 0);
  lease.turn(10);
  lease.onHeartbeatResponse(response(2, 10), 11);
  lease.turn(75);
  expect(lease.isHeld(1, voters, 75)).toBe(false);
  lease.onHeartbeatResponse(response(2, 60), 76);
  expect(lease.isHeld(1, voters, 76)).toBe(false);
  lease.onHeartbeatResponse(response(2, 75), 77);
  expect(lease.isHeld(1, voters, 77)).toBe(true);
});

test('a voter with a fast clock does not count for a lease until its clock rate is normal again', () => {
  const lease = new Lease(config, 0);
  const beat = (atMs: number, clockMs: number): void => {
    lease.turn(atMs);
    lease.onHeartbeatResponse(response(2, atMs, clockMs), atMs + 1);
  };
  beat(0, 1000);
  beat(50, 1060);
  expect(lease.isHeld(1, voters, 52)).toBe(true);
  beat(100, 1140);
  expect(lease.isHeld(1, voters, 102)).toBe(false);
  lease.onHeartbeatResponse(response(3, 100, 0), 102);
  expect(lease.isHeld(1, voters, 103)).toBe(true);
  // From 100 ms on, the clock runs at the right speed. This is noticed after a whole window.
  for (let atMs = 110; atMs <= 220; atMs += 10) beat(atMs, 1140 + atMs - 100);
  expect(new Lease(config, 0).isHeld(1, voters, 221)).toBe(false);
  expect(lease.isHeld(1, voters, 225)).toBe(true);
});
