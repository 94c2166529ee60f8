/** Metrics of the whole state. */

import type { RecordTree } from '../../records/record-tree.ts';
import type { ReadSpaces } from '../../records/spaces.ts';
import type { BuiltInMachines } from '../framework/built-in-machine.ts';
import { readClusterNumber, readRootState } from '../framework/root-records.ts';
import { retainedSinceMs } from '../store/history/epochs.ts';
import { tombstoneBytes } from '../store/history/tombstones.ts';
import { countSessions } from '../store/sessions/session-records.ts';
import { sessions } from '../store/sessions/sessions.ts';

/** Returns the size in bytes of the retained events and the records that they replaced. */
export function historyBytes(tree: RecordTree): number {
  return readRootState(tree).historyBytes + tombstoneBytes(tree);
}

export function openSessions(spaces: ReadSpaces): number {
  return countSessions(spaces.space(sessions.name));
}

/** Returns item counts (leases, locks, messages) for the node status, and the age in ms of the oldest retained change. */
export function stateCounts(builtIn: BuiltInMachines, spaces: ReadSpaces): Readonly<Record<string, number>> {
  const { timeMs } = readRootState(spaces);
  const clusterNumber = readClusterNumber(spaces);
  const counts = [...builtIn].flatMap(([name, machine]) =>
    Object.entries(machine.counts?.(spaces.space(name)) ?? {}),
  );
  return {
    ...(clusterNumber !== undefined && { clusterNumber }),
    ...Object.fromEntries(counts),
    keptMs: Math.ceil(timeMs - (retainedSinceMs(spaces) ?? timeMs)),
  };
}

/** Returns the used fraction of each state machine's own budget, if it has one. */
export function budgetShares(
  builtIn: BuiltInMachines,
  tree: RecordTree,
  stateBytesMax: number,
): ReadonlyMap<string, number> {
  const shares = new Map<string, number>();
  for (const [name, machine] of builtIn)
    if (machine.budgetShare) shares.set(name, machine.budgetShare(tree.space(name), stateBytesMax));
  return shares;
}

/** See `BuiltInMachine.queuesOverBudget`. */
export function queuesOverBudget(
  builtIn: BuiltInMachines,
  tree: RecordTree,
  stateBytesMax: number,
): readonly string[] {
  const queues: string[] = [];
  for (const machine of builtIn.values())
    if (machine.queuesOverBudget) queues.push(...machine.queuesOverBudget(tree, stateBytesMax));
  return queues;
}
