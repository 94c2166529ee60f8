import { poll } from '../src/lib/process/retry.ts';
import { ClusterError } from './cluster-error.ts';

const POLL_MS = 25;

export interface WaitOptions {
  /** The expected event, for the error message, such as `a leader that a majority follows`. */
  readonly what: string;
  readonly timeoutMs: number;
  /** Aborting this signal fails the wait with ClusterError `interrupted`. */
  readonly signal?: AbortSignal | undefined;
  /** Describes the progress towards the event. Each change restarts the full `timeoutMs`. */
  readonly progress?: () => string;
}

/** Polls `probe` until it returns a value, and returns that value. Throws ClusterError `timeout` if that takes too long. */
export async function waitUntil<T>(
  options: WaitOptions,
  probe: () => Promise<T | undefined> | T | undefined,
): Promise<T> {
  let deadlineMs = performance.now() + options.timeoutMs;
  let progress = options.progress?.();
  return poll<T>({ delayMs: POLL_MS }, async () => {
    const result = await probe();
    if (result !== undefined) return result;
    if (options.signal?.aborted === true) {
      throw new ClusterError('interrupted', `interrupted while waiting for: ${options.what}`);
    }
    const before = progress;
    progress = options.progress?.();
    const nowMs = performance.now();
    if (progress !== before) deadlineMs = nowMs + options.timeoutMs;
    if (nowMs >= deadlineMs) {
      throw new ClusterError(
        'timeout',
        `timed out after ${options.timeoutMs} ms waiting for: ${options.what}`,
      );
    }
    return undefined;
  });
}
