import type { Position } from '../../../core/raft/entry.ts';
import type { RaftInspection } from '../../../core/raft/inspection.ts';
import type { PreVoteRequest, PreVoteResponse } from '../../../core/raft/message.ts';
import type { Input } from '../../../core/replica/shared/input.ts';
import type { NodeId, Term } from '../../../lib/base/flavor.ts';
import { claim } from '../violation.ts';
import { keyInTerm, type Property, type TurnView } from './property.ts';

interface CastVote {
  readonly term: Term;
  readonly vote: NodeId | undefined;
  /** End of the voter's log when it voted. Undefined if a leader of this term may have changed the log in the meantime. */
  readonly last: Position | undefined;
}

/** A vote or pre-vote to check: the voter, the end of its log, and a description for the violation message. */
interface VoteToCheck {
  readonly id: NodeId;
  readonly voterLast: Position;
  readonly does: string;
}

type Turn = Pick<TurnView, 'id' | 'raft' | 'output' | 'cluster'>;

/**
 * A node votes only for a candidate whose log is at least as up to date as its own (Raft paper, section 5.4.1).
 * The same applies to pre-votes (Raft thesis, section 9.6). Candidates report the end of their log truthfully.
 *
 * A node that lost entries to corruption votes as if it still had them, and does not stand for election.
 *
 * The check runs when a request or vote is sent, so it detects a violation before a wrong leader can lose data.
 */
export class ElectionRestriction implements Property {
  readonly name = 'election restriction';
  /** End of the candidate's log as reported in its vote request, by candidate and term. */
  readonly #voteRequests = new Map<number, Position>();
  /** The most up-to-date log end that the candidate reported in its pre-vote requests, by candidate and term. */
  readonly #preVoteRequests = new Map<number, Position>();
  readonly #cast = new Map<NodeId, CastVote>();
  /** End of each node's log before the current call of `Replica.turn`. */
  readonly #ends = new Map<NodeId, Position>();
  readonly #lost = new LostEntries();

  afterTurn(turn: TurnView): void {
    const { id, raft, inputs, output } = turn;
    this.#lost.afterTurn(turn);
    this.#noteVote(raft, inputs);
    for (const message of output.send) {
      if (message.kind === 'pre-vote-request') this.#notePreVote(message);
      if (message.kind === 'vote-request') {
        this.#voteRequests.set(keyInTerm(id, message.term), message.last);
        if (raft.role === 'candidate' && raft.term === message.term) this.#checkClaim(raft, message.last);
      }
      if (message.kind === 'vote-response' && message.granted) this.#checkVote(id, message.to, message.term);
      if (message.kind === 'pre-vote-response' && message.granted) this.#checkPreVote(id, inputs, message);
    }
    this.#ends.set(id, lastOf(raft));
  }

  restarted(id: NodeId, raft: RaftInspection): void {
    this.#cast.delete(id);
    this.#ends.set(id, lastOf(raft));
    this.#lost.restarted({ id, raft });
  }

