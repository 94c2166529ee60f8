import type { Index } from '../../lib/base/flavor.ts';
import type { Entry, EntryKind } from './entry.ts';
import { bytesOf } from './log.ts';
import type { Progress } from './progress.ts';
import type { LeaderState, RaftState } from './state.ts';

/**
 * Appends entries to the leader's log, and returns the index of the first. The next `Raft.ready` sends them in one
 * batch to all followers, except those that `applyThriftyReplication` skips.
 */
export function appendAsLeader(
  state: RaftState,
  leaderState: LeaderState,
  kind: EntryKind,
  payloads: readonly Uint8Array[],
): Index {
  const firstIndex = state.log.lastIndex + 1;
  const { term } = state;
  const entries = payloads.map((data, n): Entry => ({ index: firstIndex + n, term, kind, data }));
  state.append(entries);
  leaderState.uncommittedBytes += bytesOf(entries);
  applyThriftyReplication(state, leaderState, entries);
  return firstIndex;
}

/**
 * Whether an entry of the current term is committed. Until then, a new leader does not know which entries of earlier
 * terms are committed.
 */
export function hasCommittedInCurrentTerm(state: RaftState): boolean {
  return state.log.termAt(state.commitIndex) === state.term;
}

/**
 * Thrifty replication (as in Paxos): decides which followers get newly appended entries immediately. All followers do,
 * unless the only new entry is a small command and all earlier entries are committed.
 *
 * A client is waiting for such an entry, and there is nothing to batch it with, so most of its cost is sending it and
 * receiving the responses. The leader therefore first sends it only to as many followers as a majority needs, choosing
 * those that recently responded fastest.
 *
 * The other followers get the entry later, together with newer entries: when entries are next sent to every follower,
 * by the next tick, or after `Raft.sendCommitNotice`. So if a chosen follower is slow, the commit is delayed only
 * briefly. The majority needed to commit stays the same.
 *
 * In a joint phase, one follower more than necessary may be chosen.
 */
function applyThriftyReplication(
  state: RaftState,
  leaderState: LeaderState,
  entries: readonly Entry[],
): void {
  if (!isLone(state, entries)) return;
  const { lastIndex } = state.log;
  for (const progress of leaderState.followers.values()) progress.skippedTo = lastIndex;
  do {
    const chosen = quickest(state, leaderState);
    if (chosen === undefined) {
      for (const progress of leaderState.followers.values()) progress.skippedTo = 0;
      return;
    }
    chosen.skippedTo = 0;
  } while (
    !state.membership.isMajority((id) => id === state.id || leaderState.followers.get(id)?.skippedTo === 0)
  );
}

function isLone({ config, log, commitIndex }: RaftState, entries: readonly Entry[]): boolean {
  const [entry] = entries;
  if (config.loneBytesMax === 0 || entry?.kind !== 'command') return false;
  return commitIndex === log.lastIndex - 1 && entry.data.length <= config.loneBytesMax;
}

/** Returns the fastest voter that is not chosen yet and lacks only the last entry. */
function quickest({ log, membership }: RaftState, { followers }: LeaderState): Progress | undefined {
  let best: Progress | undefined;
  for (const [id, progress] of followers) {
    if (progress.skippedTo === 0 || progress.nextIndex !== log.lastIndex) continue;
    if (progress.kind !== 'replicate' || progress.isPaused || !membership.isVoter(id)) continue;
    if (best === undefined || isQuicker(progress, best)) best = progress;
  }
  return best;
}

function isQuicker(one: Progress, other: Progress): boolean {
  if (one.matchIndex !== other.matchIndex) return one.matchIndex > other.matchIndex;
  return one.lastAckOrder < other.lastAckOrder;
}
