interface Delivery {
  readonly dueMs: number;
  readonly deliver: () => void;
}

/** One direction of a connection: delivers events in order, each `delayMs` after it was sent. */
export class DelayLine {
  readonly #delayMs: number;
  readonly #opensMs: number;
  readonly #queue: Delivery[] = [];

  /** @param handshakeMs - time from now during which events wait at the sender */
  constructor(delayMs: number, handshakeMs = 0) {
    this.#delayMs = delayMs;
    this.#opensMs = performance.now() + handshakeMs;
  }

  send(deliver: () => void, addedMs = 0): void {
    this.#queue.push({
      dueMs: Math.max(performance.now(), this.#opensMs) + this.#delayMs + addedMs,
      deliver,
    });
    if (this.#queue.length === 1) this.#deliverDue();
  }

  #deliverDue(): void {
    for (let next = this.#queue[0]; next !== undefined; next = this.#queue[0]) {
      const waitMs = next.dueMs - performance.now();
      if (waitMs > 0) return void setTimeout(() => this.#deliverDue(), Math.ceil(waitMs));
      next.deliver();
      this.#queue.shift();
    }
  }
}
