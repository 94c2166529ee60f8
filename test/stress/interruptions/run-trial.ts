import { deepStrictEqual } from 'node:assert';
import { isDeepStrictEqual } from 'node:util';
import { until } from '../../support/until.ts';
import type { Scenario } from './scenarios.ts';
import type { Point } from './side-effects.ts';
import { type StartedCommand, Workspace } from './workspace.ts';

export interface Trial extends Point {
  /** `pipe` closes the command's stdout, and `twice` holds it while a second copy runs. */
  readonly how: 'SIGINT' | 'SIGKILL' | 'pipe' | 'twice';
}

/** What an undisturbed run has done. */
export interface Reference {
  readonly state: unknown;
  readonly points: readonly Point[];
}

/** `refused`: the repeated command has failed because the work was done. `missed`: this run lacked the side effect. */
export type Outcome = 'right' | 'advised' | 'refused' | 'missed';

/** Timeout in ms for a command, which may be a whole install. */
const timeoutMs = 300_000;

export async function runUndisturbed(scenario: Scenario, port?: number): Promise<Reference> {
  await using space = new Workspace(port);
  await scenario.prepare?.(space);
  const { status = 0, text, sideEffects } = await finish(space, scenario, space.start(scenario.command));
  if (status !== 0) throw new Error(`${scenario.command}: status ${status}: ${text}`);
  const state = await until('all members', async () => {
    const found = await scenario.state(space, text);
    return !JSON.stringify(found).includes('silent') && found;
  });
  const points = sideEffects.map((name, at) => ({
    name,
    nth: sideEffects.slice(0, at + 1).filter((each) => each === name).length,
  }));
  // In a cluster's directory, the atomic replacement of a file counts as one side effect. `save` and `init` cover its steps.
  const isStep = ({ name }: Point): boolean =>
    scenario.command.startsWith('cluster ') && /^mkdir |\.draft$/.test(name);
  return { state, points: points.filter((point) => !isStep(point)) };
}

/** Interrupts a command, repeats it, and follows its advice. Throws unless that leads to the expected state. */
export async function runTrial(
  scenario: Scenario,
  trial: Trial,
  expected: unknown,
  port?: number,
): Promise<Outcome> {
  await using space = new Workspace(port);
  await scenario.prepare?.(space);
  const runs = await interrupt(space, scenario, trial);
  const first = runs[0]!;
  const successStatus = scenario.isServing === undefined ? 0 : undefined;
  const isReported = ({ status, text }: StartedCommand): boolean =>
    status === successStatus || scenario.report?.test(text) === true;
  if (!runs.some(isReported)) runs.push(await finish(space, scenario, space.start(scenario.command)));
  const output = runs.map(({ status, text }) => `status ${status}: ${text}`).join('\n');
  let outcome: Outcome = first.wasInterrupted ? 'right' : 'missed';
  if (!runs.some(isReported)) {
    outcome = first.sideEffects.some((name) => scenario.completedBy?.test(name)) ? 'refused' : 'advised';
    const advice = /`npx kvorum ([^`]+)`/.exec(runs.at(-1)!.text)?.[1];
    if (outcome === 'advised' && advice === undefined) throw new Error(`no advice:\n${output}`);
    if (outcome === 'advised') await space.run(advice!);
  }
  let state: unknown;
  await until('the state', async () =>
    isDeepStrictEqual((state = await scenario.state(space, output)), expected),
  ).catch((error: unknown) =>
    deepStrictEqual(state, expected, `${String(error)}: ${JSON.stringify(state)}\n${output}`),
  );
  for (const { child } of runs) child.kill('SIGKILL');
  await space.stopCluster();
  return outcome;
}

async function interrupt(
  space: Workspace,
  scenario: Scenario,
  { how, ...point }: Trial,
): Promise<StartedCommand[]> {
  const isSignal = how === 'SIGINT' || how === 'SIGKILL';
  const first = space.start(scenario.command, { ...point, how: isSignal ? how : 'hold' });
  const runs = [first];
  await until(
    { what: 'the side effect', timeoutMs },
    async () => first.wasInterrupted || isFinished(space, scenario, first),
  );
  if (isSignal && first.wasInterrupted) await until('the exit', () => first.status !== undefined);
  if (how === 'pipe') first.child.stdout?.destroy();
  if (how === 'twice') {
    const second = space.start(scenario.command);
    runs.push(second);
    await until(
      { what: 'the second command', timeoutMs },
      async () => second.text.includes('waiting for another') || isFinished(space, scenario, second),
    );
  }
  first.release();
  return Promise.all(runs.map((run) => finish(space, scenario, run)));
}

async function finish(space: Workspace, scenario: Scenario, run: StartedCommand): Promise<StartedCommand> {
  await until({ what: scenario.command, timeoutMs }, () => isFinished(space, scenario, run));
  return run;
}

async function isFinished(
  space: Workspace,
  { isServing }: Scenario,
  { status }: StartedCommand,
): Promise<boolean> {
  return status !== undefined || (await isServing?.(space)) === true;
}
