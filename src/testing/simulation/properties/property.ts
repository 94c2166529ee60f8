import type { Configuration } from '../../../core/raft/configuration.ts';
import type { Entry, HardState, Position } from '../../../core/raft/entry.ts';
import type { RaftInspection } from '../../../core/raft/inspection.ts';
import type { Input } from '../../../core/replica/shared/input.ts';
import type { Output } from '../../../core/replica/shared/output.ts';
import type { Index, NodeId, Term } from '../../../lib/base/flavor.ts';
import { sameBytes } from '../deep-equal.ts';
import { claim } from '../violation.ts';

/** The part of a node's log that is guaranteed to survive a power failure at this point. */
export interface DurableLog {
  readonly hardState: HardState;
  readonly base: Position;
  readonly lastIndex: Index;
  /** Returns the term of an entry. Undefined outside `base.index` to `lastIndex`. */
  termAt(index: Index): Term | undefined;
  /** Whether the log has this entry, or is known to have lost it to corruption. A node votes as if it had not lost it. */
  knows(entry: Position): boolean;
  /** The durable state reflects the log at least up to this index. */
  readonly stateIndex: Index;
}

/** Exclusive upper bound on node ids. */
const NODES_MAX = 1024;

export interface Committed {
  readonly entry: Entry;
  /** Term of the leader that first committed the entry. It can be higher than the entry's term. */
  readonly inTerm: Term;
}

/** Combines a node and a term into one number, as a key for maps. */
export function keyInTerm(id: NodeId, term: Term): number {
  return term * NODES_MAX + id;
}

/** Combines a leader, a term and a follower into one number, as a key for maps. */
export function linkInTerm(leader: NodeId, term: Term, follower: NodeId): number {
  return keyInTerm(leader, term) * NODES_MAX + follower;
}

export interface ClusterView {
  /** All nodes that ever existed, whether they are members or not. */
  readonly members: readonly NodeId[];
  durable(id: NodeId): DurableLog;
  /** Returns a view of the node's Raft. Undefined while the node is down. */
  raft(id: NodeId): RaftInspection | undefined;
  /** Whether the node would serve lease reads now. */
  holdsLease(id: NodeId): boolean;
  /** Monotonic clock of the node, whether it is up or down. */
  nowMs(id: NodeId): number;
}

/** One turn (a call of `Replica.turn`) of one node, after the call has returned and before its output is processed. */
export interface TurnView {
  readonly id: NodeId;
  readonly raft: RaftInspection;
  /** The last entry in the node's state, if it has one. `raft.appliedIndex` also counts entries that it may still give back. */
  readonly stateIndex?: Index | undefined;
  readonly inputs: readonly Input[];
  readonly output: Output;
  readonly cluster: ClusterView;
}

/**
 * An invariant that must hold after every turn (call of `Replica.turn`) of every node. Each invariant has its own
 * file. To stay cheap, an invariant checks only the node that ran the turn, and only what changed.
 */
export interface Property {
  readonly name: string;
  /** Whether `afterTurn` is also called when a node changed nothing and only sent heartbeat requests or responses. */
  readonly hearsHeartbeats?: true;
  /** @throws Violation */
  afterTurn(turn: TurnView): void;
  /** Called when a node has restarted from its disk. */
  restarted?(id: NodeId, raft: RaftInspection): void;
}

/** Whether the nodes are a majority of the voters and, under joint consensus, also of the outgoing voters. */
export function isQuorum({ voters, outgoing }: Configuration, ids: readonly NodeId[]): boolean {
  return isMajorityOf(voters, ids) && isMajorityOf(outgoing, ids);
}

function isMajorityOf(side: readonly NodeId[], ids: readonly NodeId[]): boolean {
  let among = 0;
  for (const id of side) if (ids.includes(id)) among++;
  return side.length === 0 || 2 * among > side.length;
}

/** All entries that the cluster has committed, in order. They never change, and every node must have the same entries. */
export class Ledger {
  readonly #committed: Committed[] = [];

  get lastIndex(): Index {
    return this.#committed.length;
  }

  at(index: Index): Committed | undefined {
    return this.#committed[index - 1];
  }

  append(entry: Entry, inTerm: Term): void {
    claim(
      entry.index === this.lastIndex + 1,
      'ledger',
      () => `entry ${entry.index} does not follow ${this.lastIndex}`,
    );
    this.#committed.push({ entry, inTerm });
  }
}

/** Whether both entries have the same index, term, kind and data. */
export function sameEntry(a: Entry, b: Entry): boolean {
  if (a === b) return true;
  return a.index === b.index && a.term === b.term && a.kind === b.kind && sameBytes(a.data, b.data);
}
