/** The deadlines of all state machines: which is next, and processing those that are due. */

import { SINCE } from '../../../lib/base/version.ts';
import type { RecordTree } from '../../records/record-tree.ts';
import { AppliedAt } from '../framework/applied-at.ts';
import type { AnyMachine } from '../framework/machine.ts';
import {
  readEnabledMachines,
  readRootState,
  readVersion,
  type RootState,
} from '../framework/root-records.ts';
import { nextAgeMs } from '../store/history/epochs.ts';
import { readPendingErasure } from '../store/history/erasure-records.ts';
import { hasOutdated, MVCC_LIMITS } from '../store/history/history.ts';
import { MVCC } from '../store/history/mvcc-requests.ts';
import type { AppliedEntry, Rules } from './applied-entry.ts';
import { isBuiltIn } from './built-in-requests.ts';
import { deadlineOf, hasPassed, isDue, runExpire } from './run-machine.ts';
import { isExpirySuspended } from './time-limit/entry-progress.ts';
import { activeMachine } from './versions/active-machine.ts';

/**
 * Lets each state machine process its due deadlines. Runs only when log time has moved, that is, once for a batch of
 * commands with the same log time. Otherwise a batch could do the maximum expiry work once per command.
 */
export function expireDue(entry: AppliedEntry, state: RootState, hasTimeMoved: boolean): RootState {
  const { tree, logged, place, progress } = entry;
  const { expiring, history } = entry.rules;
  if (!hasTimeMoved && readVersion(tree) >= SINCE.expiryOnlyAsTimeMoves) return state;
  let reached = state;
  for (const each of expiring) {
    const machine = activeMachine(each, tree);
    if (progress?.beginsExpiry(tree, machine.name, reached) === false) continue;
    if (!mayExpire(machine, tree) || !isDue(machine, tree, logged)) continue;
    reached = runExpire(machine, tree, reached, new AppliedAt(tree, reached, logged, place), history);
    if (progress !== undefined) progress.hasChanged = true;
  }
  return reached;
}

/** Whether a machine's deadlines count. They do not until every node runs it, nor after an operator has skipped them. */
function mayExpire({ name }: AnyMachine, tree: RecordTree): boolean {
  if (isBuiltIn(name) || readVersion(tree) < SINCE.machineRollout) return true;
  return readEnabledMachines(tree).includes(name) && !isExpirySuspended(tree, name);
}

export interface DeadlineOptions {
  /** Whether the next step of a compaction in progress is left out. */
  readonly defersCompaction: boolean;
}

/** See `Root.nextDeadlineMs`. */
export function firstDeadlineMs(
  { machines, history }: Rules,
  tree: RecordTree,
  wallMs: number,
  options?: DeadlineOptions,
): number | undefined {
  const state = readRootState(tree);
  if (state.epoch !== undefined && options?.defersCompaction !== true && hasOutdated(tree, state))
    return state.timeMs;
  let first = nextAgeMs(tree, history.past ?? MVCC_LIMITS, history.revisionsMax);
  const erasureMs = readPendingErasure(tree.space(MVCC))?.dueMs;
  if (erasureMs !== undefined) first = Math.min(first ?? Infinity, erasureMs);
  for (const machine of machines.values()) {
    if (!mayExpire(machine, tree)) continue;
    const next = deadlineOf(activeMachine(machine, tree), tree);
    const nextMs = hasPassed(next.wallMs, wallMs) ? state.timeMs : next.ms;
    if (nextMs !== undefined && (first === undefined || nextMs < first)) first = nextMs;
  }
  return first;
}
