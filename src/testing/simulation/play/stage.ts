import { StoreError } from '../../../lib/base/errors.ts';
import type { NodeId } from '../../../lib/base/flavor.ts';
import { SeededRandom } from '../../../lib/base/seeded-random.ts';
import { drawFault } from '../faults/actions.ts';
import { buildWorld, checkOrder, failureOf, type Failure, finish, startChecks } from '../run.ts';
import type { Subject } from '../subject.ts';
import type { FaultKind, Swarm } from '../swarm.ts';
import type { World } from '../world.ts';
import { Flights } from './flights.ts';
import { ManualCalls } from './manual-calls.ts';
import { type MutantName, MUTANTS } from './mutants.ts';

export interface StageOptions {
  readonly seed: number;
  readonly swarm: Swarm;
  readonly subject: Subject;
  readonly bug: MutantName | undefined;
}

/** Mean time between automatically injected faults. */
const FAULT_INTERVAL_MS = 5_000;
/** Number of recent calls whose order is checked whenever a call finishes. The final check covers all calls. */
const CALLS_COMPARED = 100;

/** An interactive simulated cluster. It stops as soon as a guarantee is violated. */
export class Stage {
  readonly world: World;
  readonly subject: Subject;
  readonly flights: Flights;
  readonly calls: ManualCalls;
  failure: Failure | undefined;
  readonly #random: SeededRandom;
  /** Number of calls whose order has been checked. */
  #checked = 0;
  #callsPerSecond = 0;
  #faults: readonly FaultKind[] = [];

  constructor({ seed, swarm, subject, bug }: StageOptions) {
    this.subject = subject;
    this.world = buildWorld(seed, swarm, subject);
    this.#random = new SeededRandom(seed).fork();
    this.flights = new Flights(this.world);
    this.calls = new ManualCalls(this.world);
    if (bug !== undefined) this.world.plant = MUTANTS[bug].make(this.world);
    this.attempt(() => {
      this.world.start();
      startChecks(this.world, subject);
    });
    this.runTo(0);
  }

  get nowUs(): number {
    return this.world.events.nowUs;
  }

  /** Runs all events that are due up to this time. */
  runTo(untilUs: number): void {
    this.attempt(() => {
      const { calls, events } = this.world;
      while (events.step(untilUs))
        if (calls.length > this.#checked) {
          this.#checked = calls.length;
          checkOrder(calls.slice(-CALLS_COMPARED));
        }
    });
  }

  /** Runs all events that are due at the next event's time. */
  step(): void {
    const { nextUs } = this.world.events;
    if (nextUs !== undefined && nextUs < Infinity) this.runTo(nextUs);
  }

  /** Performs an action on the cluster, unless a guarantee has already been violated. */
  attempt(action: () => void): void {
    if (this.failure !== undefined) return;
    try {
      action();
    } catch (error) {
      // Rethrows BAD_REQUEST, which means invalid user input and not a failure of the cluster.
      if (error instanceof StoreError && error.code === 'BAD_REQUEST') throw error;
      this.failure = failureOf(error, this.nowUs / 1_000);
    }
  }

  /** Stops all faults, and checks that the cluster recovers, converges, and has upheld every guarantee. */
  verify(): void {
    this.attempt(() => finish(this.world, this.subject));
  }

  /** Makes clients send random calls at this rate per second; 0 for none. */
  setLoad(callsPerSecond: number): void {
    const isOn = this.#callsPerSecond > 0;
    this.#callsPerSecond = callsPerSecond;
    if (!isOn) this.#scheduleCall();
  }

  #scheduleCall(): void {
    if (this.#callsPerSecond === 0 || this.subject.workloads.length === 0) return;
    this.world.events.after(this.#random.integer(0, 2e6 / this.#callsPerSecond), () => {
      if (this.world.calmed) return;
      const client = this.#random.pick(this.world.clients);
      const workload = this.#random.pick(this.subject.workloads);
      if (!client.overloaded) workload.next(this.#random, (call, done) => client.submit(call, done));
      this.#scheduleCall();
    });
  }

  /** Injects faults of these kinds automatically. */
  setFaults(faults: readonly FaultKind[]): void {
    const isOn = this.#faults.length > 0;
    this.#faults = faults;
    if (!isOn) this.#scheduleFault();
  }

  #scheduleFault(): void {
    if (this.#faults.length === 0) return;
    this.world.events.after(this.#random.integer(1, 2 * FAULT_INTERVAL_MS) * 1_000, () => {
      if (this.world.calmed) return;
      const { swarm } = this.world;
      const faults = { ...swarm.faults, enabled: this.#faults };
      const fault = drawFault(this.#random, { ...swarm, faults });
      if (fault !== undefined) this.world.perform(fault);
      this.#scheduleFault();
    });
  }

  /** Ids of all nodes that exist. */
  get ids(): readonly NodeId[] {
    return this.world.nodes.map(({ id }) => id);
  }
}
