import { isDeepStrictEqual } from 'node:util';
import type { Property } from './properties.ts';
import type { StoreState } from './store-state.ts';

/** Describes a violation. False if there is none. */
export type Problem = string | false;

interface Expectation {
  readonly property: Property;
  /** Time after the heal from which it must hold. */
  readonly boundMs: number;
  readonly findProblem: (store: StoreState) => Problem;
}

/** Collects the checks of one case. */
export class Checker {
  /** How much each property has checked. */
  readonly counts: Partial<Record<Property, number>> = {};
  /** The first violation. */
  violation: string | undefined;
  /** When the faults were healed; Infinity before that. */
  healedMs: number = Infinity;
  readonly #finalChecks: ((store: StoreState) => void)[] = [];
  readonly #expectations = new Set<Expectation>();
  #unmet = new Set<Expectation>();

  get isHealed(): boolean {
    return this.healedMs < Infinity;
  }

  /** Records the result of checking `count` observations. */
  check(property: Property, problem: Problem, count = 1): void {
    this.counts[property] = (this.counts[property] ?? 0) + count;
    if (problem !== false)
      this.violation ??= `${property}: ${problem} (at ${Math.round(performance.now())} ms)`;
  }

  /** Adds a safety check, which gets the final state. */
  atEnd(check: (store: StoreState) => void): void {
    this.#finalChecks.push(check);
  }

  /** Adds a liveness check, which must pass from `boundMs` after the heal. Returns the function that removes it. */
  eventually(property: Property, boundMs: number, findProblem: Expectation['findProblem']): () => void {
    const expectation = { property, boundMs, findProblem };
    this.#expectations.add(expectation);
    return () => void this.#expectations.delete(expectation);
  }

  /** Returns whether all liveness checks pass. A late one must fail twice in a row, since an event may be in flight. */
  hasConverged(store: StoreState): boolean {
    const unmetBefore = this.#unmet;
    this.#unmet = new Set();
    for (const expectation of this.#expectations) {
      const { property, boundMs, findProblem } = expectation;
      const problem = findProblem(store);
      if (problem === false) continue;
      this.#unmet.add(expectation);
      if (unmetBefore.has(expectation) && performance.now() > this.healedMs + boundMs)
        this.check(property, `${Math.round(boundMs)} ms after the heal, ${problem}`);
    }
    if (this.#unmet.size > 0) return false;
    for (const { property } of this.#expectations) this.check(property, false);
    return true;
  }

  finish(store: StoreState): void {
    for (const check of this.#finalChecks) check(store);
  }
}

export function findDifference(what: string, actual: unknown, expected: unknown): Problem {
  return (
    !isDeepStrictEqual(actual, expected) &&
    `${what} is ${JSON.stringify(actual)} instead of ${JSON.stringify(expected)}`
  );
}
