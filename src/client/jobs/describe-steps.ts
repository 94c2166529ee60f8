import type { JobStep } from '../../core/machine/features/queue/step-types.ts';

/** Describes what a job has done, such as `charge (undone)`, oldest entry first. Omits the signal that it waits for. */
export function describeSteps(steps: readonly JobStep[] = []): readonly string[] {
  return steps
    .filter(({ state }) => state !== 'waiting')
    .map(({ name, state }) => (state === 'done' ? name : `${name} (${state})`));
}

/** Returns the signal that a job waits for; undefined if there is none. */
export function awaitedSignal(steps: readonly JobStep[] = []): JobStep | undefined {
  return steps.findLast(({ state }) => state === 'waiting');
}
