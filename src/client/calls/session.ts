import type { SessionStamp } from '../../core/machine/framework/command.ts';
import { SESSION_WINDOW } from '../../core/machine/framework/limits.ts';
import { assert } from '../../lib/base/assert.ts';

/** Further sequence numbers for renewals, since writes that a node keeps refusing can hold all the others. */
const RENEWAL_RESERVE = 1_024;

/**
 * Allocates the sequence numbers with which the cluster deduplicates a session's commands. Each command also carries
 * `ackedBelow`, the number below which the client needs no more replies (Raft thesis, section 6.3).
 *
 * A number is settled once its command will never be resent. The window from the lowest unsettled number upwards never
 * exceeds `capacity` and the reserve, which bounds the number of replies that the cluster must retain.
 */
export class Session {
  readonly id: number;
  readonly #capacity: number;
  /** Ring buffer of flags: `#settled[sequence % length]` is 1 once that command will never be resent. */
  readonly #settled: Uint8Array;
  #lowest = 1;
  #next = 1;

  constructor(id: number, capacity: number) {
    this.id = id;
    this.#capacity = Math.min(capacity, SESSION_WINDOW - RENEWAL_RESERVE);
    this.#settled = new Uint8Array(this.#capacity + RENEWAL_RESERVE);
  }

  /** Whether `take` can allocate another sequence number. */
  get hasCapacity(): boolean {
    return this.#next - this.#lowest < this.#capacity;
  }

  /** Whether `take` can allocate a sequence number for a renewal. */
  get hasReserve(): boolean {
    return this.#next - this.#lowest < this.#settled.length;
  }

  /** Whether no command is pending, that is, `settle` has been called for every allocated sequence number. */
  get isIdle(): boolean {
    return this.#next === this.#lowest;
  }

  /** Allocates the sequence number for a new command. */
  take(): number {
    assert(this.hasReserve, 'a session has capacity for another command');
    this.#settled[this.#next % this.#settled.length] = 0;
    return this.#next++;
  }

  /** Returns the deduplication fields for a command. They are rebuilt for each attempt, since `ackedBelow` advances. */
  stamp(sequence: number): SessionStamp {
    return { id: this.id, sequence, ackedBelow: this.#lowest };
  }

  /** Records that a sequence number will never be resent, because its reply arrived or the caller stopped waiting. */
  settle(sequence: number): void {
    assert(sequence >= this.#lowest && sequence < this.#next, 'a number is settled once');
    this.#settled[sequence % this.#settled.length] = 1;
    while (this.#lowest < this.#next && this.#settled[this.#lowest % this.#settled.length] === 1)
      this.#lowest++;
  }
}
