import type { Command } from '../machine/command.ts';
import type { Root } from '../machine/root.ts';
import { freesSpace, whyOverBudget } from '../machine/txn/txn-budget.ts';
import type { RecordTree } from '../records/record-tree.ts';
import type { ClusterMaintenance } from './cluster-maintenance.ts';

/**
 * Returns why the store or the leader's disk has no space for a command; undefined if they have.
 *
 * A full store and a disk below its reserve reject new data. They accept commands that free space or keep a session
 * alive, and keep a reserve for those that finish or maintain existing work.
 */
export function lackOfSpace(
  command: Command,
  tree: RecordTree,
  root: Root,
  { spaceReclaimer, stateLimit, diskReclaimer }: ClusterMaintenance,
): string | undefined {
  if (spaceReclaimer.isFull(tree) && root.mayGrow(command) && !freesSpace(command, root.builtIn, tree)) {
    const message = `the records take more than stateBytesMax, which is ${stateLimit.bytes} bytes`;
    if (!root.usesReserve(command)) return message;
    if (spaceReclaimer.isReserveUsed(tree)) return `${message}, and the reserve for existing work is used up`;
  }
  const { diskSpace } = diskReclaimer;
  if (diskSpace === 'full') return "the leader's disk is full";
  if (
    diskSpace === 'low' &&
    root.mayGrow(command) &&
    (diskReclaimer.isReserveUsed || !(root.usesReserve(command) || freesSpace(command, root.builtIn, tree)))
  )
    return "the leader's disk is below its reserve";
  return whyOverBudget(command, root.builtIn, tree, stateLimit.bytes);
}
