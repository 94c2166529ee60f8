import type { NodeId } from '../../../lib/base/flavor.ts';
import type { Replacement, Spare, SpareState } from '../../machine/features/spare/spare-requests.ts';
import { hasCaughtUp, type RaftMemberStatus } from '../../raft/member-status.ts';
import { majority } from '../../raft/quorum.ts';

/** Members and their progress, as the leader knows them. */
export type Members = readonly RaftMemberStatus[];

/** A voter, and the time for which it has been unresponsive. */
export interface SilentVoter {
  readonly member: NodeId;
  readonly silentMs: number;
}

/** Interval for recording voters' unresponsive times in the log, as a fraction of the spares' smallest `afterMs`. */
const OBSERVATION_INTERVAL_SHARE = 1 / 10;
/** Minimum time for which a spare must be continuously responsive before promotion, as a fraction of its `afterMs`. */
const STEADY_SHARE = 1 / 10;

/** Returns the voters that did not respond within the last election timeout. */
export function silentVoters(members: Members): readonly NodeId[] {
  return members.filter((member) => isVoter(member) && member.recentlyActive !== true).map(({ id }) => id);
}

/** Returns the spares that are no longer learners, because they were promoted or removed. */
export function formerSpares({ spares }: SpareState, members: Members): readonly NodeId[] {
  const learners = new Set(members.filter(({ role }) => role === 'learner').map(({ id }) => id));
  return spares.map(({ member }) => member).filter((id) => !learners.has(id));
}

/** Whether a majority of the voters responds, so that a membership change can commit without the unresponsive ones. */
export function hasMajority(members: Members): boolean {
  const voters = members.filter(isVoter);
  return voters.length - silentVoters(members).length >= majority(voters);
}

/**
 * Returns the next replacement: the voter that has been unresponsive for longest, and the spare with the smallest `afterMs`.
 *
 * @param ready - spares that can be promoted now
 */
export function nextReplacement(
  { silent }: SpareState,
  counted: readonly SilentVoter[],
  ready: readonly Spare[],
): Pick<Replacement, 'former' | 'spare'> | undefined {
  for (const { member: former, silentMs } of counted.toSorted((a, b) => b.silentMs - a.silentMs)) {
    const wasReported = silent.some(({ member, isTold }) => member === former && isTold === true);
    const [spare] = ready
      .filter(({ afterMs, dryRun }) => silentMs >= afterMs && !(dryRun && wasReported))
      .toSorted(compareSpares);
    if (spare !== undefined) return { former, spare: spare.member };
  }
  return undefined;
}

/** Orders spares by preference: dry-run spares last, then by smallest `afterMs`, then by id. */
function compareSpares(one: Spare, other: Spare): number {
  return (
    Number(one.dryRun) - Number(other.dryRun) || one.afterMs - other.afterMs || one.member - other.member
  );
}

/** Whether the spare can be promoted now: it is a learner that responds and has caught up. */
export function isReady(spare: NodeId, members: Members): boolean {
  return members.some((member) => member.id === spare && member.role === 'learner' && hasCaughtUp(member));
}

/**
 * Whether the spare has been responsive for the larger of `afterMs × STEADY_SHARE` and 2 × `electionMs`. This wait
 * avoids a needless replacement when a network partition heals and the spare is reachable shortly before the voter.
 */
export function isSteady({ afterMs }: Spare, responsiveMs: number, electionMs: number): boolean {
  return responsiveMs >= Math.max(afterMs * STEADY_SHARE, 2 * electionMs);
}

/**
 * Whether to record the unresponsive voters in the log again, because the set of voters has changed or the recording
 * interval has passed. A voter's time is no longer updated once it has reached every spare's `afterMs`.
 */
export function isObservationDue({ spares, silent }: SpareState, counted: readonly SilentVoter[]): boolean {
  const known = new Map(silent.map(({ member, silentMs }) => [member, silentMs]));
  if (known.size !== counted.length) return true;
  const times = spares.map(({ afterMs }) => afterMs);
  const everyMs = Math.min(...times) * OBSERVATION_INTERVAL_SHARE;
  const untilMs = Math.max(...times);
  return counted.some(({ member, silentMs }) => {
    const notedMs = known.get(member);
    return notedMs === undefined || (notedMs < untilMs && silentMs - notedMs >= everyMs);
  });
}

function isVoter({ role }: RaftMemberStatus): boolean {
  return role === 'voter';
}
