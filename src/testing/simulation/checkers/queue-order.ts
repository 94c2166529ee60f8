import type { QueueKeyLimit, QueueRate } from '../../../core/machine/features/queue/queue-types.ts';
import { claim } from '../violation.ts';

const NAME = 'queue model';
/** Rate limit tolerance: a delivery may count toward the limit for up to (1 + `RATE_SLACK`) × the rate window. */
const RATE_SLACK = 0.1;

export interface RankedMessage {
  readonly id: number;
  readonly priority: number;
  /** Limit key; empty if the message has none. */
  readonly key: string;
}

/** Log times of deliveries, for checking a rate limit. */
export class Deliveries {
  readonly #timesMs: number[] = [];

  /** @throws Violation if the delivery exceeds the rate limit */
  add(timeMs: number, rate: QueueRate | undefined): void {
    this.#timesMs.push(timeMs);
    if (rate === undefined) return;
    const recent = this.#since(timeMs - rate.perMs);
    claim(recent <= rate.max, NAME, () => `${recent} messages were given out in ${rate.perMs} ms`);
  }

  /** Whether the rate limit may block further deliveries. */
  mayBeFull(timeMs: number, rate: QueueRate | undefined): boolean {
    return rate !== undefined && this.#since(timeMs - rate.perMs * (1 + RATE_SLACK) - 1) >= rate.max;
  }

  #since(afterMs: number): number {
    return this.#timesMs.filter((timeMs) => timeMs > afterMs).length;
  }
}

/** Model of the order in which a queue delivers: by priority within a key, with keys taking turns within their limits. */
export class QueueOrder {
  readonly #limits = new Map<string, QueueKeyLimit>();
  readonly #deliveries = new Map<string, Deliveries>();

  setLimit(limit: QueueKeyLimit): void {
    this.#limits.set(limit.key, limit);
  }

  /** Returns the next message of each key that its limits certainly do not hold back. */
  deliverable<Message extends RankedMessage>(
    ready: readonly Message[],
    running: readonly RankedMessage[],
    timeMs: number,
  ): readonly Message[] {
    return firstOfEachKey(ready).filter(({ key }) => {
      const isThrottled = this.#deliveries.get(key)?.mayBeFull(timeMs, this.#limits.get(key)?.rate) === true;
      return this.#hasSlot(key, running) && !isThrottled;
    });
  }

  /**
   * Checks one delivery.
   *
   * @param earlier - keys of the messages that the same command has already delivered
   * @throws Violation
   */
  deliver(
    message: RankedMessage,
    {
      ready,
      running,
      earlier,
    }: {
      readonly ready: readonly RankedMessage[];
      readonly running: readonly RankedMessage[];
      readonly earlier: readonly string[];
    },
    timeMs: number,
  ): void {
    const { id, key } = message;
    claim(
      firstOfEachKey(ready).includes(message),
      NAME,
      () => `a consumer got the message ${id} out of order`,
    );
    claim(this.#hasSlot(key, running), NAME, () => `the message ${id} exceeds the concurrency of its key`);
    const previous = earlier.lastIndexOf(key);
    const skipped = this.deliverable(ready, running, timeMs).find(
      (other) => previous !== -1 && earlier.lastIndexOf(other.key) < previous,
    );
    claim(skipped === undefined, NAME, () => `the key of ${id} had two turns while ${skipped?.id} waited`);
    const deliveries = this.#deliveries.get(key) ?? new Deliveries();
    this.#deliveries.set(key, deliveries);
    deliveries.add(timeMs, this.#limits.get(key)?.rate);
  }

  #hasSlot(key: string, running: readonly RankedMessage[]): boolean {
    return (
      running.filter((each) => each.key === key).length < (this.#limits.get(key)?.concurrency ?? Infinity)
    );
  }
}

function firstOfEachKey<Message extends RankedMessage>(ready: readonly Message[]): readonly Message[] {
  const lastFirst = ready.toSorted((one, other) => one.priority - other.priority || other.id - one.id);
  return [...new Map(lastFirst.map((message) => [message.key, message])).values()];
}
