import type { Index, NodeId } from '../../lib/base/flavor.ts';

/** A local read, or a read that another node has forwarded to this leader. */
export interface WaitingRead {
  readonly id: number;
  /** Node that forwarded the read; undefined for a local read. */
  readonly asker: NodeId | undefined;
}

/** A confirmed read. It may be served once the log is applied up to `index`. */
export interface ConfirmedRead extends WaitingRead {
  readonly index: Index;
}

/** A local read that may be served once the log is applied up to `index` (thesis, section 6.4). */
export interface ReadyRead {
  readonly id: number;
  readonly index: Index;
}

interface Round {
  readonly round: number;
  readonly index: Index;
  readonly reads: readonly WaitingRead[];
}

/**
 * ReadIndex: linearizable reads without a log entry (thesis, section 6.4).
 *
 * A leader may have been deposed without knowing it. So a read records the commit index, and then waits until a
 * majority has responded to a heartbeat that was sent later (a "round"). A voter that responds in this term had not
 * yet joined a newer term, so no newer leader had committed anything when the read began.
 *
 * All reads that are waiting when `Raft.ready` is called share one round. A response to a round also confirms all
 * earlier rounds.
 *
 * Until a leader has committed an entry of its own term, its commit index may be below what its predecessor
 * acknowledged. Reads wait for that entry first (thesis, section 6.4, step 1).
 */
export class ReadRounds {
  #waiting: WaitingRead[] = [];
  readonly #rounds: Round[] = [];
  #newest = 0;
  #count = 0;

  /** Number of waiting reads, whether or not their round has begun. */
  get count(): number {
    return this.#count;
  }

  /** Whether some read waits for a round to begin. */
  get isRoundDue(): boolean {
    return this.#waiting.length > 0;
  }

  /** Number of the newest round. A response to it confirms all earlier rounds. */
  get newest(): number {
    return this.#newest;
  }

  /** Round for which heartbeats request confirmation; 0 if no read is waiting. */
  get requestedRound(): number {
    return this.#rounds.length > 0 ? this.#newest : 0;
  }

  add(id: number, requester?: NodeId): void {
    this.#waiting.push({ id, asker: requester });
    this.#count += 1;
  }

  /** Starts a round for all waiting reads. `commitIndex` must cover every write acknowledged before those reads arrived. */
  open(commitIndex: Index): void {
    this.#newest += 1;
    this.#rounds.push({ round: this.#newest, index: commitIndex, reads: this.#waiting });
    this.#waiting = [];
  }

  /** Records that a majority has confirmed the rounds up to `upTo`. Removes and returns their reads. */
  confirm(upTo: number): readonly ConfirmedRead[] {
    const ready: ConfirmedRead[] = [];
    let confirmed = 0;
    for (const { round, index, reads } of this.#rounds) {
      if (round > upTo) break;
      for (const { id, asker: requester } of reads) ready.push({ id, asker: requester, index });
      confirmed += 1;
    }
    this.#rounds.splice(0, confirmed);
    this.#count -= ready.length;
    return ready;
  }

  /**
   * Returns the waiting local reads in arrival order, to be aborted because leadership was lost. Forwarded reads are
   * left out, since their nodes retry them automatically.
   */
  abort(): readonly number[] {
    const reads = [...this.#rounds.flatMap((round) => round.reads), ...this.#waiting];
    return reads.filter(({ asker: requester }) => requester === undefined).map(({ id }) => id);
  }
}
