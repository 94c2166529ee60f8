import { performance } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';

/** Time-sliced work: a generator that can be paused at each `yield`, so that requests are served in between. */
export type Slices<T> = Generator<undefined, T, undefined>;

/** Maximum time in ms for which one slice blocks requests. */
const SLICE_MS = 1;
/** Pause in ms after each slice, so that waiting requests do not pile up. */
const PAUSE_MS = 2;

/** Runs all the work synchronously. */
export function atOnce<T>(slices: Slices<T>): T {
  for (;;) {
    const { done, value } = slices.next();
    if (done === true) return value;
  }
}

/** Runs the work in time slices between requests, so that no request waits for all of it. */
export async function inSlices<T>(slices: Slices<T>): Promise<T> {
  for (;;) {
    const endMs = performance.now() + SLICE_MS;
    while (performance.now() < endMs) {
      const { done, value } = slices.next();
      if (done === true) return value;
    }
    await sleep(PAUSE_MS);
  }
}
