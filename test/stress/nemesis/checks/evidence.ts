import type { Order, Product } from '../../../../src/core/machine/features/shop/shop-types.ts';
import type { Operation } from '../history.ts';
import type { SingleWriterKey } from '../single-writer-key.ts';
import type { SeenRun } from '../workloads/watchers.ts';

/** Final state of one key. */
export interface FinalKey {
  readonly text: string;
  readonly version: number;
  readonly modRevision: number;
}

/** Final state of one node. */
export interface FinalState {
  readonly keys: ReadonlyMap<string, FinalKey>;
  readonly products: readonly Product[];
  /** Orders of all users of the shop. */
  readonly orders: readonly Order[];
  /** `id status` of each instance that is still registered. */
  readonly instances: readonly string[];
}

/** The results of a run, on which the checks operate. */
export interface Evidence {
  readonly operations: readonly Operation[];
  /** The single-writer keys, with the responses that their writers received. */
  readonly ownKeys: readonly Pick<SingleWriterKey, 'name' | 'puts' | 'text' | 'unsureText'>[];
  readonly final: FinalState;
  /** For each watch of all keys, the runs of events that it saw. */
  readonly watches: readonly (readonly SeenRun[])[];
}

/** Returns a description of each problem; an empty list if the check passes. */
export type Check = (evidence: Evidence) => readonly string[];

/** Returns the operations of one workload. */
export function operationsOf({ operations }: Evidence, workload: string): readonly Operation[] {
  return operations.filter((each) => each.workload === workload);
}

/** Groups operations by their key. */
export function byKey(operations: readonly Operation[]): ReadonlyMap<string, readonly Operation[]> {
  const keys = new Map<string, Operation[]>();
  for (const operation of operations) {
    const known = keys.get(operation.key);
    if (known === undefined) keys.set(operation.key, [operation]);
    else known.push(operation);
  }
  return keys;
}

/** Describes an operation by the fields with which it can be found in the history. */
export function describeOperation({ client, op, key, value, callNs }: Operation): string {
  const what = value === undefined ? '' : ` ${JSON.stringify(value)}`;
  return `${op} ${key}${what} of ${client} (callNs ${callNs})`;
}

/** Pairs each operation with the highest-ranked operation that had returned before it was called. */
export function* afterReturn(
  operations: readonly Operation[],
  rank: (operation: Operation) => number,
): Generator<readonly [earlier: Operation, later: Operation]> {
  const byCall = operations.toSorted((a, b) => a.callNs - b.callNs);
  const byReturn = operations.toSorted((a, b) => a.returnNs - b.returnNs);
  let returned = 0;
  let highest: Operation | undefined;
  for (const later of byCall) {
    for (
      let next = byReturn[returned];
      next !== undefined && next.returnNs < later.callNs;
      next = byReturn[++returned]
    ) {
      if (highest === undefined || rank(next) > rank(highest)) highest = next;
    }
    if (highest !== undefined) yield [highest, later];
  }
}
