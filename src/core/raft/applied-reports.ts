import type { Index, NodeId, Term } from '../../lib/base/flavor.ts';
import type { AppliedReport, AppliedRequest } from './message.ts';
import type { RaftConfig } from './raft-config.ts';

/** What the reports need of `RaftState`. */
interface Reporter {
  readonly config: RaftConfig;
  readonly term: Term;
  readonly outbox: { send(report: AppliedReport): void };
}

/** A follower that has not caught up for this many election timeouts is far behind. */
const FAR_BEHIND_TIMEOUTS = 2;

/**
 * Reports to the leader how far this node's state machines have applied the log: with each heartbeat, and as soon as they
 * reach an index that the leader has requested. See catch-up.ts for what the leader concludes.
 */
export class AppliedReports {
  readonly #state: Reporter;
  #index: Index;
  /** The latest request that is not fulfilled yet. */
  #requested: AppliedRequest | undefined;
  #ticksBehind = 0;
  /** The index that was reported since the last tick, if any. Reads cause many heartbeats, which need no repetition. */
  #reported: Index | undefined;

  constructor(state: Reporter, index: Index) {
    this.#state = state;
    this.#index = index;
  }

  /** The last entry that is applied. `RaftState.appliedIndex` is ahead while the caller has not applied what it has taken. */
  get index(): Index {
    return this.#index;
  }

  /** Whether the leader waits for this node to apply entries. */
  get isRequested(): boolean {
    return this.#requested?.term === this.#state.term;
  }

  /** Whether the leader has found this node not caught up, without interruption, for `FAR_BEHIND_TIMEOUTS`. */
  get isFarBehind(): boolean {
    return this.isRequested && this.#ticksBehind >= FAR_BEHIND_TIMEOUTS * this.#state.config.electionTicksMin;
  }

  tick(): void {
    this.#reported = undefined;
    this.#ticksBehind = this.isRequested ? this.#ticksBehind + 1 : 0;
  }

  heartbeatReceived(leader: NodeId): void {
    if (this.#reported !== this.#index) this.#report(leader);
  }

  requested(request: AppliedRequest): void {
    this.#requested = request;
    this.applied(this.#index);
  }

  applied(index: Index): void {
    this.#index = index;
    if (this.#requested === undefined || index < this.#requested.index) return;
    if (this.isRequested) this.#report(this.#requested.from);
    this.#requested = undefined;
    this.#ticksBehind = 0;
  }

  #report(to: NodeId): void {
    const { config, term, outbox } = this.#state;
    this.#reported = this.#index;
    outbox.send({ kind: 'applied-report', from: config.id, to, term, index: this.#index });
  }
}
