/**
 * A run that has begun can always finish and store its result. So while a queue's results exceed its budget, the runs that
 * have not begun are held back (see held-messages.ts). A child is part of its parent's work, so it is never held back, and
 * leaves its result only in the parent instead.
 *
 * The store's size is not replicated. While the shared budget is used up, the leader therefore logs a limit for the results of
 * each queue, which the record `T` holds.
 */

import type { RecordTree } from '../../../../records/record-tree.ts';
import type { ReadRecords, Records } from '../../../../records/records.ts';
import type { At } from '../../../framework/machine.ts';
import { SINCE } from '../../../framework/since.ts';
import { heldRuns, getGroupHead, messagesOfGroup } from '../find-messages.ts';
import { getQueueMetadata, type QueueMetadata } from '../queue-metadata.ts';
import { changeMessage, type MessageRecord, HELD_MS } from '../queue-records.ts';
import { QUEUES, SCHEDULE_GROUP } from '../queue-requests.ts';
import { scheduleRecheck } from '../queue-waiters.ts';
import { queuesWithRunResults, runResultBytes } from './run-results.ts';
import { isWorkflowRun } from './stored-workflow.ts';

/** The internal command that sets the limit, in bytes. 0 removes it. */
export interface LimitRunResults {
  readonly limitRunResults: number;
}

/** Returns the limit that the leader has logged; 0 if there is none. */
export function getResultLimit(records: ReadRecords): number {
  return records.get<number>('T') ?? 0;
}

export function limitRunResults(tree: RecordTree, { limitRunResults: bytes }: LimitRunResults, at: At): void {
  const records = tree.space(QUEUES);
  if (bytes === 0) records.delete('T');
  else records.put('T', bytes);
  for (const queue of queuesWithRunResults(records, '\0', Infinity)) resumeNewRuns(records, queue, at);
}

/** Whether a queue's results use up its budget. */
export function holdsNewRuns(records: ReadRecords, queue: string, metadata: QueueMetadata): boolean {
  const limit = resultLimitOf(records, metadata);
  return limit < Infinity && runResultBytes(records, queue) >= limit;
}

/** Returns the size in bytes at which the results of a queue use up its own or the shared budget. */
export function resultLimitOf(records: ReadRecords, { bytesMax = Infinity }: QueueMetadata): number {
  return Math.min(bytesMax, getResultLimit(records) || Infinity);
}

/** Whether a message is, or will become, a root run without a recorded turn. A cancelled one must end, since a parent may wait for it. */
export function isNewRun({ notes = {} }: MessageRecord): boolean {
  const { workflowVersion, hasSteps, cancelReason, isChild } = notes;
  return workflowVersion === undefined
    ? hasSteps !== true
    : workflowVersion === 0 && cancelReason === undefined && isChild !== true;
}

/** Holds back a ready run. If a child, or a former dead letter that has begun, waits behind it, the two change places instead. */
export function holdNewRun(records: Records, run: MessageRecord): void {
  const begun = findBegunInGroup(records, run);
  if (begun === undefined) return changeMessage(records, run, { ...run, state: 'delayed', dueMs: HELD_MS });
  changeMessage(records, run, { ...run, state: 'behind' });
  changeMessage(records, begun, { ...begun, state: 'ready' });
}

function findBegunInGroup(records: ReadRecords, { queue, group }: MessageRecord): MessageRecord | undefined {
  if (group === undefined) return undefined;
  // A group is delivered in order, so no run has begun after one that was never delivered.
  let mayHaveBegun = true;
  for (const message of messagesOfGroup(records, queue, group)) {
    if (message.notes?.isChild === true && message.state === 'behind') return message;
    mayHaveBegun &&= message.notes?.hasSteps === true;
    if (mayHaveBegun && isWorkflowRun(message) && !isNewRun(message)) return message;
    // Only a child run can still be found, and child runs join no group other than `SCHEDULE_GROUP`.
    if (!mayHaveBegun && group !== SCHEDULE_GROUP) break;
  }
  return undefined;
}

/** Returns the held new run that blocks the group of a message; undefined if there is none. */
export function findHeldInGroup(
  records: ReadRecords,
  { queue, group }: MessageRecord,
  at: At,
): MessageRecord | undefined {
  const head = firstHeldRun(records, queue, at) && getGroupHead(records, queue, group);
  return head?.dueMs === HELD_MS && isNewRun(head) ? head : undefined;
}

/** Makes the first held run ready if the budget allows that again. The worker that asks for it releases the next ones. */
export function resumeNewRuns(records: Records, queue: string, at: At): void {
  const first = firstHeldRun(records, queue, at);
  if (first === undefined || holdsNewRuns(records, queue, getQueueMetadata(records, queue))) return;
  changeMessage(records, first, { ...first, state: 'ready', dueMs: at.timeMs });
  scheduleRecheck(records, queue, { timeMs: at.timeMs + 1, wakesAll: false });
}

function firstHeldRun(records: ReadRecords, queue: string, at: At): MessageRecord | undefined {
  return at.clusterVersion < SINCE.runResults
    ? undefined
    : heldRuns(records, queue, { from: 0, upTo: 0 }, 1)[0];
}
