import { setImmediate as nextRound } from 'node:timers/promises';
import { isObject } from '../../../src/lib/base/is-object.ts';

/** A clock that advances only while none of the observed objects has a call in progress. */
export class VirtualClock {
  #nowMs = 0;
  #calls = 0;
  readonly #sleepers = new Map<() => void, number>();

  nowMs = (): number => this.#nowMs;

  sleep = (ms: number, signal: AbortSignal): Promise<void> =>
    new Promise((resolve) => {
      const wake = (): void => {
        this.#sleepers.delete(wake);
        signal.removeEventListener('abort', wake);
        resolve();
      };
      this.#sleepers.set(wake, this.#nowMs + ms);
      signal.addEventListener('abort', wake);
      if (signal.aborted) wake();
    });

  observe<Value>(value: Value): Value {
    if (value instanceof Promise) {
      this.#calls++;
      return value.finally(() => this.#calls--) as Value;
    }
    if (!isObject(value) && typeof value !== 'function') return value;
    return new Proxy(value, {
      apply: (action, _, args) => this.observe(Reflect.apply(action as () => unknown, undefined, args)),
      get: (object, name) => {
        const member: unknown = Reflect.get(object, name);
        return this.observe(typeof member === 'function' ? member.bind(object) : member);
      },
    });
  }

  async advance(ms: number): Promise<void> {
    const endMs = this.#nowMs + ms;
    for (;;) {
      do await nextRound();
      while (this.#calls > 0);
      const [next] = [...this.#sleepers].toSorted(([, one], [, other]) => one - other);
      if (next === undefined || next[1] > endMs) break;
      this.#nowMs = next[1];
      next[0]();
    }
    this.#nowMs = endMs;
  }
}
