/**
 * Receives the calls that `withProbes` inserts. A test *reaches* a mutant if the mutated code would have computed another
 * value in it at least once. No other test can find that mutant.
 */
export class Probes {
  readonly #isReached = new Uint8Array(2 ** 16);
  readonly #onReached: (id: number) => void;

  /** @param onReached - called once for each mutant, and again after a `reset` */
  constructor(onReached: (id: number) => void) {
    this.#onReached = onReached;
  }

  reset(): void {
    this.#isReached.fill(0);
  }

  reach(id: number): void {
    if (this.#isReached[id] === 1) return;
    this.#isReached[id] = 1;
    this.#onReached(id);
  }

  unless<T>(id: number, mutated: boolean, value: T): T {
    if (value !== mutated) this.reach(id);
    return value;
  }

  '<'(id: number, left: number, right: number): boolean {
    if (left === right) this.reach(id);
    return left < right;
  }

  '<='(id: number, left: number, right: number): boolean {
    if (left === right) this.reach(id);
    return left <= right;
  }

  '>'(id: number, left: number, right: number): boolean {
    return this['<'](id, right, left);
  }

  '>='(id: number, left: number, right: number): boolean {
    return this['<='](id, right, left);
  }
}
