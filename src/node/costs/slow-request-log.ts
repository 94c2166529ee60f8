import type { EventLog } from '../event-log.ts';
import type { Account, ClientLabel } from './cost-history.ts';

/** At most `LINES_MAX` requests are logged in this time, in ms. */
const PERIOD_MS = 5_000;
const LINES_MAX = 5;

/** A request whose response took long. It has no key and no value. */
export interface SlowRequest {
  readonly account: Account;
  readonly kind: string;
  /** From its arrival to its response. */
  readonly durationMs: number;
  /** The sampled time for which the node worked on it. During the rest, it waited. */
  readonly workMs: number;
}

/**
 * Logs slow requests at a bounded rate. One expensive request delays many cheap ones, so those with the most work of a
 * period are logged, and the others only counted.
 */
export class SlowRequestLog {
  readonly #log: EventLog;
  #worst: SlowRequest[] = [];
  #count = 0;
  #periodEndMs = 0;

  constructor(log: EventLog) {
    this.#log = log;
  }

  add(request: SlowRequest): void {
    this.#count++;
    const at = this.#worst.findLastIndex((other) => !isWorse(request, other)) + 1;
    if (at < LINES_MAX) this.#worst = this.#worst.toSpliced(at, 0, request).slice(0, LINES_MAX);
  }

  /** Call it several times per second. After a quiet period, a request is logged at once. */
  tick(nowMs: number): void {
    if (this.#count === 0 || nowMs < this.#periodEndMs) return;
    const omitted = this.#count - this.#worst.length;
    for (const [at, { account, kind, durationMs, workMs }] of this.#worst.entries())
      this.#log.info('slow request', {
        ...(JSON.parse(account.label) as ClientLabel),
        kind,
        durationMs: Math.round(durationMs),
        workMs,
        omitted: omitted > 0 && at === this.#worst.length - 1 ? omitted : undefined,
      });
    this.#worst = [];
    this.#count = 0;
    this.#periodEndMs = nowMs + PERIOD_MS;
  }
}

function isWorse(one: SlowRequest, other: SlowRequest): boolean {
  return (one.workMs - other.workMs || one.durationMs - other.durationMs) > 0;
}
