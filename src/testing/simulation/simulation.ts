import type { AnyMachine } from '../../core/machine/framework/machine.ts';
import type { Invariant, Subject } from './subject.ts';
import { checkedWorkload } from './typed-calls.ts';
import type { Workload } from './workloads/workload.ts';

/**
 * The state machines, workload and invariants of a custom simulation. `kvorum sim --test FILE` loads a module whose
 * exported function `simulation` returns this object.
 */
export interface Simulation {
  readonly machines: readonly AnyMachine[];
  /**
   * The modules that the nodes start with. The run then upgrades them to `machines` under faults, one node at a time,
   * with aborted upgrades and rollbacks.
   */
  readonly upgradeFrom?: readonly AnyMachine[] | undefined;
  /** Generates the clients' calls. Their bodies must have the form that the state machine's parsers return. */
  readonly workload: Workload;
  /** Conditions that the latest state must satisfy, checked every five virtual seconds and at the end. */
  readonly invariants?: readonly Invariant[];
}

export function subjectOf({ machines, upgradeFrom, workload, invariants = [] }: Simulation): Subject {
  return { machines, upgradeFrom, workloads: [checkedWorkload(workload, machines)], invariants };
}
