import { isUtf8 } from 'node:buffer';
import { awaitedSignal, describeSteps } from '../../../client/jobs/describe-steps.ts';
import { runTimes } from '../../../client/jobs/run-times.ts';
import type { Queue } from '../../../client/queue/queue.ts';
import type {
  ListedMessage,
  MessageState,
  QueueSummary,
} from '../../../core/machine/features/queue/queue-types.ts';
import { rewordStored } from '../../../lib/text/reword-stored.ts';
import { coarseDuration } from '../view/coarse-duration.ts';
import { truncateNote } from '../view/truncate-note.ts';
import type { JobRow, JobsData, QueueRow } from './jobs-data.ts';
import { polled, type ViewSource } from './view-source.ts';

const POLL_INTERVAL_MS = 2_000;
const QUEUES_MAX = 1_000;
/** Maximum number of jobs per state sent to a page. */
const JOBS_MAX = 100;
/** Maximum number of steps shown for a job. */
const STEPS_SHOWN_MAX = 8;

/** Polls all queues, or the queue in the `queue` parameter with its running, delayed and failed jobs. */
export const followJobs: ViewSource = polled(
  POLL_INTERVAL_MS,
  async ({ client, query, signal }): Promise<JobsData> => {
    const call = { signal, consistency: 'stale' } as const;
    const name = query.get('queue') ?? '';
    if (name === '') {
      const rows = (await client.queues(call)).map(rowOf);
      const sorted = rows.toSorted(
        (one, other) => Number(one.health === 'fine') - Number(other.health === 'fine'),
      );
      return {
        queue: name,
        queues: sorted.slice(0, QUEUES_MAX),
        total: rows.length,
        running: [],
        delayed: [],
        failed: [],
      };
    }
    const queue = client.queue(name);
    const jobsIn = async (state: MessageState): Promise<readonly JobRow[]> =>
      firstJobs(queue, { ...call, state });
    const [summary, running, delayed, failed] = await Promise.all([
      queue.summary(call),
      jobsIn('received'),
      jobsIn('delayed'),
      jobsIn('failed'),
    ]);
    return { queue: name, queues: [rowOf(summary)], total: 1, running, delayed, failed };
  },
);

function rowOf(summary: QueueSummary): QueueRow {
  const { queue: name, counts, isPaused = false, schedule = '', oldestWallMs } = summary;
  const nowMs = Date.now();
  const times = runTimes(summary, nowMs);
  const isFine = counts.failed === 0 && times?.missedMs === undefined;
  return {
    name,
    health: isFine ? 'fine' : 'warning',
    waiting: counts.ready + counts.delayed + counts.behind,
    delayed: counts.delayed,
    running: counts.received,
    failed: counts.failed,
    isPaused: isPaused || summary.pausedUntilWallMs !== undefined,
    oldest: oldestWallMs === undefined ? '' : coarseDuration(nowMs - oldestWallMs),
    schedule,
    ...times,
  };
}

async function firstJobs(queue: Queue, options: Parameters<Queue['list']>[0]): Promise<readonly JobRow[]> {
  const jobs: JobRow[] = [];
  for await (const message of queue.list({ ...options, limit: JOBS_MAX })) jobs.push(jobOf(message));
  return jobs;
}

function jobOf(message: ListedMessage): JobRow {
  const { id, state, attempts, body, host = '', progress = '', reason = '' } = message;
  const steps = describeSteps(message.steps);
  const signal = awaitedSignal(message.steps);
  const input = isUtf8(body) ? Buffer.from(body).toString() : `${body.length} bytes, binary`;
  return {
    id,
    health: state === 'failed' ? 'warning' : 'fine',
    attempts,
    input: truncateNote(input),
    host: truncateNote(host),
    progress: truncateNote(progress),
    reason: truncateNote(rewordStored(reason)),
    steps: (steps.length > STEPS_SHOWN_MAX ? '…, ' : '') + steps.slice(-STEPS_SHOWN_MAX).join(', '),
    ...(signal && { waitsFor: { name: signal.name, untilMs: signal.untilWallMs ?? 0 } }),
  };
}
