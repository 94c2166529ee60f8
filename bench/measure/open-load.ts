import { type Clock, SYSTEM_CLOCK } from './clock.ts';
import { Latencies } from './latencies.ts';
import { startAtRate } from './start-at-rate.ts';

const POLL_MS = 10;

export interface OpenLoadOptions {
  readonly perSecond: number;
  readonly durationMs: number;
  /** Maximum number of calls in flight. Further calls fail immediately without being sent. */
  readonly pendingMax: number;
  readonly onError?: (error: unknown) => void;
}

export interface OpenLoadResult {
  /** Calls acknowledged while the load was offered. */
  readonly acknowledged: number;
  /** Calls acknowledged after the load had ended. */
  readonly late: number;
  /** Calls that were rejected, failed, or were never sent. */
  readonly failed: number;
  /** p99 latency of all acknowledged calls, in ms, each measured from the time at which it was due. */
  readonly p99Ms: number;
}

/**
 * Open-loop load: offers calls at a fixed rate, whether or not the store keeps up, then waits until every call has
 * completed.
 */
export async function runOpenLoad(
  operation: (sequence: number) => Promise<void>,
  { perSecond, durationMs, pendingMax, onError }: OpenLoadOptions,
  clock: Clock = SYSTEM_CLOCK,
): Promise<OpenLoadResult> {
  const latencies = new Latencies();
  const offered = Math.round((perSecond * durationMs) / 1000);
  const endMs = clock.nowMs() + durationMs;
  const calls = { pending: 0, acknowledged: 0, late: 0, failed: 0 };
  const call = async (sequence: number, dueMs: number): Promise<void> => {
    calls.pending++;
    try {
      await operation(sequence);
      const nowMs = clock.nowMs();
      latencies.record(nowMs - dueMs);
      if (nowMs <= endMs) calls.acknowledged++;
      else calls.late++;
    } catch (error) {
      onError?.(error);
      calls.failed++;
    } finally {
      calls.pending--;
    }
  };
  const start = (sequence: number, dueMs: number): void => {
    if (calls.pending < pendingMax) void call(sequence, dueMs);
    else calls.failed++;
  };
  await startAtRate(start, { perSecond, isFinished: (sequence) => sequence === offered }, clock);
  while (calls.pending > 0) await clock.sleep(POLL_MS);
  const { acknowledged, late, failed } = calls;
  return { acknowledged, late, failed, p99Ms: latencies.percentiles.p99Ms };
}
