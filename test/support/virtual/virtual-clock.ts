/** Captured before `install-platform.ts` replaces it. */
const realSetImmediate = setImmediate;

/** Events in each turn of the real event loop. Node.js still drains ticks and promises between any two of them. */
const EVENTS_PER_TURN = 64;
const EVENTS_MAX = 2_000_000;

interface ClockEvent {
  readonly timeMs: number;
  readonly action: () => void;
}

/** A discrete-event clock: time jumps to the next event, and events of equal time run in the order of their scheduling. */
export class VirtualClock {
  /** Called after each event, once its ticks and promises have run. */
  afterEvent: (() => void) | undefined;
  #nowMs = 0;
  /** Latest first, since most new events are due soon. */
  readonly #events: ClockEvent[] = [];

  get nowMs(): number {
    return this.#nowMs;
  }

  schedule(delayMs: number, action: () => void): void {
    const timeMs = this.#nowMs + delayMs;
    const later = this.#events.findLastIndex((event) => event.timeMs > timeMs);
    this.#events.splice(later + 1, 0, { timeMs, action });
  }

  /** Runs one event at a time, each with all its ticks and promises. Rejects after a deadlock or in a busy loop. */
  runUntil(isDone: () => boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      let count = 0;
      const step = (): void => {
        if (isDone()) return resolve();
        this.afterEvent?.();
        const event = this.#events.pop();
        if (event === undefined) return reject(new Error('deadlock: no event is left'));
        if (++count > EVENTS_MAX) return reject(new Error(`busy loop: over ${EVENTS_MAX} events`));
        realSetImmediate(step);
        this.#nowMs = event.timeMs;
        event.action();
      };
      for (let lane = 0; lane < EVENTS_PER_TURN; lane++) realSetImmediate(step);
    });
  }
}
