import type { Term } from '../../lib/base/flavor.ts';
import type {
  AppendRejected,
  AppendRequest,
  HeartbeatRequest,
  HeartbeatResponse,
  Message,
  SnapshotRequest,
} from './message.ts';
import type { RaftState } from './state.ts';

/**
 * Maximum amount by which a message's term may exceed this node's term. Prevents a single message from raising the
 * term to the end of the safe integer range.
 */
export const TERM_JUMP_MAX: number = 2 ** 32;

/** Reason why a message contradicts what this node knows. */
export interface Contradiction {
  readonly what: string;
  /** True if the cause may be that this node lost acknowledged entries unnoticed. False if only the sender can be wrong. */
  readonly isOwnLoss: boolean;
}

/**
 * Validates a message against this node's state. Returns why the message cannot be valid, or undefined if it may be.
 *
 * For speed, nodes trust each other, so a node that sends wrong but plausible messages can do harm unnoticed. But a message
 * that contradicts what this node knows for certain is ignored. Its sender has a bug, corrupted memory or malicious intent,
 * so the connection to the sender is closed. This node keeps running, because its own state is still valid.
 */
export function contradictionOf(state: RaftState, message: Message): Contradiction | undefined {
  const senderError = senderErrorOf(state, message);
  if (senderError !== undefined) return { what: senderError, isOwnLoss: false };
  const loss = message.kind === 'heartbeat-request' ? checkCommitIndex(state, message) : undefined;
  return loss === undefined ? undefined : { what: loss, isOwnLoss: true };
}

function senderErrorOf(state: RaftState, message: Message): string | undefined {
  const { term } = message;
  if (term - state.term > TERM_JUMP_MAX) return `term ${term} is too far ahead of term ${state.term}`;
  if (term < state.term) return undefined;
  switch (message.kind) {
    case 'pre-vote-request':
    case 'vote-request':
      if (message.last.term < term) return undefined;
      return `it asks to lead term ${term}, and holds an entry of term ${message.last.term} already`;
    case 'append-request':
      return checkSingleLeader(state, message) ?? checkCommittedEntries(state, message);
    case 'heartbeat-request':
      return checkSingleLeader(state, message);
    case 'snapshot-request':
      return checkSingleLeader(state, message) ?? checkEntryTerm(message.snapshot.term, term);
    default:
      return state.role.kind === 'leader' && term === state.term
        ? checkFollowerResponse(state, message)
        : undefined;
  }
}

type LeaderMessage = AppendRequest | HeartbeatRequest | SnapshotRequest;

/** Checks that a term has only one leader (election safety; Raft paper, figure 3). */
function checkSingleLeader(state: RaftState, { from, term }: LeaderMessage): string | undefined {
  if (term > state.term || state.leader === undefined || state.leader === from) return undefined;
  return `node ${state.leader} leads term ${term}`;
}

/** Checks that the leader holds the same committed entries as this node (leader completeness). */
function checkCommittedEntries({ log, commitIndex }: RaftState, request: AppendRequest): string | undefined {
  const positions = [request.previous, ...request.entries];
  for (const { index, term } of positions) {
    if (index > commitIndex) break;
    if (index < log.base.index || log.termAt(index) === term) continue;
    return `entry ${index} is committed, and of term ${log.termAt(index)}, not ${term}`;
  }
  return checkEntryTerm(positions.at(-1)?.term ?? 0, request.term);
}

/**
 * Checks that this node's log reaches the heartbeat's `commitIndex`. It must, because a leader never sends a commit
 * index above the last entry that the follower has acknowledged.
 */
function checkCommitIndex(state: RaftState, { term, commitIndex }: HeartbeatRequest): string | undefined {
  const { log, repair } = state;
  if (term < state.term || commitIndex <= log.lastIndex || repair !== undefined) return undefined;
  return `this log was never acknowledged up to ${commitIndex}: it ends at ${log.lastIndex}`;
}

function checkEntryTerm(entryTerm: Term, term: Term): string | undefined {
  return entryTerm > term ? `an entry of term ${entryTerm} in a message of term ${term}` : undefined;
}

/** Checks a response from a follower to the leader of its term. */
function checkFollowerResponse(state: RaftState, message: Message): string | undefined {
  switch (message.kind) {
    case 'append-accepted':
      return checkAcknowledgedIndex(state, message.matchIndex);
    case 'append-rejected':
      return checkSnapshotRequest(state, message);
    case 'heartbeat-response':
      return checkHeartbeatResponse(state, message);
    default:
      return undefined;
  }
}

function checkAcknowledgedIndex({ log }: RaftState, index: number): string | undefined {
  return index <= log.lastIndex
    ? undefined
    : `it acknowledges entry ${index}; the log ends at ${log.lastIndex}`;
}

/**
 * Checks that a follower's snapshot request does not refer to an index beyond the leader's log. That index is
 * committed, and the leader has all committed entries.
 */
function checkSnapshotRequest(state: RaftState, { needsSnapshot, hint }: AppendRejected): string | undefined {
  return needsSnapshot ? checkAcknowledgedIndex(state, hint.index) : undefined;
}

function checkHeartbeatResponse(
  { role, clock }: RaftState,
  { readRound, sentMs }: HeartbeatResponse,
): string | undefined {
  if (role.kind !== 'leader') return undefined;
  if (readRound > role.reads.newest)
    return `it confirms round ${readRound} of reads, which was not asked for`;
  return sentMs > clock.nowMs ? 'it answers a heartbeat that was not sent yet' : undefined;
}
