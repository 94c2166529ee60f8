/** What the commands for any message do if it is a run. */

import { present } from '../../../../../lib/base/assert.ts';
import type { Records } from '../../../../records/records.ts';
import type { Applied, At, MachineEvent } from '../../../framework/machine.ts';
import { reclaimFromLostConsumer } from '../message-states.ts';
import { RUN_BYTES_MAX, RUN_CALLS_MAX } from '../queue-limits.ts';
import { getMessage } from '../queue-records.ts';
import type { QueueResult } from '../queue-types.ts';
import type { CancelRun } from '../run-types.ts';
import type { SendSignal } from '../step-types.ts';
import { cancelWorkflow, endRun, onDeadLetter } from './end-run.ts';
import { RunChanges } from './run-changes.ts';
import type { RunAddress, StoredWorkflow } from './stored-workflow.ts';

/** Rule 5: queues a signal, unless the run is stopped. */
export function signalRun(
  records: Records,
  address: RunAddress,
  command: SendSignal,
  at: At,
): Applied<QueueResult> {
  const { name, value } = command;
  return change(records, address, at, (changes, run): QueueResult => {
    const { head } = run;
    if (head.ending?.outcome !== undefined) return { kind: 'signalled', isAccepted: false };
    if (head.signals >= RUN_CALLS_MAX || head.bytes + value.length > RUN_BYTES_MAX)
      return { kind: 'refused', reason: 'run-full' };
    run.putSignal({ name, value, order: ++head.order, wallMs: at.wallMs });
    if (run.isAwaited(name)) changes.wake(run);
    return { kind: 'signalled', isAccepted: true };
  });
}

export function cancelRunOnRequest(
  records: Records,
  address: RunAddress,
  { reason = 'cancelled', force }: CancelRun,
  at: At,
): Applied<QueueResult> {
  return change(records, address, at, (changes, run) => ({
    kind: 'cancelled',
    isAccepted: cancelWorkflow(changes, run, { reason, force }),
  }));
}

/** Lets the steps and the undo that are in backoff make their next attempts now. */
export function promoteRun(records: Records, address: RunAddress, at: At): Applied<QueueResult> {
  return change(records, address, at, (changes, run) => {
    const { head } = run;
    const { wallMs } = at;
    const isUndoDelayed = (head.ending?.dueWallMs ?? 0) > wallMs;
    const delayed = head.ending === undefined ? [...run.values<number>('d')] : [];
    const isStartDelayed = head.turns === 0 && run.message.state === 'delayed';
    if (run.message.state === 'failed' || !(isUndoDelayed || isStartDelayed || delayed.length > 0))
      return { kind: 'promoted', isAccepted: false };
    head.ending &&= { ...head.ending, dueWallMs: 0 };
    for (const call of delayed.flatMap((number) => run.call(number) ?? []))
      if (call.task !== undefined) run.putCall({ ...call, task: { ...call.task, dueWallMs: wallMs } });
    changes.wake(run);
    return { kind: 'promoted', isAccepted: true };
  });
}

/** Handles the timer of a deadline, which lapses once a pivot step has begun. */
export function expireDeadline(records: Records, address: RunAddress, at: At): readonly MachineEvent[] {
  // Another timer of the same command may have ended the run.
  if (getMessage(records, address.queue, address.id) === undefined) return [];
  return eventsOf(records, address, at, (changes, run) => {
    run.setDeadline(undefined);
    cancelWorkflow(changes, run, { reason: 'cancelled: its deadline has passed' });
  });
}

/** Deletes a run without undoing anything. Its children go on. */
export function deleteRun(records: Records, address: RunAddress, at: At): readonly MachineEvent[] {
  return eventsOf(records, address, at, (changes, run) => endRun(changes, run, 'deleted'));
}

/** Redelivers a run whose worker is lost, or dead-letters it if it keeps losing workers without making progress. */
export function reclaimRun(records: Records, address: RunAddress, at: At): readonly MachineEvent[] {
  return eventsOf(records, address, at, (changes, run) => {
    changes.emit(reclaimFromLostConsumer(records, run.message, at));
    if (run.message.state === 'failed') onDeadLetter(changes, run, undefined);
  });
}

function eventsOf(
  records: Records,
  address: RunAddress,
  at: At,
  apply: (changes: RunChanges, run: StoredWorkflow) => void,
): readonly MachineEvent[] {
  const changes = new RunChanges(records, at);
  apply(changes, present(changes.open(address), 'a run has its head'));
  return changes.save();
}

function change(
  records: Records,
  address: RunAddress,
  at: At,
  apply: (changes: RunChanges, run: StoredWorkflow) => QueueResult,
): Applied<QueueResult> {
  const changes = new RunChanges(records, at);
  const result = apply(changes, present(changes.open(address), 'a run has its head'));
  return result.kind === 'refused'
    ? { result, events: [], refused: true }
    : { result, events: changes.save() };
}