  #noteVote(raft: RaftInspection, inputs: readonly Input[]): void {
    const { id, term, vote } = raft;
    const before = this.#cast.get(id);
    if (before?.term === term && before.vote === vote) return;
    const isPure = vote !== undefined && raft.leader === undefined && !isLed(inputs, term);
    this.#cast.set(id, { term, vote, last: isPure ? (this.#lost.endOf(id) ?? lastOf(raft)) : undefined });
  }

  #notePreVote({ from, term, last }: PreVoteRequest): void {
    const key = keyInTerm(from, term);
    const before = this.#preVoteRequests.get(key);
    if (before === undefined || isNoOlder(last, before)) this.#preVoteRequests.set(key, last);
  }

  #checkClaim(raft: RaftInspection, claimed: Position): void {
    const last = this.#lost.endOf(raft.id) ?? lastOf(raft);
    claim(
      claimed.index === last.index && claimed.term === last.term,
      this.name,
      () =>
        `node ${raft.id} asks for votes with a log up to ${describePosition(claimed)}, in term ${raft.term}; it ends at ${describePosition(last)}`,
    );
  }

  #checkVote(id: NodeId, candidate: NodeId, term: Term): void {
    const cast = this.#cast.get(id);
    const last = this.#voteRequests.get(keyInTerm(candidate, term));
    if (cast?.term !== term || cast.vote !== candidate || cast.last === undefined || last === undefined)
      return;
    this.#checkUpToDate(last, {
      id,
      voterLast: cast.last,
      does: `votes in term ${term} for node ${candidate}`,
    });
  }

  /**
   * Checks a granted pre-vote. The request may have arrived earlier, since a node delays its response while it has
   * promised not to vote. The check uses the end of the log before this `Replica.turn`, because a node that is elected
   * during that call appends an entry.
   */
  #checkPreVote(id: NodeId, inputs: readonly Input[], { to, term }: PreVoteResponse): void {
    const last = this.#preVoteRequests.get(keyInTerm(to, term));
    const voterLast = this.#lost.endOf(id) ?? this.#ends.get(id);
    // Skips the check if a leader's message arrived in the same batch, since that message may have changed the log.
    if (last === undefined || voterLast === undefined || inputs.some(isFromLeader)) return;
    this.#checkUpToDate(last, { id, voterLast, does: `would vote in term ${term} for node ${to}` });
  }

  #checkUpToDate(last: Position, { id, voterLast, does }: VoteToCheck): void {
    claim(
      isNoOlder(last, voterLast),
      this.name,
      () =>
        `node ${id}, whose log ends at ${describePosition(voterLast)}, ${does}, whose log ends at ${describePosition(last)}`,
    );
  }
}

function isNoOlder(a: Position, b: Position): boolean {
  return a.term > b.term || (a.term === b.term && a.index >= b.index);
}

/** Whether the inputs contain a request from the leader of this term that may change the log. */
function isLed(inputs: readonly Input[], term: Term): boolean {
  return inputs.some(
    (input) => isFromLeader(input) && input.kind === 'message' && input.message.term === term,
  );
}

/** Whether the input may change a follower's log. */
function isFromLeader(input: Input): boolean {
  if (input.kind !== 'message') return false;
  return input.message.kind === 'append-request' || input.message.kind === 'snapshot-request';
}

function lastOf(raft: RaftInspection): Position {
  const index = raft.lastIndex;
  return { index, term: raft.termAt(index) ?? 0 };
}

function describePosition({ index, term }: Position): string {
  return `entry ${index} of term ${term}`;
}

/**
 * Tracks entries that a node had on disk but found corrupted after a restart. The node's earlier acknowledgements of
 * these entries remain binding until it has recovered the entries, or a leader has replaced them ("Protocol-Aware
 * Recovery", FAST '18).
 */
class LostEntries {
  /** End of the log on each node's disk before any corruption. */
  readonly #durableEnds = new Map<NodeId, Position>();
  readonly #lost = new Map<NodeId, Position>();

  afterTurn({ id, raft, output, cluster }: Turn): void {
    const stable = { index: raft.stableIndex, term: raft.termAt(raft.stableIndex) ?? 0 };
    const lost = this.#lost.get(id);
    const isReplaced = output.replaceState !== undefined || output.write?.truncateFrom !== undefined;
    const isFinished =
      lost === undefined || stable.index >= lost.index || stable.term > lost.term || isReplaced;
    if (!isFinished) return;
    this.#lost.delete(id);
    // Confirms the position on the disk, because Raft counts a snapshot's position as stable before the disk has it.
    if (cluster.durable(id).termAt(stable.index) === stable.term) this.#durableEnds.set(id, stable);
  }

  restarted({ id, raft }: Pick<Turn, 'id' | 'raft'>): void {
    const held = this.#durableEnds.get(id);
    if (held !== undefined && raft.lastIndex < held.index) this.#lost.set(id, held);
    else this.#lost.delete(id);
  }

  /** Returns the end of the node's log before the corruption. Undefined if no entries are missing. */
  endOf(id: NodeId): Position | undefined {
    return this.#lost.get(id);
  }
}
