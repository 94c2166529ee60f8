/** Whether the tests run as in `.ci/run --all`. */
export const IS_THOROUGH: boolean = process.env['THOROUGH'] === '1';

/** Outside `.ci/run --all`, tests that take seconds run this fraction of their seeds or generated cases. */
const QUICK_SHARE = 1 / 3;

/** Returns how many of its `full` number of seeds or generated cases a test runs. With `THOROUGH=1`, it runs all. */
export function cases(full: number): number {
  return IS_THOROUGH ? full : Math.ceil(full * QUICK_SHARE);
}

/** Schedules for each cluster size in `npm run test:partitions`, unless `CASES` is set. */
export const PARTITION_CASES = 60;

/** Returns how many cases the shipped client runs beside this many simulated schedules. `THOROUGH=1` runs six times as many. */
export function clientCases(schedules: number): number {
  return IS_THOROUGH ? 2 * schedules : Math.ceil(schedules * QUICK_SHARE);
}
