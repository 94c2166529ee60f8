import { clearTimeout, setTimeout } from '../../lib/process/node-globals.ts';

/** At most one timer for each purpose. */
export class Deadlines<Purpose extends string> {
  readonly #timers = new Map<Purpose, NodeJS.Timeout>();

  /** Sets the timer for a purpose, and cancels an earlier one. The timer does not keep the process alive. */
  set(purpose: Purpose, delayMs: number, action: () => void): void {
    this.clear(purpose);
    const timer = setTimeout(() => {
      this.#timers.delete(purpose);
      action();
    }, delayMs);
    this.#timers.set(purpose, timer.unref());
  }

  hasAny(...purposes: readonly Purpose[]): boolean {
    return purposes.some((purpose) => this.#timers.has(purpose));
  }

  /** Keeps the process alive until these deadlines. */
  ref(...purposes: readonly Purpose[]): void {
    for (const purpose of purposes) this.#timers.get(purpose)?.ref();
  }

  clear(...purposes: readonly Purpose[]): void {
    for (const purpose of purposes) {
      clearTimeout(this.#timers.get(purpose));
      this.#timers.delete(purpose);
    }
  }
}
