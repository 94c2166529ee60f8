import type { BackupsClient } from '../backups-client.ts';
import type { PendingSegment } from './pending-segment.ts';

/** Timeout in ms for one report. A failed report is not retried, because the next report covers its segment too. */
const REPORT_TIMEOUT_MS = 10_000;

/** Reports stored segments without waiting, so that the last entries are shipped even if the cluster has lost its quorum. */
export class RangeReports {
  readonly #backups: BackupsClient;
  readonly #id: number;
  readonly #signal: AbortSignal;
  #last: Promise<unknown> = Promise.resolve();
  /** Whether the cluster has closed the range, as `backup unplan` does. */
  isClosed = false;

  constructor(backups: BackupsClient, id: number, signal: AbortSignal) {
    this.#backups = backups;
    this.#id = id;
    this.#signal = signal;
  }

  send({ lastIndex, point }: PendingSegment): void {
    const report = { id: this.#id, lastIndex, ...(point !== undefined && { to: point }) };
    this.#last = this.#backups.extendLog(report, { timeoutMs: REPORT_TIMEOUT_MS, signal: this.#signal }).then(
      (isOpen) => (this.isClosed ||= !isOpen),
      () => undefined,
    );
  }

  async settled(): Promise<void> {
    await this.#last;
  }
}
