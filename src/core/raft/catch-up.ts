import type { Index, NodeId } from '../../lib/base/flavor.ts';
import type { AppliedReport } from './message.ts';
import type { LeaderState, RaftState } from './state.ts';

/**
 * The one definition of "caught up", for transfers, promotions, spares, preferred leaders, alarms and the status.
 *
 * A follower has caught up if it responds, lacks few entries, and has applied what the leader had applied an election
 * timeout ago. Applying is measured in time, since one entry may take microseconds or a second.
 */

/** Returns why a member has not caught up, as the predicate of a sentence; undefined if it has caught up. */
export function whyBehind(state: RaftState, leaderState: LeaderState, id: NodeId): string | undefined {
  const progress = leaderState.followers.get(id);
  if (progress === undefined || !isRecentlyActive(leaderState, id)) return 'has not responded recently';
  const lag = state.log.lastIndex - progress.matchIndex;
  const lagMax = state.log.lagLimit(state.config.promoteLagEntriesMax);
  if (lag > lagMax) return `lacks ${lag} entries, and may lack at most ${lagMax}`;
  if (progress.kind === 'snapshot') return 'is waiting for a snapshot';
  if (progress.kind === 'probe') return 'has not confirmed the end of its log';
  const { appliedIndex } = progress;
  if (appliedIndex >= dueIndex(leaderState)) return undefined;
  if (!progress.hasReportedApplied) return 'has not reported yet how far it has applied the log';
  return `has applied the log up to entry ${appliedIndex}, and the leader up to ${state.applying.index}`;
}

/** Whether the node responded within the last one or two election timeouts. */
export function isRecentlyActive({ active, previouslyActive }: LeaderState, id: NodeId): boolean {
  return active.has(id) || previouslyActive.has(id);
}

/** Records the leader's applied index at a tick. */
export function tickCatchUp({ applying, config }: RaftState, { appliedAtTicks }: LeaderState): void {
  appliedAtTicks.push(applying.index);
  // A follower applies in batches, and reports with the next heartbeat. Each of these two steps takes up to one
  // heartbeat interval.
  if (appliedAtTicks.length > config.electionTicksMin + 2 * config.heartbeatTicks) appliedAtTicks.shift();
}

/** Handles a follower's report. Notifies a follower that is behind, and stops sending entries to one that is far behind. */
export function onAppliedReport(
  state: RaftState,
  leaderState: LeaderState,
  { from, index }: AppliedReport,
): void {
  const progress = leaderState.followers.get(from);
  if (progress === undefined) return;
  const { log, config, applying } = state;
  progress.appliedIndex = index;
  progress.hasReportedApplied = true;
  // Only entries that the leader has applied count. The follower may need later entries before it can apply others.
  const backlog = Math.min(progress.matchIndex, applying.index) - index;
  const isFull = backlog > log.lagLimit(config.unappliedEntriesMax, config.unappliedBytesMax);
  // Once its next entry is compacted, the follower gets a snapshot, which replaces the backlog.
  progress.isBacklogFull = isFull && progress.nextIndex > log.base.index;
  if (index < dueIndex(leaderState)) requestApplied(state, from, dueIndex(leaderState));
}

/** Forgets a peer's report and asks for another, because the peer is new, or may have restarted with fewer applied entries. */
export function renewApplied(state: RaftState, id: NodeId): void {
  const { role } = state;
  const progress = role.kind === 'leader' ? role.followers.get(id) : undefined;
  if (role.kind !== 'leader' || progress === undefined) return;
  progress.appliedIndex = 0;
  progress.hasReportedApplied = false;
  progress.isBacklogFull = false;
  requestApplied(state, id, dueIndex(role));
}

/** Asks a follower to apply the log up to `index` without waiting for a larger batch, and to report when it has. */
export function requestApplied(state: RaftState, to: NodeId, index: Index): void {
  state.outbox.send({ kind: 'applied-request', ...state.envelope(to), index });
}

/** The index up to which a follower that has caught up has applied the log. */
function dueIndex({ appliedAtTicks }: LeaderState): Index {
  return appliedAtTicks[0] ?? 0;
}
