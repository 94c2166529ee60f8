import { setTimeout as pause } from 'node:timers/promises';
import type { Servers } from '../targets/target.ts';
import { exactCpuSeconds } from './usage.ts';

/** Servers count as idle after a window in which they have used less than `coresMax` CPU cores. */
export interface IdleOptions {
  readonly windowMs: number;
  readonly coresMax: number;
}

const WINDOWS_MAX = 20;

/** Waits until the servers have finished the work that they postponed, but at most 20 windows. */
export async function waitUntilIdle({ pids }: Servers, { windowMs, coresMax }: IdleOptions): Promise<void> {
  for (let left = WINDOWS_MAX; left > 0; left--) {
    const before = exactCpuSeconds(pids);
    await pause(windowMs);
    if (exactCpuSeconds(pids) - before < (coresMax * windowMs) / 1000) return;
  }
}
