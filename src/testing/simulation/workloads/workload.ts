import { TXN } from '../../../core/machine/root/txn/txn-requests.ts';
import type { Consistency } from '../../../core/replica/shared/input.ts';
import type { Random } from '../../../lib/base/random.ts';
import type { SimulatedResponse, SimulatedCall, CallRecord } from '../calls.ts';
import type { Reference } from '../monitors/reference.ts';

/** Sends a call. `done` is called with its outcome. */
export type Submit = (call: SimulatedCall, done?: (response: SimulatedResponse) => void) => void;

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

/** The consistency level of a query. */
export interface ReadKind {
  readonly consistency: Consistency;
  readonly maxStaleMs?: number;
}

/** Draws a consistency level. Most reads are linearizable or lease reads. */
export function drawReadKind(random: Random): ReadKind {
  const choice = random.integer(1, 10);
  if (choice <= 4) return { consistency: 'linearizable' };
  if (choice <= 7) return { consistency: 'lease' };
  if (choice === 8) return { consistency: 'stale' };
  return { consistency: 'stale', maxStaleMs: random.pick([0, 20, 200, 1000, 5000]) };
}

/** A transaction that runs these operations without a comparison. */
export function txnCall(success: readonly object[]): SimulatedCall {
  return { kind: 'command', machine: TXN, body: { kind: 'txn', compare: [], success, failure: [] } };
}
