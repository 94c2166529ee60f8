/** Finds the jobs that keep failing. With the default backoff, they become dead letters only after a day. */

import { performance } from 'node:perf_hooks';
import type { Client } from '../../../client/client.ts';
import type { ListedMessage, QueueSummary } from '../../../core/machine/features/queue/queue-types.ts';
import { rewordStored } from '../../../lib/text/reword-stored.ts';
import { truncateNote } from '../view/truncate-note.ts';
import type { FailingJobs } from './jobs-data.ts';

/** Number of failed attempts from which a job or step keeps failing. */
const FAILURES_MIN = 2;
/** A job whose retry is due is `ready` until a worker has a free slot. */
const STATES = ['delayed', 'ready', 'received'] as const;
/** Maximum number of jobs that are read of each queue, in each state. */
const JOBS_READ_MAX = 1_000;
const SCAN_INTERVAL_MS = 5_000;

/** A queue, with what the last scan has found in it. */
export interface ScannedQueue extends QueueSummary {
  readonly failing?: FailingJobs | undefined;
}

/** The last scan by client. `nextMs` is infinite while a scan runs. */
const scans = new WeakMap<Client, { readonly found: Map<string, FailingJobs>; nextMs: number }>();

/** Adds the results of the last scan to the queues. It never waits for a scan. */
export function withFailingJobs(client: Client, queues: readonly QueueSummary[]): readonly ScannedQueue[] {
  const found = scans.get(client)?.found;
  return queues.map((queue) => ({ ...queue, failing: found?.get(queue.queue) }));
}

/** Starts a scan of all the viewer's queues in the background, if one is due. */
export function scanForFailingJobs(client: Client, queues: readonly QueueSummary[]): void {
  const state = scans.get(client) ?? { found: new Map<string, FailingJobs>(), nextMs: 0 };
  if (performance.now() < state.nextMs) return;
  scans.set(client, Object.assign(state, { nextMs: Infinity }));
  const scan = async (): Promise<void> => {
    const found = new Map<string, FailingJobs>();
    for (const queue of queues) found.set(queue.queue, await scanQueue(client, queue));
    scans.set(client, { found, nextMs: performance.now() + SCAN_INTERVAL_MS });
  };
  scan().catch(() => (state.nextMs = performance.now() + SCAN_INTERVAL_MS));
}

async function scanQueue(client: Client, { queue, counts }: QueueSummary): Promise<FailingJobs> {
  // Collect by job ID, since a job that changes its state during the scan would otherwise be counted twice.
  const reasons = new Map<number, string>();
  for (const state of STATES)
    if (counts[state] > 0)
      for await (const job of client
        .queue(queue)
        .list({ state, limit: JOBS_READ_MAX, omitBodies: true, consistency: 'stale' })) {
        const reason = repeatedFailureOf(job);
        if (reason !== undefined) reasons.set(job.id, reason);
      }
  const unread = STATES.reduce((sum, state) => sum + Math.max(0, counts[state] - JOBS_READ_MAX), 0);
  const [reason = ''] = reasons.values();
  return { count: reasons.size, reason: truncateNote(rewordStored(reason)), unread };
}

function repeatedFailureOf(job: ListedMessage): string | undefined {
  const { state, attempts, reason, steps = [], workflowVersion } = job;
  const step = steps.find((each) => each.state === 'retrying' && (each.attempts ?? 0) >= FAILURES_MIN);
  if (step !== undefined) return `${step.name}: ${step.error?.message ?? reason ?? 'failed'}`;
  // The attempt count shows no failure in these cases: a workflow run counts every delivery as an attempt, and a job
  // that waits in a step has recovered from its earlier failures.
  if (workflowVersion !== undefined || steps.some((each) => each.state === 'waiting')) return undefined;
  return attempts - Number(state === 'received') >= FAILURES_MIN ? reason : undefined;
}
