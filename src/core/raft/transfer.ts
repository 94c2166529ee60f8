import { assert, present } from '../../lib/base/assert.ts';
import type { NodeId } from '../../lib/base/flavor.ts';
import type { Leading, RaftState } from './state.ts';

/**
 * Leadership transfer (thesis, section 3.10). The leader stops accepting proposals, brings one voter (the target) up to
 * date, and sends it `timeout-now`, so that the target campaigns immediately. No node has a newer log, so the target wins in
 * one round of votes. Its vote requests have the `transfer` flag, so voters accept them even though the leader is alive or
 * holds a lease.
 *
 * If the transfer takes longer than an election timeout, the old leader continues.
 *
 * Users can request a transfer. A leader starts one automatically if it is no longer a voter, or if its disk is stalled.
 */

/** Why a transfer of leadership is refused. */
export type TransferRefusal =
  | 'NOT_LEADER'
  | 'TOO_BUSY'
  | 'MEMBER_UNKNOWN'
  | 'CHANGE_INVALID'
  | 'TRANSFER_FAILED';

/** Result of `Raft.transferLeadership`. */
export type TransferResult =
  | { readonly kind: 'accepted'; readonly to: NodeId }
  | { readonly kind: 'refused'; readonly code: TransferRefusal; readonly message: string };

/** Begins a transfer, to the most up-to-date voter if `named` is undefined. */
export function transferLeadership(state: RaftState, leading: Leading, named?: NodeId): TransferResult {
  const { transfer } = leading;
  if (transfer !== undefined && (named === undefined || named === transfer.to)) {
    return { kind: 'accepted', to: transfer.to };
  }
  if (transfer !== undefined) return refused('TOO_BUSY', `node ${transfer.to} is about to lead`);
  const to = named ?? bestSuccessor(state, leading);
  if (to === undefined) return refused('TRANSFER_FAILED', 'no other voter has responded recently');
  if (!state.membership.has(to)) return refused('MEMBER_UNKNOWN', `node ${to} is no member of the cluster`);
  // A caller whose first response was lost may retry after the transfer to this node has completed.
  if (to === state.id && state.membership.isVoter(to)) return { kind: 'accepted', to };
  if (!isSuccessor(state, to)) return refused('CHANGE_INVALID', `node ${to} has no vote, so it cannot lead`);
  if (!isRecentlyActive(leading, to)) {
    return refused('TRANSFER_FAILED', `node ${to} has not responded recently, so it cannot take over`);
  }
  begin(state, leading, to);
  return { kind: 'accepted', to };
}

/** Whether the node responded within the last one or two election timeouts. */
export function isRecentlyActive({ heard, heardBefore }: Leading, id: NodeId): boolean {
  return heard.has(id) || heardBefore.has(id);
}

/**
 * Whether `timeout-now` can be sent to the transfer's target, which must have the leader's whole log. Unless its disk
 * is stalled, the leader also waits until all its entries are committed and applied, so that all waiting clients
 * get their responses.
 */
export function isTimeoutNowDue(state: RaftState, { transfer, followers }: Leading): boolean {
  if (transfer === undefined || transfer.isTold) return false;
  const { lastIndex } = state.log;
  if (!isSuccessor(state, transfer.to) || followers.get(transfer.to)?.matchIndex !== lastIndex) return false;
  return state.isDiskStalled || (state.commitIndex === lastIndex && state.appliedIndex === lastIndex);
}

/** Sends `timeout-now` to the target, if it is due. */
export function continueTransfer(state: RaftState, leading: Leading): void {
  const { transfer } = leading;
  if (transfer === undefined || !isTimeoutNowDue(state, leading)) return;
  transfer.isTold = true;
  leading.hasHandedOver = true;
  leading.lease.giveUp();
  state.outbox.send({ kind: 'timeout-now', ...state.envelope(transfer.to) });
}

/**
 * On each tick: aborts a failed leadership transfer, or starts one if this leader must step down. If a leader that
 * must step down cannot transfer, it may become a follower here.
 */
export function tickTransfer(state: RaftState, leading: Leading): void {
  const { transfer } = leading;
  if (transfer === undefined) {
    if (mustStepDown(state)) handOver(state, leading);
    return;
  }
  transfer.ticksLeft -= 1;
  if (transfer.ticksLeft > 0 && isSuccessor(state, transfer.to)) return;
  leading.transfer = undefined;
  if (mustStepDown(state)) state.follow(undefined);
}

/** Transfers the leadership to the best successor. Without one, a leader that is no longer a voter steps down anyway. */
export function handOver(state: RaftState, leading: Leading): void {
  if (leading.transfer !== undefined) return;
  const to = bestSuccessor(state, leading);
  if (to !== undefined) begin(state, leading, to);
  else if (!state.membership.isVoter(state.id)) state.follow(undefined);
}

/** Whether this leader must step down: its removal from the voters is committed, or its disk is stalled. */
function mustStepDown(state: RaftState): boolean {
  const isOut = !state.membership.isVoter(state.id) && state.isConfigurationCommitted;
  return isOut || state.isDiskStalled;
}

function begin(state: RaftState, leading: Leading, to: NodeId): void {
  assert(leading.transfer === undefined, 'one transfer at a time');
  leading.transfer = { to, ticksLeft: state.config.electionTicksMin, isTold: false };
  // Stop withholding entries from the target (thrifty replication): it needs the whole log, and during a transfer no
  // new entries are appended that would trigger sending the withheld ones.
  present(leading.followers.get(to), 'a successor is followed').skippedTo = 0;
}

/** Whether the node may take over as leader: it is another voter, and remains a voter after any joint phase. */
function isSuccessor(state: RaftState, id: NodeId): boolean {
  return id !== state.id && state.membership.configuration.voters.includes(id);
}

/** Returns the successor that lacks the fewest entries, among those that responded recently. */
function bestSuccessor(state: RaftState, leading: Leading): NodeId | undefined {
  let best: NodeId | undefined;
  let bestMatch = -1;
  for (const [id, { matchIndex }] of leading.followers) {
    if (!isSuccessor(state, id) || !isRecentlyActive(leading, id) || matchIndex <= bestMatch) continue;
    best = id;
    bestMatch = matchIndex;
  }
  return best;
}

function refused(code: TransferRefusal, message: string): TransferResult {
  return { kind: 'refused', code, message };
}
