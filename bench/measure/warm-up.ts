import { runLoad } from './closed-load.ts';

const WINDOW_MS = 4_000;
const WINDOWS_MAX = 12;
const RISE_MIN = 1.05;
const CALM_WINDOWS = 2;
const WINDOWS_MIN = 5;

/**
 * Whether a rate has stopped rising: neither of the last two windows was more than 5 % above the best earlier window. A
 * single window in which the host was slow does not make a store look warm.
 */
export function isSteady(rates: readonly number[]): boolean {
  if (rates.length < WINDOWS_MIN) return false;
  return rates
    .slice(-CALM_WINDOWS)
    .every((rate, at) => rate <= RISE_MIN * Math.max(...rates.slice(0, rates.length - CALM_WINDOWS + at)));
}

/**
 * Loads a store until it reaches its steady rate, for at least 20 s and at most 48 s. Returns the rate of each window.
 * A JIT compiler needs hundreds of thousands of operations to optimize the code, and must recompile after
 * deoptimizations. The rate in the first seconds is only half of the later rate.
 */
export function warmUp(
  operation: (sequence: number) => Promise<void>,
  inFlight: number,
): Promise<readonly number[]> {
  return untilSteady(async () => (await runLoad(operation, { inFlight, durationMs: WINDOW_MS })).perSecond);
}

/** Measures a rate repeatedly, until it has stopped rising. Returns the rate of each window. */
export async function untilSteady(measureWindow: () => Promise<number>): Promise<readonly number[]> {
  const rates: number[] = [];
  while (!isSteady(rates) && rates.length < WINDOWS_MAX) rates.push(await measureWindow());
  return rates;
}
