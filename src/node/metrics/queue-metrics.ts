import { summarizeQueues } from '../../core/machine/features/queue/query-queue.ts';
import { QUEUE_LIST_MAX } from '../../core/machine/features/queue/queue-limits.ts';
import { QUEUES, STATES } from '../../core/machine/features/queue/queue-requests.ts';
import type { QueueSummary } from '../../core/machine/features/queue/queue-types.ts';
import type { ReadSpaces } from '../../core/records/spaces.ts';
import { displayText } from '../../lib/base/binary-string.ts';
import type { Metric } from '../../lib/metrics/metrics-text.ts';

/** Returns the metrics of each queue, for the first `QUEUE_LIST_MAX` by name. */
export function queueMetrics(spaces: ReadSpaces | undefined): readonly Metric[] {
  const queues = spaces === undefined ? [] : summarizeQueues(spaces.space(QUEUES), '', QUEUE_LIST_MAX);
  const nowMs = Date.now();
  const gauge = (name: string, help: string, valueOf: (summary: QueueSummary) => number): Metric => ({
    kind: 'gauge',
    name,
    help,
    samples: queues.map((summary) => ({
      labels: { queue: displayText(summary.queue) },
      value: valueOf(summary),
    })),
  });
  return [
    {
      kind: 'gauge',
      name: 'kvorum_queue_depth',
      help: 'Messages in a queue, by state.',
      samples: queues.flatMap(({ queue, counts }) =>
        STATES.map((state) => ({ labels: { queue: displayText(queue), state }, value: counts[state] })),
      ),
    },
    gauge('kvorum_queue_bytes', 'Size of the messages and job results of a queue.', ({ bytes = 0 }) => bytes),
    gauge(
      'kvorum_queue_oldest_ready_seconds',
      'Time since the oldest ready message of a queue was sent; 0 if none is ready.',
      ({ oldestWallMs = nowMs }) => Math.max(0, nowMs - oldestWallMs) / 1_000,
    ),
    gauge('kvorum_queue_paused', 'Whether a queue is paused: 1 or 0.', ({ isPaused, pausedUntilWallMs }) =>
      Number(isPaused === true || pausedUntilWallMs !== undefined),
    ),
  ];
}
