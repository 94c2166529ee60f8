import type { AnyMachine } from '../../core/machine/framework/machine.ts';
import type { RootState } from '../../core/machine/framework/root-records.ts';
import type { ReadRecords } from '../../core/records/records.ts';
import type { SeededRandom } from '../../lib/base/seeded-random.ts';
import type { Swarm } from './swarm.ts';
import type { Workload } from './workloads/workload.ts';
import type { World } from './world.ts';

/** The system under test: a run's state machines, workloads and invariants. The standard checks run in addition. */
export interface Subject {
  readonly machines: readonly AnyMachine[];
  /** See `Simulation.upgradeFrom`. */
  readonly upgradeFrom?: readonly AnyMachine[] | undefined;
  readonly workloads: readonly Workload[];
  readonly invariants: readonly Invariant[];
  /** Whether clients request erasures. */
  readonly erases?: boolean;
  /** @internal Starts processes that keep running after the faults have stopped. */
  readonly drive?: (world: World, random: SeededRandom) => void;
  /** @internal The revision and log time at which the cluster starts, instead of 0. */
  readonly startState?: RootState;
  /** @internal Adapts the configuration that the seed has drawn. */
  readonly adapt?: (swarm: Swarm) => Swarm;
}

/**
 * A condition that the state must satisfy. `check` throws if it is violated. `machineRecords` returns the records of one
 * state machine.
 *
 * The check sees the latest state, which includes every operation acknowledged to a client, so it can also detect lost data.
 */
export interface Invariant {
  readonly name: string;
  /** Whether `check` also sees the older states of lagging nodes. */
  readonly isForEveryNode?: boolean;
  check(records: ReadRecords): void;
}
