import fc from 'fast-check';
import { builtInSubject, execute } from '../../../../src/testing/simulation/run.ts';
import { quietSwarm } from '../../../../src/testing/simulation/schedule.ts';
import type { World } from '../../../../src/testing/simulation/world.ts';
import { type PartitionProperty, PROPERTIES } from './partition-properties.ts';
import { LINKS, runSplits, type Schedule, schedules } from './partition-schedule.ts';

export interface Report {
  readonly cases: number;
  /** How many of the property's `observations` all cases had. */
  readonly observed: number;
  /** The violation, the shrunk schedule, and the command that replays it. */
  readonly failure: string | undefined;
}

export interface Check extends PartitionProperty {
  readonly nodes: number;
}

/** The number of cases in `npm test`. */
const SHORT_CASES = 3;
const FIRST_ELECTION_MS = 1200;

/** Each property on three and on five nodes. */
export const CHECKS: readonly Check[] = [3, 5].flatMap((nodes) =>
  PROPERTIES.map((property) => ({ ...property, nodes, name: `${nodes} nodes: ${property.name}` })),
);

/** Runs `CASES` schedules of `SEED`, and shrinks the first that fails. `REPLAY` is fast-check's path to a single one. */
export function checkProperty(check: Check, { SEED, CASES, REPLAY }: NodeJS.ProcessEnv): Report {
  let observed = 0;
  const details = fc.check(
    fc.property(schedules(check.nodes, check.call), (schedule) => {
      observed += runCase(check, schedule);
    }),
    {
      seed: Number(SEED),
      numRuns: Number(CASES ?? SHORT_CASES),
      ...(REPLAY !== undefined && { path: REPLAY, numRuns: 1, endOnFailure: true }),
    },
  );
  const { failed, numRuns: cases, numShrinks, errorInstance, counterexamplePath } = details;
  if (!failed) return { cases, observed, failure: undefined };
  const failure = [
    `Case ${cases} failed, and was shrunk ${numShrinks} times.`,
    (errorInstance as Error).message,
    `Replay: SEED=${SEED} REPLAY=${counterexamplePath} npm run test:partitions -- partitions.test -t '${check.name}'`,
  ].join('\n');
  return { cases, observed, failure };
}

/** Returns the number of observations. A violation throws, with the steps that led to it. */
function runCase({ nodes, name, setup = () => (call) => call, check }: Check, schedule: Schedule): number {
  const quiet = quietSwarm({ nodes });
  const swarm = { ...quiet, upgradeChance: 0, network: { ...quiet.network, ...LINKS[schedule.links] } };
  const steps: string[] = [];
  let world: World;
  let observed = 0;
  const workload = { name, next: () => undefined, check: () => (observed = check(world)) };
  const subject = { ...builtInSubject(swarm), workloads: [workload] };
  const { failure } = execute({ seed: schedule.seed }, swarm, subject, (started) => {
    world = started;
    world.run(FIRST_ELECTION_MS);
    runSplits(world, schedule, setup(world), (line) => steps.push(line));
  });
  if (failure === undefined) return observed;
  throw new Error([failure.detail, `Links: ${schedule.links}`, 'Schedule:', ...steps].join('\n'));
}
