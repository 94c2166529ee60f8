import { SPARE_AFTER_MS } from '../../../core/machine/features/spare/spare-requests.ts';
import type { Random } from '../../../lib/base/random.ts';
import type { Submit, Workload } from './workload.ts';

/** Highest id that a member of a run is likely to have. */
const MEMBER_MAX = 12;

/** Operators who offer members as spares. The cluster discards offers of members that are not learners. */
export class SpareWorkload implements Workload {
  readonly name = 'spares';

  next(random: Random, submit: Submit): void {
    const member = random.integer(1, MEMBER_MAX);
    const afterMs = SPARE_AFTER_MS.min * random.integer(1, 2);
    const body = random.chance(0.9)
      ? { kind: 'offer', member, afterMs, dryRun: random.chance(0.1) }
      : { kind: 'withdraw', member };
    submit({ kind: 'command', machine: 'kvorum-spare', body });
  }
}
