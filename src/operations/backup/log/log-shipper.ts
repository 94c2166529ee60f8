/**
 * Continuous backup: copies the cluster's log to the destination of its full backups, in segments.
 *
 * The cluster records how far the log has been shipped, so any process of the plan can resume there. A segment that was
 * stored but not recorded is shipped again, and a restore ignores the overlap. If the next entries are gone, a new range
 * begins at the end of the log, and gets a full backup while its segments are already being shipped.
 */

import { hostname } from 'node:os';
import type { Client } from '../../../client/client.ts';
import type {
  BackupReport,
  LogRange,
  RecoveryPoint,
} from '../../../core/machine/features/backup/backup-requests.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { Backoff, retry, sleep } from '../../../lib/process/retry.ts';
import { BackupsClient } from '../backups-client.ts';
import { BackupNames } from '../plan/backup-names.ts';
import { describeError, sanitizeText, Watchdog } from '../plan/backup-scheduler.ts';
import type { BackupTarget } from '../plan/backup-target.ts';
import { whileLocked } from '../plan/while-locked.ts';
import type { LogReader } from './log-reader.ts';
import { PendingSegment } from './pending-segment.ts';

/** Events that the shipper emits, for display and logging. */
export type LogShipperEvent =
  /** Shipping has started, or works again after a failure. */
  | { readonly kind: 'shipping'; readonly index: number }
  | { readonly kind: 'gap'; readonly index: number; readonly reason: string }
  | { readonly kind: 'shipping-failed'; readonly message: string };

export interface LogShipperOptions {
  readonly client: Client;
  readonly plan: string;
  readonly reader: Pick<LogReader, 'read'>;
  readonly target: Pick<BackupTarget, 'place' | 'log'>;
  /** Takes a full backup now, to the same destination. Resolves to undefined if interrupted. */
  readonly takeBackup: (signal: AbortSignal) => Promise<BackupReport | undefined>;
  readonly notify: (event: LogShipperEvent) => void;
  /** Default: `SHIP_INTERVAL_MS`. */
  readonly intervalMs?: number;
}

/** Interval in ms at which the log is read. Changes are stored at once. */
const SHIP_INTERVAL_MS = 2_000;
/** Entries without changes are stored only every this many intervals, so that an idle cluster produces few files. */
const IDLE_INTERVALS = 15;
/** Minimum number of intervals between two searches for missing segments. */
const SEARCH_INTERVALS = 15;
/** A search is followed by a pause of this many times its duration, since a directory may hold very many segments. */
const SEARCH_PAUSE_FACTOR = 100;
/** Time in ms for storing one segment. */
const STORE_TIMEOUT_MS = 120_000;
/** Attempts to store a segment before the lock is released, so that another host can try. */
const STORE_ATTEMPTS = 5;
/** Intervals to wait after a failure, before this process asks for the lock again. */
const RETRY_INTERVALS = 3;
/** Time in ms for the last segment after a stop signal. */
const SHUTDOWN_TIMEOUT_MS = 5_000;
/** Minimum and maximum delay in ms after a failed full backup. */
const BACKUP_BACKOFF_MS = { min: 60_000, max: 3_600_000 } as const;

/** Ships the log of a plan. A distributed lock ensures that only one shipper per plan is active. */
export class LogShipper {
  readonly #options: LogShipperOptions;
  readonly #intervalMs: number;
  readonly #backups: BackupsClient;
  /** The failure that was last reported; empty while shipping works, and undefined before it starts. */
  #failure: string | undefined;
  #isActive = false;
  /** Whether the next segment is due even without changes. */
  #isDue = false;
  /** When the next search for missing segments is due, by `performance.now()`. */
  #searchDueMs = 0;

  constructor(options: LogShipperOptions) {
    this.#options = options;
    this.#intervalMs = options.intervalMs ?? SHIP_INTERVAL_MS;
    this.#backups = new BackupsClient(options.client);
  }

