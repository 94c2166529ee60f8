import { AppliedAt } from '../../framework/applied-at.ts';
import type { JobQueues } from '../../framework/job-queues.ts';
import { overBudget } from './message-budget.ts';
import { WORKER_LOSSES_MAX } from './queue-limits.ts';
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
  isOverBudget: (records, queue, stateBytesMax) =>
    overBudget(records, { kind: 'send', queue, body: NO_BODY }, stateBytesMax) !== undefined,
};
