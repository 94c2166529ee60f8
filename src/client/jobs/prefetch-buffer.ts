import { clearTimeout, performance, setTimeout } from '../../lib/process/node-globals.ts';
import type { QueueMessage } from '../queue/queue-message.ts';

/** Default number of jobs that a worker receives beyond its free slots. */
export const PREFETCH_DEFAULT = 40;
/** A job is short if its handler takes less than this many ms. */
const SHORT_JOB_MS = 5;
/** Number of consecutive short jobs after which a worker prefetches. */
const SHORT_JOBS_MIN = 10;
/**
 * Time in ms after which a job that has not started returns to the queue, where an idle worker can take it. This is far
 * below the visibility timeout, so prefetched jobs need no renewal.
 */
const HOLD_MS_MAX = 500;

/** Jobs that a worker has received but not started. While jobs are short, this saves round trips and commits. */
export class PrefetchBuffer {
  readonly #max: number;
  readonly #giveBack: (message: QueueMessage) => void;
  #messages: QueueMessage[] = [];
  #bufferedSinceMs = 0;
  #shortJobs = 0;
  #timer: NodeJS.Timeout | undefined;

  /** @param giveBack - returns a job to the queue without using an attempt */
  constructor(max: number, giveBack: (message: QueueMessage) => void) {
    this.#max = max;
    this.#giveBack = giveBack;
  }

  /** Number of jobs to receive beyond the free slots. */
  get extra(): number {
    return this.#shortJobs >= SHORT_JOBS_MIN ? this.#max : 0;
  }

  /** Holds jobs for which no slot is free. The buffer must be empty. */
  hold(messages: readonly QueueMessage[]): void {
    if (messages.length === 0) return;
    this.#messages = messages.toReversed();
    this.#bufferedSinceMs = performance.now();
    if (messages.every(({ mayPrefetch }) => mayPrefetch))
      this.#timer = setTimeout(() => this.release(), HOLD_MS_MAX);
    else this.release();
  }

  /** Takes the next job to start; undefined if there is none. */
  take(): QueueMessage | undefined {
    // If the event loop was blocked, the timer may not have fired yet, although the jobs may have been redelivered to
    // another worker.
    if (this.#messages.length > 0 && performance.now() - this.#bufferedSinceMs > HOLD_MS_MAX) this.release();
    if (this.#messages.length === 1) clearTimeout(this.#timer);
    return this.#messages.pop();
  }

  /** Records how long a job took that succeeded. */
  onDone({ mayPrefetch }: QueueMessage, durationMs: number): void {
    this.#shortJobs = mayPrefetch && durationMs < SHORT_JOB_MS ? this.#shortJobs + 1 : 0;
  }

  /** Gives back all held jobs, and stops prefetching until jobs have been short again. */
  release(): void {
    clearTimeout(this.#timer);
    this.#shortJobs = 0;
    for (const message of this.#messages.splice(0).reverse()) this.#giveBack(message);
  }
}
