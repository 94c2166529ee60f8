import type { Index, NodeId, Term } from '../../lib/base/flavor.ts';
import { renewApplied, isRecentlyActive, whyBehind } from './catch-up.ts';
import { encodeConfiguration } from './configuration-codec.ts';
import {
  applyChange,
  type ChangeRefused,
  type Configuration,
  type ConfigurationChange,
  isJoint,
  leaveJoint,
} from './configuration.ts';
import { appendAsLeader, hasCommittedInCurrentTerm } from './leader-entries.ts';
import { Membership } from './membership.ts';
import { Progress } from './progress.ts';
import type { LeaderState, RaftState } from './state.ts';
import { handOver } from './transfer.ts';

/**
 * Membership changes on the leader, with joint consensus (thesis, chapter 4).
 *
 * A configuration is an ordinary log entry, but it takes effect as soon as it is in a log. A leader makes one change at
 * a time, and none until it has committed an entry of its own term. Otherwise an earlier leader's change could survive
 * on some node, and its majorities might not overlap those of the new change (Ongaro, "bug in single-server membership
 * changes", raft-dev, July 2015).
 */

/** Why a membership change is rejected. */
export type ChangeRefusal =
  | ChangeRefused['refused']
  | 'NOT_LEADER'
  | 'TOO_BUSY'
  | 'LEARNER_BEHIND'
  | 'QUORUM_AT_RISK';

/** Result of `Raft.changeMembers` and `Raft.leaveJoint`. */
export type ChangeResult =
  | { readonly kind: 'accepted'; readonly index: Index; readonly term: Term }
  | RefusedChange;

export interface RefusedChange {
  readonly kind: 'refused';
  readonly code: ChangeRefusal;
  readonly message: string;
}

const NEW_LEADER = 'the leader has not committed an entry of its own term yet';

/** Starts a membership change. It is complete once a configuration that is not joint is committed. */
export function changeMembers(
  state: RaftState,
  leaderState: LeaderState,
  change: ConfigurationChange,
): ChangeResult {
  const busy = whyBusy(state, leaderState);
  if (busy !== undefined) return refused('TOO_BUSY', busy);
  const { configuration } = state.configuration;
  if (isJoint(configuration)) return refused('TOO_BUSY', 'another change of the members is under way');
  const next = applyChange(configuration, change);
  if ('refused' in next) return refused(next.refused, next.message);
  for (const step of change.changes) {
    if (step.kind !== 'promote') continue;
    const behind = whyBehind(state, leaderState, step.id);
    if (behind !== undefined) return refused('LEARNER_BEHIND', `learner ${step.id} ${behind}`);
  }
  return (
    checkQuorumRisk(state, leaderState, configuration, next) ??
    accepted(state, appendConfiguration(state, leaderState, next))
  );
}

/**
 * Returns the refusal that `changeMembers` would give once a change in progress is complete, and the promoted learners have
 * caught up; undefined if there would be none. It changes nothing.
 */
export function checkMembers(
  state: RaftState,
  leaderState: LeaderState,
  change: ConfigurationChange,
): RefusedChange | undefined {
  // Until it has committed an entry of its own term, the leader does not know which members respond.
  if (!hasCommittedInCurrentTerm(state)) return refused('TOO_BUSY', NEW_LEADER);
  const { configuration } = state.configuration;
  const settled = isJoint(configuration) ? leaveJoint(configuration) : configuration;
  const next = applyChange(settled, change);
  return 'refused' in next
    ? refused(next.refused, next.message)
    : checkQuorumRisk(state, leaderState, settled, next);
}

/** Leaves a joint phase that does not end automatically. */
export function endJoint(state: RaftState, leaderState: LeaderState): ChangeResult {
  const busy = whyBusy(state, leaderState);
  if (busy !== undefined) return refused('TOO_BUSY', busy);
  const { configuration } = state.configuration;
  if (!isJoint(configuration)) return refused('CHANGE_INVALID', 'no change of the members is under way');
  return accepted(state, appendConfiguration(state, leaderState, leaveJoint(configuration)));
}

