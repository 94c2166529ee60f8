import { unreachable } from '../../lib/base/assert.ts';
import { onPreVoteResponse, onTimeoutNow, onVoteResponse } from './candidate.ts';
import { onAppliedReport } from './catch-up.ts';
import {
  isLeaderAlive,
  onAppendRequest,
  onHeartbeatRequest,
  onPreVoteRequest,
  onSnapshotRequest,
  onVoteRequest,
} from './follower.ts';
import type {
  AppendAccepted,
  AppendRejected,
  AppliedReport,
  HeartbeatResponse,
  Message,
  PreVoteResponse,
  RepairRequest,
  RepairResponse,
  SnapshotResponse,
  MaintenanceMessage,
  OverrunMessage,
  VoteResponse,
} from './message.ts';
import { isMaintenanceMessage } from './message.ts';
import { onReadIndexRequest, onReadIndexResponse } from './read-index.ts';
import { onRepairRequest, onRepairResponse } from './repair.ts';
import { onAppendAccepted, onAppendRejected, onHeartbeatResponse } from './replication.ts';
import type { RaftState } from './state.ts';
import type { AnyVoteRequest } from './vote-lock.ts';

/**
 * Handles a message, starting with its term (Raft paper, section 5.1).
 *
 * The node enters a later term immediately, which ends its role in the old term. It rejects a request of an earlier
 * term with a response that carries the current term. So all other rules see only messages of the current term, and
 * pre-votes for a later term.
 *
 * The sender need not be a known member: a node may not know yet that it, or the sender, has joined (thesis, section
 * 4.2.2). `Membership` counts only voters. Removed nodes cannot disrupt the cluster, since a node that hears from its
 * leader ignores campaigns.
 */
export function step(state: RaftState, message: Message): void {
  if (message.to !== state.id || message.from === state.id) return;
  if (isMaintenanceMessage(message) || message.kind === 'overrun') return;
  // An entry with a given index and term is the same on every node, so repair messages are valid in any term.
  if (message.kind === 'repair-request') return onRepairRequest(state, message);
  if (message.kind === 'repair-response') return onRepairResponse(state, message);
  if (message.term < state.term) {
    respondToOutdated(state, message);
    return;
  }
  if (isDisruptive(message) && mustWait(state, message)) {
    state.voteLock.hold(message);
    return;
  }
  if (message.term > state.term) {
    if (isDisruptive(message) && isLeaderAlive(state)) return;
    if (carriesSenderTerm(message)) {
      state.becomeFollower(undefined, 'higher-term');
      state.enterTerm(message.term, undefined);
    }
  }
  handle(state, message);
}

/**
 * Whether a vote or pre-vote request must wait, because this node has promised not to vote during the leader lease
 * (see `VoteLock`). A request that would be rejected anyway does not wait.
 */
function mustWait(state: RaftState, { term }: AnyVoteRequest): boolean {
  if (!state.voteLock.isHeld(state.clock.nowMs)) return false;
  return state.leader === undefined || (term > state.term && !isLeaderAlive(state));
}

/** Whether the message is a pre-vote or vote request that is not part of a leadership transfer. */
function isDisruptive(message: Message): message is AnyVoteRequest {
  return message.kind === 'pre-vote-request' || (message.kind === 'vote-request' && !message.transfer);
}

/**
 * Whether `message.term` is the sender's current term. False for a pre-vote request and a granted pre-vote, which
 * carry the term that the candidate would enter.
 */
function carriesSenderTerm(message: Message): boolean {
  if (message.kind === 'pre-vote-request') return false;
  return !(message.kind === 'pre-vote-response' && message.granted);
}

/**
 * Responds to a request from an earlier term with the current term. Otherwise the outdated leader or candidate would
 * never step down, because a node that hears from its leader ignores campaigns, and pre-votes change no term. Responses
 * from an earlier term are ignored.
 */
function respondToOutdated(state: RaftState, message: Message): void {
  const envelope = state.envelope(message.from);
  switch (message.kind) {
    case 'pre-vote-request':
      state.outbox.send({ kind: 'pre-vote-response', ...envelope, granted: false });
      return;
    case 'vote-request':
      state.outbox.sendAfterSync({ kind: 'vote-response', ...envelope, granted: false });
      return;
    case 'append-request':
    case 'heartbeat-request':
    case 'snapshot-request':
      state.outbox.send({
        kind: 'heartbeat-response',
        ...envelope,
        readRound: 0,
        sentMs: 0,
        clockMs: 0,
        promiseMs: 0,
      });
      return;
    default:
      return;
  }
}

/** Messages that are valid only in their own term. */
type TermMessage = Exclude<Message, RepairRequest | RepairResponse | MaintenanceMessage | OverrunMessage>;

/** Handles a message of the current term, or a pre-vote for a later term. */
function handle(state: RaftState, message: TermMessage): void {
  switch (message.kind) {
    case 'pre-vote-request':
      onPreVoteRequest(state, message);
      return;
    case 'vote-request':
      onVoteRequest(state, message);
      return;
    case 'append-request':
      onAppendRequest(state, message);
      return;
    case 'heartbeat-request':
      onHeartbeatRequest(state, message);
      return;
    case 'snapshot-request':
      onSnapshotRequest(state, message);
      return;
    case 'read-index-request':
      onReadIndexRequest(state, message);
      return;
    case 'read-index-response':
      onReadIndexResponse(state, message);
      return;
    case 'timeout-now':
      onTimeoutNow(state);
      return;
    case 'applied-request':
      state.applying.requested(message);
      return;
    case 'pre-vote-response':
    case 'vote-response':
      onVote(state, message);
      return;
    default:
      onFollowerResponse(state, message);
  }
}

function onVote(state: RaftState, message: PreVoteResponse | VoteResponse): void {
  const { role } = state;
  if (role.kind !== 'pre-candidate' && role.kind !== 'candidate') return;
  if (message.kind === 'pre-vote-response') onPreVoteResponse(state, role, message);
  else onVoteResponse(state, role, message);
}

type FollowerResponse =
  | AppendAccepted
  | AppendRejected
  | HeartbeatResponse
  | SnapshotResponse
  | AppliedReport;

function onFollowerResponse(state: RaftState, message: FollowerResponse): void {
  const { role } = state;
  if (role.kind !== 'leader') return;
  role.active.add(message.from);
  switch (message.kind) {
    case 'append-accepted':
      onAppendAccepted(state, role, message);
      return;
    case 'append-rejected':
      onAppendRejected(state, role, message);
      return;
    case 'heartbeat-response':
      onHeartbeatResponse(state, role, message);
      return;
    case 'snapshot-response':
      state.snapshotResponses.push(message);
      return;
    case 'applied-report':
      onAppliedReport(state, role, message);
      return;
    default:
      unreachable(message);
  }
}
