import { assert, present } from '../../lib/base/assert.ts';
import type { Index, NodeId } from '../../lib/base/flavor.ts';
import { advanceCommit } from './leader.ts';
import type { AppendAccepted, AppendRejected, HeartbeatResponse } from './message.ts';
import type { Progress } from './progress.ts';
import { confirmReads } from './read-index.ts';
import { isHeldBack } from './reconfiguration.ts';
import type { LeaderState, RaftState } from './state.ts';

/**
 * Log replication from the leader to the followers (Raft paper, section 5.3; thesis, section 10.2.1).
 *
 * Each call of `Raft.ready` sends the newly appended entries to every follower, except those that
 * `applyThriftyReplication` skips. Requests are pipelined, up to a flow control limit for each follower. If a response
 * is missing or negative, the leader probes again for the position at which the logs match. Heartbeats are always
 * sent, and show whether a follower is alive.
 */

/** Sends each follower the entries that it lacks, as far as flow control allows. */
export function broadcastAppends(state: RaftState, leaderState: LeaderState): void {
  for (const [id, progress] of leaderState.followers) {
    while (isAppendDue(state, leaderState, id, progress)) sendAppend(state, id, progress);
  }
  leaderState.isCommitNoticeDue = false;
}

/** Whether to send this follower a request now: entries, a probe, or the commit index. */
export function isAppendDue(
  state: RaftState,
  leaderState: LeaderState,
  id: NodeId,
  progress: Progress,
): boolean {
  if (progress.isPaused || isHeldBack(state, id)) return false;
  if (progress.kind === 'probe' || progress.nudge) return true;
  const { lastIndex } = state.log;
  if (progress.nextIndex <= lastIndex && progress.skippedTo < lastIndex) return true;
  const isAwaited = leaderState.transfer?.to === id;
  const isNoticeDue = leaderState.isCommitNoticeDue || isAwaited || !state.config.holdsCommitNotice;
  return isNoticeDue && lacksCommitNotice(state, progress);
}

/** Whether some follower has not yet been sent the newest commit index or entries, and could be sent them now. */
export function hasCommitNotice(state: RaftState, leaderState: LeaderState): boolean {
  for (const [id, progress] of leaderState.followers) {
    if (!progress.isPaused && lacksCommitNotice(state, progress) && !isHeldBack(state, id)) return true;
  }
  return false;
}

function lacksCommitNotice(state: RaftState, progress: Progress): boolean {
  if (progress.nextIndex <= state.log.lastIndex) return true;
  return state.commitIndex > progress.commitIndexSent;
}

function sendAppend(state: RaftState, to: NodeId, progress: Progress): void {
  const { id: from, term, log, config, commitIndex } = state;
  const previousIndex = progress.nextIndex - 1;
  if (previousIndex < log.base.index) {
    progress.becomeSnapshot(log.base.index);
    return;
  }
  const previousTerm = present(log.termAt(previousIndex), 'a request begins within the log');
  const entries = log.slice(previousIndex + 1, log.lastIndex, {
    entriesMax: config.appendEntriesMax,
    bytesMax: config.appendBytesMax,
  });
  const previous = { index: previousIndex, term: previousTerm };
  const lastIndex = previousIndex + entries.length;
  state.outbox.send({ kind: 'append-request', from, to, term, previous, entries, commitIndex });
  progress.commitIndexSent = Math.max(progress.commitIndexSent, Math.min(commitIndex, lastIndex));
  progress.sent(lastIndex, entries.length);
}

/**
 * Returns the highest index that the logs of all followers have reached, as far as the leader knows. Followers that
 * need a snapshot do not count.
 *
 * @param lagMax - assumed lag in entries, at the start of the term, of a follower that has not responded in this term
 */
export function reachedByFollowers(
  { log, membership }: RaftState,
  leaderState: LeaderState,
  lagMax: number,
): Index {
  let reached = log.lastIndex;
  for (const [id, progress] of leaderState.followers) {
    if (progress.kind === 'snapshot' || !membership.has(id)) continue;
    const { matchIndex, nextIndex } = progress;
    const isKnown = matchIndex > 0;
    if ((isKnown ? matchIndex : nextIndex - 1) < log.base.index) continue;
    reached = Math.min(reached, isKnown ? matchIndex : Math.max(log.base.index, nextIndex - 1 - lagMax));
  }
  return reached;
}

/** Returns the followers that need a snapshot now. Each is returned once. */
export function takeSnapshotsWanted(state: RaftState, leaderState: LeaderState): readonly NodeId[] {
  const wanted: NodeId[] = [];
  for (const [id, progress] of leaderState.followers) {
    if (!isSnapshotDue(state, id, progress)) continue;
    progress.snapshotRequested(state.appliedIndex);
    wanted.push(id);
  }
  return wanted;
}

/** Whether to send this follower a snapshot now. Only members get one. */
export function isSnapshotDue(state: RaftState, id: NodeId, progress: Progress): boolean {
  return progress.isSnapshotDue(state.appliedIndex) && state.membership.has(id);
}

/**
 * Handles a follower's acknowledgement of entries. The response has the current term, so its `matchIndex` refers to
 * this leader's log.
 */
export function onAppendAccepted(state: RaftState, leaderState: LeaderState, response: AppendAccepted): void {
  assert(response.matchIndex <= state.log.lastIndex, 'a follower holds no more than it was sent');
  const progress = leaderState.followers.get(response.from);
  if (progress === undefined) return;
  if (response.matchIndex > progress.matchIndex) progress.lastAckOrder = ++leaderState.ackCount;
  progress.accepted(response.matchIndex, state.log.base.index);
  advanceCommit(state, leaderState);
}

/** Handles a rejection: probes at an earlier position, or stops sending entries until the follower has a snapshot. */
export function onAppendRejected(state: RaftState, leaderState: LeaderState, response: AppendRejected): void {
  const progress = leaderState.followers.get(response.from);
  if (progress === undefined) return;
  if (response.needsSnapshot) progress.becomeSnapshot(response.hint.index);
  else progress.rejected(response.previousIndex, state.log.lastAgreement(response.hint).index);
}

/** Handles a heartbeat response, which may confirm reads and extend the lease. */
export function onHeartbeatResponse(
  state: RaftState,
  leaderState: LeaderState,
  response: HeartbeatResponse,
): void {
  const progress = leaderState.followers.get(response.from);
  if (progress === undefined) return;
  progress.onHeartbeatResponse(state.log.lastIndex);
  progress.readRound = Math.max(progress.readRound, response.readRound);
  leaderState.lease.onHeartbeatResponse(response, state.clock.nowMs);
  confirmReads(state, leaderState);
}
