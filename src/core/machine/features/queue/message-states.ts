/** State transitions of a message after it was sent. Each returns the events that wake consumers. */

import { withoutUndefined } from '../../../../lib/base/without-undefined.ts';
import type { Records } from '../../../records/records.ts';
import type { At, MachineEvent } from '../../framework/machine.ts';
import { SINCE } from '../../framework/since.ts';
import { addDeadLetter, removeReport } from './dead-letter-records.ts';
import { messagesOfGroup, isGroupFree } from './find-messages.ts';
import { hasFreeSlot } from './limit-keys.ts';
import {
  changeMessage,
  enterGroup,
  getCounts,
  leaveGroup,
  type MessageRecord,
  removeMessage,
} from './queue-records.ts';
import type { JobFailureNote, MessageNotes, QueueNack } from './queue-types.ts';
import { addToHistory, leavesHistory, type RunEnd } from './run-history.ts';
import { wakeConsumers } from './wake-consumers.ts';

/** Failure reason recorded when the visibility timeout expires, so that no consumer has reported a reason. */
const LOST_CONSUMER_REASON = 'its worker ended, or did not answer in time';

/** Deletes a message and unblocks the next message of its group, unless the group is blocked by a different message. */
export function finish(
  records: Records,
  message: MessageRecord,
  at: At,
  end?: RunEnd,
): readonly MachineEvent[] {
  if (leavesHistory(message) && at.clusterVersion >= SINCE.workflowRuns)
    addToHistory(records, message, end ?? {}, at);
  removeMessage(records, message, end?.run?.savedBytes);
  const { state } = message;
  // Before protocol version 12, deleting a dead-lettered message unblocks the next message of its group, even if
  // another message of that group is in flight.
  const isInFront = state === 'failed' ? at.clusterVersion < SINCE.strictMessageGroups : state !== 'behind';
  if (state === 'failed') removeReport(records, message);
  const unblocked = isInFront ? unblockGroup(records, message, at) : [];
  return [...unblocked, ...unblockKey(records, message, at)];
}

/** Handles a nack: redelivers or dead-letters a message that its consumer did not finish. */
export function nack(
  records: Records,
  message: MessageRecord,
  { delayMs = 0, unseen = false, reason, failure, isFinal = false }: QueueNack,
  at: At,
): readonly MachineEvent[] {
  const attempts = message.attempts - (unseen ? 1 : 0);
  const isLast = isFinal || attempts >= message.attemptsMax;
  const hasBackoff = !isLast && delayMs > 0 && at.clusterVersion >= SINCE.definedWorkflows;
  const details = hasBackoff ? { ...failure, retryWallMs: at.wallMs + delayMs } : failure;
  const notes =
    reason === undefined ? message.notes : { ...message.notes, ...failureNotes(reason, details, at) };
  const given = { ...message, attempts, receipt: 0, notes };
  return isLast ? deadLetter(records, given, at) : redeliver(records, given, delayMs, at);
}

/** Redelivers or dead-letters a message whose consumer was lost, that is, whose visibility timeout expired. */
export function reclaimFromLostConsumer(
  records: Records,
  message: MessageRecord,
  at: At,
): readonly MachineEvent[] {
  const { losses, lost = 0 } = message.notes ?? {};
  const { attempts, attemptsMax } = message;
  if (losses === undefined)
    return attempts >= attemptsMax ? deadLetter(records, message, at) : redeliver(records, message, 0, at);
  const notes = { ...message.notes, lost: lost + 1, ...failureNotes(LOST_CONSUMER_REASON, undefined, at) };
  const given = { ...message, attempts: attempts - 1, notes };
  return lost + 1 >= losses ? deadLetter(records, given, at) : redeliver(records, given, 0, at);
}

function failureNotes(reason: string, where: QueueNack['failure'], at: At): MessageNotes {
  const failure: JobFailureNote = { wallMs: at.wallMs, ...withoutUndefined(where ?? {}) };
  return at.clusterVersion < SINCE.workflowRuns ? { reason } : { reason, failure };
}

/**
 * Reverts the `lost` and `attempts` counts when a consumer that was counted as lost responds after all, before
 * another consumer has received the message.
 */
export function undoConsumerLoss(message: MessageRecord): MessageRecord {
  const { state, attempts, notes } = message;
  if (state === 'received' || notes?.losses === undefined) return message;
  return { ...message, attempts: attempts + 1, notes: { ...notes, lost: (notes.lost ?? 1) - 1 } };
}

function redeliver(
  records: Records,
  message: MessageRecord,
  delayMs: number,
  at: At,
): readonly MachineEvent[] {
  const dueMs = at.timeMs + delayMs;
  const state = stateAt(dueMs, at);
  const events = makeReady(records, message, { ...message, state, dueMs }, at);
  return state === 'ready' ? events : unblockKey(records, message, at);
}

/** Dead-letters a message and unblocks the next message of its group. */
function deadLetter(records: Records, message: MessageRecord, at: At): readonly MachineEvent[] {
  const { queue, id } = message;
  leaveGroup(records, message);
  const dueMs = at.clusterVersion < SINCE.deadLetterRetention ? message.dueMs : at.timeMs;
  changeMessage(records, message, { ...message, state: 'failed', dueMs });
  return [
    { kind: 'fail', key: `s${queue}`, value: { id } },
    ...addDeadLetter(records, message, at),
    ...unblockGroup(records, message, at),
    ...unblockKey(records, message, at),
  ];
}

/** Returns a dead letter to its queue, with all its attempts. */
export function requeue(records: Records, message: MessageRecord, at: At): readonly MachineEvent[] {
  const { queue, group } = message;
  const isBehind = group !== undefined && !isGroupFree(records, queue, group);
  enterGroup(records, message);
  removeReport(records, message);
  const state = isBehind ? 'behind' : 'ready';
  const notes = message.notes === undefined ? undefined : { ...message.notes, lost: 0 };
  const fresh = { state, attempts: 0, receipt: 0, dueMs: at.timeMs, notes } as const;
  return makeReady(records, message, { ...message, ...fresh }, at);
}

function unblockGroup(records: Records, { queue, group }: MessageRecord, at: At): readonly MachineEvent[] {
  if (group === undefined) return [];
  const [next] = messagesOfGroup(records, queue, group);
  if (next?.state !== 'behind') return [];
  return makeReady(records, next, { ...next, state: stateAt(next.dueMs, at) }, at);
}

/** Wakes a consumer for the slot of its key that a message in flight has freed. */
export function unblockKey(records: Records, before: MessageRecord, at: At): readonly MachineEvent[] {
  const { queue, state, notes } = before;
  if (notes?.limitKey === undefined || state !== 'received') return [];
  return hasFreeSlot(records, queue, notes.limitKey) ? wakeConsumers(records, queue, 1, at) : [];
}

/** Stores a changed message. If it is now ready, wakes a consumer, and emits `ready` if no other message was ready. */
export function makeReady(
  records: Records,
  before: MessageRecord,
  after: MessageRecord,
  at: At,
): readonly MachineEvent[] {
  const { queue, id } = after;
  if (after.state !== 'ready') {
    changeMessage(records, before, after);
    return [];
  }
  const isFirst = getCounts(records, queue).ready === 0;
  changeMessage(records, before, after);
  const woken = wakeConsumers(records, queue, 1, at);
  return isFirst ? [{ kind: 'ready', key: `r${queue}`, value: { id } }, ...woken] : woken;
}

export function stateAt(dueMs: number, { timeMs }: At): 'ready' | 'delayed' {
  return dueMs > timeMs ? 'delayed' : 'ready';
}
