import { pickFields } from '../../lib/base/read-fields.ts';
import { readOptions } from '../../lib/base/read-options.ts';
import { RUN_OPTIONS, runSeed, type RunOptions, type RunResult } from './run.ts';
import { type Simulation, subjectOf } from './simulation.ts';

export type { Random } from '../../lib/base/random.ts';
export { checkLinearizable } from './checkers/linearizability.ts';
export type { History, HistoryOperation, RegisterValue } from './checkers/history.ts';
export type {
  LinearizabilityOptions,
  LinearizabilityResult,
  LinearizabilityViolation,
} from './checkers/linearizability.ts';
export type { SimulatedResponse as Answer, SimulatedCall as Call, CallRecord } from './calls.ts';
export type { Consistency } from '../../core/replica/shared/input.ts';
export type { FaultAction, MemberAction, Target } from './faults/actions.ts';
export type { NodeLink } from './faults/links.ts';
export type { Reference } from './monitors/reference.ts';
export { FAULT_KINDS, type FaultKind } from './swarm.ts';
export type {
  ClientSwarm,
  DiskSwarm,
  FaultSwarm,
  LimitSwarm,
  NetworkSwarm,
  QueueSwarm,
  SurplusSwarm,
  Swarm,
} from './swarm.ts';
export type { Timeline } from './reports/timeline.ts';
export { type Failure, replayCommand, runSeed, type RunOptions, type RunResult } from './run.ts';
export type { Invariant, Subject } from './subject.ts';
export { machineRecords } from './machine-records.ts';
export type { MemoryTime } from '../memory/memory-clock.ts';
export {
  type MemoryClient,
  memoryStore,
  type MemoryStore,
  type MemoryStoreOptions,
} from '../memory/memory-store.ts';
export { replayRun, type ReplayResult } from './play/replay-run.ts';
export { runSchedule, type ScheduleOptions, type ScheduleStep } from './schedule.ts';
export type { Simulation } from './simulation.ts';
export { callsTo, type TypedAnswer, type TypedCalls } from './typed-calls.ts';
export { Violation } from './violation.ts';
export type { FinishedRun, Submit, Workload } from './workloads/workload.ts';

export interface SimulateOptions extends RunOptions, Simulation {}

/**
 * Tests your custom state machines in the deterministic simulator that tests Kvorum: whole clusters on a virtual clock,
 * network and disk, with every kind of fault.
 *
 * The run checks Raft's safety properties, linearizability, exactly-once commands and equal replicas. A seed determines
 * a run, so run many seeds. The same options give the same result.
 *
 * ```ts
 * import { machineRecords, simulate } from 'kvorum/testing';
 *
 * const check = (records) => assertTotal(machineRecords(records, 'bank'));
 * const result = simulate({
 *   seed: 7,
 *   machines: [bank],
 *   workload: { name: 'transfers', next: (random, submit) => submit(transfer(random)) },
 *   invariants: [{ name: 'money is kept', check }],
 * });
 * if (result.failure !== undefined) throw new Error(result.failure.detail);
 * ```
 */
export function simulate(options: SimulateOptions): RunResult {
  const known = {
    ...RUN_OPTIONS,
    machines: true,
    upgradeFrom: true,
    workload: true,
    invariants: true,
  } as const;
  options = readOptions(arguments, { call: 'simulate()', at: 0, known });
  const subject = subjectOf(options);
  return runSeed(pickFields(options, RUN_OPTIONS), () => subject);
}
