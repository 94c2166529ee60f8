import { hostname } from 'node:os';
import type { Client } from '../../../client/client.ts';
import {
  BACKUP_TEXT_LENGTH_MAX,
  type BackupReport,
  type BackupSchedule,
} from '../../../core/machine/features/backup/backup-requests.ts';
import type { Erasure } from '../../../core/machine/store/history/mvcc-requests.ts';
import { backoffMs } from '../../../lib/base/backoff-ms.ts';
import { errorMessage, StoreError } from '../../../lib/base/errors.ts';
import { diskAdvice } from '../../../lib/files/disk-error.ts';
import { eitherSignal } from '../../../lib/process/either-signal.ts';
import { sleep } from '../../../lib/process/retry.ts';
import { BackupsClient } from '../backups-client.ts';
import { BackupNames, type BackupClusterIdentity } from './backup-names.ts';
import type { BackupTarget } from './backup-target.ts';
import { isDue, type BackupCadence, type Slot, slotAt } from './slots.ts';
import { whileLocked } from './while-locked.ts';

/** The clock that determines when backups are due. Tests inject their own. */
export interface SchedulerClock {
  /** Returns the wall-clock time in milliseconds since the Unix epoch. The time may jump. */
  nowMs(): number;
  /** Sleeps. Resolves early if the signal is aborted. */
  sleep(ms: number, signal: AbortSignal): Promise<void>;
}

export const SYSTEM_CLOCK: SchedulerClock = {
  nowMs: () => Date.now(),
  sleep: (ms, signal) => sleep(ms, { signal }),
};

/** Events that the scheduler emits, for display and logging. */
export type BackupSchedulerEvent =
  | { readonly kind: 'waits'; readonly until: Date }
  | { readonly kind: 'good' | 'bad'; readonly report: BackupReport }
  /** The backup succeeded, but a later step failed, such as pruning old backups. */
  | { readonly kind: 'trouble'; readonly message: string };

export interface BackupSchedulerOptions {
  readonly client: Client;
  readonly schedule: BackupSchedule;
  readonly cadence: BackupCadence;
  readonly target: BackupTarget;
  /** Requests a backup from the cluster. */
  readonly request: (signal: AbortSignal) => Promise<AsyncIterable<Uint8Array>>;
  /** Hook that runs after each good backup and receives its file name. */
  readonly after?: ((file: string) => Promise<void>) | undefined;
  readonly notify: (news: BackupSchedulerEvent) => void;
  readonly clock?: SchedulerClock;
}

/** Interval in ms at which the scheduler re-reads the wall clock while waiting, because that clock may jump. */
const CLOCK_POLL_INTERVAL_MS = 30_000;
/**
 * A backup is aborted after this many ms without progress. The timeout is long because a `--pipe` command may need
 * that much time after it has received the last byte.
 */
const STALL_TIMEOUT_MS = 15 * 60_000;
/** Retry backoff: minimum and maximum delay in ms after a failed backup. Each consecutive failure doubles the delay. */
const RETRY_BACKOFF_MS = { min: 60_000, max: 3_600_000 } as const;

/** Interval in ms at which a waiting backup scheduler asks for erasures. */
const ERASURE_POLL_MS = 3_000;

/** Takes the scheduled backups of a plan. A distributed lock ensures that only one scheduler per plan is active. */
export class BackupScheduler {
  readonly #options: BackupSchedulerOptions;
  readonly #clock: SchedulerClock;
  readonly #backups: BackupsClient;
  #consecutiveFailures = 0;

  constructor(options: BackupSchedulerOptions) {
    this.#options = options;
    this.#clock = options.clock ?? SYSTEM_CLOCK;
    this.#backups = new BackupsClient(options.client);
  }

