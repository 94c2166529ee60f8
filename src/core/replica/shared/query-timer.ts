import type { QueryInput } from './input.ts';

/** Measures how long a query blocked the node. Injected because the core has no clock. No decision depends on it. */
export interface QueryTimer {
  nowMs(): number;
  /** Reports that a query, or a slice of it, started at `sinceMs` and has just finished. */
  worked(query: QueryInput, sinceMs: number): void;
}

/** Measures nothing. */
export const NO_TIMER: QueryTimer = { nowMs: () => 0, worked: () => undefined };
