import { performance } from 'node:perf_hooks';
import { isBuiltIn } from '../../core/machine/root/built-in-requests.ts';
import { kindOf } from '../../core/machine/root/time-limit/time-limit.ts';
import type { QueryInput } from '../../core/replica/shared/input.ts';
import { createLruCache } from '../../lib/cache/create-lru-cache.ts';
import type { Alarm } from '../../wire/client-frames.ts';

/** Slow query threshold: a query is slow if it blocks the node's event loop for this many ms. */
const SLOW_MS = 50;
/** Time in ms for which a slow-query alarm stays raised after the query was last slow. */
const SHOWN_MS = 600_000;
/** Maximum number of kinds of slow queries that are tracked. The most recent are retained. */
const KINDS_MAX = 4;

interface SlowQuery {
  readonly longestMs: number;
  readonly lastMs: number;
}

/** Detects queries of custom state machines that block the node, so that its status can name them. */
export class SlowQueries {
  readonly #nowMs: () => number;
  /** Slow queries by name. */
  readonly #slow = createLruCache<string, SlowQuery>(KINDS_MAX);

  constructor(nowMs: () => number = () => performance.now()) {
    this.#nowMs = nowMs;
  }

  /** Reports the duration of a query, or of a slice of it. */
  took({ machine, body }: QueryInput, durationMs: number): void {
    if (durationMs < SLOW_MS || isBuiltIn(machine)) return;
    const name = `${kindOf(body) || 'without a kind'} of the state machine ${machine}`;
    const longestMs = Math.max(durationMs, this.#slow.get(name)?.longestMs ?? 0);
    this.#slow.set(name, { longestMs, lastMs: this.#nowMs() });
  }

  get alarms(): readonly Alarm[] {
    const sinceMs = this.#nowMs() - SHOWN_MS;
    return [...this.#slow]
      .toReversed()
      .filter(([, { lastMs }]) => lastMs >= sinceMs)
      .map(([name, { longestMs }]) => ({
        code: 'TOO_BUSY',
        kind: 'query-slow',
        message: `the query ${name} blocked this node for ${Math.round(longestMs)} ms: write it as a generator`,
      }));
  }
}
