/** Growth by this fraction, plus a curve's own slack, counts as a leak. */
const GROWTH_SHARE_MAX = 0.1;

/**
 * Whether a curve keeps growing. The first third is the warm-up, in which the history, the log and the caches fill. Most
 * curves then rise and fall with compaction and garbage collection, so this compares the floor and the peak of the last
 * third with those of the second. A leak raises both.
 */
export function keepsGrowing(curve: readonly number[], slack: number): boolean {
  const third = Math.floor(curve.length / 3);
  const [middle, last] = [curve.slice(-2 * third, -third), curve.slice(-third)];
  return [Math.min, Math.max].every(
    (bound) => bound(...last) > bound(...middle) * (1 + GROWTH_SHARE_MAX) + slack,
  );
}
