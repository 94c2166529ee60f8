import type { Index, NodeId, Revision, Term } from '../../../lib/base/flavor.ts';
import { type Configuration, type ConfigurationChange, isJoint } from '../../raft/configuration.ts';
import type { Entry } from '../../raft/entry.ts';
import type { Raft } from '../../raft/raft.ts';
import type { CallerId, CheckMembersInput, TransferInput } from '../shared/input.ts';
import { errorReply, leadershipLost, notLeader, type ReplicaReply } from '../shared/output.ts';

interface WaitingChange {
  readonly caller: CallerId;
  readonly index: Index;
  readonly term: Term;
  /**
   * Whether the reply waits for the end of the joint phase. False for an `explicit` transition, whose reply is sent
   * when the joint phase begins.
   */
  readonly endsJoint: boolean;
}

interface WaitingTransfer {
  readonly caller: CallerId;
  readonly to: NodeId;
  ticksLeft: number;
}

/** Callers that wait for a membership change or a leadership transfer. */
export class PendingChanges {
  readonly #raft: Raft;
  readonly #transferTicks: number;
  /** Pending changes, in order. A change can start once the previous one is committed, even if not yet applied here. */
  #changes: WaitingChange[] = [];
  #transfers: WaitingTransfer[] = [];
  /** Transfers that have not begun, because their target has not caught up. The leader accepts commands meanwhile. */
  readonly #deferred: { readonly input: TransferInput; readonly ticksLeft: number }[] = [];

  /** @param transferTicks - ticks to wait for the target to catch up, and then for the new leader */
  constructor(raft: Raft, transferTicks: number) {
    this.#raft = raft;
    this.#transferTicks = transferTicks;
  }

  /** Starts the change, or leaves the joint phase if `change` is undefined. Returns a reply only for a rejection. */
  change(caller: CallerId, change: ConfigurationChange | undefined): ReplicaReply | undefined {
    const result = change === undefined ? this.#raft.leaveJoint() : this.#raft.changeMembers(change);
    if (result.kind === 'refused') return this.#refused(caller, result);
    const { index, term } = result;
    this.#changes.push({ caller, index, term, endsJoint: change?.transition !== 'explicit' });
    return undefined;
  }

  /** Replies to the dry run of a change. */
  check(
    { caller, change }: CheckMembersInput,
    { revision, index }: { readonly revision: Revision; readonly index: Index },
  ): ReplicaReply {
    const refusal = this.#raft.checkMembers(change);
    return refusal === undefined
      ? { kind: 'result', caller, result: null, revision, index }
      : this.#refused(caller, refusal);
  }

  transfer(input: TransferInput, ticksLeft: number = this.#transferTicks): ReplicaReply | undefined {
    const { caller, to } = input;
    const result = this.#raft.transferLeadership(to, input);
    if (result.kind === 'accepted')
      this.#transfers.push({ caller, to: result.to, ticksLeft: this.#transferTicks });
    else if (result.isBehind === true && ticksLeft > 0) this.#deferred.push({ input, ticksLeft });
    else return this.#refused(caller, result);
    return undefined;
  }

  /** Counts a tick, and tries the deferred transfers again. Returns the replies to those that are refused. */
  tick(): readonly ReplicaReply[] {
    for (const transfer of this.#transfers) transfer.ticksLeft -= 1;
    return this.#deferred
      .splice(0)
      .flatMap(({ input, ticksLeft }) => this.transfer(input, ticksLeft - 1) ?? []);
  }

  /** Handles a configuration that is committed and applied. Returns the replies to the callers that wait for it. */
  applied(entry: Entry, configuration: Configuration, revision: Revision): readonly ReplicaReply[] {
    const isDone = ({ index, endsJoint }: WaitingChange): boolean =>
      entry.index >= index && !(endsJoint && isJoint(configuration));
    const done = this.#changes.filter(isDone);
    this.#changes = this.#changes.filter((change) => !isDone(change));
    const { voters, outgoing, learners } = configuration;
    const result = { voters: [...voters], outgoing: [...outgoing], learners: [...learners] };
    return done.map(({ caller, index, term }) =>
      entry.index === index && entry.term !== term
        ? leadershipLost(caller, this.#raft.leader)
        : { kind: 'result', caller, result, revision, index: entry.index },
    );
  }

  /** Fails the pending changes because leadership is lost. They are in the log and may still take effect. */
  abort(leader: NodeId | undefined): readonly ReplicaReply[] {
    return this.#changes.splice(0).map(({ caller }) => leadershipLost(caller, leader));
  }

  /** Removes the transfers that have succeeded or failed by now, and returns their replies. */
  takeTransferred(revisionOf: () => Revision, index: Index): readonly ReplicaReply[] {
    if (this.#transfers.length === 0) return [];
    const { role, leader, isTransferring } = this.#raft;
    const revision = revisionOf();
    const replies: ReplicaReply[] = [];
    const waiting = this.#transfers;
    this.#transfers = [];
    for (const transfer of waiting) {
      const { caller, to, ticksLeft } = transfer;
      if (leader !== undefined && (role !== 'leader' || leader === to)) {
        replies.push({ kind: 'result', caller, result: leader, revision, index });
      } else if (role === 'leader' ? isTransferring : ticksLeft > 0) {
        this.#transfers.push(transfer);
      } else {
        const message = 'no other node took over in time';
        replies.push({ kind: 'error', caller, code: 'TRANSFER_FAILED', message, leader });
      }
    }
    return replies;
  }

  #refused(
    caller: CallerId,
    refusal: Extract<ReturnType<Raft['changeMembers'] | Raft['transferLeadership']>, { kind: 'refused' }>,
  ): ReplicaReply {
    const { leader } = this.#raft;
    return refusal.code === 'NOT_LEADER' ? notLeader(caller, leader) : errorReply(caller, refusal, leader);
  }
}
