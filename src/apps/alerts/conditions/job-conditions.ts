import type { Condition } from '../../../client/alerts/alerts-client.ts';
import { runTimes } from '../../../client/jobs/run-times.ts';
import type { QueueSummary } from '../../../core/machine/features/queue/queue-types.ts';
import { plural } from '../../../lib/text/plural.ts';
import { timestampText } from '../../../lib/text/timestamp.ts';
import { type ConditionName, conditionOf } from './condition-table.ts';

export interface JobOptions {
  /** Maximum number of queues that get an individual alert, per kind of alert. The rest are only counted. */
  readonly namedMax: number;
  readonly nowMs: number;
}

/** Detects dead-lettered jobs, and scheduled runs that no worker has started. */
export function jobConditions(
  queues: readonly QueueSummary[],
  { namedMax, nowMs }: JobOptions,
): readonly Condition[] {
  const failed = queues.flatMap(({ queue, counts }): readonly Found[] => {
    if (counts.failed === 0) return [];
    const jobs = plural(counts.failed, 'job');
    return [[queue, `${jobs} of ${queue} failed, and will not be retried.`]];
  });
  const missed = queues.flatMap((summary): readonly Found[] => {
    const { missedMs } = runTimes(summary, nowMs) ?? {};
    if (missedMs === undefined) return [];
    const { queue } = summary;
    return [
      [queue, `No worker has started the run of ${queue} that was due at ${timestampText(missedMs)} UTC.`],
    ];
  });
  return [...named('jobs-failed', failed, namedMax), ...named('run-missed', missed, namedMax)];
}

type Found = readonly [queue: string, text: string];

function named(name: ConditionName, problems: readonly Found[], namedMax: number): readonly Condition[] {
  const rest = problems.length - namedMax;
  return [
    ...problems.slice(0, namedMax).map(([queue, text]) => conditionOf(name, queue, text)),
    ...(rest > 0 ? [conditionOf(name, '', `Other queues with the same problem: ${rest}.`)] : []),
  ];
}
