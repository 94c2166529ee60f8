/**
 * Cancellation. The cluster gives the job up on its behalf, so its next delivery undoes its steps. While a worker has the
 * job, a step may be running whose result the compensation needs. The cancellation is then pending until the job returns.
 */

import type { ReadRecords, Records } from '../../../records/records.ts';
import type { Applied, At, MachineEvent } from '../../framework/machine.ts';
import { resolveId } from './custom-ids.ts';
import { finish, makeReady, requeue } from './message-states.ts';
import { changeMessage, getMessage, getSteps, type MessageRecord, putSteps } from './queue-records.ts';
import { needsUndo } from './queue-requests.ts';
import type { QueueResult } from './queue-types.ts';
import type { CancelRun } from './run-types.ts';
import { cancelRunOnRequest } from './workflow/run-commands.ts';
import { isWorkflowRun } from './workflow/stored-workflow.ts';

export function cancelRun(records: Records, command: CancelRun, at: At): Applied<QueueResult> {
  const message = getMessage(records, command.queue, resolveId(records, command) ?? 0);
  if (message !== undefined && isWorkflowRun(message))
    return cancelRunOnRequest(records, message, command, at);
  if (message === undefined || (message.state !== 'failed' && isEnding(records, message)))
    return { result: { kind: 'cancelled', isAccepted: false }, events: [] };
  const cancelled = { ...message, notes: { ...message.notes, cancelReason: command.reason ?? 'cancelled' } };
  changeMessage(records, message, cancelled);
  const events = message.state === 'received' ? [] : beginCompensation(records, cancelled, at);
  return { result: { kind: 'cancelled', isAccepted: true }, events };
}

/** Whether a job was cancelled while a worker had it, and has not given up since. */
export function isCancelPending(records: ReadRecords, message: MessageRecord): boolean {
  return message.notes?.cancelReason !== undefined && !hasGivenUp(records, message);
}

/** Whether a pending cancellation has steps to undo, so that the job must not be acknowledged. */
export function mustCompensate(records: ReadRecords, message: MessageRecord): boolean {
  return isCancelPending(records, message) && getSteps(records, message).some(needsUndo);
}

/** Gives a cancelled job up. It gets all its attempts again to undo its steps, or ends at once if none needs that. */
export function beginCompensation(records: Records, before: MessageRecord, at: At): readonly MachineEvent[] {
  const { queue, id, notes: { cancelReason: name = '' } = {} } = before;
  const steps = getSteps(records, before);
  if (!hasGivenUp(records, before))
    putSteps(records, before, [...steps, { name, state: 'gave-up', wallMs: at.wallMs }]);
  const message = { ...before, notes: { ...before.notes, hasSteps: true, lost: 0 } };
  changeMessage(records, before, message);
  if (!steps.some(needsUndo))
    return [{ kind: 'cancel', key: `s${queue}`, value: { id } }, ...finish(records, message, at)];
  if (message.state === 'failed') return requeue(records, message, at);
  const state = message.state === 'behind' ? 'behind' : 'ready';
  return makeReady(records, message, { ...message, state, attempts: 0, receipt: 0, dueMs: at.timeMs }, at);
}

function isEnding(records: ReadRecords, message: MessageRecord): boolean {
  return message.notes?.cancelReason !== undefined || hasGivenUp(records, message);
}

function hasGivenUp(records: ReadRecords, message: MessageRecord): boolean {
  return getSteps(records, message).some(({ state }) => state === 'gave-up');
}
