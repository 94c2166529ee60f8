import { LEADER, PREFER_AFTER_MS } from '../../../core/machine/features/leader/leader-requests.ts';
import type { Random } from '../../../lib/base/random.ts';
import type { Submit, Workload } from './workload.ts';

/** Highest id that is preferred. Some of these ids belong to learners, or to no member. */
const MEMBER_MAX = 5;

/** Operators who change the preferred leaders, so that automatic transfers happen among all other faults. */
export class LeaderPreferenceWorkload implements Workload {
  readonly name = 'preferred leaders';

  next(random: Random, submit: Submit): void {
    // Most requests only read, since each change restarts the wait for a transfer.
    if (random.chance(0.98))
      return submit({ kind: 'query', machine: LEADER, body: { kind: 'read' }, consistency: 'linearizable' });
    const members = Array.from({ length: random.integer(0, 2) }, () => random.integer(1, MEMBER_MAX));
    submit({
      kind: 'command',
      machine: LEADER,
      body: { kind: 'prefer', members, afterMs: PREFER_AFTER_MS.min },
    });
  }
}
