import type { InstanceCheck } from '../../../core/machine/features/registry/registry-types.ts';
import { TIMER_MS_MAX } from '../../../lib/base/cap-timer-delays.ts';
import type { CheckDefinition, CheckStatus } from './check-definition.ts';
import { outcome, type Outcome } from './outcome.ts';
import { type CheckRules, runCheck } from './run-check.ts';

const EXPIRED = outcome('critical', 'TTL expired');

export interface CheckListener {
  /**
   * Called when the status changes, or when the first result is critical (to publish the reason for the failure).
   * Other changes of the output are stored without a call.
   */
  readonly onStatus: () => void;
  /** Called when the check has been critical for so long that its service must be deregistered. */
  readonly onCriticalTooLong: () => void;
}

/** The state with which a check continues, after a restart or a rollback. */
export interface CheckProgress {
  readonly last?: Outcome | undefined;
  /** When the TTL expires, in ms since 1970. A stored check may lack it. */
  readonly expiresWallMs?: number | undefined;
}

/** Runs a health check periodically and stores the last result. Each check has its own timer, so none delays another. */
export class RunningCheck {
  readonly definition: CheckDefinition;
  /** See {@link CheckProgress}. */
  expiresWallMs: number | undefined;
  readonly #rules: CheckRules;
  readonly #listener: CheckListener;
  readonly #stop = new AbortController();
  #last: Outcome;
  #isTried: boolean;
  #timer: LongTimer | undefined;
  #deregisterTimer: LongTimer | undefined;
  #successes = 0;
  #failures = 0;

  /** @param firstMs - delay before the first run, so that checks do not all start together */
  constructor(
    definition: CheckDefinition,
    rules: CheckRules,
    listener: CheckListener,
    { last, expiresWallMs = Infinity, firstMs = 0 }: CheckProgress & { readonly firstMs?: number } = {},
  ) {
    this.definition = definition;
    this.#rules = rules;
    this.#listener = listener;
    const { work } = definition;
    this.#last = last ?? outcome(definition.firstStatus, work.kind === 'told' ? (work.output ?? '') : '');
    const leftMs = expiresWallMs - Date.now();
    if (leftMs <= 0 && this.#last.status !== 'critical') this.#last = EXPIRED;
    this.#isTried = last !== undefined;
    this.#resetDeregisterTimer();
    if (work.kind === 'ttl') {
      if (this.#last.status !== 'critical') this.#resetTtlTimer(Math.min(leftMs, work.ttlMs));
    } else if (work.kind !== 'told') this.#timer = new LongTimer(firstMs, () => void this.#run());
  }

  get state(): InstanceCheck {
    const { id, name } = this.definition;
    return { id, name, ...this.#last };
  }

  get last(): Outcome {
    return this.#last;
  }

  get isTtl(): boolean {
    return this.definition.work.kind === 'ttl';
  }

  /** Records the result that the service reports for a TTL check. */
  report(result: Outcome): void {
    const { work } = this.definition;
    if (work.kind !== 'ttl') return;
    this.#resetTtlTimer(work.ttlMs);
    this.#record(result);
  }

  stop(): void {
    this.#timer?.stop();
    this.#deregisterTimer?.stop();
    this.#stop.abort();
  }

  async #run(): Promise<void> {
    const { work, timeoutMs, intervalMs, successesMin, failuresToWarn, failuresToFail } = this.definition;
    if (work.kind === 'ttl' || work.kind === 'told') return;
    const beganMs = performance.now();
    const result = await runCheck(work, timeoutMs, this.#rules, this.#stop.signal);
    if (this.#stop.signal.aborted) return;
    const isBad = result.status === 'critical';
    this.#failures = isBad ? this.#failures + 1 : 0;
    this.#successes = isBad ? 0 : this.#successes + 1;
    if (isBad ? this.#failures >= failuresToFail : this.#successes >= successesMin) this.#record(result);
    else if (isBad && this.#failures >= failuresToWarn && this.#last.status !== 'critical')
      this.#record({ ...result, status: 'warning' });
    const waitMs = Math.max(0, intervalMs - (performance.now() - beganMs));
    this.#timer = new LongTimer(waitMs, () => void this.#run());
  }

  #resetTtlTimer(ttlMs: number): void {
    this.#timer?.stop();
    this.expiresWallMs = Date.now() + ttlMs;
    this.#timer = new LongTimer(ttlMs, () => this.#record(EXPIRED));
  }

  #record(result: Outcome): void {
    const before: CheckStatus = this.#last.status;
    const isFirst = !this.#isTried;
    this.#last = result;
    this.#isTried = true;
    if (before !== result.status) this.#resetDeregisterTimer();
    else if (!isFirst || result.status !== 'critical') return;
    this.#listener.onStatus();
  }

  #resetDeregisterTimer(): void {
    const { deregisterAfterMs } = this.definition;
    this.#deregisterTimer?.stop();
    if (deregisterAfterMs === undefined || this.#last.status !== 'critical') return;
    this.#deregisterTimer = new LongTimer(deregisterAfterMs, () => this.#listener.onCriticalTooLong());
  }
}

/** A timer for delays of any length. Node's own timers fire immediately if the delay exceeds 24.8 days. */
class LongTimer {
  readonly #action: () => void;
  readonly #dueMs: number;
  #timer: NodeJS.Timeout | undefined;

  constructor(timeMs: number, action: () => void) {
    this.#action = action;
    this.#dueMs = performance.now() + timeMs;
    this.#wait();
  }

  stop(): void {
    clearTimeout(this.#timer);
  }

  #wait(): void {
    const leftMs = Math.max(0, this.#dueMs - performance.now());
    this.#timer =
      leftMs > TIMER_MS_MAX ? setTimeout(() => this.#wait(), TIMER_MS_MAX) : setTimeout(this.#action, leftMs);
  }
}