  /**
   * Ships the log until `stop` is aborted, and then stores a last segment.
   *
   * @throws StoreError DENIED
   */
  async run(stop: AbortSignal): Promise<void> {
    const { client, plan } = this.#options;
    const deadline = new AbortController();
    stop.addEventListener('abort', () => {
      setTimeout(() => deadline.abort(), this.#isActive ? SHUTDOWN_TIMEOUT_MS : 0).unref();
    });
    while (!stop.aborted) {
      try {
        await whileLocked(client, `kvorum/backup/${plan}/log`, deadline.signal, (turn) =>
          this.#ship(turn, stop),
        );
      } catch (error) {
        this.#reportFailure(error);
        await sleep(RETRY_INTERVALS * this.#intervalMs, { signal: stop });
      }
    }
  }

  async #ship(turn: AbortSignal, stop: AbortSignal): Promise<void> {
    let range = await this.#resume(turn);
    while (!stop.aborted) {
      // Aborts the range's full backup and its reports when the range ends.
      const ended = new AbortController();
      this.#isActive = true;
      try {
        const gap = await this.#follow(range, { turn, stop, ended: ended.signal });
        ended.abort();
        if (gap !== undefined) range = await this.#begin(turn, gap);
      } finally {
        this.#isActive = false;
        ended.abort();
      }
    }
  }

  /** Returns the plan's open range if this process can continue it, or else a new one. */
  async #resume(turn: AbortSignal): Promise<LogRange> {
    const { plan, reader, target } = this.#options;
    const { logRanges = [] } = await this.#backups.list({ timeoutMs: Infinity, signal: turn });
    const open = logRanges.find((range) => range.isOpen && range.plan === plan);
    if (open === undefined) return this.#begin(turn, undefined);
    const { files, place, lastIndex: index } = open;
    const { header } = await reader.read(undefined, turn);
    if (new BackupNames(header, plan).prefix !== files)
      return this.#begin(turn, { index, reason: 'the cluster was restored or recovered' });
    if (sanitizeText(target.place) !== place)
      return this.#begin(turn, { index, reason: `the earlier segments went to ${place}` });
    const gap = await this.#findGap(open, index, turn);
    return gap === undefined ? open : this.#begin(turn, gap);
  }

  /** Checks that the destination has the segment that ends at `index`, and from time to time all earlier ones. */
  async #findGap(range: LogRange, index: number, turn: AbortSignal): Promise<Gap | undefined> {
    const { id, files, place, afterIndex } = range;
    const { log } = this.#options.target;
    if (index === afterIndex) return undefined;
    const holdsLast = await log.holds(files, index);
    const beganMs = performance.now();
    if (holdsLast && beganMs < this.#searchDueMs) return undefined;
    let missing = await log.findMissing?.(files, afterIndex, index);
    const pauseMs = (performance.now() - beganMs) * SEARCH_PAUSE_FACTOR;
    this.#searchDueMs = beganMs + Math.max(pauseMs, SEARCH_INTERVALS * this.#intervalMs);
    if (missing !== undefined) {
      // A process with a shorter `--keep-log` may have pruned the range.
      const { logRanges = [] } = await this.#backups.list({ timeoutMs: Infinity, signal: turn });
      const prunedIndex = logRanges.find((each) => each.id === id)?.afterIndex ?? afterIndex;
      if (prunedIndex > missing.afterIndex) missing = await log.findMissing?.(files, prunedIndex, index);
    }
    if (missing === undefined)
      return holdsLast ? undefined : { index, reason: `the last segment is missing from ${place}` };
    return {
      index: missing.afterIndex,
      reason: `the log from entry ${missing.afterIndex + 1} to ${missing.lastIndex} is missing from ${place}`,
      previousTo: missing.intactTo ?? { revision: 0, wallMs: 0 },
    };
  }

