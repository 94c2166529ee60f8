import type { Client } from '../../../client/client.ts';
import { ifAllowed } from '../../../client/if-allowed.ts';
import { runTimes } from '../../../client/jobs/run-times.ts';
import type { ReadOptions } from '../../../client/options.ts';
import { readableQueues } from '../../../client/readable.ts';
import type { QueueSummary } from '../../../core/machine/features/queue/queue-types.ts';
import { coarseDuration } from '../view/coarse-duration.ts';
import { problemsFirst } from '../view/problems-first.ts';
import { type ScannedQueue, withFailingJobs } from './failing-jobs.ts';
import type { JobsData, QueueRow } from './jobs-data.ts';
import { findRun, listRuns, readStopReason, runRow, shownRun } from './runs.ts';
import { polled, type ViewSource } from './view-source.ts';

const POLL_INTERVAL_MS = 2_000;
const QUEUES_MAX = 1_000;

/**
 * Polls all queues, or the one in the `queue` parameter. It looks up the ID `find` in them, or reads the selected queue's
 * `run`, or else a page of its runs.
 */
export const followJobs: ViewSource = polled(
  POLL_INTERVAL_MS,
  async ({ client, query, signal }): Promise<JobsData> => {
    const read = { signal, consistency: 'stale' } as const;
    const name = query.get('queue') ?? '';
    const find = query.get('find');
    const id = query.get('run');
    const selected = name === '' ? undefined : await client.queue(name).summary(read);
    const subscriptions = (await ifAllowed(client.shop.subscriptions(read))) ?? [];
    const listed = selected === undefined ? await listQueues(client, subscriptions, read) : [selected];
    const rows = queueRows(withFailingJobs(client, listed));
    const queues = rows.slice(0, QUEUES_MAX);
    const unselected = { page: false, run: false, found: false } as const;
    const data = {
      queue: name,
      query: query.toString(),
      queues,
      total: rows.length,
      subscriptions,
      ...unselected,
    };
    if (find) {
      const found = queues.map(async (queue) => {
        const run = await findRun(client.queue(queue.name), find, read);
        return run === undefined ? [] : [runRow(queue.name, run)];
      });
      return { ...data, found: (await Promise.all(found)).flat() };
    }
    if (selected === undefined) return data;
    if (!id) return { ...data, page: await listRuns(client.queue(name), selected, query, read) };
    const run = await findRun(client.queue(name), id, read);
    return {
      ...data,
      run: run !== undefined && shownRun(name, run, await readStopReason(client, name, run, read)),
    };
  },
);

/** Lists the queues that have jobs, and the subscribed ones even if they are empty. */
async function listQueues(
  client: Client,
  subscriptions: JobsData['subscriptions'],
  read: ReadOptions,
): Promise<readonly QueueSummary[]> {
  const listed = await readableQueues(client, read);
  const empty = Array.from(
    namesOf(subscriptions).difference(namesOf(listed)),
    async (name) => (await ifAllowed(client.queue(name).summary(read))) ?? [],
  );
  return [...listed, ...(await Promise.all(empty)).flat()].sort((one, other) =>
    one.queue < other.queue ? -1 : 1,
  );
}

function namesOf(list: readonly { readonly queue: string }[]): ReadonlySet<string> {
  return new Set(list.map(({ queue }) => queue));
}

/** Returns the rows of a list of queues, with those that need attention first. */
export function queueRows(summaries: readonly ScannedQueue[]): readonly QueueRow[] {
  return problemsFirst(summaries.map(rowOf));
}

function rowOf(summary: ScannedQueue): QueueRow {
  const {
    queue: name,
    counts,
    isPaused = false,
    schedule = '',
    oldestWallMs,
    failing,
    skippedRuns,
  } = summary;
  const nowMs = Date.now();
  const times = runTimes(summary, nowMs);
  const isFine = counts.failed === 0 && !failing?.count && times?.missedMs === undefined;
  return {
    name,
    health: isFine ? 'fine' : 'warning',
    counts,
    isPaused: isPaused || summary.pausedUntilWallMs !== undefined,
    oldest: oldestWallMs === undefined ? '' : coarseDuration(nowMs - oldestWallMs),
    schedule,
    ...(failing && { failing }),
    ...(skippedRuns !== undefined && { skippedRuns }),
    ...times,
  };
}
