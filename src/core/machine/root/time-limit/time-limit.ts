/**
 * The time limit for the functions of custom state machines.
 *
 * A watchdog can terminate synchronous code at any instruction, which must not happen in the middle of a change to the
 * store's data structures. So a function that is over its limit is no longer let into the store: its next access to a
 * record waits for the watchdog, which fires a little later. Only a process that was paused can still be terminated
 * inside the store's code. Its state in memory is then discarded (see `StateInterruptedError`).
 *
 * Time differs between nodes, so an overrun never decides the result of a log entry: see `core/replica/apply/overruns`.
 */

import { assert } from '../../../../lib/base/assert.ts';

/** Interrupts synchronous code. Injected because the core has no clock. */
export interface Watchdog {
  /** Runs `work`, and returns false if it was terminated after `timeoutMs`, skipping all `catch` and `finally` blocks. */
  run(timeoutMs: number, work: () => void): boolean;
  nowMs(): number;
  /** CPU time that the process has used, in ms. */
  cpuMs(): number;
}

/** The functions that the leader asks about a command before it enters the log. */
export type AdmissionCheck = 'mayGrow' | 'usesReserve' | 'since';

/** A call of a custom state machine's function. */
export interface MachineCall {
  readonly machine: string;
  readonly what: 'command' | 'query' | 'parse' | 'expire' | 'nextDeadlineMs' | AdmissionCheck;
  /** Kind of the command or query; empty for the other functions. */
  readonly kind: string;
}

/** A call that was interrupted. */
export interface Overrun extends MachineCall {
  readonly limitMs: number;
  /** Whether the process got little CPU time, for example because it was paused. The call may then be innocent. */
  readonly wasStarved: boolean;
}

/** Thrown when the watchdog has terminated the store's own code. The state in memory must not be used any more. */
export class StateInterruptedError extends Error {
  override readonly name: string = 'StateInterruptedError';
  /** The latest call before the interruption; undefined if there was none. */
  readonly overrun: Overrun | undefined;

  constructor(overrun: Overrun | undefined) {
    super('the time limit for custom state machines interrupted the store itself');
    this.overrun = overrun;
  }
}

/** Work that `TimeLimit.runEach` does for each item. */
export interface LimitedWork<Item> {
  run(item: Item): void;
  /** Returns the item's limit; by default `limitMs`. */
  limitMs?(item: Item): number;
  /** Undoes the effects of an interrupted `run`. */
  undo?(): void;
}

/** Calls that start within this time share one run of the watchdog, which is expensive. */
const SHARED_MS = 20;
/** Time between closing the store to a call and terminating the call, as a fraction of the call's limit. */
const GRACE_SHARE = 1 / 4;
const GRACE_MS_MIN = 100;
/** After an overrun, requests of the same kind get a fraction of the limit, so that repeating one cannot block the node. */
const PROBATION_SHARE = 1 / 10;
const PROBATION_MS = 10_000;
/** The first accesses of a call do not read the clock, which would be a large part of a trivial command's cost. */
const UNCHECKED_ACCESSES = 4;
const KIND_LENGTH_MAX = 64;

/** Runs work under the watchdog, and tracks whether custom code or the store's code is running. */
export class TimeLimit {
  readonly limitMs: number;
  readonly #watchdog: Watchdog;
  readonly #onRefused: (overrun: Overrun) => void;
  /** End of the probation, by machine name and kind. */
  readonly #probations = new Map<string, number>();
  #sinceMs = 0;
  /** When the store closes to the current call; Infinity while the watchdog is not running. */
  #deadlineMs = Infinity;
  #isInCustomCode = false;
  #call: MachineCall | undefined;
  #accesses = 0;

  /** @param onRefused - called for each request that fails because of an overrun */
  constructor(limitMs: number, watchdog: Watchdog, onRefused: (overrun: Overrun) => void = () => undefined) {
    this.limitMs = limitMs;
    this.#watchdog = watchdog;
    this.#onRefused = onRefused;
  }

  nowMs(): number {
    return this.#watchdog.nowMs();
  }

  /** Whether `work` should return, because a call that started now would not get its whole limit. */
  get isLate(): boolean {
    return this.#watchdog.nowMs() - this.#sinceMs >= SHARED_MS;
  }

