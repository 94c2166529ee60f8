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

/** Returns the signal that a job waits for; undefined if there is none. */
export function awaitedSignal(steps: readonly RunStep[] = []): RunStep | undefined {
  return steps.findLast(({ state }) => state === 'waiting');
}
