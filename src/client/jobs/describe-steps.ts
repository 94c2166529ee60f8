import { type RunRecord, type RunStep, withCancelledWaits } from '../queue/run-record.ts';

/** Describes what a job has done, such as `charge (undone)`, oldest entry first. Omits waits without an outcome. */
export function describeSteps(steps: readonly RunStep[] = []): readonly string[] {
  return steps
    .filter(({ state }) => state !== 'waiting' && state !== 'cancelled')
    .map(({ name, state }) => (state === 'done' ? name : `${name} (${state})`));
}

/** Returns the steps of a job as they are shown. Nothing retries those of a dead letter. */
export function shownSteps({
  state,
  steps = [],
  endedWallMs,
}: Partial<Pick<RunRecord, 'state' | 'steps' | 'endedWallMs'>>): readonly RunStep[] {
  return withCancelledWaits(steps, endedWallMs).map((step) =>
    state === 'failed' && step.state === 'retrying' ? { ...step, state } : step,
  );
}

/** Returns the names of the signals that a run waits for. A sleep of a job ends with a signal of its name. */
export function awaitedSignals(steps: readonly RunStep[] = []): readonly string[] {
  return steps.flatMap(({ state, name, signals = [name] }) => (state === 'waiting' ? signals : []));
}

/** Returns when the first open wait or sleep ends, in ms since 1970; undefined if none has a time. */
export function wakeTime(steps: readonly RunStep[] = []): number | undefined {
  return earliestOf(steps.filter(({ state }) => state === 'waiting'));
}

/** Returns when a job or one of its steps or undos is retried next, in ms since 1970; undefined if none is in backoff. */
export function nextAttemptTime({
  state,
  steps = [],
  failure,
}: Partial<Pick<RunRecord, 'state' | 'steps' | 'failure'>>): number | undefined {
  if (state !== 'delayed' && state !== 'received') return undefined;
  const ofSteps = earliestOf(steps.filter((step) => step.state !== 'waiting' && step.error !== undefined));
  const isInBackoff = state === 'delayed' && !steps.some((step) => step.state === 'waiting');
  return ofSteps ?? (isInBackoff ? failure?.retryWallMs : undefined);
}

function earliestOf(steps: readonly RunStep[]): number | undefined {
  const timeMs = steps.reduce((first, { untilWallMs = Infinity }) => Math.min(first, untilWallMs), Infinity);
  return timeMs === Infinity ? undefined : timeMs;
}