  async #begin(turn: AbortSignal, gap: Gap | undefined): Promise<LogRange> {
    const { plan, reader, target, notify } = this.#options;
    if (gap !== undefined) notify({ kind: 'gap', index: gap.index, reason: gap.reason });
    const shortened = gap?.previousTo && { previousTo: gap.previousTo };
    const { header } = await reader.read(undefined, turn);
    const destination = { place: sanitizeText(target.place), files: new BackupNames(header, plan).prefix };
    return this.#backups.beginLog(
      { plan, host: sanitizeText(hostname()), ...destination, ...shortened, afterIndex: header.lastIndex },
      { timeoutMs: Infinity, signal: turn },
    );
  }

  /** Ships the entries of a range. Returns why the range cannot be continued, or undefined after a stop signal. */
  async #follow(range: LogRange, { turn, stop, ended }: Signals): Promise<Gap | undefined> {
    const segment = new PendingSegment(range.lastIndex);
    const reports = new RangeReports(this.#backups, range.id, ended);
    let needsBackup = range.from === undefined;
    for (let idle = 0; ; idle++) {
      const [beganMs, isLast] = [performance.now(), stop.aborted];
      const reason = reports.isClosed
        ? 'continuous backup was switched off'
        : await this.#fill(range, segment, turn);
      const { afterIndex, lastIndex, isFull, hasChanges } = segment;
      const isDue =
        hasChanges || isFull || isLast || this.#isDue || reason !== undefined || idle >= IDLE_INTERVALS;
      if (lastIndex > afterIndex && isDue) {
        const gap = await this.#findGap(range, afterIndex, turn);
        if (gap !== undefined) return gap;
        [this.#isDue, idle] = [false, 0];
        await this.#store(range, segment, turn);
        reports.send(segment);
        segment.advance();
        // The full backup waits for the first segment, which shows that the destination works.
        if (needsBackup) void this.#takeBase(range, ended);
        needsBackup = false;
      }
      if (isLast || reason !== undefined) await reports.settled();
      if (isLast) return undefined;
      if (reason !== undefined) return { index: lastIndex, reason };
      if (!isFull) await sleep(Math.max(0, beganMs + this.#intervalMs - performance.now()), { signal: stop });
      turn.throwIfAborted();
    }
  }

  /** Reads until the end of the log, or until the segment is full. Returns the reason if the entries are gone. */
  async #fill({ files }: LogRange, segment: PendingSegment, turn: AbortSignal): Promise<string | undefined> {
    const { reader, plan } = this.#options;
    try {
      while (!segment.isFull) {
        const chunk = await reader.read(segment.lastIndex, turn);
        const { afterIndex, lastIndex, revision } = chunk.header;
        if (new BackupNames(chunk.header, plan).prefix !== files)
          throw new StoreError('CLUSTER_MISMATCH', 'a node of another cluster has sent its log');
        segment.add(chunk);
        if (revision !== undefined || lastIndex === afterIndex) break;
      }
    } catch (error) {
      turn.throwIfAborted();
      if (error instanceof StoreError && error.code === 'REVISION_COMPACTED')
        return 'the nodes have compacted the next entries';
      this.#reportFailure(error);
    }
    return undefined;
  }

  async #store({ files }: LogRange, segment: PendingSegment, turn: AbortSignal): Promise<void> {
    const { afterIndex, lastIndex, chunks } = segment;
    const shouldRetry = (error: unknown, attempt: number): boolean => {
      if (!turn.aborted) this.#reportFailure(error);
      return attempt < STORE_ATTEMPTS;
    };
    await retry({ delayMs: this.#intervalMs, signal: turn, shouldRetry }, async () => {
      const watchdog = new Watchdog(STORE_TIMEOUT_MS, turn);
      const { signal } = watchdog;
      try {
        await this.#options.target.log.store({ files, afterIndex, lastIndex, chunks, signal });
      } catch (error) {
        throw signal.aborted ? signal.reason : error;
      } finally {
        watchdog.stop();
      }
    });
    if (this.#failure !== '') this.#options.notify({ kind: 'shipping', index: lastIndex });
    this.#failure = '';
  }

  /** Takes the full backup from which a range's segments are replayed. Retries until it succeeds; never rejects. */
  async #takeBase({ id }: LogRange, ended: AbortSignal): Promise<void> {
    const backoff = new Backoff(BACKUP_BACKOFF_MS.min, BACKUP_BACKOFF_MS.max);
    while (!ended.aborted) {
      try {
        const report = await this.#options.takeBackup(ended);
        if (report !== undefined && report.fault === undefined) {
          const from = { revision: report.revision, wallMs: Date.now() };
          await this.#backups.extendLog({ id, lastIndex: 0, from }, { timeoutMs: Infinity, signal: ended });
          this.#isDue = true;
          return;
        }
      } catch (error) {
        if (!ended.aborted) this.#options.notify({ kind: 'shipping-failed', message: describeError(error) });
      }
      await sleep(backoff.nextMs(), { signal: ended });
    }
  }

  /** @throws StoreError DENIED, which no retry can fix */
  #reportFailure(error: unknown): void {
    if (error instanceof StoreError && error.code === 'DENIED') throw error;
    const message = describeError(error);
    if (message !== this.#failure) this.#options.notify({ kind: 'shipping-failed', message });
    this.#failure = message;
  }
}

/** Why the log cannot be continued after an index. */
interface Gap {
  readonly index: number;
  readonly reason: string;
  /** The state to which the range is shortened, because segments are missing. */
  readonly previousTo?: RecoveryPoint;
}

interface Signals {
  /** Aborted if the lock is lost, or the time for the shutdown is over. */
  readonly turn: AbortSignal;
  readonly stop: AbortSignal;
  readonly ended: AbortSignal;
}

/** Time in ms for one report. If it fails, the next report covers its segment too. */
const REPORT_TIMEOUT_MS = 10_000;

/** Reports stored segments without waiting, so that the last entries are shipped even if the cluster has lost its quorum. */
class RangeReports {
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