  /**
   * Takes backups until the signal is aborted.
   *
   * @throws StoreError if the cluster rejects this client, for example with DENIED
   */
  async run(signal: AbortSignal): Promise<void> {
    const { schedule } = this.#options;
    while (!signal.aborted) {
      await whileLocked(this.#options.client, `kvorum/backup/${schedule.plan}`, signal, (turn) =>
        this.#runSchedule(turn),
      );
      // Waits after releasing the lock, so that another host can try the backup, for example if this host's disk is full.
      if (this.#consecutiveFailures === 0) continue;
      await this.#clock.sleep(
        backoffMs(this.#consecutiveFailures - 1, RETRY_BACKOFF_MS.min, RETRY_BACKOFF_MS.max),
        signal,
      );
    }
  }

  /** Takes one backup now, regardless of the schedule, even while another scheduler is running the plan. */
  async runOnce(signal: AbortSignal): Promise<BackupReport | undefined> {
    return this.#take(undefined, signal);
  }

  /** Runs the schedule. Returns after a failed backup. */
  async #runSchedule(turn: AbortSignal): Promise<void> {
    const { schedule, cadence, notify } = this.#options;
    const call = { timeoutMs: Infinity, signal: turn };
    const { sinceWallMs } = await this.#backups.plan(schedule, call);
    for (;;) {
      const slot = slotAt(cadence, this.#clock.nowMs());
      const erasure = await latestErasure(this.#options.client, turn);
      const runs = await this.#goodRuns(turn);
      const isSlotDue = isDue(slot, runs, sinceWallMs);
      const needsClean = erasure !== undefined && runs.every(({ revision }) => revision < erasure.revision);
      if (isSlotDue || needsClean) {
        const report = await (isSlotDue ? this.#take(slot.slotMs, turn) : this.runOnce(turn));
        if (report?.fault !== undefined) return;
      } else {
        notify({ kind: 'waits', until: new Date(slot.nextMs) });
        await this.#waitDuring(slot, erasure, turn);
      }
      turn.throwIfAborted();
    }
  }

  /** Returns the successful runs of this plan, newest first. */
  async #goodRuns(turn: AbortSignal): Promise<readonly BackupReport[]> {
    const { runs, good } = await this.#backups.list({ timeoutMs: Infinity, signal: turn });
    const { plan } = this.#options.schedule;
    return [...runs, ...good].filter((run) => run.plan === plan && run.fault === undefined);
  }

  /** Waits for the end of the slot, or for another erasure, after which the plan needs a backup without the erased data. */
  async #waitDuring(slot: Slot, known: Erasure | undefined, turn: AbortSignal): Promise<void> {
    const over = new AbortController();
    const signal = eitherSignal([turn, over.signal]);
    try {
      await Promise.race([this.#sleepDuring(slot, signal), nextErasure(this.#options.client, known, signal)]);
    } finally {
      over.abort();
    }
  }

  /** Sleeps until the wall clock is outside the schedule interval from `slotMs` to `nextMs`. */
  async #sleepDuring({ slotMs, nextMs }: Slot, turn: AbortSignal): Promise<void> {
    for (;;) {
      const nowMs = this.#clock.nowMs();
      if (turn.aborted || nowMs < slotMs || nowMs >= nextMs) return;
      await this.#clock.sleep(Math.min(nextMs - nowMs, CLOCK_POLL_INTERVAL_MS), turn);
    }
  }

  /** Takes a backup under a lock that excludes other processes. Resolves to undefined if interrupted. */
  #take(slotMs: number | undefined, signal: AbortSignal): Promise<BackupReport | undefined> {
    const name = `kvorum/backup/${this.#options.schedule.plan}/at-work`;
    return whileLocked(this.#options.client, name, signal, async (turn) =>
      this.#takeAndReport(slotMs ?? (await this.#unusedSecond(turn)), turn),
    );
  }

  /** Returns the current second, or the next one that names no backup yet, so that no backup is overwritten. */
  async #unusedSecond(turn: AbortSignal): Promise<number> {
    const used = new Set((await this.#goodRuns(turn)).map(({ slotMs }) => slotMs));
    let timeMs = Math.floor(this.#clock.nowMs() / 1_000) * 1_000;
    while (used.has(timeMs)) timeMs += 1_000;
    return timeMs;
  }

  async #takeAndReport(slotMs: number, turn: AbortSignal): Promise<BackupReport> {
    const { schedule, target, notify } = this.#options;
    const beganMs = performance.now();
    const { names, ...outcome } = await this.#store(slotMs, turn);
    const report = {
      plan: schedule.plan,
      slotMs,
      tookMs: Math.round(performance.now() - beganMs),
      host: sanitizeText(hostname()),
      place: sanitizeText(target.place),
      ...outcome,
    };
    this.#consecutiveFailures = report.fault === undefined ? 0 : this.#consecutiveFailures + 1;
    notify({ kind: report.fault === undefined ? 'good' : 'bad', report });
    await this.#backups.report(report, { timeoutMs: Infinity, signal: turn });
    if (report.fault === undefined && names !== undefined) await this.#afterBackup(names, report.file, turn);
    return report;
  }

  async #store(
    slotMs: number,
    turn: AbortSignal,
  ): Promise<Pick<BackupReport, 'file' | 'bytes' | 'revision' | 'fault'> & { readonly names?: BackupNames }> {
    const { client, schedule, target, request } = this.#options;
    const watchdog = new Watchdog(STALL_TIMEOUT_MS, turn);
    const { signal } = watchdog;
    let file = '';
    try {
      const names = new BackupNames(await clusterOf(client), schedule.plan, {
        isEncrypted: target.recipients.length > 0,
      });
      file = names.nameAt(slotMs);
      const backup = withProgress(await request(signal), watchdog);
      const { bytes, revision } = await target.store({ backup, names, slotMs, signal });
      return { names, file, bytes, revision };
    } catch (error) {
      if (turn.aborted) throw error;
      const cause: unknown = signal.aborted ? signal.reason : error;
      return { file, bytes: 0, revision: 0, fault: describeError(cause) };
    } finally {
      watchdog.stop();
    }
  }

  /** Prunes old backups and runs the `after` hook. A failure here does not mark the backup as failed. */
  async #afterBackup(names: BackupNames, file: string, turn: AbortSignal): Promise<void> {
    const { target, after, notify } = this.#options;
    const prune = async (): Promise<void> => {
      const pruned = await target.prune(names, file, await this.#goodRuns(turn));
      if (pruned !== undefined)
        await this.#backups.pruneLog(
          { ...pruned, place: sanitizeText(target.place) },
          { timeoutMs: Infinity, signal: turn },
        );
    };
    const noteErasure = async (): Promise<void> => {
      const erasure = await latestErasure(this.#options.client, turn);
      if (erasure !== undefined) await target.noteErasure?.(names, erasure);
    };
    for (const step of [noteErasure, prune, () => after?.(file)]) {
      try {
        await step();
      } catch (error) {
        notify({ kind: 'trouble', message: describeError(error) });
      }
    }
  }
}

async function clusterOf(client: Client): Promise<BackupClusterIdentity> {
  for (const report of await client.statusAll()) {
    if (!('status' in report)) continue;
    const { clusterId, counts } = report.status;
    return { clusterId, clusterNumber: counts['clusterNumber'] };
  }
  throw new StoreError('UNREACHABLE', 'no node responds');
}

async function* withProgress(
  backup: AsyncIterable<Uint8Array>,
  watchdog: Watchdog,
): AsyncGenerator<Uint8Array> {
  for await (const piece of backup) {
    watchdog.reportProgress();
    yield piece;
  }
  watchdog.reportProgress();
}

/** Describes an error and its remedy, for the list of backups. */
export function describeError(error: unknown): string {
  const message = errorMessage(error);
  const advice = error instanceof StoreError ? error.advice : (diskAdvice(error) ?? '');
  return sanitizeText(advice === '' ? message : `${message}. ${advice}`);
}

/** Sanitizes and truncates a text so that the cluster accepts it. */
export function sanitizeText(text: string): string {
  return text
    .replaceAll(/\p{Cc}+/gu, ' ')
    .slice(0, BACKUP_TEXT_LENGTH_MAX)
    .toWellFormed();
}

/** Aborts work that has stalled, such as a transfer whose peer has lost power. */
export class Watchdog {
  readonly #controller = new AbortController();
  readonly #stallMs: number;
  readonly #unlisten: () => void;
  #timer: NodeJS.Timeout | undefined;

