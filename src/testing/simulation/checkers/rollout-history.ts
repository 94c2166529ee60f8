import { CLOCK } from '../../../core/machine/framework/command.ts';
import type { Upgrade } from '../../../core/machine/framework/internal-command.ts';
import { readEnabledMachines } from '../../../core/machine/framework/root-records.ts';
import { isBuiltIn } from '../../../core/machine/root/built-in-requests.ts';
import { FIRST_VERSION, SINCE } from '../../../lib/base/version.ts';
import { versionIn } from '../cluster-version.ts';
import type { CommittedHistory } from '../monitors/reference.ts';
import { claim } from '../violation.ts';

const NAME = 'machines are enabled once';

/**
 * Checks how the committed log enables custom state machines, which is required from protocol version 6:
 * - A state machine that already has records when the cluster reaches that version counts as enabled.
 * - Any other state machine must change nothing until a log entry enables it.
 * - No state machine is enabled twice, which would mean that a leader ignored its own records.
 *
 * @throws Violation
 */
export function checkRolloutHistory(history: Pick<CommittedHistory, 'entries' | 'changesOf' | 'tree'>): void {
  const enabled = new Set<string>();
  const records = new Map<string, number>();
  let version = FIRST_VERSION;
  const isGated = (): boolean => version >= SINCE.machineReports;
  for (const { index, logged } of history.entries.values()) {
    for (const { key, before, after } of history.changesOf(index)) {
      const machine = key.slice(0, key.indexOf('/'));
      if (isBuiltIn(machine) || SHARED.includes(machine)) continue;
      const isAllowed = !isGated() || enabled.has(machine);
      claim(isAllowed, NAME, () => `entry ${index} changes ${key}, and ${machine} is not enabled`);
      const added = Number(after !== undefined) - Number(before !== undefined);
      records.set(machine, (records.get(machine) ?? 0) + added);
    }
    if (logged.machine !== CLOCK) continue;
    const wasGated = isGated();
    version = Math.max(version, versionIn(logged.body));
    if (!wasGated && isGated()) for (const [machine, count] of records) if (count > 0) enabled.add(machine);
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
