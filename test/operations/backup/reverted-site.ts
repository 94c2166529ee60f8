import { cpSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { expect } from 'vitest';
import { type Client, connect } from '../../../src/client/client.ts';
import { isRolledBack } from '../../../src/core/machine/features/backup/backup-requests.ts';
import { rangeKv } from '../../../src/core/machine/store/keys/kv-records.ts';
import type { RecoveryTarget } from '../../../src/node/backup/log-replay.ts';
import type { RunningNode } from '../../../src/node/running-node.ts';
import { replayToPoint } from '../../../src/operations/backup/log/replay-to-point.ts';
import type { BackupTarget } from '../../../src/operations/backup/plan/backup-target.ts';
import { PipeTarget } from '../../../src/operations/backup/plan/pipe-target.ts';
import { UserCommand } from '../../../src/operations/backup/plan/user-command.ts';
import { type Ended, run } from '../../cli/run-cli.ts';
import { Disks } from '../../node/disks.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import {
  createScheduler,
  FastForwardClock,
  directoryTarget,
  keepLast,
  readingOf,
} from './scheduler-fixture.ts';
import { CRASH, Shipping } from './shipping.ts';

/** The state after a write. Each write has a key of its own, so the keys show the whole history. */
export interface Moment extends RecoveryTarget {
  readonly keys: readonly string[];
}

export const PRUNING_WAYS = ['schedule', 'once', 'command'] as const;

export interface SiteOptions {
  readonly size?: number;
  readonly isEncrypted?: boolean;
  /** Whether the shipper cannot list its destination, as with `--pipe`. */
  readonly isBlind?: boolean;
}

/** A cluster with continuous backup, whose nodes are copied and reverted like virtual machines. */
export class RevertedSite implements AsyncDisposable {
  /** The moments of all histories. */
  readonly moments: Moment[] = [];
  /** The keys whose writes were called recoverable. */
  readonly #shipped = new Set<string>();
  readonly #disks: Disks;
  readonly #isBlind: boolean;
  readonly clock: FastForwardClock = new FastForwardClock('2026-01-01T12:00Z');
  readonly #identities: string[] = [];
  readonly #recipients: string[] = [];
  #copy = { directory: '', keys: [] as readonly string[] };
  #keys: readonly string[] = [];
  #onStored: (() => void) | undefined;
  directory: string = temporaryDirectory();
  nodes: readonly RunningNode[] = [];
  client!: Client;
  shipping!: Shipping;

  private constructor(disks: Disks, isBlind: boolean) {
    this.#disks = disks;
    this.#isBlind = isBlind;
  }

