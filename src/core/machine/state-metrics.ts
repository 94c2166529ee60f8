/** Metrics of the whole state. */

import type { RecordTree } from '../records/record-tree.ts';
import type { ReadSpaces } from '../records/spaces.ts';
import type { BuiltInMachines } from './built-in-machine.ts';
import { retainedSinceMs } from './mvcc/epochs.ts';
import { tombstoneBytes } from './mvcc/tombstones.ts';
import { readClusterNumber, readRootState } from './root-records.ts';
import { countSessions } from './sessions/session-records.ts';
import { sessions } from './sessions/sessions.ts';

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
