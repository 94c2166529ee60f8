import type { Index } from '../../lib/base/flavor.ts';
import { isRecentlyActive, whyBehind } from './catch-up.ts';
import { type Member, type MemberRole, roleOf } from './configuration.ts';
import type { ProgressKind } from './progress.ts';
import type { LeaderState, RaftState } from './state.ts';

/** A member as this node sees it. Only the leader sets the optional fields, since only it knows the members' progress. */
export interface RaftMemberStatus extends Member {
  readonly role: MemberRole;
  /** Index up to which the member has the leader's log on its disk. */
  readonly matchIndex?: Index;
  readonly state?: ProgressKind;
  /** Whether the member responded within the last one or two election timeouts. */
  readonly recentlyActive?: boolean;
  /** The last entry that a follower has reported as applied; absent without a report on the current connection. */
  readonly appliedIndex?: Index;
  /** Why a follower has not caught up: see `whyBehind`. */
  readonly behind?: string;
}

/** Whether the leader knows that this member has caught up. */
export function hasCaughtUp({ matchIndex, behind }: RaftMemberStatus): boolean {
  return matchIndex !== undefined && behind === undefined;
}

/** Returns how many entries of the leader's log a member has not applied; without a report, not stored. */
export function entriesBehind(member: RaftMemberStatus, lastIndex: Index): number {
  const { matchIndex = 0, appliedIndex = matchIndex } = member;
  return Math.max(0, lastIndex - appliedIndex);
}

/** Returns the status of every member, in ascending order of the ids. */
export function memberStatuses(state: RaftState): readonly RaftMemberStatus[] {
  const { configuration } = state.configuration;
  return Array.from(configuration.members.values(), (member): RaftMemberStatus => {
    const { id, address, incarnation } = member;
    const role = roleOf(configuration, id) ?? 'learner';
    if (state.role.kind !== 'leader') return { id, address, incarnation, role };
    return { id, address, incarnation, role, ...progressOf(state, state.role, member) };
  });
}

function progressOf(state: RaftState, leaderState: LeaderState, { id }: Member): Partial<RaftMemberStatus> {
  if (id === state.id) {
    return { matchIndex: state.writer.stableIndex, state: 'replicate', recentlyActive: true };
  }
  const progress = leaderState.followers.get(id);
  if (progress === undefined) return {};
  const { matchIndex, kind, appliedIndex, hasReportedApplied } = progress;
  const behind = whyBehind(state, leaderState, id);
  return {
    matchIndex,
    state: kind,
    recentlyActive: isRecentlyActive(leaderState, id),
    ...(hasReportedApplied && { appliedIndex }),
    ...(behind !== undefined && { behind }),
  };
}
