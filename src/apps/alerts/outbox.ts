import { backoffMs } from '../../lib/base/backoff-ms.ts';
import { errorMessage } from '../../lib/base/errors.ts';
import { AbortScope } from '../../lib/process/abort-scope.ts';
import { onAbort } from '../../lib/process/on-abort.ts';
import type { AlertLimits } from './alert-limits.ts';
import { DeliveryRefusedError, type AlertChannel } from './channels/alert-channel.ts';
import type { Message } from './message.ts';

const INITIAL_BACKOFF_MS = 1_000;
/** Minimum time in ms between two retries of any messages, unless an attempt succeeds in between. */
const RETRY_INTERVAL_MS_MIN = 1_000;
const RETRY_AFTER_MS_MAX = 600_000;
/** Maximum number of messages queued for one receiver. More are rejected, so that a dead receiver costs little memory. */
const WAITING_MAX = 1_000;
/**
 * Time in ms after it was queued for which a message holds back those about other problems. Together with the timeout of a
 * refresh, it stays below the 30 s that the manual guarantees.
 */
const HOLD_BACK_MS = 15_000;
/** Maximum number of concurrent attempts at one receiver. */
const SENDING_MAX = 32;

export interface OutboxOptions {
  readonly channel: AlertChannel;
  readonly limits: AlertLimits;
  readonly signal: AbortSignal;
  readonly onEvent: (text: string) => void;
}

interface QueuedMessage {
  readonly message: Message;
  readonly problem: string;
  readonly queuedMs: number;
  failures: number;
  /** Time at which the message was queued, or at which its backoff expires. */
  dueMs: number;
}

/**
 * Sends messages over one channel, and retries each with its own exponential backoff.
 *
 * Messages are sent one at a time and in order, as long as the receiver keeps up. A message that is still undelivered
 * after `HOLD_BACK_MS` holds back only the later messages about its own problem, so that others are sent concurrently.
 */
