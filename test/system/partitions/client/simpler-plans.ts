import type { Plan, Step } from './plan.ts';

/** Yields the plans to try in place of a failing one, boldest first. */
export function* simplerPlans(plan: Plan): Generator<Plan> {
  const { steps, lasting, hasShortLog, apps } = plan;
  for (let count = steps.length >> 1; count > 0; count >>= 1)
    for (let at = steps.length - count; at >= 0; at -= count)
      yield { ...plan, steps: without(steps, at, count) };
  if (lasting !== undefined) yield { ...plan, lasting: undefined };
  if (hasShortLog) yield { ...plan, hasShortLog: false };
  if (apps.some((app) => Object.keys(app).length > 0)) yield { ...plan, apps: apps.map(() => ({})) };
  for (const [at, step] of steps.entries())
    if (step.afterMs > 0) yield { ...plan, steps: steps.with(at, { ...step, afterMs: 0 }) };
}

/** Removes steps. The later ones keep their times, on which most failures depend. */
function without(steps: readonly Step[], at: number, count: number): readonly Step[] {
  const next = steps[at + count];
  if (next === undefined) return steps.slice(0, at);
  const afterMs = steps.slice(at, at + count + 1).reduce((sum, step) => sum + step.afterMs, 0);
  return steps.toSpliced(at, count + 1, { ...next, afterMs });
}
