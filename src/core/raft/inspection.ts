import type { Index, NodeId, Term } from '../../lib/base/flavor.ts';
import type { Configuration } from './configuration.ts';
import type { Entry, Position } from './entry.ts';
import { holdsLease } from './read-index.ts';
import type { RaftState, RoleCause, Transfer } from './state.ts';

/** Role of a node in the current term. */
export type Role = 'follower' | 'pre-candidate' | 'candidate' | 'leader';

/** Read-only view of a node, for checkers and tests. */
export type RaftInspection = Pick<Inspection, keyof Inspection>;

/** Reads each property from the node's state on access, without copying, since simulations inspect nodes very often. */
export class Inspection {
  readonly #state: RaftState;

  constructor(state: RaftState) {
    this.#state = state;
  }

  get id(): NodeId {
    return this.#state.id;
  }

  get role(): Role {
    return this.#state.role.kind;
  }

  get roleCause(): RoleCause {
    return this.#state.roleCause;
  }

  get term(): Term {
    return this.#state.term;
  }

  get vote(): NodeId | undefined {
    return this.#state.vote;
  }

  get leader(): NodeId | undefined {
    return this.#state.leader;
  }

  get commitIndex(): Index {
    return this.#state.commitIndex;
  }

  /** Index of the highest entry that was returned to the caller as committed. */
  get appliedIndex(): Index {
    return this.#state.appliedIndex;
  }

  /** Whether this node has lost or discarded its state, and is waiting for a snapshot. */
  get isStateLost(): boolean {
    return this.#state.isStateLost;
  }

  /** Index up to which the log is on this node's disk. */
  get stableIndex(): Index {
    return this.#state.writer.stableIndex;
  }

  get base(): Position {
    return this.#state.log.base;
  }

  /** Entries from `base.index + 1` on. To read a single entry, `entryAt` is cheaper. */
  get entries(): readonly Entry[] {
    return this.#state.log.entries;
  }

  get lastIndex(): Index {
    return this.#state.log.lastIndex;
  }

  /** Returns the entry at `index`; undefined if it is compacted, or after the end of the log. */
  entryAt(index: Index): Entry | undefined {
    return this.#state.log.entryAt(index);
  }

  termAt(index: Index): Term | undefined {
    return this.#state.log.termAt(index);
  }

  /** Whether this leader holds a lease, and may serve reads without contacting the followers. */
  get holdsLease(): boolean {
    const { role } = this.#state;
    return role.kind === 'leader' && holdsLease(this.#state, role, this.#state.clock.nowMs);
  }

  /** Whether this leader will still hold its lease at the given time of the node's monotonic clock, if nothing changes. */
  holdsLeaseAt(monotonicMs: number): boolean {
    const { role, clock } = this.#state;
    return role.kind === 'leader' && holdsLease(this.#state, role, clock.at(monotonicMs));
  }

  /**
   * The follower's match index: its log is known to match the leader's up to there. Undefined unless this node is the
   * leader and tracks that follower.
   */
  matchOf(follower: NodeId): Index | undefined {
    const { role } = this.#state;
    return role.kind === 'leader' ? role.followers.get(follower)?.matchIndex : undefined;
  }

  /** Whether this node leads, and has taken office by a transfer. */
  get leadsByTransfer(): boolean {
    const { role } = this.#state;
    return role.kind === 'leader' && role.isByTransfer;
  }

  /** The leadership transfer that this node has begun, if any. */
  get transfer(): Readonly<Transfer> | undefined {
    const { role } = this.#state;
    return role.kind === 'leader' ? role.transfer : undefined;
  }

  /** Configuration in use: the newest in the log. */
  get configuration(): Configuration {
    return this.#state.configuration.configuration;
  }

  /** Log index at which `configuration` is already in effect; 0 if no entry contains it. */
  get configurationIndex(): Index {
    return this.#state.configuration.index;
  }
}
