import { WORKER_LOSSES_MAX } from '../../core/machine/features/queue/queue-limits.ts';
import { QUEUE_REQUESTS, SCHEDULE_GROUP } from '../../core/machine/features/queue/queue-requests.ts';
import type { HistoryDetail } from '../../core/machine/features/queue/run-types.ts';
import type { RunStart } from '../../core/machine/features/queue/workflow/workflow-types.ts';
import type { Schedule } from '../../lib/calendar/schedule.ts';
import { toBinary } from '../bytes.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import { expectKind, builtInMachineClient } from '../machine-client.ts';
import { hostClock } from './host-clock.ts';
import { retryTransient } from './retry-transient.ts';
import { ScheduleTimes } from './schedule-times.ts';

interface ScheduledJob {
  readonly name: string;
  readonly schedule: Schedule;
  readonly attempts: number;
  readonly history?: HistoryDetail | undefined;
  readonly overlap?: boolean;
  readonly newRun?: () => RunStart;
}

/** Timeout in ms for submitting a scheduled run, so that after an outage only the latest due run is submitted. */
const SUBMIT_TIMEOUT_MS = 10_000;
/** Body of the message for each scheduled run. */
export const SCHEDULED_BODY = '{}';

/**
 * Sends a job at each scheduled time until the signal is aborted. Every worker does this, and the cluster accepts
 * only the first submission. The cluster checks the time on its own clock, so a fast worker clock starts no job early.
 */
export async function runJobSchedule(
  channel: ClusterChannel,
  { name, schedule, attempts, history, newRun, overlap = false }: ScheduledJob,
  signal: AbortSignal,
): Promise<void> {
  const { clock = hostClock } = channel;
  const machine = builtInMachineClient(channel, QUEUE_REQUESTS);
  const send = async (dueWallMs: number, isJoining: boolean): Promise<number | undefined> => {
    const command = {
      kind: 'send',
      queue: toBinary(name),
      body: new TextEncoder().encode(SCHEDULED_BODY),
      ...(overlap ? { overlap } : { group: SCHEDULE_GROUP, unique: SCHEDULE_GROUP }),
      losses: WORKER_LOSSES_MAX,
      attempts,
      dueWallMs,
      schedule: schedule.text,
      ...(history && { history }),
      ...(newRun && { workflow: newRun() }),
      ...(isJoining && { isJoining }),
    } as const;
    const { result } = await machine.command(command, { timeoutMs: SUBMIT_TIMEOUT_MS, signal });
    const reply = expectKind(result, 'sent', 'skipped');
    return reply.kind === 'skipped' ? reply.wallMs : undefined;
  };
  const times = new ScheduleTimes(schedule);
  const enqueueNext = async (): Promise<void> => {
    const nowMs = clock.nowMs();
    const dueMs = times.due(nowMs);
    if (dueMs === undefined) await clock.until(times.next(nowMs), signal);
    else times.onResult(dueMs, nowMs, await send(dueMs, times.isJoining));
  };
  while (!signal.aborted) await retryTransient(signal, enqueueNext);
}
