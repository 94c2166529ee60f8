import type { RaftInspection } from '../../../core/raft/inspection.ts';
import type { Message } from '../../../core/raft/message.ts';
import type { Index, NodeId } from '../../../lib/base/flavor.ts';
import { claim } from '../violation.ts';
import type { ClusterView, Property, TurnView } from './property.ts';

type ObservedState = Pick<RaftInspection, 'term' | 'vote' | 'commitIndex' | 'appliedIndex'>;

/**
 * Kinds of messages that a node must not send for an outdated term. Heartbeat responses are exempt, because they only
 * report the current state.
 */
const BINDING_KINDS: ReadonlySet<Message['kind']> = new Set(['append-accepted', 'vote-response']);

/**
 * The term, commit index and applied index of a running node never decrease. Its vote does not change within a term.
 * The term and vote on its disk also survive a restart.
 *
 * A node sends no vote or acknowledgement for a term earlier than its own. Even after a restart, it serves no read
 * from an earlier state than it had applied from its log, or had shown to a client.
 */
export class NeverBackwards implements Property {
  readonly name = 'never backwards';
  readonly #seen = new Map<NodeId, ObservedState>();
  readonly #durable = new Map<NodeId, Pick<RaftInspection, 'term' | 'vote'>>();
  /** For each restarted node, the highest index that it had applied before. */
  readonly #appliedBefore = new Map<NodeId, Index>();
  /** For each node, the highest index as of which it has responded to a client. */
  readonly #served = new Map<NodeId, Index>();

  afterTurn({ id, raft, stateIndex, inputs, output, cluster }: TurnView): void {
    const applied = this.#appliedBefore.get(id) ?? 0;
    for (const reply of output.replies) {
      if (reply.kind !== 'result') continue;
      if (reply.index > (this.#served.get(id) ?? 0)) this.#served.set(id, reply.index);
      if (reply.index >= applied) continue;
      // The retry of a command gets the index of its first attempt.
      if (!inputs.some((input) => input.kind === 'query' && input.caller === reply.caller)) continue;
      const { index } = reply;
      claim(
        false,
        this.name,
        () => `node ${id} had applied entry ${applied}, and now responds as of ${index}`,
      );
    }
    this.#checkBindingMessages(id, output.send);
    this.#compare(id, raft, stateIndex);
    this.#compareDurable(id, cluster);
  }

  /** Checks that a restarted node still has the term and the vote that were on its disk. */
  restarted(id: NodeId, raft: RaftInspection): void {
    const before = this.#durable.get(id);
    const hasSameOrLaterTerm = before === undefined || raft.term >= before.term;
    claim(
      hasSameOrLaterTerm,
      this.name,
      () => `node ${id} came back with term ${raft.term} after ${before?.term}`,
    );
    const sameVote = before?.vote === undefined || raft.term > before.term || raft.vote === before.vote;
    claim(sameVote, this.name, () => `node ${id} came back without its vote for ${before?.vote}`);
    // A crash can lose a received snapshot that is not stored yet, but then no client may have seen it.
    const applied = Math.min(this.#seen.get(id)?.appliedIndex ?? 0, raft.lastIndex);
    this.#appliedBefore.set(
      id,
      Math.max(applied, this.#served.get(id) ?? 0, this.#appliedBefore.get(id) ?? 0),
    );
    this.#seen.delete(id);
    this.#compare(id, raft);
  }

  #compare(id: NodeId, raft: RaftInspection, appliedIndex: Index = raft.appliedIndex): void {
    const before = this.#seen.get(id);
    const { term, vote, commitIndex } = raft;
    this.#seen.set(id, { term, vote, commitIndex, appliedIndex });
    if (before === undefined) return;
    const went = (what: string, from: number, to: number) => (): string =>
      `${what} of node ${id}: ${from}, then ${to}`;
    claim(term >= before.term, this.name, went('the term', before.term, term));
    claim(
      commitIndex >= before.commitIndex,
      this.name,
      went('the commit index', before.commitIndex, commitIndex),
    );
    claim(
      appliedIndex >= before.appliedIndex,
      this.name,
      went('the applied index', before.appliedIndex, appliedIndex),
    );
    const sameVote = term > before.term || before.vote === undefined || vote === before.vote;
    claim(
      sameVote,
      this.name,
      () => `node ${id} changed its vote in term ${term} from ${before.vote} to ${vote}`,
    );
  }

  /**
   * Checks that no vote or acknowledgement is for an outdated term. Compares with the term before this `Replica.turn`,
   * because a node may create a message and learn of a later term within the same call.
   */
  #checkBindingMessages(id: NodeId, sent: readonly Message[]): void {
    const before = this.#seen.get(id)?.term ?? 0;
    for (const { kind, term } of sent) {
      claim(
        !BINDING_KINDS.has(kind) || term >= before,
        this.name,
        () => `node ${id}, in term ${before} since an earlier turn, sends ${kind} of term ${term}`,
      );
    }
  }

  #compareDurable(id: NodeId, cluster: ClusterView): void {
    const { term, vote } = cluster.durable(id).hardState;
    const before = this.#durable.get(id);
    if (before?.term === term && before.vote === vote) return;
    this.#durable.set(id, { term, vote });
    if (before === undefined) return;
    claim(
      term >= before.term,
      this.name,
      () => `the disk of node ${id} went from term ${before.term} to ${term}`,
    );
    const sameVote = term > before.term || before.vote === undefined || vote === before.vote;
    claim(sameVote, this.name, () => `the disk of node ${id} changed its vote in term ${term}`);
  }
}