/**
 * Writes the current configuration to the log, unless it came from the log. Initially no entry contains the founding
 * members of the cluster. Unlike a membership change, this entry changes no majority, so it can be appended at once.
 */
export function recordConfiguration(state: RaftState, leaderState: LeaderState): void {
  if (state.configuration.index > 0) return;
  appendConfiguration(state, leaderState, state.configuration.configuration);
}

/** Continues a membership change once its configuration is committed. */
export function afterCommit(state: RaftState, leaderState: LeaderState): void {
  if (!state.isConfigurationCommitted) return;
  const { configuration } = state.configuration;
  if (!isJoint(configuration)) {
    if (!state.membership.isVoter(state.id)) handOver(state, leaderState);
  } else if (configuration.autoLeave) {
    appendConfiguration(state, leaderState, leaveJoint(configuration));
  }
}

/** Starts tracking each new member. Removed members stay tracked for a while, so they receive the entry removing them. */
export function trackMembers(state: RaftState, leaderState: LeaderState): void {
  leaderState.ticksSinceRemoval = 0;
  for (const id of state.membership.peersOf(state.id)) {
    if (leaderState.followers.has(id)) continue;
    leaderState.followers.set(id, new Progress(state.log.lastIndex + 1, state.config.inflightAppendsMax));
    renewApplied(state, id);
  }
}

/** Stops tracking removed members after an election timeout, which gives them time to learn of their removal. */
export function tickRemoved(state: RaftState, leaderState: LeaderState): void {
  const { electionTicksMin } = state.config;
  if (!state.isConfigurationCommitted || leaderState.ticksSinceRemoval >= electionTicksMin) return;
  leaderState.ticksSinceRemoval += 1;
  if (leaderState.ticksSinceRemoval < electionTicksMin) return;
  for (const id of leaderState.followers.keys())
    if (!state.membership.has(id)) leaderState.followers.delete(id);
}

/**
 * Whether entries are withheld from this follower because its removal is not committed yet. If the follower got the
 * removing entry earlier, its log could be longer than those of the other members. It could then block an election
 * under the old configuration, which may still be in effect.
 */
export function isHeldBack(state: RaftState, id: NodeId): boolean {
  return !state.isConfigurationCommitted && !state.membership.has(id);
}

function appendConfiguration(
  state: RaftState,
  leaderState: LeaderState,
  configuration: Configuration,
): Index {
  const index = appendAsLeader(state, leaderState, 'configuration', [encodeConfiguration(configuration)]);
  trackMembers(state, leaderState);
  return index;
}

function whyBusy(state: RaftState, leaderState: LeaderState): string | undefined {
  if (leaderState.transfer !== undefined) return `node ${leaderState.transfer.to} is about to lead`;
  if (!hasCommittedInCurrentTerm(state)) return NEW_LEADER;
  if (!state.isConfigurationCommitted) return 'another change of the members is under way';
  return undefined;
}

/**
 * Refuses a change of the voters unless a majority of those in `after` has responded recently. A promoted learner counts as
 * responsive, since the promotion waits for that.
 */
function checkQuorumRisk(
  state: RaftState,
  leaderState: LeaderState,
  before: Configuration,
  after: Configuration,
): RefusedChange | undefined {
  if (before.voters.join() === after.voters.join()) return undefined;
  const isResponsive = new Membership({ ...after, outgoing: [] }).isMajority(
    (id) => id === state.id || isRecentlyActive(leaderState, id) || before.learners.includes(id),
  );
  if (isResponsive) return undefined;
  return refused(
    'QUORUM_AT_RISK',
    `of the voters ${after.voters.join(', ')} no majority has responded recently`,
  );
}

function accepted(state: RaftState, index: Index): ChangeResult {
  return { kind: 'accepted', index, term: state.term };
}

function refused(code: ChangeRefusal, message: string): RefusedChange {
  return { kind: 'refused', code, message };
}
