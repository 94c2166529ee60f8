import type { Upgrade } from '../../core/machine/framework/internal-command.ts';

/** Returns the cluster version that a clock command requests in `raiseTo`, or 0 if it requests none. */
export function versionIn(body: unknown): number {
  return (body as Upgrade | null)?.raiseTo ?? 0;
}
