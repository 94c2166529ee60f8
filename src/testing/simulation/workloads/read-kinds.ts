import type { Consistency } from '../../../core/replica/shared/input.ts';
import type { Random } from '../../../lib/base/random.ts';

/** The consistency level of a query. */
export interface ReadKind {
  readonly consistency: Consistency;
  readonly maxStaleMs?: number;
}

/** Draws a consistency level. Most reads are linearizable or lease reads. */
export function drawReadKind(random: Random): ReadKind {
  const choice = random.integer(1, 10);
  if (choice <= 4) return { consistency: 'linearizable' };
  if (choice <= 7) return { consistency: 'lease' };
  if (choice === 8) return { consistency: 'stale' };
  return { consistency: 'stale', maxStaleMs: random.pick([0, 20, 200, 1000, 5000]) };
}
