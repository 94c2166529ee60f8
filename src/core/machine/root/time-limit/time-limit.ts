/**
 * The time limit for the functions of custom state machines.
 *
 * A watchdog can terminate synchronous code at any instruction, which must not happen in the middle of a change to the
 * store's data structures. So a function that is over its limit is no longer let into the store: its next access to a
 * record waits for the watchdog, which fires a little later. Only a process that was paused can still be terminated
 * inside the store's code. Its state in memory is then discarded (see `StateInterruptedError`).
 *
 * The store's own work has no limit. So where it can be long, only each custom call runs under the watchdog (`runCalls`).
 * Consecutive custom requests share one run (`run`), because a run costs far more than a simple request.
 *
 * Time differs between nodes, so an overrun never decides the result of a log entry: see `core/replica/apply/overruns`.
 */

import { assert, InvariantError } from '../../../../lib/base/assert.ts';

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

/** Unwinds the store's code after a call was interrupted. That code passes on an `InvariantError`, and catches all others. */
class CallInterruptedError extends InvariantError {
  readonly overrun: Overrun;
  readonly isInStore: boolean;

  constructor(overrun: Overrun, { isInStore }: { readonly isInStore: boolean }) {
    super('a call finishes within its time limit');
    this.overrun = overrun;
    this.isInStore = isInStore;
  }
}

/** The error for a request that has overrun. It is retryable if the host is to blame. */
export interface OverrunRefusal {
  readonly code: 'MACHINE_FAILED' | 'TOO_BUSY';
  readonly message: string;
}

/** Work that `TimeLimit.runEach` does for each item. */
export interface LimitedWork<Item> {
  run(item: Item): void;
  /** Returns the item's limit; by default `limitMs`. */
  limitMs?(item: Item): number;
  /** Whether the item also has work of built-in state machines, which must not count. */
  hasBuiltInWork?(item: Item): boolean;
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
  /** End and cause of the probation, by machine name and kind. */
  readonly #probations = new Map<string, { readonly endMs: number; readonly wasStarved: boolean }>();
  /** The limit of each call; undefined outside `runCalls`. */
  #perCall: { readonly limitMs: number; readonly graceFactor: number } | undefined;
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
    this.#call = undefined;
    this.#isInCustomCode = false;
    const end = this.#watch(limitMs, 1, work);
    return end && this.#interrupted(limitMs, end);
  }

  /**
   * Runs `work` without a limit, and each `guarded` call in it under the watchdog. An interrupted call aborts `work`.
   *
   * @param graceFactor - extends the time in which a call that is over its limit may finish an access to the records
   * @throws StateInterruptedError
   */
  runCalls(limitMs: number, work: () => void, graceFactor = 1): Overrun | undefined {
    this.#perCall = { limitMs, graceFactor };
    try {
      work();
      return undefined;
    } catch (error) {
      if (!(error instanceof CallInterruptedError)) throw error;
      if (error.isInStore) throw new StateInterruptedError(error.overrun);
      return error.overrun;
    } finally {
      this.#perCall = undefined;
    }
  }

  /** Like `call`. Inside `runCalls`, the call gets a run of the watchdog. */
  guarded<Result>(machine: string, what: MachineCall['what'], body: unknown, custom: () => Result): Result {
    if (this.#perCall === undefined || this.#deadlineMs < Infinity)
      return this.call(machine, what, body, custom);
    const { limitMs, graceFactor } = this.#perCall;
    const call = { machine, what, kind: kindOf(body) };
    let result: Result | undefined;
    this.#isInCustomCode = true;
    this.#accesses = 0;
    const end = this.#watch(limitMs, graceFactor, () => (result = custom()));
    if (end === undefined) return result as Result;
    throw new CallInterruptedError({ ...call, limitMs, ...end }, { isInStore: !this.#isInCustomCode });
  }

  /** Runs `work` under the watchdog. Returns undefined unless it was terminated. */
  #watch(limitMs: number, graceFactor: number, work: () => void): Pick<Overrun, 'wasStarved'> | undefined {
    assert(this.#deadlineMs === Infinity, 'one run of the watchdog at a time');
    const sinceCpuMs = this.#watchdog.cpuMs();
    this.#sinceMs = this.#watchdog.nowMs();
    this.#deadlineMs = this.#sinceMs + SHARED_MS + limitMs;
    try {
      const graceMs = graceFactor * Math.max(GRACE_MS_MIN, GRACE_SHARE * limitMs);
      if (this.#watchdog.run(SHARED_MS + limitMs + graceMs, work)) return undefined;
    } finally {
      this.#deadlineMs = Infinity;
    }
    return { wasStarved: this.#watchdog.cpuMs() - sinceCpuMs < limitMs / 2 };
  }

  #interrupted(limitMs: number, { wasStarved }: Pick<Overrun, 'wasStarved'>): Overrun {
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
    const isAlone = (at: number): boolean => work.hasBuiltInWork?.(items[at] as Item) === true;
    const next = { at: 0 };
    const runNext = (): void => {
      work.run(items[next.at] as Item);
      next.at++;
    };
    for (let repeated = -1; next.at < items.length;) {
      const limitMs = limitOf(next.at);
      const overrun = isAlone(next.at)
        ? this.runCalls(limitMs, runNext)
        : this.run(limitMs, () => {
            do runNext();
            while (
              next.at < items.length &&
              !this.isLate &&
              limitOf(next.at) === limitMs &&
              !isAlone(next.at)
            );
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
    if (this.nowMs() < (this.#probations.get(name)?.endMs ?? 0))
      return Math.ceil(PROBATION_SHARE * this.limitMs);
    this.#probations.delete(name);
    return this.limitMs;
  }

  /** Reports that a request fails because of an overrun. Returns the error for its caller. */
  refuse(overrun: Overrun): OverrunRefusal {
    const name = `${overrun.machine} ${overrun.kind}`;
    const nowMs = this.nowMs();
    const isShortened = overrun.limitMs < this.limitMs;
    const wasStarved = isShortened ? (this.#probations.get(name) ?? overrun).wasStarved : overrun.wasStarved;
    for (const [each, { endMs }] of this.#probations) if (endMs <= nowMs) this.#probations.delete(each);
    // A shortened limit does not extend the probation, or a slow but correct request would never get its time again.
    if (overrun.limitMs === this.limitMs)
      this.#probations.set(name, { endMs: nowMs + PROBATION_MS, wasStarved });
    this.#onRefused(overrun);
    const message = `${describeOverrun(overrun)}${isShortened ? ', which is shortened after an earlier overrun' : ''}`;
    return wasStarved
      ? { code: 'TOO_BUSY', message: `${message}, while the node got little CPU time` }
      : { code: 'MACHINE_FAILED', message };
  }

  /** Calls a function of a custom state machine. Outside `run`, the call has no limit. */
  call<Result>(machine: string, what: MachineCall['what'], body: unknown, custom: () => Result): Result {
    const wasInCustomCode = this.#isInCustomCode;
    this.#call = { machine, what, kind: kindOf(body) };
    this.#isInCustomCode = true;
    this.#accesses = 0;
    try {
      return custom();
    } finally {
      this.#isInCustomCode = wasInCustomCode;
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
