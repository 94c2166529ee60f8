import { Latencies, type LatencyPercentiles } from './latencies.ts';
import { startAtRate } from './start-at-rate.ts';

export interface PacedResult extends LatencyPercentiles {
  readonly operations: number;
  readonly failures: number;
}

/**
 * Starts operations at a fixed rate until `isFinished` returns true, whether or not earlier ones have completed.
 * Latency is measured from the time at which an operation was due, so a store that stalls does not look fast (no
 * coordinated omission).
 */
export async function runPaced(
  operation: (sequence: number) => Promise<void>,
  perSecond: number,
  isFinished: () => boolean,
): Promise<PacedResult> {
  const latencies = new Latencies();
  const pending = new Set<Promise<void>>();
  let failures = 0;
  let operations = 0;
  const start = (sequence: number, dueMs: number): void => {
    operations++;
    const ended = operation(sequence)
      .catch(() => {
        failures++;
      })
      .then(() => {
        latencies.record(performance.now() - dueMs);
        pending.delete(ended);
      });
    pending.add(ended);
  };
  await startAtRate(start, { perSecond, isFinished });
  await Promise.all(pending);
  return { operations, failures, ...latencies.percentiles };
}