  /** Starts a cluster, ships one write, and copies the nodes. */
  static async start({
    size = 1,
    isEncrypted = false,
    isBlind = false,
  }: SiteOptions = {}): Promise<RevertedSite> {
    const site = new RevertedSite(await Disks.create(size), isBlind);
    if (isEncrypted) site.#identities.push(await generateX25519Identity());
    for (const identity of site.#identities) site.#recipients.push(await identityToRecipient(identity));
    await site.#startNodes();
    site.ship();
    await site.shipping.based(1);
    await site.isShipped(await site.write());
    await site.copy();
    return site;
  }

  ship(): void {
    const storageTarget = directoryTarget(this.client, this.directory, this.#recipients);
    const { location, recipients, fingerprint, inventory } = storageTarget;
    const log = join(this.directory, 'log');
    const command = `sh -c 'mkdir -p ${log} && cat > ${log}/draft && mv ${log}/draft ${log}/$KVORUM_BACKUP_FILE'`;
    const segments = this.#isBlind
      ? new PipeTarget(new UserCommand('--pipe', command, process.env), recipients)
      : storageTarget;
    const target: BackupTarget = {
      location,
      recipients,
      fingerprint,
      ...(!this.#isBlind && { inventory }),
      // A pipe gets no labels.
      store: (task) => storageTarget.store(this.#isBlind ? { ...task, isBase: false } : task),
      storeSegment: (task) => segments.storeSegment(task).then(() => this.#onStored?.()),
    };
    this.shipping = new Shipping(this.client, target, { last: 99 }, this.clock);
  }

  async write(): Promise<Moment> {
    const key = `a${1_000 + this.moments.length}`;
    const { revision } = await this.client.kv.put(key, '');
    const wallMs = Date.now() + 1;
    await until('a later time', () => Date.now() > wallMs);
    this.#keys = [...this.#keys, key];
    this.moments.push({ revision, wallMs, keys: this.#keys });
    return this.moments.at(-1)!;
  }

  /** Waits until a moment is called recoverable, or shipping has stopped after a rollback. */
  async isShipped({ revision, keys }: Moment): Promise<boolean> {
    const range = await until('the shipping', async () => {
      const last = (await this.shipping.ranges()).at(-1);
      const isRecoverable = last?.from !== undefined && (last.to?.revision ?? 0) >= revision;
      return last?.place === this.directory && (isRecoverable || isRolledBack(last)) && last;
    });
    if (!isRolledBack(range)) for (const key of keys) this.#shipped.add(key);
    return !isRolledBack(range);
  }

  /** Whether a moment was reverted before it was called recoverable, so that the destination may have no trace of it. */
  mayBeLost({ keys }: Moment): boolean {
    return keys.some((key) => !this.#shipped.has(key) && !this.#keys.includes(key));
  }

  /**
   * Makes the shipper fail between storing a segment and reporting it, and starts another one.
   *
   * @param error - after any but `CRASH`, the shipper tries again while it stops
   */
  async crash(error: Error = CRASH): Promise<void> {
    this.#onStored = () => {
      throw error;
    };
    await this.write();
    await this.shipping.stop();
    this.#onStored = undefined;
    this.ship();
  }

  async copy(): Promise<void> {
    await this.copyNodes();
    this.ship();
  }

  /** Like `copy`, but starts no shipper. */
  async copyNodes(): Promise<void> {
    this.#copy = { directory: temporaryDirectory(), keys: this.#keys };
    await this.#restart((data, copy) => cpSync(data, copy, { recursive: true }));
  }

  /** @param writes - number of writes before the shipper starts */
  async revert(writes = 0): Promise<void> {
    await this.revertNodes(writes);
    this.ship();
  }

  /** Like `revert`, but starts no shipper. */
  async revertNodes(writes: number): Promise<void> {
    await this.#restart((data, copy) => {
      rmSync(data, { recursive: true });
      cpSync(copy, data, { recursive: true });
    });
    this.#keys = this.#copy.keys;
    for (let left = writes; left > 0; left--) await this.write();
  }

  /** Returns the paths of the backups and segments, relative to the destination. */
  files(): readonly string[] {
    return readdirSync(this.directory, { recursive: true, encoding: 'utf8' })
      .filter((name) => /\.(?:backup|log)(?:\.age)?$/.test(name))
      .sort();
  }

  /** Keeps the last backup, and the log for this time. `schedule` takes a backup first if one is due, and `once` always. */
  async prune(way: (typeof PRUNING_WAYS)[number], logMs = 0): Promise<void> {
    if (way === 'command') {
      const rules = [
        '--keep-last=1',
        '--keep-daily=0',
        '--keep-weekly=0',
        '--keep-monthly=0',
        `--keep-log=${logMs}ms`,
      ];
      expect(await this.run('backup', 'prune', this.directory, '--yes', ...rules)).toMatchObject({
        status: 0,
      });
      return;
    }
    const over = new AbortController();
    const { scheduler } = createScheduler(
      this.client,
      directoryTarget(this.client, this.directory, this.#recipients),
      this.clock,
      {
        retention: { ...keepLast(1), logMs },
        notify: (event) => {
          expect(event).not.toMatchObject({ kind: 'bad' });
          if (event.kind === 'waits') over.abort();
        },
      },
    );
    await (way === 'once' ? scheduler.runOnce(over.signal) : scheduler.run(over.signal));
  }

  /** Runs a command against the cluster. */
  run(...words: readonly string[]): Promise<Ended> {
    return run([...words, '--timeout=1m'], { endpoints: this.#disks.addresses });
  }

  /** Returns the restored keys. */
  async restore(
    moment: Partial<RecoveryTarget> = {},
    source: string = this.directory,
  ): Promise<readonly string[]> {
    const target = { revision: Infinity, wallMs: Infinity, ...moment };
    const point = { target, isLatest: Object.keys(moment).length === 0, modules: [] };
    const { replay } = await replayToPoint(source, point, readingOf(undefined, this.#identities));
    return Array.from(rangeKv(replay.records.space('kv'), 'a', 'b', {}), ([key]) => key);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#stop();
    await this.#disks[Symbol.asyncDispose]();
  }

  async #restart(onStopped: (data: string, copy: string) => void): Promise<void> {
    await this.#stop();
    for (const at of this.nodes.keys())
      onStopped(this.#disks.directory(at + 1), join(this.#copy.directory, String(at)));
    await this.#startNodes();
  }

  async #stop(): Promise<void> {
    await this.shipping.stop();
    await this.client.close();
    await Promise.all(this.nodes.map((node) => node.stop()));
  }

  async #startNodes(): Promise<void> {
    const members = this.#disks.addresses.map((address, at) => ({ id: at + 1, address }));
    this.nodes = await Promise.all(members.map(({ id }) => this.#disks.start(id, { members })));
    this.client = connect(this.#disks.addresses, { timeoutMs: 60_000 });
    for (const lease of await this.client.leases.list()) await this.client.leases.revoke(lease.id);
  }
}
