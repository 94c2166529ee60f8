/** The writes of documents in one attempt of a transaction, which the callback need not await. */
export class PendingWrites {
  readonly #unfinished = new Set<Promise<void>>();
  /** The error of each failed write, unless the callback has caught it. */
  readonly #failures = new Map<Promise<unknown>, unknown>();
  #hasCallbackEnded = false;

  /** Returns the promise for the callback. Its rejection is never unhandled, since `complete` reports it. */
  add<Result>(write: Promise<Result>): Promise<Result> {
    const settled: Promise<void> = write
      .catch((error: unknown) => void this.#failures.set(write, error))
      .then(() => void this.#unfinished.delete(settled));
    this.#unfinished.add(settled);
    const observed = new ObservedPromise<Result>((resolve, reject) => void write.then(resolve, reject));
    observed.catch(() => undefined);
    observed.onCaught = () => {
      if (!this.#hasCallbackEnded) this.#failures.delete(write);
    };
    return observed;
  }

  /** Waits for all writes, once the callback has ended. Throws the first error that the callback has not caught. */
  async complete(): Promise<void> {
    this.#hasCallbackEnded = true;
    while (this.#unfinished.size > 0) await Promise.all(this.#unfinished);
    for (const error of this.#failures.values()) throw error;
  }
}

/** A promise that reports when a handler gets its rejection. Only for a subclass does `await` call `then`. */
class ObservedPromise<Result> extends Promise<Result> {
  onCaught: (() => void) | undefined;

  // oxlint-disable-next-line unicorn/no-thenable -- it is a promise
  override then<Fulfilled = Result, Rejected = never>(
    onFulfilled?: ((value: Result) => Fulfilled | PromiseLike<Fulfilled>) | null,
    onRejected?: ((reason: unknown) => Rejected | PromiseLike<Rejected>) | null,
  ): Promise<Fulfilled | Rejected> {
    const { onCaught } = this;
    if (typeof onRejected !== 'function') return Object.assign(super.then(onFulfilled), { onCaught });
    return super.then(onFulfilled, (reason: unknown) => {
      onCaught?.();
      return onRejected(reason);
    });
  }
}
