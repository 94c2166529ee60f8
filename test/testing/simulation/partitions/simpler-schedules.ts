import type { Schedule, Step } from './partition-schedule.ts';

/** Yields the schedules to try in place of a failing one, boldest first. */
export function* simplerSchedules(schedule: Schedule): Generator<Schedule> {
  const { steps, links } = schedule;
  for (let count = steps.length >> 1; count > 0; count >>= 1)
    for (let at = steps.length - count; at >= 0; at -= count)
      yield { ...schedule, steps: steps.toSpliced(at, count) };
  if (links !== 'local') yield { ...schedule, links: 'local' };
  for (const [at, step] of steps.entries())
    for (const simpler of simplerSteps(step)) yield { ...schedule, steps: steps.with(at, simpler) };
}

function* simplerSteps(step: Step): Generator<Step> {
  const { after, act } = step;
  if (after !== 0) yield { ...step, after: 0 };
  if (act.kind === 'calls' && act.times > 1) yield { ...step, act: { ...act, times: 1 } };
  if ('shape' in act && act.shape !== 'both ways') yield { ...step, act: { ...act, shape: 'both ways' } };
  if ('nodes' in act && act.nodes.length > 1)
    for (const at of act.nodes.keys()) yield { ...step, act: { ...act, nodes: act.nodes.toSpliced(at, 1) } };
}
