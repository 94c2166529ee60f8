/** The deadlines of all state machines: which is next, and processing those that are due. */

import type { RecordTree } from '../../records/record-tree.ts';
import { AppliedAt } from '../framework/applied-at.ts';
import type { AnyBuiltInMachine, BuiltInMachines } from '../framework/built-in-machine.ts';
import type { Command } from '../framework/command.ts';
import { expireRecordsMax } from '../framework/limits.ts';
import type { AnyMachine } from '../framework/machine.ts';
import {
  readEnabledMachines,
  readRootState,
  readVersion,
  type RootState,
} from '../framework/root-records.ts';
import { SINCE } from '../framework/since.ts';
import { nextAgeMs } from '../store/history/epochs.ts';
import { readPendingErasure } from '../store/history/erasure-records.ts';
import { hasOutdated, MVCC_LIMITS } from '../store/history/history.ts';
import { MVCC } from '../store/history/mvcc-requests.ts';
import type { AppliedEntry, Rules } from './applied-entry.ts';
import { isBatch, isBuiltIn } from './built-in-requests.ts';
import { deadlineOf, hasPassed, isDue, isKnownIdle, runExpire } from './run-machine.ts';
import { isExpirySuspended } from './time-limit/entry-progress.ts';
import { activeMachine } from './versions/active-machine.ts';

/** Size of a round of `expireBacklog`, in records. Each round has its own revision. */
const ROUND_RECORDS = expireRecordsMax({ clusterVersion: SINCE.expiryPerWrite });

/**
 * Lets each state machine process its due deadlines. Runs only when log time has moved, that is, once for a batch of
 * commands with the same log time. Otherwise a batch could do the maximum expiry work once per command.
 *
 * Such a batch can add more deadlines than one round removes. So while there is a backlog, each entry also expires as
 * many records as it writes.
 */
export function expireDue(entry: AppliedEntry, state: RootState, hasTimeMoved: boolean): RootState {
  const { tree, logged, position, progress } = entry;
  const { builtIn, expiring, history } = entry.rules;
  const version = readVersion(tree);
  const isRoundDue = hasTimeMoved || version < SINCE.expiryOnlyAsTimeMoves;
  // Entries with a single write share one round for every `ROUND_RECORDS` log indexes, which costs much less than a
  // round for each entry.
  const shared = !hasTimeMoved && position.index % ROUND_RECORDS === 0 ? ROUND_RECORDS : 0;
  const backlogMax = version < SINCE.expiryPerWrite ? 0 : shared + countBulkWrites(builtIn, logged);
  if (!isRoundDue && backlogMax === 0) return state;
  let reached = state;
  for (const { machine: each, cachedIn } of expiring) {
    if (progress === undefined && cachedIn !== undefined && isKnownIdle(tree.space(cachedIn), logged))
      continue;
    const hasShare = backlogMax > 0 && builtIn.get(each.name)?.expireBacklog !== undefined;
    if (!isRoundDue && !hasShare) continue;
    const machine = activeMachine(each, tree);
    if (progress?.beginsExpiry(tree, machine.name, reached) === false) continue;
    if (!mayExpire(machine, tree) || !isDue(machine, tree, logged)) continue;
    if (isRoundDue)
      reached = runExpire(machine, tree, reached, new AppliedAt(tree, reached, logged, position), history);
    if (hasShare) reached = expireBacklog(entry, machine, reached, backlogMax);
    if (progress !== undefined) progress.hasChanged = true;
  }
  return reached;
}

/** Returns how many records with a deadline a command may write; 0 for a command with a single write. */
export function countBulkWrites(builtIn: BuiltInMachines, { machine, body }: Command): number {
  const count = isBatch(machine, body) ? body.others.length : (builtIn.get(machine)?.writeCount?.(body) ?? 1);
  return count > 1 ? count : 0;
}

/** Expires up to about `recordsMax` records that were due before this entry's log time. */
function expireBacklog(
  entry: AppliedEntry,
  machine: AnyBuiltInMachine,
  state: RootState,
  recordsMax: number,
): RootState {
  const { rules, tree, logged, position, progress } = entry;
  let reached = state;
  for (let left = recordsMax; left > 0;) {
    if (!hasPassed(deadlineOf(machine, tree).ms, logged.timeMs - 1)) break;
    if (progress?.begins(machine.name, reached) === false) break;
    const size = Math.min(left, ROUND_RECORDS);
    let expired = 0;
    const round: AnyMachine = {
      ...machine,
      expire: (records, at) => {
        const events = machine.expireBacklog?.(records, at, size) ?? [];
        expired = events.length;
        return events;
      },
    };
    reached = runExpire(round, tree, reached, new AppliedAt(tree, reached, logged, position), rules.history);
    // A lease expires with all its keys, so a round can exceed its size.
    left -= Math.max(size, expired);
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
