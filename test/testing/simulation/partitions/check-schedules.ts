import * as fc from 'fast-check';
import { EAGER_DETECTION } from '../../../../src/testing/simulation/faults/conditions.ts';
import { builtInSubject, execute } from '../../../../src/testing/simulation/run.ts';
import { quietSwarm } from '../../../../src/testing/simulation/schedule.ts';
import type { NetworkSwarm, Swarm } from '../../../../src/testing/simulation/swarm.ts';
import type { World } from '../../../../src/testing/simulation/world.ts';
import { checkProperty } from '../../../support/check-property.ts';
import { ShrinkingArbitrary } from '../../../support/shrinking-arbitrary.ts';
import { type PartitionProperty, PROPERTIES } from './partition-properties.ts';
import { type Schedule, schedules } from './partition-schedule.ts';
import { ScheduleRunner } from './schedule-runner.ts';
import { simplerSchedules } from './simpler-schedules.ts';

export interface Report {
  readonly cases: number;
  /** For each property, how many of its `observations` all cases had. */
  readonly observed: Record<string, number>;
  /** How often each fault and moment occurred. */
  readonly faults: Record<string, number>;
  /** The violation, the shrunk schedule, and the command that replays it. */
  readonly failure: string | undefined;
}

/** Starts calls that run beside those of a schedule, and returns the properties to check after the heal. */
export type Scenario = (world: World, seed: number) => readonly Pick<PartitionProperty, 'name' | 'check'>[];

interface CheckOptions {
  readonly shrinks?: boolean;
  readonly scenario?: Scenario;
  /** Selects the calling test file in the command that replays a failure. */
  readonly file?: string;
}

export const CLUSTER_SIZES: readonly number[] = [3, 5];
/** The number of cases in `npm test`. */
const SHORT_CASES = 8;
const FIRST_ELECTION_MS = 1200;

/** The election timeout is four of the longest round trips. */
const LINKS: Readonly<Record<Schedule['links'], Partial<NetworkSwarm>>> = {
  local: {},
  // This applies to clients too. A request may arrive after its retry was acknowledged.
  unreliable: { dropChance: 0.02, duplicateChance: 0.3, tailChance: 0.15, tailMaxUs: 2_000_000 },
  distant: { roundTripMaxUs: 100_000 },
  'distant and slow': { roundTripMaxUs: 100_000, bytesPerSecondMin: 4000 },
};

/** The simulator's counters of what a step may or may not cause, and their names in the report. */
const OUTCOMES = {
  'leadership transferred': 'transfers',
  'leader transfer failed': 'failed transfers',
  'slow leader handed over': 'handovers of slow leaders',
  'members changed': 'membership changes',
  'configuration rolled back': 'overwritten membership changes',
  'request doubled': 'duplicate requests',
};

/** Runs `CASES` schedules of `SEED`, and shrinks the first that fails. `REPLAY` is fast-check's path to a single one. */
export async function checkSchedules(
  nodes: number,
  { SEED, CASES, REPLAY }: NodeJS.ProcessEnv,
  { shrinks = true, scenario = () => PROPERTIES, file = 'partitions.test' }: CheckOptions = {},
): Promise<Report> {
  const counts = { observed: {}, faults: {} };
  const details = await checkProperty(
    fc.property(new ShrinkingArbitrary(schedules(nodes), simplerSchedules), (schedule) =>
      runCase(nodes, schedule, scenario, counts),
    ),
    {
      seed: Number(SEED),
      numRuns: Number(CASES ?? SHORT_CASES),
      endOnFailure: !shrinks,
      ...(REPLAY !== undefined && { path: REPLAY, numRuns: 1, endOnFailure: true }),
    },
  );
  const { failed, numRuns: cases, numShrinks, errorInstance, counterexamplePath } = details;
  if (!failed) return { cases, ...counts, failure: undefined };
  const failure = [
    `Case ${cases} failed, and was shrunk ${numShrinks} times.`,
    (errorInstance as Error).message,
    `Replay: SEED=${SEED} REPLAY=${counterexamplePath} npm run test:partitions -- ${file} -t '${nodes} nodes'`,
  ].join('\n');
  return { cases, ...counts, failure };
}

/** A violation throws, with the steps that led to it. */
function runCase(
  nodes: number,
  schedule: Schedule,
  scenario: Scenario,
  { observed, faults }: Pick<Report, 'observed' | 'faults'>,
): void {
  const { seed, links, syncMs, leaseIdleMs, clockDriftMax, logEntriesMax } = schedule;
  const swarm = swarmOf(nodes, schedule);
  const steps: string[] = [];
  let checkAll: () => void;
  const workload = { name: 'partitions', next: () => undefined, check: () => checkAll() };
  const { failure, marks } = execute(
    { seed },
    swarm,
    { ...builtInSubject(swarm), workloads: [workload] },
    (world) => {
      world.run(FIRST_ELECTION_MS);
      const runner = new ScheduleRunner(world, {
        log: (line) => steps.push(line),
        count: (what) => add(faults, what, 1),
      });
      const properties = scenario(world, seed);
      for (const step of schedule.steps) runner.run(step);
      const recoveryMs = runner.heal();
      checkAll = () => properties.forEach(({ name, check }) => add(observed, name, check(world, recoveryMs)));
    },
  );
  for (const [mark, name] of Object.entries(OUTCOMES)) add(faults, name, marks[mark] ?? 0);
  if (failure === undefined) return;
  const conditions = `Links: ${links}. Syncs: up to ${syncMs} ms. Unused leases: ${leaseIdleMs} ms. Drift: ${clockDriftMax}. Log: ${logEntriesMax} entries.`;
  throw new Error([failure.detail, conditions, 'Schedule:', ...steps].join('\n'));
}

function swarmOf(nodes: number, schedule: Schedule): Swarm {
  const { links, syncMs, leaseIdleMs, clockDriftMax, logEntriesMax } = schedule;
  const quiet = quietSwarm({ nodes });
  const network = { ...quiet.network, tailMaxUs: 0, ...LINKS[links] };
  return {
    ...quiet,
    upgradeChance: 0,
    slowNodes: EAGER_DETECTION,
    leaseIdleMs,
    clockDriftMax,
    network,
    limits: { ...quiet.limits, logEntriesMax },
    disk: { ...quiet.disk, writeMaxUs: syncMs * 1000 },
  };
}

function add(counts: Record<string, number>, name: string, count: number): void {
  counts[name] = (counts[name] ?? 0) + count;
}
