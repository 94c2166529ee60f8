import { backoffMs } from '../base/backoff-ms.ts';
/** Retries, polling and exponential backoff with jitter. They use real timers even if a test installs fake timers. */
import { AbortScope } from './abort-scope.ts';
import { pause, setImmediate } from './node-globals.ts';

export interface SleepOptions {
  readonly signal?: AbortSignal | undefined;
  /** Whether the timer keeps the process alive. Default: true. */
  readonly ref?: boolean;
}

export interface PollOptions extends SleepOptions {
  /** Delay between two attempts, or a function that returns the next delay. */
  readonly delayMs: number | (() => number);
}

export interface RetryOptions extends PollOptions {
  /** Whether to retry after this error. Attempts count from 1. Default: retry after every error. */
  readonly shouldRetry?: (error: unknown, attempt: number) => boolean;
}

/**
 * Calls `probe` until it returns something other than `undefined`, and returns that. Attempts count from 1. Rejects if
 * `probe` throws, and with an AbortError instead of waiting once the signal is aborted.
 */
export async function poll<T>(
  { delayMs, signal, ref = true }: PollOptions,
  probe: (attempt: number) => Promise<T | undefined> | T | undefined,
): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    const result = await probe(attempt);
    if (result !== undefined) return result;
    await pause(typeof delayMs === 'number' ? delayMs : delayMs(), undefined, { signal, ref });
  }
}

/**
 * Retries `action` until it succeeds. Rejects with the first error for which `shouldRetry` returns false. Handles the
 * abort signal as `poll` does.
 */
export async function retry<T>(options: RetryOptions, action: () => Promise<T>): Promise<T> {
  const { value } = await poll(options, async (attempt) => {
    try {
      return { value: await action() };
    } catch (error) {
      if (options.shouldRetry?.(error, attempt) === false) throw error;
      return undefined;
    }
  });
  return value;
}

/** Resolves after a delay, or as soon as the signal is aborted. Never rejects. */
export function sleep(delayMs: number, options?: SleepOptions): Promise<void> {
  return pause(delayMs, undefined, options).catch(() => undefined);
}

/** Waits for the work, but resolves to undefined after `timeoutMs`. The work itself continues. */
export async function waitAtMost<T>(
  promise: Promise<T>,
  timeoutMs: number,
  { ref = true }: Pick<SleepOptions, 'ref'> = {},
): Promise<T | undefined> {
  using scope = new AbortScope();
  return await Promise.race([promise, pause(timeoutMs, undefined, { signal: scope.signal, ref })]);
}

/** Retry backoff: exponential backoff with jitter, so that many clients do not retry at the same moment. */
export class Backoff {
  readonly #minMs: number;
  readonly #maxMs: number;
  #retries = 0;

  constructor(minMs: number, maxMs: number) {
    this.#minMs = minMs;
    this.#maxMs = Math.max(minMs, maxMs);
  }

  /** Returns the next delay in ms: a random value between 50 and 100 % of the exponential delay. */
  nextMs(): number {
    const wholeMs = backoffMs(Math.min(this.#retries++, 20), this.#minMs, this.#maxMs);
    return wholeMs / 2 + (Math.random() * wholeMs) / 2;
  }

  reset(): void {
    this.#retries = 0;
  }
}

/**
 * Rejects after a turn of the event loop. For retryable errors that need no I/O: a caller that retries at once would
 * otherwise never let its process read a response or run a timer.
 */
export function rejectLater(error: unknown): Promise<never> {
  return new Promise((_, reject) => setImmediate(() => reject(error)));
}