export class Outbox {
  readonly #options: OutboxOptions;
  /** By id, oldest first. A message stays here during its attempts. */
  readonly #waiting = new Map<string, QueuedMessage>();
  /** Problems that have an attempt in progress. */
  readonly #sending = new Set<string>();
  /** Open alerts that are due to be resent. */
  #open: readonly Message[] = [];
  #isRefreshing = false;
  /** Time until which the receiver has asked for no requests. */
  #pausedUntilMs = 0;
  /** Earliest time of any retry. It limits the load on a failing receiver, however many messages are waiting. */
  #nextRetryMs = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(options: OutboxOptions) {
    this.#options = options;
    onAbort(options.signal, () => clearTimeout(this.#timer));
  }

  /** Whether a message is still waiting to be sent. */
  has(id: string): boolean {
    return this.#waiting.has(id);
  }

  /** Returns false if the outbox is full. */
  add(message: Message): boolean {
    if (this.#waiting.size >= WAITING_MAX) return false;
    const nowMs = performance.now();
    const queued = { message, problem: problemOf(message), queuedMs: nowMs, failures: 0, dueMs: nowMs };
    if (!this.has(message.id)) this.#waiting.set(message.id, queued);
    this.#dispatch();
    return true;
  }

  /** Removes a message that the receiver has not accepted. */
  drop(id: string): void {
    this.#waiting.delete(id);
    // Dispatch only after the caller has returned: it may drop further messages, which must not be sent first.
    queueMicrotask(() => this.#dispatch());
  }

  /** Resends open alerts if the receiver would otherwise expire them. They are sent before any queued resolution. */
  refresh(open: readonly Message[]): void {
    if (this.#options.channel.refresh === undefined) return;
    this.#open = open;
    this.#dispatch();
  }

  /** Starts every request that is due, and sets the timer for the next one. */
  #dispatch(): void {
    clearTimeout(this.#timer);
    while (!this.#options.signal.aborted && !this.#isRefreshing && this.#sending.size < SENDING_MAX) {
      const next = this.#open.length > 0 ? { startMs: 0, queued: undefined } : this.#nextAttempt();
      if (next === undefined) return;
      const waitMs = Math.max(next.startMs, this.#pausedUntilMs) - performance.now();
      if (waitMs > 0) {
        this.#timer = setTimeout(() => this.#dispatch(), Math.ceil(waitMs));
        return;
      }
      const request = next.queued === undefined ? this.#resendOpen() : this.#send(next.queued);
      void request.then(() => this.#dispatch());
    }
  }

  /**
   * Returns the message that can start first, and when. Among equals, it is the one with the fewest failures, so that
   * rejected messages do not use up the retries, and then the one that has been due the longest.
   */
  #nextAttempt(): { readonly queued: QueuedMessage; readonly startMs: number } | undefined {
    const blocked = new Set(this.#sending);
    let next: { readonly queued: QueuedMessage; readonly startMs: number } | undefined;
    let heldUntilMs = 0;
    for (const queued of this.#waiting.values()) {
      const startMs = Math.max(queued.dueMs, heldUntilMs, queued.failures > 0 ? this.#nextRetryMs : 0);
      const isEarlier =
        next === undefined ||
        (startMs - next.startMs ||
          queued.failures - next.queued.failures ||
          queued.dueMs - next.queued.dueMs) < 0;
      if (isEarlier && !blocked.has(queued.problem)) next = { queued, startMs };
      blocked.add(queued.problem);
      heldUntilMs = queued.queuedMs + HOLD_BACK_MS;
    }
    return next;
  }

  async #send(queued: QueuedMessage): Promise<void> {
    const { channel, limits, signal, onEvent } = this.#options;
    const { message, problem } = queued;
    const timeoutMs = channel.timeoutMs ?? limits.sendMs;
    using attempt = new AbortScope(signal).abortAfter(timeoutMs);
    this.#sending.add(problem);
    if (queued.failures > 0)
      this.#nextRetryMs = performance.now() + Math.min(RETRY_INTERVAL_MS_MIN, limits.pauseMsMax);
    try {
      await channel.send(message, attempt.signal);
      this.#waiting.delete(message.id);
      this.#nextRetryMs = 0;
      onEvent(
        `notified via ${channel.name}: ${message.state} of ${message.name} ${message.subject}`.trimEnd(),
      );
    } catch (error) {
      if (signal.aborted) return;
      const reason = attempt.signal.aborted ? `no response in ${timeoutMs} ms` : errorMessage(error);
      const seconds = Math.ceil(this.#backOff(queued, error) / 1_000);
      onEvent(`delivery to ${channel.name} failed (${reason}); retrying in ${seconds} s`);
    } finally {
      this.#sending.delete(problem);
    }
  }

  /** Records a failed attempt. Returns the time in ms after which the message is due again. */
  #backOff(queued: QueuedMessage, error: unknown): number {
    const nowMs = performance.now();
    const retryAfterMs = error instanceof DeliveryRefusedError ? (error.retryAfterMs ?? 0) : 0;
    const requestedDelayMs = Math.min(retryAfterMs, RETRY_AFTER_MS_MAX);
    const pauseMs = backoffMs(queued.failures, INITIAL_BACKOFF_MS, this.#options.limits.pauseMsMax);
    const waitMs = Math.max(pauseMs, requestedDelayMs);
    this.#pausedUntilMs = Math.max(this.#pausedUntilMs, nowMs + requestedDelayMs);
    queued.failures++;
    queued.dueMs = nowMs + waitMs;
    return waitMs;
  }

  async #resendOpen(): Promise<void> {
    const { channel, limits, signal } = this.#options;
    const open = this.#open;
    this.#open = [];
    this.#isRefreshing = true;
    using attempt = new AbortScope(signal).abortAfter(limits.sendMs);
    // Errors are ignored, because the next refresh sends the open alerts again.
    await channel.refresh?.(open, attempt.signal).catch(() => undefined);
    this.#isRefreshing = false;
  }
}

/** Receivers identify a problem by these fields, so the messages of all its alerts must stay in order. */
function problemOf({ cluster, name, subject }: Message): string {
  return JSON.stringify([cluster, name, subject]);
}
