import type { Message } from '../message.ts';

/** A channel over which operators are notified. */
export interface AlertChannel {
  /** Name for logs, without secrets, such as `webhook https://example.org`. */
  readonly name: string;
  /** Time in ms after which `send` is aborted. Default: `sendMs` of the limits. */
  readonly timeoutMs?: number;
  /**
   * Sends a message. Resolves once the receiver has accepted it.
   *
   * @throws Error with the reason. The message is retried later
   */
  send(message: Message, signal: AbortSignal): Promise<void>;
  /** Resends open alerts, for receivers that expire alerts which are not refreshed. */
  refresh?(open: readonly Message[], signal: AbortSignal): Promise<void>;
}

/** Error thrown when a receiver rejects a message. */
export class DeliveryRefusedError extends Error {
  /** Time in ms after which the receiver accepts a retry; undefined if it did not say. */
  readonly retryAfterMs: number | undefined;

  constructor(message: string, retryAfterMs?: number) {
    super(message);
    this.retryAfterMs = retryAfterMs;
  }
}
