import type { Random } from '../../lib/base/random.ts';
import type { Candidates } from './candidates.ts';
import type { Instance } from './instance.ts';
import { WeightedRoundRobin } from './weighted-round-robin.ts';

/** Load-balancing policy: how the next instance is chosen. All policies honour weights. */
export type PolicyName =
  /**
   * Power of two choices: the cheaper of two random instances. The cost is response time × (requests in flight + 1) ÷
   * weight. Under low load, an instance with a high weight gets more than its share.
   */
  | 'adaptive'
  /** Of two random instances, the one with fewer requests in flight relative to its weight. */
  | 'least-requests'
  /** Weighted round robin. */
  | 'round-robin'
  | 'random';

/**
 * Returns the index of the chosen candidate. `left`, if given, is an index to exclude; at least one other candidate
 * must exist.
 */
export type Policy<T extends Instance> = (
  candidates: Candidates<T>,
  nowMs: number,
  left: number | undefined,
) => number;

export function createPolicy<T extends Instance>(name: PolicyName, random: Random): Policy<T> {
  switch (name) {
    case 'random':
      return (candidates, _, left) => candidates.drawByWeight(random, left);
    case 'round-robin': {
      const rotation = new WeightedRoundRobin<T>();
      return (candidates, _, left) => rotation.next(candidates, left);
    }
    case 'least-requests':
      return (candidates, _, left) => {
        const first = candidates.drawByWeight(random, left);
        const second = candidates.size === 1 ? first : candidates.drawByWeight(random, first);
        // Both draws are weighted, so that ties, such as between idle instances, are also decided in proportion to weight.
        return second !== left && loadOf(candidates, second) < loadOf(candidates, first) ? second : first;
      };
    default:
      return (candidates, nowMs, left) => {
        const first = candidates.draw(random, left);
        const second = candidates.size === 1 ? first : candidates.draw(random, first);
        return second !== left && costOf(candidates, second, nowMs) < costOf(candidates, first, nowMs)
          ? second
          : first;
      };
  }
}

function loadOf<T extends Instance>(candidates: Candidates<T>, position: number): number {
  return candidates.at(position).inFlight / candidates.weightAt(position);
}

function costOf<T extends Instance>(candidates: Candidates<T>, position: number, nowMs: number): number {
  const { response, inFlight } = candidates.at(position);
  return (response.expectedMs(nowMs) * (inFlight + 1)) / candidates.weightAt(position);
}
