import { present } from '../../lib/base/assert.ts';
import type { Candidates } from './candidates.ts';
import type { Instance } from './instance.ts';

/**
 * Smooth weighted round robin. An instance of weight 3 is chosen three times as often as one of weight 1, and its
 * selections ("turns") are spread evenly.
 *
 * Turns are scheduled in virtual time (earliest deadline first). An instance of weight w has a turn every 1 / w units
 * of virtual time, and a binary heap finds the earliest turn.
 */
export class WeightedRoundRobin<T extends Instance> {
  #candidates: Candidates<T> | undefined;
  /** Min-heap of candidate indexes, ordered by the virtual time at which each is next chosen (`Member.virtualDeadline`). */
  #heap: number[] = [];
  /** Current virtual time: the `Member.virtualDeadline` of the last candidate that was chosen. */
  #now = 0;

  /** Returns the index of the next candidate. `left`, if given, is an index to exclude. */
  next(candidates: Candidates<T>, left?: number): number {
    if (candidates !== this.#candidates) this.#rebuildHeap(candidates);
    if (this.#heap[0] === left) this.#skipFirst(candidates);
    const position = present(this.#heap[0], 'there is a candidate');
    const member = candidates.at(position);
    this.#now = member.virtualDeadline;
    member.virtualDeadline += 1 / candidates.weightAt(position);
    this.#siftDown(candidates);
    return position;
  }

  /** Skips the candidate at the top of the heap: swaps it with the second-earliest, and postpones it to that one's time. */
  #skipFirst(candidates: Candidates<T>): void {
    const [first, left, right] = this.#heap;
    if (first === undefined || left === undefined) return;
    const isRight = right !== undefined && isBefore(candidates, right, left);
    const second = isRight ? right : left;
    candidates.at(first).virtualDeadline = candidates.at(second).virtualDeadline;
    this.#heap[0] = second;
    this.#heap[isRight ? 2 : 1] = first;
  }

  /**
   * Rebuilds the heap, preserving the rotation order. A new instance is first scheduled after half of its interval
   * (1 / weight).
   */
  #rebuildHeap(candidates: Candidates<T>): void {
    this.#candidates = candidates;
    for (const [position, member] of candidates.members.entries()) {
      const interval = 1 / candidates.weightAt(position);
      const deadline = member.virtualDeadline < 0 ? this.#now + interval / 2 : member.virtualDeadline;
      // Clamp the instance's next turn to at most one interval from now and not into the past. So a previously excluded
      // instance does not catch up on missed turns, and an instance whose weight has increased does not wait long.
      member.virtualDeadline = Math.min(Math.max(deadline, this.#now), this.#now + interval);
    }
    // Build the heap by sorting, since a sorted list satisfies the heap property.
    this.#heap = candidates.members.map((_, position) => position);
    this.#heap.sort((one, other) => (isBefore(candidates, one, other) ? -1 : 1));
  }

  #siftDown(candidates: Candidates<T>): void {
    const heap = this.#heap;
    const moved = present(heap[0], 'there is a candidate');
    let at = 0;
    for (;;) {
      const left = heap[2 * at + 1];
      const right = heap[2 * at + 2];
      if (left === undefined) break;
      const isRight = right !== undefined && isBefore(candidates, right, left);
      const child = isRight ? right : left;
      if (!isBefore(candidates, child, moved)) break;
      heap[at] = child;
      at = 2 * at + (isRight ? 2 : 1);
    }
    heap[at] = moved;
  }
}

/** Whether candidate `one` is scheduled before candidate `other`. Ties are broken by list order. */
function isBefore<T extends Instance>(candidates: Candidates<T>, one: number, other: number): boolean {
  const difference = candidates.at(one).virtualDeadline - candidates.at(other).virtualDeadline;
  return difference < 0 || (difference === 0 && one < other);
}
