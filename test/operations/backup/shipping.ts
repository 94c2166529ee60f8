import { onTestFinished } from 'vitest';
import type { Client } from '../../../src/client/client.ts';
import type { LogRange, RetentionPolicy } from '../../../src/core/machine/features/backup/backup-requests.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { BackupsClient } from '../../../src/operations/backup/backups-client.ts';
import { LogReader } from '../../../src/operations/backup/log/log-reader.ts';
import { LogShipper, type LogShipperEvent } from '../../../src/operations/backup/log/log-shipper.ts';
import type { TakenBackup } from '../../../src/operations/backup/plan/backup-scheduler.ts';
import type { BackupTarget } from '../../../src/operations/backup/plan/backup-target.ts';
import { until } from '../../support/until.ts';
import { createScheduler, FastForwardClock, directoryTarget } from './scheduler-fixture.ts';

/** Ends a shipper at once if its target throws it, since a shipper never retries after `DENIED`. */
export const CRASH: StoreError = new StoreError('DENIED', 'crash');

/** Continuous backup in this process, with a short interval. */
export class Shipping {
  readonly events: LogShipperEvent[] = [];
  readonly #client: Client;
  readonly #target: BackupTarget;
  readonly #retention: Partial<RetentionPolicy>;
  readonly #clock: FastForwardClock;
  stop: () => Promise<void> = () => Promise.resolve();

  constructor(
    client: Client,
    target: BackupTarget | string,
    retention: Partial<RetentionPolicy> = { last: 9 },
    clock: FastForwardClock = new FastForwardClock('2026-01-01T12:00Z'),
  ) {
    this.#clock = clock;
    this.#client = client;
    this.#target = typeof target === 'string' ? directoryTarget(client, target) : target;
    this.#retention = retention;
    onTestFinished(() => this.stop());
    this.start();
  }

  start(): void {
    const stopping = new AbortController();
    const running = new LogShipper({
      client: this.#client,
      plan: 'main',
      reader: new LogReader(this.#client),
      target: this.#target,
      takeBackup: this.takeBackup,
      notify: (event) => this.events.push(event),
      intervalMs: 25,
    })
      .run(stopping.signal)
      .catch((error: unknown) => {
        if (error !== CRASH) throw error;
      });
    this.stop = () => {
      stopping.abort();
      return running;
    };
  }

  readonly takeBackup = (
    signal: AbortSignal = new AbortController().signal,
  ): Promise<TakenBackup | undefined> => {
    this.#clock.set(this.#clock.nowMs() + 1_000);
    return createScheduler(this.#client, this.#target, this.#clock, {
      retention: this.#retention,
    }).scheduler.runOnce(signal);
  };

  async ranges(): Promise<readonly LogRange[]> {
    return (await new BackupsClient(this.#client).list()).logRanges ?? [];
  }

  /** Waits until there are this many ranges, and the last has its full backup. */
  async based(count: number): Promise<void> {
    await until(`the full backup of range ${count}`, async () => (await this.ranges())[count - 1]?.from);
  }

  /** Puts a key, and waits until that is shipped. Returns its revision. */
  async put(key: string, value = 'x'): Promise<number> {
    const { revision } = await this.#client.kv.put(key, value);
    await until(
      `revision ${revision}`,
      async () => ((await this.ranges()).at(-1)?.to?.revision ?? 0) >= revision,
    );
    return revision;
  }
}
