import { randomUUID } from 'node:crypto';
import type { Client } from '../../../../client/client.ts';
import { parseJsonOr } from '../../../../lib/base/parse-json.ts';
import { sleep } from '../../../../lib/process/retry.ts';
import { watchWithRetry } from '../../../../service/watch-with-retry.ts';
import type { BucketSize } from './token-buckets.ts';

/** Store key through which gateways exchange their callers' usage. */
const USAGE_KEY = 'kvorum/gateway/use';
/** Minimum interval in ms between messages. The first message is sent immediately. */
const SEND_INTERVAL_MS = 250;
/** Maximum number of callers per message. The rest wait for the next message. */
const CALLERS_MAX = 1_000;
/** Maximum number of callers whose usage is waiting to be broadcast. Usage of further callers is counted only locally. */
const WAITING_MAX = 100_000;
const STORE_TIMEOUT_MS = 1_000;

/** Number of requests from one caller that a gateway has allowed. */
export interface CallerUsage {
  /** Key of the caller's bucket. */
  readonly key: string;
  readonly size: BucketSize;
  readonly requests: number;
}

/** The component of a gateway that counts callers' usage. */
export interface UsageCounts {
  /** Called when another gateway reports additional requests by a caller. */
  add(use: CallerUsage): void;
  /** Lists callers with their total usage across all gateways. */
  recentUsage(max: number): readonly CallerUsage[];
  /** Called with a caller's total usage from before this gateway started. */
  learn(use: CallerUsage): void;
}

interface Message {
  /** Id of the sending gateway. */
  readonly from: string;
  readonly uses?: readonly CallerUsage[];
  /** Whether the sender has just started and is asking the other gateways for their callers' usage so far. */
  readonly asks?: boolean;
  /** Usage so far, sent in response to the `asks` message of gateway `to`. Releases without this field ignore it. */
  readonly known?: readonly CallerUsage[];
  readonly to?: string;
}

/** Broadcasts callers' usage to all gateways, as long as the store is available. */
export class UsageMessages {
  readonly #client: Client;
  readonly #counts: UsageCounts;
  readonly #id = randomUUID();
  readonly #stop = new AbortController();
  readonly #waiting = new Map<string, CallerUsage>();
  #isSending = false;
  /** Whether the startup `asks` message was sent. It is sent only once, because every gateway responds to it. */
  #hasRequestedUsage = false;

  constructor(client: Client, counts: UsageCounts) {
    this.#client = client;
    this.#counts = counts;
    void watchWithRetry(this.#stop.signal, () => this.#listen());
  }

  publish({ key, size, requests }: CallerUsage): void {
    const before = this.#waiting.get(key);
    if (before === undefined && this.#waiting.size >= WAITING_MAX) return;
    this.#waiting.set(key, { key, size, requests: (before?.requests ?? 0) + requests });
    if (!this.#isSending) void this.#send();
  }

  close(): void {
    this.#stop.abort();
  }

  async #send(): Promise<void> {
    const { signal } = this.#stop;
    this.#isSending = true;
    while (this.#waiting.size > 0 && !signal.aborted) {
      const uses = [...this.#waiting.values()].slice(0, CALLERS_MAX);
      for (const { key } of uses) this.#waiting.delete(key);
      const pause = sleep(SEND_INTERVAL_MS, { signal, ref: false });
      await this.#put({ uses }).catch(() => undefined);
      await pause;
    }
    this.#isSending = false;
  }

  async #put(message: Omit<Message, 'from'>): Promise<void> {
    const text = JSON.stringify({ from: this.#id, ...message });
    await this.#client.kv.put(USAGE_KEY, text, { signal: this.#stop.signal, timeoutMs: STORE_TIMEOUT_MS });
  }

  async #listen(): Promise<void> {
    const { signal } = this.#stop;
    // The watch starts first, so that no response is missed.
    const events = this.#client.watch({ key: USAGE_KEY, signal });
    if (!this.#hasRequestedUsage) void watchWithRetry(signal, () => this.#put({ asks: true }));
    this.#hasRequestedUsage = true;
    for await (const { entry } of events) this.#handle(readMessage(entry?.text() ?? ''));
  }

  #handle({ from, to, uses, asks, known }: Message): void {
    if (from === this.#id) return;
    for (const use of usesIn(uses)) this.#counts.add(use);
    if (to === this.#id) for (const use of usesIn(known)) this.#counts.learn(use);
    if (asks !== true) return;
    const usage = this.#counts.recentUsage(CALLERS_MAX);
    if (usage.length > 0) void this.#put({ to: from, known: usage }).catch(() => undefined);
  }
}

/** Parses a gateway's message. Malformed text counts as an empty message. */
function readMessage(text: string): Message {
  return { from: '', ...parseJsonOr<Partial<Message> | null>(text, null) };
}

function usesIn(list: unknown): readonly CallerUsage[] {
  return Array.isArray(list) ? list.filter(isCallerUsage) : [];
}

function isCallerUsage(value: unknown): value is CallerUsage {
  const { key, size, requests } = (value ?? {}) as Partial<CallerUsage>;
  const numbers = [size?.tokens, size?.periodMs, requests];
  return typeof key === 'string' && numbers.every((each) => typeof each === 'number' && each > 0);
}
