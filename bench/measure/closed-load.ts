import { Latencies, type LatencyPercentiles } from './latencies.ts';

export interface LoadOptions {
  /** Number of operations in flight at any time. A new operation starts when another completes. */
  readonly inFlight: number;
  /** Initial period in which operations are not counted, in ms. */
  readonly warmUpMs?: number;
  readonly durationMs: number;
}

export interface LoadResult extends LatencyPercentiles {
  readonly operations: number;
  readonly perSecond: number;
}

/** Closed-loop load: keeps `inFlight` operations in flight, and measures those that complete after the warm-up. */
export async function runLoad(
  operation: (sequence: number) => Promise<void>,
  { inFlight, warmUpMs = 0, durationMs }: LoadOptions,
): Promise<LoadResult> {
  const latencies = new Latencies();
  const beginMs = performance.now() + warmUpMs;
  const endMs = beginMs + durationMs;
  let sequence = 0;
  let operations = 0;
  const worker = async (): Promise<void> => {
    for (let startMs = performance.now(); startMs < endMs;) {
      await operation(sequence++);
      const doneMs = performance.now();
      if (doneMs >= beginMs && doneMs <= endMs) {
        operations++;
        latencies.record(doneMs - startMs);
      }
      startMs = doneMs;
    }
  };
  await Promise.all(Array.from({ length: inFlight }, worker));
  return { operations, perSecond: (operations * 1000) / durationMs, ...latencies.percentiles };
}

/** Runs the operations 0 to `count` - 1, with `inFlight` of them in flight at any time. */
export async function runAll(
  operation: (sequence: number) => Promise<unknown>,
  { inFlight, count }: { readonly inFlight: number; readonly count: number },
): Promise<void> {
  let next = 0;
  const worker = async (): Promise<void> => {
    for (let at = next++; at < count; at = next++) await operation(at);
  };
  await Promise.all(Array.from({ length: inFlight }, worker));
}
