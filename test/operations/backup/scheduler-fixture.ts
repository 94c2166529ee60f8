import { readdirSync } from 'node:fs';
import { setImmediate as nextRound } from 'node:timers/promises';
import { onTestFinished } from 'vitest';
import { type Client, connect } from '../../../src/client/client.ts';
import { requestBackup } from '../../../src/client/cluster/request-backup.ts';
import { DAY_MS } from '../../../src/lib/base/time-units.ts';
import { TimeZone } from '../../../src/lib/calendar/time-zone.ts';
import { DESTINATION_MARKER } from '../../../src/lib/files/mounted-disk.ts';
import type { BackupReading } from '../../../src/operations/backup/backup-input.ts';
import { BackupsClient } from '../../../src/operations/backup/backups-client.ts';
import { LogReader } from '../../../src/operations/backup/log/log-reader.ts';
import {
  BackupScheduler,
  type BackupSchedulerEvent,
  type BackupSchedulerOptions,
} from '../../../src/operations/backup/plan/backup-scheduler.ts';
import type { BackupTarget } from '../../../src/operations/backup/plan/backup-target.ts';
import { Inventory } from '../../../src/operations/backup/plan/inventory.ts';
import { StorageTarget } from '../../../src/operations/backup/plan/storage-target.ts';
import type { BackupStorage } from '../../../src/operations/backup/storage/backup-storage.ts';
import { DiskStorage } from '../../../src/operations/backup/storage/disk-storage.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { TIMEOUT_MS } from '../../support/until.ts';

export const BERLIN: TimeZone = new TimeZone('Europe/Berlin');
/** Rules that keep only the most recent backups. */
export const keepLast = (last: number): BackupSchedulerOptions['retention'] => ({
  last,
  daily: 0,
  weekly: 0,
  monthly: 0,
});

export const backupsIn = (directory: string): readonly string[] =>
  readdirSync(directory)
    .filter((name) => name !== DESTINATION_MARKER)
    .toSorted();

/** Reads from a directory or a storage, and ignores all notes. */
export function readingOf(
  storage: BackupStorage = new DiskStorage(),
  identities: readonly string[] = [],
): BackupReading {
  return { storage, identities, notify: () => undefined, onProgress: () => undefined };
}

export function directoryTarget(
  client: Client,
  directory: string,
  recipients: readonly string[] = [],
  storage: BackupStorage = new DiskStorage(),
): StorageTarget {
  return new StorageTarget(new Inventory(storage, directory), recipients, () =>
    new BackupsClient(client).list(),
  );
}

/** A fake clock that jumps ahead whenever a scheduler sleeps. */
export class FastForwardClock {
  #nowMs: number;
  /** Called after each sleep, before the scheduler continues. */
  onSlept: (nowMs: number) => Promise<void> | void = () => undefined;

  constructor(start: string) {
    this.#nowMs = Date.parse(start);
  }

  nowMs = (): number => this.#nowMs;

  set(nowMs: number): void {
    this.#nowMs = nowMs;
  }

  sleep = async (ms: number): Promise<void> => {
    await nextRound();
    this.#nowMs += ms;
    await this.onSlept(this.#nowMs);
  };
}

/** Starts an in-process cluster and a client. Both are closed at the end of the test. */
export async function openCluster(
  size: number,
): Promise<{ readonly cluster: InProcessCluster; readonly client: Client }> {
  const cluster = await InProcessCluster.create(size);
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  // With the usual election timeout, which also bounds how long an erasure waits for continuous backup.
  await Promise.all(cluster.members.map(({ id }) => cluster.startNode(id)));
  await cluster.leader();
  const client = connect(
    cluster.members.map(({ address }) => address),
    { timeoutMs: TIMEOUT_MS },
  );
  onTestFinished(() => client.close());
  return { cluster, client };
}

export interface StartedScheduler {
  readonly scheduler: BackupScheduler;
  readonly events: readonly BackupSchedulerEvent[];
}

/** Creates a scheduler for daily backups at 03:00 Berlin time. */
export function createScheduler(
  client: Client,
  target: BackupTarget | string,
  clock: FastForwardClock,
  more: Partial<BackupSchedulerOptions> = {},
): StartedScheduler {
  const events: BackupSchedulerEvent[] = [];
  const scheduler = new BackupScheduler({
    client,
    schedule: { plan: 'main', everyMs: DAY_MS, lateMs: 2 * DAY_MS, schedule: 'daily' },
    cadence: { everyMs: DAY_MS, atMinutes: 180, weekday: 0, zone: BERLIN },
    target: typeof target === 'string' ? directoryTarget(client, target) : target,
    retention: { timeZone: BERLIN.name },
    request: (signal) => requestBackup({ client, call: { timeoutMs: TIMEOUT_MS, signal } }),
    reader: new LogReader(client),
    notify: (each) => events.push(each),
    clock,
    ...more,
  });
  return { scheduler, events };
}
