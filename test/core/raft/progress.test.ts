import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Progress } from '../../../src/core/raft/progress.ts';
import { reachedByFollowers } from '../../../src/core/raft/replication.ts';
import type { Untyped } from '../../support/untyped.ts';

/** Returns the progress of a follower that has everything up to index 10, with a window of 3 in-flight requests. */
function replicating(): Progress {
  const progress = new Progress(11, 3);
  progress.accepted(10, 0);
  return progress;
}

test('a follower is probed with one request at a time', () => {
  const progress = new Progress(11, 3);
  expect([progress.kind, progress.isPaused]).toEqual(['probe', false]);
  progress.sent(15, 5);
  expect([progress.isPaused, progress.nextIndex]).toEqual([true, 11]);
  progress.onHeartbeatResponse(15);
  expect(progress.isPaused).toBe(false);
});

test('once the logs match, requests are pipelined up to the window limit', () => {
  const progress = replicating();
  for (const lastIndex of [11, 12, 13]) {
    expect(progress.isPaused).toBe(false);
    progress.sent(lastIndex, 1);
  }
  expect([progress.kind, progress.nextIndex, progress.isPaused]).toEqual(['replicate', 14, true]);
  progress.accepted(12, 0);
  expect([progress.matchIndex, progress.inflight, progress.isPaused]).toEqual([12, 1, false]);
});

test('each heartbeat response allows one more request if the window is full', () => {
  const progress = replicating();
  for (const lastIndex of [11, 12, 13]) progress.sent(lastIndex, 1);
  progress.onHeartbeatResponse(13);
  expect([progress.isPaused, progress.inflight, progress.nudge]).toEqual([false, 2, true]);
});

test('after a rejection, the leader probes the follower from its last acknowledged entry', () => {
  const progress = replicating();
  progress.sent(15, 5);
  progress.rejected(12, 11);
  expect([progress.kind, progress.nextIndex]).toEqual(['probe', 11]);
});

test('stale and duplicate rejections have no effect', () => {
  const progress = replicating();
  progress.rejected(10, 3);
  expect([progress.kind, progress.nextIndex]).toEqual(['replicate', 11]);

  const probed = new Progress(11, 3);
  probed.sent(11, 1);
  probed.rejected(10, 4);
  expect([probed.nextIndex, probed.isPaused]).toEqual([5, false]);
  probed.sent(5, 1);
  probed.rejected(10, 2);
  expect([probed.nextIndex, probed.isPaused]).toEqual([5, true]);
});

test('after a rejection of acknowledged entries, the leader waits for another message', () => {
  const progress = replicating();
  progress.becomeProbe();
  progress.sent(11, 1);
  progress.rejected(10, 9);
  expect([progress.nextIndex, progress.isPaused]).toEqual([11, true]);
  progress.lost(10);
  expect([progress.matchIndex, progress.nextIndex, progress.isPaused]).toEqual([9, 10, false]);
});

test('each rejection moves the probe back, even if its hint does not', () => {
  const progress = new Progress(11, 3);
  progress.rejected(10, 10);
  expect(progress.nextIndex).toBe(10);
});

test('a snapshot is requested once, and no entries are sent meanwhile', () => {
  const progress = replicating();
  progress.becomeSnapshot(20);
  expect([progress.isSnapshotDue(19), progress.isSnapshotDue(20), progress.isPaused]).toEqual([
    false,
    true,
    true,
  ]);
  progress.snapshotRequested(20);
  progress.becomeSnapshot(20);
  expect(progress.isSnapshotDue(30)).toBe(false);
  progress.onHeartbeatResponse(30);
  expect([progress.isPaused, progress.isSnapshotDue(30)]).toEqual([true, false]);
  progress.becomeSnapshot(25);
  expect(progress.isSnapshotDue(30)).toBe(true);
});

test('a snapshot in progress also serves requests for an older one', () => {
  const progress = replicating();
  progress.becomeSnapshot(20);
  progress.snapshotRequested(30);
  progress.becomeSnapshot(25);
  expect(progress.isSnapshotDue(40)).toBe(false);
});

test('a follower that has caught up with the start of the log replicates normally again', () => {
  const progress = replicating();
  progress.becomeSnapshot(20);
  progress.snapshotRequested(20);
  progress.accepted(20, 20);
  expect([progress.kind, progress.nextIndex, progress.isPaused]).toEqual(['replicate', 21, false]);
});

test('if the entries after a finished snapshot are already compacted, another snapshot follows', () => {
  const progress = replicating();
  progress.becomeSnapshot(20);
  progress.snapshotRequested(20);
  progress.accepted(20, 35);
  expect([progress.kind, progress.isSnapshotDue(40)]).toEqual(['snapshot', true]);
});

test('after a failed snapshot, the leader probes the follower once it responds to a heartbeat', () => {
  const progress = replicating();
  progress.becomeSnapshot(20);
  progress.snapshotFailed();
  expect([progress.kind, progress.isPaused]).toEqual(['probe', true]);
  progress.onHeartbeatResponse(30);
  expect(progress.isPaused).toBe(false);
});

test('matchIndex never decreases, and nextIndex always stays above it', async () => {
  const calls = fc.array(
    fc.tuple(fc.constantFrom('accept', 'reject', 'beat', 'send', 'snapshot', 'fail'), fc.nat(30)),
  );
  await fc.assert(
    fc.property(calls, (steps) => {
      const progress = new Progress(11, 2);
      let match = 0;
      for (const [step, index] of steps) {
        if (step === 'accept') progress.accepted(index, 5);
        else if (step === 'reject') progress.rejected(index, index);
        else if (step === 'beat') progress.onHeartbeatResponse(30);
        else if (step === 'snapshot') progress.becomeSnapshot(index);
        else if (step === 'fail') progress.snapshotFailed();
        else if (!progress.isPaused) progress.sent(progress.nextIndex, 1);
        expect(progress.matchIndex).toBeGreaterThanOrEqual(match);
        expect(progress.nextIndex).toBeGreaterThan(progress.matchIndex);
        expect(progress.inflight).toBeLessThanOrEqual(2);
        match = progress.matchIndex;
      }
    }),
    { numRuns: 500 },
  );
});

test.for<readonly [string, object, number]>([
  ['has acknowledged entries', { matchIndex: 12 }, 12],
  ['is at the base of the log', { matchIndex: 10 }, 10],
  ['is behind the log', { matchIndex: 9 }, 20],
  ['has only the first entry', { matchIndex: 1 }, 20],
  ['has not responded', { matchIndex: 0 }, 15],
  ['is probed at the base', { matchIndex: 0, nextIndex: 11 }, 10],
  ['is probed behind the log', { matchIndex: 0, nextIndex: 10 }, 20],
  ['gets a snapshot', { matchIndex: 12, kind: 'snapshot' }, 20],
  ['is no member', { matchIndex: 12, id: 3 }, 20],
])('a follower that %s holds back the entries 11 to 20 as far as it can use them', ([, fields, reached]) => {
  const progress = { id: 2, kind: 'probe', nextIndex: 19, ...fields };
  const state: Untyped = { log: { base: { index: 10 }, lastIndex: 20 }, membership: new Set([1, 2]) };
  expect(reachedByFollowers(state, { followers: new Map([[progress.id, progress]]) } as Untyped, 3)).toBe(
    reached,
  );
});
