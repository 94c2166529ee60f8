/** Returns the median. For an even number of values, it is the lower of the two middle values. */
export function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.floor((values.length - 1) / 2)] ?? Number.NaN;
}

/** Range of some values. */
export interface Spread {
  readonly low: number;
  readonly high: number;
  /** Difference between the highest and the lowest value, as a fraction of the median. */
  readonly relative: number;
}

/** Returns the range of the values. */
export function spread(values: readonly number[]): Spread {
  const low = Math.min(...values);
  const high = Math.max(...values);
  const middle = median(values);
  return { low, high, relative: middle === 0 ? 0 : (high - low) / middle };
}

/**
 * Returns a confidence interval of at least 95 % for the median of independent values, whatever their distribution (the
 * sign test). Fewer than six values have none.
 */
export function medianInterval(values: readonly number[]): Pick<Spread, 'low' | 'high'> | undefined {
  const sorted = values.toSorted((a, b) => a - b);
  // The number of values below the true median is binomial. Each end may miss it with a probability of 2.5 %.
  let rank = 0;
  for (let chance = 0.5 ** sorted.length, tail = chance; tail <= 0.025; tail += chance)
    chance *= (sorted.length - rank) / ++rank;
  const [low, high] = [sorted[rank - 1], sorted[sorted.length - rank]];
  return low === undefined || high === undefined ? undefined : { low, high };
}
