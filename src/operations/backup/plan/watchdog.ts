import { StoreError } from '../../../lib/base/errors.ts';

/** Aborts work that has stalled, such as a transfer whose peer has lost power. */
export class Watchdog {
  readonly #controller = new AbortController();
  readonly #stallMs: number;
  readonly #unlisten: () => void;
  #timer: NodeJS.Timeout | undefined;

  /**
   * @param stallMs - longest allowed time without progress
   * @param signal - also aborts the work
   */
  constructor(stallMs: number, signal: AbortSignal) {
    this.#stallMs = stallMs;
    const abort = (): void => this.#controller.abort(signal.reason);
    signal.addEventListener('abort', abort);
    this.#unlisten = () => signal.removeEventListener('abort', abort);
    if (signal.aborted) abort();
    this.reportProgress();
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Records progress, which restarts the stall timer. */
  reportProgress(): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      const message = `no progress for ${Math.round(this.#stallMs / 1_000)} s`;
      this.#controller.abort(new StoreError('TIMEOUT', message, { outcome: 'not-applied' }));
    }, this.#stallMs);
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#unlisten();
  }
}
