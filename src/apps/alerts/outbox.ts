import { performance } from 'node:perf_hooks';
import { backoffMs } from '../../lib/base/backoff-ms.ts';
import { errorMessage } from '../../lib/base/errors.ts';
import { eitherSignal } from '../../lib/process/either-signal.ts';
import { sleep } from '../../lib/process/retry.ts';
import type { AlertLimits } from './alert-limits.ts';
import { DeliveryRefusedError, type AlertChannel } from './channels/alert-channel.ts';
import { type Message, threadOf } from './message.ts';

const INITIAL_BACKOFF_MS = 1_000;
const RETRY_AFTER_MS_MAX = 600_000;
/** Maximum number of messages queued for one receiver. More are rejected, so that a dead receiver costs little memory. */
const WAITING_MAX = 1_000;
/** Number of failed attempts after which a message moves to the back of the queue, so that other alerts can be sent. */
const ATTEMPTS_BEFORE_YIELD = 5;

export interface OutboxOptions {
  readonly channel: AlertChannel;
  readonly limits: AlertLimits;
  readonly signal: AbortSignal;
  readonly onEvent: (text: string) => void;
}

/**
 * Sends messages over one channel, in order for each alert. A failed message is retried with exponential backoff,
 * and blocks other alerts' messages for at most `ATTEMPTS_BEFORE_YIELD` attempts at a time.
 */
export class Outbox {
  readonly #options: OutboxOptions;
  readonly #waiting = new Map<string, Message>();
  #isBusy = false;
  /** Open alerts that are due to be resent. */
  #open: readonly Message[] = [];

  constructor(options: OutboxOptions) {
    this.#options = options;
  }

  /** Whether a message is still waiting to be sent. */
  has(id: string): boolean {
    return this.#waiting.has(id);
  }

  /** Returns false if the outbox is full. */
  add(message: Message): boolean {
    if (this.#waiting.size >= WAITING_MAX) return false;
    this.#waiting.set(message.id, message);
    if (!this.#isBusy) void this.#drain();
    return true;
  }

  /** Removes a message that the receiver has not accepted. */
  drop(id: string): void {
    this.#waiting.delete(id);
  }

  /** Resends open alerts if the receiver would otherwise expire them. They are sent before any queued resolution. */
  refresh(open: readonly Message[]): void {
    if (this.#options.channel.refresh === undefined) return;
    this.#open = open;
    if (!this.#isBusy) void this.#drain();
  }

  async #drain(): Promise<void> {
    const { channel, limits, signal, onEvent } = this.#options;
    this.#isBusy = true;
    let failures = 0;
    while (!signal.aborted) {
      await this.#repeat();
      const [next] = this.#waiting.values();
      if (next === undefined) break;
      const startMs = performance.now();
      try {
        await channel.send(next, eitherSignal([signal, AbortSignal.timeout(limits.sendMs)]));
        this.#waiting.delete(next.id);
        failures = 0;
        onEvent(`notified via ${channel.name}: ${next.state} of ${next.name} ${next.subject}`.trimEnd());
      } catch (error) {
        if (signal.aborted) break;
        const isLate = performance.now() - startMs >= limits.sendMs;
        const reason = isLate ? `no response in ${limits.sendMs} ms` : errorMessage(error);
        const askedMs = error instanceof DeliveryRefusedError ? (error.retryAfterMs ?? 0) : 0;
        const pauseMs = backoffMs(failures, INITIAL_BACKOFF_MS, limits.pauseMsMax);
        const waitMs = Math.max(pauseMs, Math.min(askedMs, RETRY_AFTER_MS_MAX));
        const seconds = Math.ceil(waitMs / 1_000);
        onEvent(`delivery to ${channel.name} failed (${reason}); retrying in ${seconds} s`);
        await sleep(waitMs, { signal });
        failures++;
        if (failures % ATTEMPTS_BEFORE_YIELD === 0) this.#moveToBack(next);
      }
    }
    this.#isBusy = false;
  }

  async #repeat(): Promise<void> {
    const { channel, limits, signal } = this.#options;
    const open = this.#open;
    this.#open = [];
    if (open.length === 0) return;
    // Errors are ignored, because the next refresh sends the open alerts again.
    await channel
      .refresh?.(open, eitherSignal([signal, AbortSignal.timeout(limits.sendMs)]))
      .catch(() => undefined);
  }

  /** Moves all messages of an alert to the back of the queue, so that its resolution never overtakes its firing. */
  #moveToBack(failed: Message): void {
    const alert = threadOf(failed);
    for (const message of [...this.#waiting.values()].filter((each) => threadOf(each) === alert)) {
      this.#waiting.delete(message.id);
      this.#waiting.set(message.id, message);
    }
  }
}
