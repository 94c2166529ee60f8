import { TIMER_MS_MAX } from '../../lib/base/cap-timer-delays.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { clearTimeout, setTimeout } from '../../lib/process/node-globals.ts';
import { onAbort } from '../../lib/process/on-abort.ts';
import { abortedError } from './run-with-lock.ts';

const WAIT_ADVICE = 'Wait longer, or see who holds it: `npx kvorum lock list`.';
const OUTAGE_ADVICE = 'The cluster has not responded: run `npx kvorum why`.';

/** Ends a caller's wait for a lock when it is aborted or times out, or its client closes. */
export class WaitDeadline {
  readonly #rejection: Promise<never>;
  readonly #end = new AbortController();
  #reject: (error: StoreError) => void = () => undefined;
  #timer: NodeJS.Timeout | undefined;
  #unlisten: (() => void) | undefined;
  hasGivenUp = false;
  /** Last error from the cluster, which explains a long wait. */
  lastError: StoreError | undefined;

  /** @param request - `wait` is whether the call waits for other holders, and not only for the cluster */
  constructor(
    request: { readonly name: string; readonly wait: boolean },
    signal: AbortSignal | undefined,
    timeoutMs: number,
  ) {
    const { name, wait } = request;
    this.#rejection = new Promise((_, reject) => (this.#reject = reject));
    this.#rejection.catch(() => undefined);
    const abort = (): void => this.giveUp(abortedError(name, signal));
    if (signal?.aborted === true) abort();
    else if (signal !== undefined) this.#unlisten = onAbort(signal, abort);
    if (timeoutMs > TIMER_MS_MAX) return;
    this.#timer = setTimeout(() => {
      const message = `lock ${JSON.stringify(name)}: it could not be acquired within ${timeoutMs} ms`;
      const advice = wait ? WAIT_ADVICE : OUTAGE_ADVICE;
      const reason = wait ? 'long-wait' : undefined;
      this.giveUp(
        new StoreError('TIMEOUT', message, { outcome: 'not-applied', cause: this.lastError, advice, reason }),
      );
    }, timeoutMs);
  }

  /** Aborted when the call stops waiting. */
  get signal(): AbortSignal {
    return this.#end.signal;
  }

  /** Fails the wait with this error, unless it has already failed. */
  giveUp(error: StoreError): void {
    this.hasGivenUp = true;
    this.#reject(error);
  }

  /** Waits for `promise` until the deadline. If it has settled and the deadline has passed, the deadline wins. */
  during<T>(promise: Promise<T>): Promise<T> {
    return Promise.race([this.#rejection, promise]);
  }

  /** Rejects if the wait is over. */
  async check(): Promise<void> {
    await this.during(Promise.resolve());
  }

  end(): void {
    clearTimeout(this.#timer);
    this.#unlisten?.();
    this.#end.abort();
  }
}
