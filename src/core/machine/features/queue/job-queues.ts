import { AppliedAt } from '../../framework/applied-at.ts';
import type { JobQueues } from '../../framework/job-queues.ts';
import { overBudget, queueBytes } from './message-budget.ts';
import { WORKER_LOSSES_MAX } from './queue-limits.ts';
import { getQueueMetadata } from './queue-metadata.ts';
import { getCounts } from './queue-records.ts';
import { QUEUES } from './queue-requests.ts';
import { sendMessage } from './send-message.ts';

const NO_BODY = new Uint8Array();

/** The queues, for the state machines that send jobs. */
export const jobQueues: JobQueues = {
  enqueue(job, at) {
    const command = { kind: 'send', ...job, losses: WORKER_LOSSES_MAX } as const;
    const { events } = sendMessage(AppliedAt.space(at, QUEUES), command, at);
    return events.map((event) => ({ machine: QUEUES, ...event }));
  },
  hasRoom(queue, jobsMax, at) {
    const records = AppliedAt.space(at, QUEUES);
    const { ready, delayed, received, behind } = getCounts(records, queue);
    const { bytesMax = Infinity } = getQueueMetadata(records, queue);
    return ready + delayed + received + behind < jobsMax && queueBytes(records, queue) < bytesMax;
  },
  isOverBudget: (records, queue, stateBytesMax) =>
    overBudget(records, { kind: 'send', queue, body: NO_BODY }, stateBytesMax) !== undefined,
};
