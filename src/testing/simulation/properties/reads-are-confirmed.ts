import type { Configuration } from '../../../core/raft/configuration.ts';
import type { RaftInspection } from '../../../core/raft/inspection.ts';
import type { Message } from '../../../core/raft/message.ts';
import type { CallerId, Consistency } from '../../../core/replica/shared/input.ts';
import type { Index, NodeId, Term } from '../../../lib/base/flavor.ts';
import { claim } from '../violation.ts';
import { isQuorum, type Ledger, type Property, type TurnView } from './property.ts';

/** The cluster's state when a read arrived. A read is a query at any node, or a ReadIndex request at the leader. */
interface ArrivedRead {
  readonly consistency: Consistency;
  /** Highest index that any node had committed when the read arrived. */
  readonly committed: Index;
  /** Term of the receiving node when the read arrived. Undefined if that node was not the leader. */
  readonly ledTerm: Term | undefined;
  /** Number of the latest heartbeat round that had started when the read arrived. */
  readonly rounds: number;
}

/** The heartbeat rounds that a leader started in its term, and the responses to them. */
interface LeaderReads {
  readonly term: Term;
  readonly configurations: Configuration[];
  rounds: number;
  /** The latest round that each follower has acknowledged. */
  readonly acknowledged: Map<NodeId, number>;
}

/**
 * ReadIndex: a leader serves a linearizable read only if two conditions hold (Raft thesis, section 6.4):
 * - The leader has committed an entry of its current term.
 * - A majority has acknowledged a heartbeat round that started after the read arrived.
 *
 * The result then reflects everything that any node had committed when the read arrived.
 */
export class ReadsAreConfirmed implements Property {
  readonly name = 'reads are confirmed';
  readonly hearsHeartbeats = true;
  readonly #ledger: Ledger;
  readonly #queries = new Map<CallerId, ArrivedRead>();
  /** ReadIndex requests, by leader, requesting node and request id. */
  readonly #readIndexRequests = new Map<string, ArrivedRead>();
  readonly #leaders = new Map<NodeId, LeaderReads>();

  /**
   * @param ledger the committed log, without the current turn's commits. This property must therefore run before the
   * properties that append to the ledger
   */
  constructor(ledger: Ledger) {
    this.#ledger = ledger;
  }

  afterTurn(turn: TurnView): void {
    const { raft, output } = turn;
    const leaderReads = raft.role === 'leader' ? this.#leaderReadsOf(raft) : undefined;
    this.#recordInputs(turn, leaderReads);
    for (const reply of output.replies) {
      const read = this.#queries.get(reply.caller);
      if (read === undefined) continue;
      this.#queries.delete(reply.caller);
      if (reply.kind !== 'result') continue;
      claim(
        read.consistency !== 'linearizable' || reply.index >= read.committed,
        this.name,
        () =>
          `node ${raft.id} answered a read as of entry ${reply.index}; ${read.committed} was committed before`,
      );
      this.#checkConfirmed(raft, leaderReads, read);
    }
    for (const message of output.send) this.#onSent(raft, leaderReads, message);
  }

  restarted(id: NodeId): void {
    this.#leaders.delete(id);
  }

  #leaderReadsOf({ id, term, configuration }: RaftInspection): LeaderReads {
    let leaderReads = this.#leaders.get(id);
    if (leaderReads?.term !== term) {
      leaderReads = { term, configurations: [], rounds: 0, acknowledged: new Map() };
      this.#leaders.set(id, leaderReads);
    }
    if (leaderReads.configurations.at(-1) !== configuration) leaderReads.configurations.push(configuration);
    return leaderReads;
  }

  #recordInputs({ id, raft, inputs }: TurnView, leaderReads: LeaderReads | undefined): void {
    for (const input of inputs) {
      if (input.kind === 'query' && input.consistency !== 'stale') {
        this.#queries.set(input.caller, this.#arrival(input.consistency, leaderReads));
      }
      if (input.kind !== 'message' || input.message.term !== raft.term || leaderReads === undefined) continue;
      const { message } = input;
      if (message.kind === 'heartbeat-response' && message.readRound > 0) {
        const { acknowledged } = leaderReads;
        acknowledged.set(message.from, Math.max(message.readRound, acknowledged.get(message.from) ?? 0));
      }
      if (message.kind !== 'read-index-request') continue;
      const key = `${id}/${message.from}/${message.id}`;
      // A duplicated request may be served as of its first arrival.
      if (this.#readIndexRequests.get(key)?.ledTerm === leaderReads.term) continue;
      this.#readIndexRequests.set(key, this.#arrival(message.lease ? 'lease' : 'linearizable', leaderReads));
    }
  }

  #arrival(consistency: Consistency, leaderReads: LeaderReads | undefined): ArrivedRead {
    const committed = this.#ledger.lastIndex;
    return { consistency, committed, ledTerm: leaderReads?.term, rounds: leaderReads?.rounds ?? 0 };
  }

  #onSent(raft: RaftInspection, leaderReads: LeaderReads | undefined, message: Message): void {
    if (leaderReads === undefined) return;
    if (message.kind === 'heartbeat-request')
      leaderReads.rounds = Math.max(leaderReads.rounds, message.readRound);
    if (message.kind !== 'read-index-response' || message.index === undefined) return;
    const read = this.#readIndexRequests.get(`${raft.id}/${message.to}/${message.id}`);
    if (read !== undefined) this.#checkConfirmed(raft, leaderReads, read);
  }

  /**
   * Checks that the leader confirmed a read before serving it. Skips the read unless this node has been leader since the
   * read arrived, because another leader may have confirmed it.
   */
  #checkConfirmed(
    raft: RaftInspection,
    leaderReads: LeaderReads | undefined,
    { consistency, ledTerm, rounds }: ArrivedRead,
  ): void {
    if (leaderReads === undefined || ledTerm !== leaderReads.term) return;
    const { id, term, commitIndex } = raft;
    claim(
      raft.termAt(commitIndex) === term,
      this.name,
      () => `node ${id} answered a read in term ${term}, of which it has committed nothing`,
    );
    if (consistency !== 'linearizable') return;
    const { acknowledged, configurations } = leaderReads;
    const holders = [id, ...acknowledged.keys()].filter(
      (each) => each === id || (acknowledged.get(each) ?? 0) > rounds,
    );
    claim(
      configurations.some((each) => isQuorum(each, holders)),
      this.name,
      () => `node ${id} answered a read in term ${term} that only ${holders.join(', ')} confirmed`,
    );
  }
}