  /**
   * @param stallMs - longest allowed time without progress
   * @param signal - also aborts the work
   */
  constructor(stallMs: number, signal: AbortSignal) {
    this.#stallMs = stallMs;
    const abort = (): void => this.#controller.abort(signal.reason);
    signal.addEventListener('abort', abort);
    this.#unlisten = () => signal.removeEventListener('abort', abort);
    if (signal.aborted) abort();
    this.reportProgress();
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Records progress, which restarts the stall timer. */
  reportProgress(): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      const message = `no progress for ${Math.round(this.#stallMs / 1_000)} s`;
      this.#controller.abort(new StoreError('TIMEOUT', message, { outcome: 'not-applied' }));
    }, this.#stallMs);
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#unlisten();
  }
}

/** Reads the cluster's latest erasure; undefined if there is none. Waits for the cluster as long as necessary. */
async function latestErasure(client: Client, signal: AbortSignal): Promise<Erasure | undefined> {
  return (await client.past.erasures({ timeoutMs: Infinity, signal })).erasures[0];
}

/** Resolves once the cluster has an erasure after the known one, or the signal is aborted. */
async function nextErasure(client: Client, known: Erasure | undefined, signal: AbortSignal): Promise<void> {
  for (;;) {
    await sleep(ERASURE_POLL_MS, { signal });
    if (signal.aborted) return;
    const latest = await latestErasure(client, signal).catch(() => known);
    if (latest?.index !== known?.index) return;
  }
}
