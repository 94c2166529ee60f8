import { CLOCK } from '../../../core/machine/framework/command.ts';
import type { Upgrade } from '../../../core/machine/framework/internal-command.ts';
import { readEnabledMachines } from '../../../core/machine/framework/root-records.ts';
import { isBuiltIn } from '../../../core/machine/root/built-in-requests.ts';
import type { CommittedHistory } from '../monitors/reference.ts';
import { claim } from '../violation.ts';

const NAME = 'machines are enabled once';

/**
 * Checks how the committed log enables custom state machines:
 * - A state machine must change nothing until a log entry enables it.
 * - No state machine is enabled twice, which would mean that a leader ignored its own records.
 *
 * @throws Violation
 */
export function checkRolloutHistory(history: Pick<CommittedHistory, 'entries' | 'changesOf' | 'tree'>): void {
  const enabled = new Set<string>();
  for (const { index, logged } of history.entries.values()) {
    for (const { key } of history.changesOf(index)) {
      const machine = key.slice(0, key.indexOf('/'));
      if (isBuiltIn(machine) || SHARED.includes(machine)) continue;
      claim(enabled.has(machine), NAME, () => `entry ${index} changes ${key}, and ${machine} is not enabled`);
    }
    if (logged.machine !== CLOCK) continue;
    for (const machine of (logged.body as Upgrade | null)?.enable ?? []) {
      claim(!enabled.has(machine), NAME, () => `entry ${index} enables ${machine} again`);
      enabled.add(machine);
    }
  }
  const expected = [...enabled].sort().join(', ');
  const found = readEnabledMachines(history.tree).join(', ');
  claim(found === expected, NAME, () => `the records name [${found}] as enabled instead of [${expected}]`);
}

/** Key prefixes of the records that belong to no state machine. */
const SHARED: readonly string[] = ['root', 'history'];
