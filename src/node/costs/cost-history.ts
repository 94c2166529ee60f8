import { performance } from 'node:perf_hooks';
import type { Principal } from '../../core/machine/framework/requests.ts';
import { COST_WINDOW_MS_MAX } from '../../lib/metrics/node-costs.ts';
import type { Activity } from './describe-activity.ts';

/** Time in ms that one slot of the history covers. */
const SLOT_MS = 1_000;
/** Time in ms after which another latency of a connection is sampled. So a client with many requests weighs no more than others. */
const LATENCY_INTERVAL_MS = 100;
/** Maximum number of clients in a slot, apart from those with a sample of time, which the thread's time bounds. */
const CLIENTS_MAX = 256;

/** What the history needs to know of a connection. It keeps only the label, so it outlives the connection. */
export class Account {
  /** A `ClientLabel` as JSON. */
  readonly label: string;
  /** Requests that are in no slot yet, including each write of a batch. */
  requests = 0;
  /** Those of `requests` that a rate limit has refused. */
  throttled = 0;
  /** Size of the accepted commands among `requests`. */
  writtenBytes = 0;
  nextLatencyAtMs = 0;

  constructor(client: string, { user, address }: Principal) {
    this.label = JSON.stringify({ client, user, address } satisfies ClientLabel);
  }
}

/** Connections with the same label count as one client. */
export interface ClientLabel {
  readonly client: string;
  readonly user: string;
  readonly address: string;
}

/** What one client, or the node itself, has done in a period. */
export interface Usage {
  requests: number;
  throttled: number;
  writtenBytes: number;
  /** Number and sum of the sampled latencies. */
  latencies: number;
  latencySumMs: number;
  /** Time in ms by `Activity` as JSON, which copies a prefix, and so retains no key. */
  readonly activities: Map<string, number>;
}

/** The usage by `Account.label`, `replication` or `maintenance`. */
export interface CostPeriod {
  readonly lengthMs: number;
  /** Time for which the thread was not idle. */
  readonly busyMs: number;
  readonly usages: readonly ReadonlyMap<string, Usage>[];
}

interface Slot {
  readonly startMs: number;
  readonly busyBeforeMs: number;
  readonly usages: Map<string, Usage>;
}

/** The samples of the last minutes, added up for each second. They are only in memory. */
export class CostHistory {
  #current: Slot = startSlot(performance.now());
  /** The oldest first. */
  readonly #slots: Slot[] = [this.#current];

  /** Call it several times per second. */
  tick(nowMs: number): void {
    if (nowMs - this.#current.startMs < SLOT_MS) return;
    this.#current = startSlot(nowMs);
    this.#slots.push(this.#current);
    this.#slots.splice(0, this.#firstSlotOf(nowMs - COST_WINDOW_MS_MAX));
  }

  add(payer: Account | 'replication' | 'maintenance', activity: Activity, ms: number): void {
    const { activities } = typeof payer === 'string' ? this.#usageOf(payer) : this.#collect(payer);
    const label = JSON.stringify(activity);
    activities.set(label, (activities.get(label) ?? 0) + ms);
  }

  /** Reports a response, once `Account.nextLatencyAtMs` has come. A refusal at the request's arrival has no latency. */
  addLatency(account: Account, latencyMs: number | undefined, nowMs: number): void {
    account.nextLatencyAtMs = nowMs + LATENCY_INTERVAL_MS;
    const { usages } = this.#current;
    if (usages.size >= CLIENTS_MAX && !usages.has(account.label)) {
      account.requests = account.throttled = account.writtenBytes = 0;
      return;
    }
    const usage = this.#collect(account);
    if (latencyMs === undefined) return;
    usage.latencies++;
    usage.latencySumMs += latencyMs;
  }

  /** Returns the whole slots that cover the last `windowMs`. */
  read(windowMs: number): CostPeriod {
    const now = startSlot(performance.now());
    const slots = this.#slots.slice(this.#firstSlotOf(now.startMs - windowMs));
    const [first = now] = slots;
    return {
      lengthMs: now.startMs - first.startMs,
      busyMs: now.busyBeforeMs - first.busyBeforeMs,
      usages: slots.map(({ usages }) => usages),
    };
  }

  /** Forgets all samples, since their prefixes may be erased data. */
  clear(): void {
    this.#current = startSlot(performance.now());
    this.#slots.splice(0, Infinity, this.#current);
  }

  #firstSlotOf(sinceMs: number): number {
    return Math.max(
      0,
      this.#slots.findLastIndex(({ startMs }) => startMs <= sinceMs),
    );
  }

  /** Moves the requests of an account to the current slot, and returns its usage there. */
  #collect(account: Account): Usage {
    const usage = this.#usageOf(account.label);
    usage.requests += account.requests;
    usage.throttled += account.throttled;
    usage.writtenBytes += account.writtenBytes;
    account.requests = account.throttled = account.writtenBytes = 0;
    return usage;
  }

  #usageOf(label: string): Usage {
    return this.#current.usages.getOrInsertComputed(label, createUsage);
  }
}

export function createUsage(): Usage {
  return { requests: 0, throttled: 0, writtenBytes: 0, latencies: 0, latencySumMs: 0, activities: new Map() };
}

function startSlot(startMs: number): Slot {
  return { startMs, busyBeforeMs: performance.eventLoopUtilization().active, usages: new Map() };
}
