import type { Random } from '../../../lib/base/random.ts';
import type { SimulatedAnswer, SimulatedCall, CallRecord } from '../calls.ts';
import type { Reference } from '../monitors/reference.ts';

/** Sends a call. `done` is called with its outcome. */
export type Submit = (call: SimulatedCall, done?: (answer: SimulatedAnswer) => void) => void;

/** A finished run: faults have stopped, and all nodes agree. */
export interface FinishedRun {
  /** All calls, in the order in which they finished. */
  readonly calls: readonly CallRecord[];
  readonly reference: Reference;
}

/** The calls that clients make, and the final check of their results. */
export interface Workload {
  readonly name: string;
  /** Makes one client call. It may make further calls when the response arrives. */
  next(random: Random, submit: Submit): void;
  /** @throws Violation */
  check?(run: FinishedRun): void;
}