  /**
   * Runs `work`, which may make several calls until `isLate`. Returns the call that was interrupted, if any.
   *
   * @throws StateInterruptedError
   */
  run(limitMs: number, work: () => void): Overrun | undefined {
    assert(this.#deadlineMs === Infinity, 'one run of the watchdog at a time');
    const sinceCpuMs = this.#watchdog.cpuMs();
    this.#call = undefined;
    this.#isInCustomCode = false;
    this.#sinceMs = this.#watchdog.nowMs();
    this.#deadlineMs = this.#sinceMs + SHARED_MS + limitMs;
    try {
      const graceMs = Math.max(GRACE_MS_MIN, GRACE_SHARE * limitMs);
      if (this.#watchdog.run(SHARED_MS + limitMs + graceMs, work)) return undefined;
    } finally {
      this.#deadlineMs = Infinity;
    }
    return this.#interrupted(limitMs, this.#watchdog.cpuMs() - sinceCpuMs < limitMs / 2);
  }

  #interrupted(limitMs: number, wasStarved: boolean): Overrun {
    const overrun = this.#call && { ...this.#call, limitMs, wasStarved };
    if (overrun === undefined || !this.#isInCustomCode) throw new StateInterruptedError(overrun);
    return overrun;
  }

  /**
   * Runs the work for each item, in order, until one overruns. An item that was starved of CPU time gets a second attempt.
   * Returns the overrun and the position of its item; the items after it were not run.
   *
   * @throws StateInterruptedError
   */
  runEach<Item>(
    items: readonly Item[],
    work: LimitedWork<Item>,
  ): { readonly at: number; readonly overrun: Overrun } | undefined {
    const limitOf = (at: number): number => work.limitMs?.(items[at] as Item) ?? this.limitMs;
    const next = { at: 0 };
    for (let repeated = -1; next.at < items.length;) {
      const limitMs = limitOf(next.at);
      const overrun = this.run(limitMs, () => {
        do work.run(items[next.at] as Item);
        while (++next.at < items.length && !this.isLate && limitOf(next.at) === limitMs);
      });
      if (overrun === undefined) continue;
      work.undo?.();
      if (!overrun.wasStarved || repeated === next.at) return { at: next.at, overrun };
      repeated = next.at;
    }
    return undefined;
  }

  /** Returns the limit for a request outside the log, which is shorter if a request of its kind has recently overrun. */
  limitFor(machine: string, body: unknown): number {
    if (this.#probations.size === 0) return this.limitMs;
    const name = `${machine} ${kindOf(body)}`;
    if (this.nowMs() < (this.#probations.get(name) ?? 0)) return Math.ceil(PROBATION_SHARE * this.limitMs);
    this.#probations.delete(name);
    return this.limitMs;
  }

  /** Reports that a request fails because of an overrun. Returns the message for its caller. */
  refuse(overrun: Overrun): string {
    const nowMs = this.nowMs();
    for (const [name, endMs] of this.#probations) if (endMs <= nowMs) this.#probations.delete(name);
    // A shortened limit does not extend the probation, or a slow but correct request would never get its time again.
    if (overrun.limitMs === this.limitMs)
      this.#probations.set(`${overrun.machine} ${overrun.kind}`, nowMs + PROBATION_MS);
    this.#onRefused(overrun);
    const isShortened = overrun.limitMs < this.limitMs;
    return `${describeOverrun(overrun)}${isShortened ? ', which is shortened after an earlier overrun' : ''}`;
  }

  /** Calls a function of a custom state machine. Outside `run`, the call has no limit. */
  call<Result>(machine: string, what: MachineCall['what'], body: unknown, custom: () => Result): Result {
    this.#call = { machine, what, kind: kindOf(body) };
    this.#isInCustomCode = true;
    this.#accesses = 0;
    try {
      return custom();
    } finally {
      this.#isInCustomCode = false;
    }
  }

  /** Runs the store's code on behalf of a custom function. */
  access<Result>(store: () => Result): Result {
    const wasInCustomCode = this.#isInCustomCode;
    if (wasInCustomCode && ++this.#accesses > UNCHECKED_ACCESSES) this.#waitIfOver();
    this.#isInCustomCode = false;
    try {
      return store();
    } finally {
      this.#isInCustomCode = wasInCustomCode;
    }
  }

  /** Never returns after the deadline. An exception would not do, because custom code can catch it. */
  #waitIfOver(): void {
    while (this.#watchdog.nowMs() > this.#deadlineMs);
  }
}

/** Names a call, such as `the command split of the state machine parcels`. */
export function describeCall({ machine, what, kind }: MachineCall): string {
  const ofKind = what === 'command' || what === 'query' ? `the ${what} ${kind}` : `${what} for ${kind}`;
  return `${kind === '' ? what : ofKind} of the state machine ${machine}`;
}

export function describeOverrun(overrun: Overrun): string {
  return `${describeCall(overrun)} exceeded its time limit of ${overrun.limitMs} ms (machineTimeMs)`;
}

/** Returns the kind of a command or query, for messages; empty if it has none. */
export function kindOf(body: unknown): string {
  const { kind } = (body ?? {}) as { readonly kind?: unknown };
  return typeof kind === 'string' ? kind.slice(0, KIND_LENGTH_MAX) : '';
}
