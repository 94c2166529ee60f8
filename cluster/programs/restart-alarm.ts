import { hostname } from 'node:os';
import { conditionOf } from '../../src/apps/alerts/conditions/condition-table.ts';
import type { Client } from '../../src/client/client.ts';
import type { CallOptions } from '../../src/client/options.ts';

/** Uptime in ms after which a restarted process counts as healthy again. */
const HEALTHY_AFTER_MS = 60_000;
/** Number of exits in quick succession that raises an alert. */
const EXITS_MIN = 3;
/** TTL in ms of the crash loop report. It exceeds the longest restart backoff. */
const REPORT_TTL_MS = 120_000;
/** Timeout in ms for clearing the crash loop report on shutdown. If the store is unavailable, the report expires by TTL. */
const CLEAR_TIMEOUT_MS = 1_000;

/** Crash loop detection: reports repeated exits to the cluster as an alert. Without permission to do so, it stays silent. */
export class RestartAlarm {
  readonly #connect: () => Client;
  /** Display name of the process. */
  #title = '';
  #timer: NodeJS.Timeout | undefined;
  #exits = 0;

  /** @param connect - returns the client; it is called only if there is something to report */
  constructor(connect: () => Client) {
    this.#connect = connect;
  }

  started(title: string): void {
    this.#title = title;
    this.#timer = setTimeout(() => void this.#clear(), HEALTHY_AFTER_MS);
    this.#timer.unref();
  }

  /** @param status - exit status of the process */
  recordExit(status: number): void {
    clearTimeout(this.#timer);
    this.#exits++;
    if (this.#exits < EXITS_MIN) return;
    const text = `${this.#title} on ${hostname()} has exited ${this.#exits} times in quick succession, most recently with status ${status}.`;
    const trouble = conditionOf('program-restarts', this.#title, text);
    void this.#send((alerts) => alerts.report(this.#source, [trouble], { ttlMs: REPORT_TTL_MS }));
  }

  /**
   * Records the restart as a cluster event. After `EXITS_MIN` exits, it does so only if the exit count is a power of two.
   */
  restarted(status: number): void {
    if (this.#exits > EXITS_MIN && !Number.isInteger(Math.log2(this.#exits))) return;
    const reason = `it exited with status ${status}${this.#exits > 1 ? `; ${this.#exits} times in quick succession` : ''}`;
    void this.#send((alerts) => alerts.note({ name: 'restarted', subject: this.#title, reason }));
  }

  /** Clears the crash loop report. Call it when the process will not be restarted. */
  async over(): Promise<void> {
    clearTimeout(this.#timer);
    await this.#clear({ timeoutMs: CLEAR_TIMEOUT_MS });
  }

  async #clear(call: CallOptions = {}): Promise<void> {
    const wasReported = this.#exits >= EXITS_MIN;
    this.#exits = 0;
    if (wasReported) await this.#send((alerts) => alerts.report(this.#source, [], call));
  }

  async #send(request: (alerts: Client['alerts']) => Promise<unknown>): Promise<void> {
    try {
      await request(this.#connect().alerts);
    } catch {
      // The failure is ignored, because supervision must continue while the cluster is unavailable.
    }
  }

  get #source(): string {
    return `run/${hostname()}/${process.pid}/${this.#title}`;
  }
}
