import { present } from '../../lib/base/assert.ts';
import type { Random } from '../../lib/base/random.ts';
import type { BalancingLimits } from './balancing-limits.ts';
import type { Instance } from './instance.ts';
import type { Member } from './member.ts';

/** Interval at which the weights of instances in slow start are recomputed. */
const SLOW_START_REFRESH_MS = 100;

/**
 * The instances that are eligible for requests, with their weights. The list is rebuilt only when something changes,
 * so that choosing an instance need not scan all instances.
 */
export class Candidates<T extends Instance> {
  readonly members: readonly Member<T>[];
  /** Current effective weight of each member. */
  readonly weights: readonly number[];
  /** Number of passing instances, including ejected and unhealthy ones. */
  readonly passing: number;
  /** Number of passing instances that are ejected or unhealthy. */
  readonly out: number;
  /** Panic mode: whether ejected and unhealthy instances are used too, because too few healthy ones are left. */
  readonly isPanic: boolean;
  /** Time until which the list is valid if nothing else changes. */
  readonly untilMs: number;
  /** Cumulative weights: for each member, the sum of the weights up to and including its own. */
  readonly #sums: readonly number[];

  constructor(all: Iterable<Member<T>>, limits: BalancingLimits, nowMs: number) {
    const passing = [...all].filter(({ isPassing }) => isPassing);
    const usable = passing.filter(({ isExcluded }) => !isExcluded);
    this.passing = passing.length;
    this.out = passing.length - usable.length;
    this.isPanic = usable.length < passing.length * limits.usablePartMin;
    this.members = this.isPanic ? passing : usable;
    let untilMs = Infinity;
    for (const { circuitBreaker } of passing)
      if (circuitBreaker.isOpen) untilMs = Math.min(untilMs, circuitBreaker.untilMs);
    let sum = 0;
    const sums: number[] = [];
    this.weights = this.members.map((member) => {
      const warmth = member.slowStartFactor(nowMs);
      if (warmth < 1) untilMs = Math.min(untilMs, nowMs + SLOW_START_REFRESH_MS);
      sums.push((sum += member.weight * warmth));
      return member.weight * warmth;
    });
    this.#sums = sums;
    this.untilMs = untilMs;
  }

  get size(): number {
    return this.members.length;
  }

  at(position: number): Member<T> {
    return present(this.members[position], 'a candidate has this place');
  }

  weightAt(position: number): number {
    return present(this.weights[position], 'a candidate has this place');
  }

  /** Whether the member is eligible for the next request. */
  has(member: Member<T>): boolean {
    return member.isPassing && (this.isPanic || !member.isExcluded);
  }

  /** Returns a uniformly random member index. `left`, if given, is an index to exclude. */
  draw(random: Random, left?: number): number {
    if (left === undefined) return random.integer(0, this.size - 1);
    const position = random.integer(0, this.size - 2);
    return position < left ? position : position + 1;
  }

  /**
   * Returns a random member index, with probability proportional to its weight. `left`, if given, is an index to exclude.
   */
  drawByWeight(random: Random, left?: number): number {
    const total = present(this.#sums.at(-1), 'there is a candidate');
    const leftWeight = left === undefined ? 0 : this.weightAt(left);
    const point = (random.integer(0, 2 ** 32 - 1) / 2 ** 32) * (total - leftWeight);
    if (left === undefined) return this.#indexOf(point);
    const isBefore = point < (this.#sums[left - 1] ?? 0);
    const position = this.#indexOf(isBefore ? point : point + leftWeight);
    // Because of rounding in the sums, a point on a boundary may still select the excluded index.
    return position === left ? (left + 1) % this.size : position;
  }

  /** Returns the first index whose cumulative weight exceeds the point. */
  #indexOf(point: number): number {
    let low = 0;
    let high = this.size - 1;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#sums[middle] ?? 0) > point) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}
