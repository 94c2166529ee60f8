/** Metadata of a queue: whether it is paused, its rate limit, its schedule and its configuration. */

import type { ReadRecords, Records } from '../../../records/records.ts';
import type { At } from '../../framework/machine.ts';
import { SCHEDULE_TIMES_RETAINED } from './queue-limits.ts';
import { moveTimer } from './queue-timers.ts';
import type { QueueRate, QueueSend } from './queue-types.ts';

export interface QueueMetadata extends RateWindow {
  readonly isPaused?: boolean;
  /** End of a timed pause, in log time and, for display, on the wall clock. */
  readonly pausedUntil?: { readonly timeMs: number; readonly wallMs: number } | undefined;
  readonly bytesMax?: number | undefined;
  readonly failedTtlMs?: number | undefined;
  readonly historyTtlMs?: number | undefined;
  readonly idTtlMs?: number | undefined;
  /** Whether messages may be held back, see held-messages.ts. */
  readonly hasHeld?: boolean;
  /** Log time of the next scan for expired dead letters, and the id after which it starts. */
  readonly scan?: { readonly dueMs: number; readonly after: number } | undefined;
  /** Whether a consumer has asked for reports of dead letters. */
  readonly reportsFailures?: boolean;
  /** Schedule expression that a process declared when it started. */
  readonly schedule?: string;
  /** Wall-clock time at which the schedule expression was registered. No run is triggered for this or an earlier time. */
  readonly sinceMs?: number;
  /** Wall-clock times of the most recently claimed scheduled runs, in the order in which they were claimed. */
  readonly times?: readonly number[];
  /** Number of the latest claimed times that got no run. */
  readonly skippedRuns?: number | undefined;
  /** Whether the schedule lets runs overlap. */
  readonly overlap?: boolean | undefined;
}

/** A rate limit and its usage. */
export interface RateWindow {
  readonly rate?: QueueRate | undefined;
  /**
   * Sliding window of the rate limiter, which divides `rate.perMs` into buckets: each bucket's start (in log time)
   * and its number of deliveries.
   */
  readonly given?: readonly (readonly [timeMs: number, count: number])[];
}

/** Number of buckets in the rate limiter's sliding window. More buckets release messages sooner, but use more memory. */
const RATE_BUCKETS = 20;

export function getQueueMetadata(records: ReadRecords, queue: string): QueueMetadata {
  return records.get<QueueMetadata>(`x${queue}`) ?? {};
}

/** Stores the metadata of a queue, or deletes the record if no field is set. */
export function putQueueMetadata(records: Records, queue: string, metadata: QueueMetadata): void {
  const known = Object.entries(metadata).filter(([, value]) => value !== undefined && value !== false);
  if (known.length === 0) records.delete(`x${queue}`);
  else records.put(`x${queue}`, Object.fromEntries(known));
}

/** Whether the queue is paused, for a time or until it is resumed. */
export function isStopped({ isPaused, pausedUntil }: QueueMetadata): boolean {
  return isPaused === true || pausedUntil !== undefined;
}

/** Sets or cancels a timed pause. */
export function setTimedPause(
  records: Records,
  queue: string,
  pausedUntil: QueueMetadata['pausedUntil'],
): void {
  const metadata = getQueueMetadata(records, queue);
  moveTimer(records, { kind: 'pause', queue }, metadata.pausedUntil?.timeMs, pausedUntil?.timeMs);
  putQueueMetadata(records, queue, { ...metadata, pausedUntil });
}

/** Returns the sorted names from `from` on of queues that have metadata. */
export function queuesWithMetadata(records: ReadRecords, from: string, limit: number): readonly string[] {
  return Array.from(records.range(`x${from}`, 'y', { limit }), ([key]) => key.slice(1));
}

/**
 * Deduplicates scheduled runs: each run time is claimed only once, so several senders produce one message. A claimed
 * time also blocks earlier times, unless it is in the leader's future, since it then came from a clock that was ahead.
 * Processes with an old schedule expression can still claim their times while a new one is rolled out.
 *
 * @returns whether to send a message for this time, or why not
 */
export function claimScheduledTime(
  records: Records,
  { queue, schedule = '', dueWallMs = 0, isJoining = false }: QueueSend,
  { wallMs }: At,
): 'send' | 'known' | 'too-early' {
  if (dueWallMs > wallMs) return 'too-early';
  const metadata = getQueueMetadata(records, queue);
  const { times = [] } = metadata;
  if (metadata.schedule === undefined || (isJoining && metadata.schedule !== schedule)) {
    putQueueMetadata(records, queue, { ...metadata, schedule, sinceMs: dueWallMs });
    return 'known';
  }
  const skipped = metadata.schedule === schedule && metadata.sinceMs !== undefined ? [metadata.sinceMs] : [];
  const isPast = (timeMs: number): boolean =>
    timeMs === dueWallMs || (timeMs > dueWallMs && timeMs <= wallMs);
  if ([...times, ...skipped].some(isPast)) return 'known';
  putQueueMetadata(records, queue, {
    ...metadata,
    times: [...times, dueWallMs].slice(-SCHEDULE_TIMES_RETAINED),
  });
  return 'send';
}

/** Returns how many messages the rate limit allows now and, if none, the log time at which it allows the next one. */
export function rateAllowance(
  { rate, given = [] }: RateWindow,
  { timeMs }: At,
): { readonly count: number; readonly nextMs: number } {
  if (rate === undefined) return { count: Infinity, nextMs: timeMs };
  const recent = given.filter(([beganMs]) => bucketExpiryMs(beganMs, rate) > timeMs);
  const count = rate.max - recent.reduce((sum, [, each]) => sum + each, 0);
  return { count: Math.max(0, count), nextMs: bucketExpiryMs(recent[0]?.[0] ?? timeMs, rate) };
}

/** Counts delivered messages against the rate limit. */
export function countDeliveries<Notes extends RateWindow>(
  notes: Notes,
  count: number,
  { timeMs }: At,
): Notes {
  const { rate, given = [] } = notes;
  if (rate === undefined || count === 0) return notes;
  const beganMs = timeMs - (timeMs % bucketMs(rate));
  const recent = given.filter(([each]) => bucketExpiryMs(each, rate) > timeMs);
  const last = recent.at(-1);
  if (last?.[0] !== beganMs) return { ...notes, given: [...recent, [beganMs, count]] };
  return { ...notes, given: [...recent.slice(0, -1), [beganMs, last[1] + count]] };
}

/** Returns the log time from which no delivery counts against the rate limit; undefined if none counts now. */
export function windowExpiryMs({ rate, given = [] }: RateWindow, { timeMs }: At): number | undefined {
  const last = given.at(-1);
  const expiryMs = rate === undefined || last === undefined ? 0 : bucketExpiryMs(last[0], rate);
  return expiryMs > timeMs ? expiryMs : undefined;
}

/** Returns the log time at which the bucket that started at `beganMs` drops out of the sliding window. */
function bucketExpiryMs(beganMs: number, rate: QueueRate): number {
  return beganMs + bucketMs(rate) + rate.perMs;
}

function bucketMs({ perMs }: QueueRate): number {
  return Math.max(1, Math.ceil(perMs / RATE_BUCKETS));
}
