import type { Records } from '../../../records/records.ts';
import type { At, MachineEvent } from '../../framework/machine.ts';
import { SINCE } from '../../framework/since.ts';
import { canDeliver } from './deliver-messages.ts';
import { WAITERS_MAX } from './queue-limits.ts';
import { rateAllowance, getQueueMetadata, isStopped } from './queue-metadata.ts';
import { getCounts } from './queue-records.ts';
import { hasWaiters, type QueueRecheck, scheduleRecheck, wake } from './queue-waiters.ts';

/** Wakes consumers for ready messages, unless the queue is paused or rate limited. */
export function wakeConsumers(
  records: Records,
  queue: string,
  count: number,
  at: At,
): readonly MachineEvent[] {
  if (!hasWaiters(records, queue)) return [];
  const metadata = getQueueMetadata(records, queue);
  if (isStopped(metadata) || !canDeliver(records, queue)) return [];
  const allowed = rateAllowance(metadata, at);
  // The rate limit does not apply to waking all consumers. Otherwise each dead consumer would delay the messages by
  // another `WAKE_MS`.
  const wakesAll = count === Infinity && at.clusterVersion >= SINCE.unlimitedWakeAll;
  if (allowed.count > 0)
    return wake(records, queue, Math.min(count, wakesAll ? Infinity : allowed.count, WAITERS_MAX), at);
  scheduleRecheck(records, queue, { timeMs: allowed.nextMs, wakesAll: false });
  return [];
}

/**
 * Wakes consumers again for messages that are still ready: the rate limit may have delayed the messages, or the
 * consumers woken earlier may be gone.
 */
export function recheckQueue(
  records: Records,
  { queue, wakesAll }: QueueRecheck,
  at: At,
): readonly MachineEvent[] {
  const { ready } = getCounts(records, queue);
  if (ready === 0 || isStopped(getQueueMetadata(records, queue))) return [];
  const woken = wakeConsumers(records, queue, wakesAll ? Infinity : ready, at);
  return [{ kind: 'ready', key: `r${queue}`, value: null }, ...woken];
}
