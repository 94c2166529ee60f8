import type { Index, Term } from '../../lib/base/flavor.ts';
import type { ReadyRead } from './read-rounds.ts';

/** How a read gets its index. */
export interface ReadIndexOptions {
  /** Whether a valid leader lease replaces the round of heartbeats. */
  readonly lease: boolean;
  /** Whether the caller can retry at another node. A follower then aborts the read when its election timeout expires. */
  readonly isMovable?: boolean;
}

interface ForwardedBatch {
  readonly id: number;
  readonly lease: boolean;
  reads: readonly number[];
  ticks: number;
  ticksSinceSent: number;
  /** Term in which the request was last sent; undefined if it has not been sent yet. */
  sentIn: Term | undefined;
}

/** ReadIndex request to the leader for a batch of reads. */
export interface ReadIndexBatchRequest {
  readonly id: number;
  readonly lease: boolean;
}

/**
 * ReadIndex reads on a follower or learner. The node requests a read index from the leader. Reads that arrive between
 * two calls of `Raft.ready` are batched: one request for the linearizable reads, and one for the lease reads. The node
 * serves the reads from its own state once it has applied the log up to that index (thesis, section 6.4).
 *
 * Requests and responses may be lost or delayed. The node repeats a request after a timeout, or if the leader changes.
 * The response to any attempt is valid, since the leader produced it after the reads arrived. The first request id is
 * random, so that responses sent to this node before a restart match no request.
 */
export class ForwardedReads {
  readonly #retryTicks: number;
  readonly #ticksMax: number;
  readonly #firstId: () => number;
  /** Id of the next request; undefined before the first. */
  #nextId: number | undefined;
  #count = 0;
  #linearizable: number[] = [];
  #lease: number[] = [];
  #batches: ForwardedBatch[] = [];
  readonly #movable = new Set<number>();

  constructor(limits: {
    readonly retryTicks: number;
    /** Ticks after which a read without a response is aborted. */
    readonly ticksMax: number;
    /** Generates the random id of the first request. Called when that request is created. */
    readonly firstId: () => number;
  }) {
    this.#retryTicks = limits.retryTicks;
    this.#ticksMax = limits.ticksMax;
    this.#firstId = limits.firstId;
  }

  /** Number of reads that wait for the leader's response. */
  get count(): number {
    return this.#count;
  }

  add(read: number, { lease, isMovable = false }: ReadIndexOptions): void {
    if (isMovable) this.#movable.add(read);
    (lease ? this.#lease : this.#linearizable).push(read);
    this.#count += 1;
  }

  /** Counts one tick. Removes and returns the reads that have waited too long. */
  tick(): readonly number[] {
    for (const batch of this.#batches) {
      batch.ticks += 1;
      batch.ticksSinceSent += 1;
    }
    const expired = this.#batches.filter(({ ticks }) => ticks >= this.#ticksMax);
    if (expired.length === 0) return [];
    this.#batches = this.#batches.filter(({ ticks }) => ticks < this.#ticksMax);
    return this.#releaseReads(expired);
  }

  /** Whether a request must be sent to the leader of this term. */
  isDue(term: Term): boolean {
    if (this.#linearizable.length > 0 || this.#lease.length > 0) return true;
    return this.#batches.some((batch) => this.#isDue(batch, term));
  }

  /** Returns the requests to send to the leader of this term. New reads form one batch for each kind. */
  takeQuestions(term: Term): readonly ReadIndexBatchRequest[] {
    if (this.#count === 0) return [];
    this.#batch(this.#linearizable, { lease: false });
    this.#batch(this.#lease, { lease: true });
    this.#linearizable = [];
    this.#lease = [];
    const due = this.#batches.filter((batch) => this.#isDue(batch, term));
    for (const batch of due) {
      batch.sentIn = term;
      batch.ticksSinceSent = 0;
    }
    return due.map(({ id, lease }) => ({ id, lease }));
  }

  /** Returns the reads of a request that the leader responded to. They may be served once `index` is applied. */
  onResponse(id: number, index: Index): readonly ReadyRead[] {
    return this.#take(id).map((read) => ({ id: read, index }));
  }

  /** Returns the reads of a request that was rejected, because the receiver accepts no more reads or is not the leader. */
  refused(id: number): readonly number[] {
    return this.#take(id);
  }

  /** Removes and returns all waiting reads. Called when this node has become the leader and handles the reads itself. */
  takeAll(): readonly number[] {
    if (this.#count === 0) return [];
    const batches = this.#batches;
    this.#batches = [];
    const reads = [...this.#releaseReads(batches), ...this.#linearizable, ...this.#lease];
    this.#linearizable = [];
    this.#lease = [];
    this.#count = 0;
    this.#movable.clear();
    return reads;
  }

  /** Removes and returns the reads whose callers can retry at another node. */
  takeMovable(): readonly number[] {
    const reads = [...this.#movable];
    const stays = (read: number): boolean => !this.#movable.has(read);
    for (const batch of this.#batches) batch.reads = batch.reads.filter(stays);
    this.#batches = this.#batches.filter((batch) => batch.reads.length > 0);
    this.#linearizable = this.#linearizable.filter(stays);
    this.#lease = this.#lease.filter(stays);
    this.#count -= reads.length;
    this.#movable.clear();
    return reads;
  }

  #batch(reads: readonly number[], { lease }: { readonly lease: boolean }): void {
    if (reads.length === 0) return;
    const id = this.#nextId ?? this.#firstId();
    this.#nextId = id + 1;
    this.#batches.push({ id, lease, reads, ticks: 0, ticksSinceSent: 0, sentIn: undefined });
  }

  #isDue(batch: ForwardedBatch, term: Term): boolean {
    return batch.sentIn !== term || batch.ticksSinceSent >= this.#retryTicks;
  }

  #take(id: number): readonly number[] {
    const batch = this.#batches.find((each) => each.id === id);
    if (batch === undefined) return [];
    this.#batches = this.#batches.filter((each) => each !== batch);
    return this.#releaseReads([batch]);
  }

  #releaseReads(batches: readonly ForwardedBatch[]): readonly number[] {
    const reads = batches.flatMap((batch) => batch.reads);
    for (const read of reads) this.#movable.delete(read);
    this.#count -= reads.length;
    return reads;
  }
}
