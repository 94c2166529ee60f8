import { Problem } from '../shared/problem.ts';

/**
 * Maximum number of requests that hash passwords concurrently. With two per hashing thread, a thread stays busy
 * while one request waits for the store.
 */
const CONCURRENCY_MAX = 4;
/** Average hashing time in ms per password with two threads. Used to estimate `Retry-After`. */
const PASSWORD_MS = 50;

/**
 * A bounded wait queue that limits concurrent password hashing. When the queue is full, new requests are rejected
 * immediately (load shedding). If a client disconnects while queued, its password is not hashed.
 */
export class PasswordHashQueue {
  readonly #waitingMax: number;
  readonly #waiting = new Set<() => void>();
  #running = 0;

  constructor(waitingMax: number) {
    this.#waitingMax = waitingMax;
  }

  /** @throws Problem `too-many-logins` */
  async run<T>(signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    signal.throwIfAborted();
    if (this.#running >= CONCURRENCY_MAX) await this.#waitForSlot(signal);
    else this.#running++;
    try {
      return await work();
    } finally {
      const [next] = this.#waiting;
      if (next === undefined) this.#running--;
      else next();
    }
  }

  /** Resolves when another request hands its slot to this request. */
  #waitForSlot(signal: AbortSignal): Promise<void> {
    const { size } = this.#waiting;
    if (size >= this.#waitingMax) {
      const retryAfterMs = size * PASSWORD_MS;
      throw new Problem('too-many-logins', `${size} passwords are waiting to be checked`, { retryAfterMs });
    }
    return new Promise((resolve, reject) => {
      const leave = (): void => {
        this.#waiting.delete(start);
        reject(signal.reason as Error);
      };
      const start = (): void => {
        signal.removeEventListener('abort', leave);
        this.#waiting.delete(start);
        resolve();
      };
      this.#waiting.add(start);
      signal.addEventListener('abort', leave, { once: true });
    });
  }
}
