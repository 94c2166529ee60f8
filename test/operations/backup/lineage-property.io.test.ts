/**
 * The property of backup plans across upgrades, restores, a second cluster with the same name, and faults of S3. The rule:
 * a restore gives exactly the requested history, or refuses with the reason, and whatever the status calls verified restores.
 */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Client, connect } from '../../../src/client/client.ts';
import { rangeKv } from '../../../src/core/machine/store/keys/kv-records.ts';
import { PROTOCOL_VERSION, PROTOCOL_VERSION_MIN } from '../../../src/lib/base/version.ts';
import type { LogReplay, RecoveryTarget } from '../../../src/node/backup/log-replay.ts';
import type { RunningNode } from '../../../src/node/running-node.ts';
import { identityText } from '../../../src/operations/backup/lineage/lineage.ts';
import { LogReader } from '../../../src/operations/backup/log/log-reader.ts';
import { LogShipper } from '../../../src/operations/backup/log/log-shipper.ts';
import { replayToPoint } from '../../../src/operations/backup/log/replay-to-point.ts';
import type { BackupStorage } from '../../../src/operations/backup/storage/backup-storage.ts';
import { openStorage } from '../../../src/operations/backup/storage/open-storage.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { cases } from '../../support/cases.ts';
import { until } from '../../support/until.ts';
import { startRestored } from './restored-node.ts';
import { DENIED, type S3Fault, S3Server } from './s3-server.ts';
import {
  createScheduler,
  FastForwardClock,
  directoryTarget,
  keepLast,
  readingOf,
} from './scheduler-fixture.ts';
import { VirtualClock } from './virtual-clock.ts';

const TO = 's3://bucket/main';
const FAULTS: readonly S3Fault[] = ['reset', 'cut', 'lost', [500, 'InternalError'], DENIED, DENIED, 'hang'];

type Keys = Readonly<Record<string, string>>;

interface Moment extends RecoveryTarget {
  readonly keys: Keys;
  /** The cluster that had this state. */
  readonly cluster: string;
}

/** A cluster, its backup process, and the model: the keys after each write of its history. */
class Site {
  readonly clock = new VirtualClock();
  readonly #hostClock = new FastForwardClock('2026-01-01T12:00Z');
  readonly #storage: BackupStorage;
  readonly #stopping = new AbortController();
  #running: Promise<void> | undefined;
  readonly client: Client;
  readonly moments: Moment[];
  node: RunningNode;

  constructor(node: RunningNode, client: Client, storage: BackupStorage, inherited: readonly Moment[] = []) {
    this.node = node;
    this.client = client;
    this.#storage = storage;
    this.moments = [...inherited];
  }

  get name(): string {
    const { clusterId, counts } = this.node.status();
    return identityText({ clusterId, clusterNumber: counts['clusterNumber'] });
  }

  async ship(): Promise<void> {
    const { clock, client } = this;
    this.#running = new LogShipper({
      client: clock.observe(client),
      plan: 'main',
      reader: clock.observe(new LogReader(client)),
      target: clock.observe(directoryTarget(client, TO, [], this.#storage)),
      takeBackup: clock.observe((signal: AbortSignal) => this.backUp({}, signal)),
      notify: () => undefined,
      clock,
    }).run(this.#stopping.signal);
    await this.write('a');
    await this.settle();
  }

  /** Waits until the last write can be restored. */
  async settle(): Promise<void> {
    await until('the shipping', async () => {
      await this.clock.advance(4_000);
      return (this.node.status().counts['recoverableToRevision'] ?? 0) >= this.moments.at(-1)!.revision;
    });
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#running;
    await this.clock.advance(0);
  }

  backUp(retention = {}, signal = new AbortController().signal) {
    const target = directoryTarget(this.client, TO, [], this.#storage);
    this.#hostClock.set(this.#hostClock.nowMs() + 1_000);
    return createScheduler(this.client, target, this.#hostClock, { retention }).scheduler.runOnce(signal);
  }

  async write(key: string): Promise<void> {
    const value = `${this.name} ${this.moments.length}`;
    const { revision } = await this.client.kv.put(key, value);
    const wallMs = Date.now() + 1;
    await until('a later time', () => Date.now() > wallMs);
    this.moments.push({
      revision,
      wallMs,
      cluster: this.name,
      keys: { ...this.moments.at(-1)?.keys, [key]: value },
    });
  }
}

/** The bucket, and all clusters that have written to it. */
class World implements AsyncDisposable {
  readonly #s3: S3Server;
  readonly #storage: BackupStorage;
  readonly #cleanups: (() => PromiseLike<unknown>)[] = [];
  readonly #sites: Site[] = [];
  /** The first cluster, until it is upgraded or lost. */
  #outdated: InProcessCluster | undefined;
  /** The faults that requests have had, in their order. */
  readonly #fired: S3Fault[] = [];
  #hasForeignCluster = false;
  #hasOverlap = false;

  constructor(s3: S3Server, storage: BackupStorage) {
    this.#s3 = s3;
    this.#storage = storage;
    s3.objects.clear();
    this.heal();
  }

  get site(): Site {
    return this.#sites.at(-1)!;
  }

  async begin(): Promise<void> {
    const [cluster, site] = await this.#found(PROTOCOL_VERSION_MIN);
    this.#outdated = cluster;
    this.#sites.push(site);
    await site.ship();
  }

  async #found(protocol: number): Promise<readonly [InProcessCluster, Site]> {
    const cluster = await InProcessCluster.create(1);
    const node = await cluster.startNode(1, { protocol });
    await until('the version', () => node.status().clusterVersion === protocol);
    const client = connect(node.address, { timeoutMs: 60_000 });
    this.#cleanups.push(
      () => cluster[Symbol.asyncDispose](),
      () => client.close(),
    );
    return [cluster, new Site(node, client, this.#storage)];
  }

  async upgrade(): Promise<void> {
    const [cluster, { site }] = [this.#outdated, this];
    if (cluster === undefined) return;
    this.#outdated = undefined;
    const { name } = site;
    await cluster.stop(1);
    site.node = await cluster.startNode(1);
    await until('the switch', () => site.node.status().clusterVersion === PROTOCOL_VERSION);
    expect(site.name).toBe(name);
  }

  async addForeignCluster(): Promise<void> {
    const [, site] = await this.#found(PROTOCOL_VERSION);
    await site.write('a');
    await until('a good backup', async () => (await site.backUp())?.fault === undefined);
    this.#hasForeignCluster = true;
  }

  /** Restores one of the moments that the status names, and continues there. The parent may run a little longer. */
  async fork(pick: number, { overlaps }: { readonly overlaps: boolean }): Promise<void> {
    const parent = this.site;
    this.heal();
    await parent.settle();
    const first = parent.node.status().counts['recoverableFromRevision'] ?? 0;
    const offered = parent.moments.filter(({ revision }) => revision >= first);
    const { revision } = offered[pick % offered.length] ?? { revision: first };
    if (!overlaps) await parent.stop();
    const restored = await startRestored((await this.restore({ revision }, parent.name)).encode());
    this.#cleanups.push(() => restored[Symbol.asyncDispose]());
    const inherited = parent.moments.filter((each) => each.revision <= revision);
    this.#sites.push(new Site(restored.node, restored.client, this.#storage, inherited));
    await this.site.ship();
    if (overlaps) {
      await parent.write('b');
      await parent.settle();
      await parent.stop();
    }
    this.#outdated = undefined;
    this.#hasOverlap = overlaps;
  }

  /** Makes one of the next requests fail. */
  inject(pick: number): void {
    const [s3, before] = [this.#s3, this.#s3.faultOf];
    const due = s3.calls.length + 1 + (pick % 11);
    s3.faultOf = (call) => {
      if (s3.calls.length !== due) return before(call);
      this.#fired.push(FAULTS[pick % FAULTS.length]);
      return this.#fired.at(-1);
    };
  }

  heal(): void {
    this.#s3.faultOf = () => undefined;
    this.#s3.catchUp();
  }

  async restore(moment: Partial<RecoveryTarget>, cluster?: string): Promise<LogReplay> {
    const target = { revision: Infinity, wallMs: Infinity, ...moment };
    const point = { target, isLatest: Object.keys(moment).length === 0, modules: [], cluster };
    return (await replayToPoint(TO, point, readingOf(this.#storage))).replay;
  }

  /** Restores any moment of any cluster, whatever the faults. */
  async expectExactOrRefused(pick: number, { isNamed }: { readonly isNamed: boolean }): Promise<void> {
    const moments = this.#sites.flatMap((site) => site.moments);
    const { revision, wallMs, keys, cluster } = moments[pick % moments.length]!;
    for (const moment of [{ revision }, { wallMs }]) {
      const firedBefore = this.#fired.length;
      const found = await this.restore(moment, isNamed ? cluster : undefined).then(
        keysOf,
        (error: { code: string }) => error.code,
      );
      const refusals = ['AMBIGUOUS_HISTORY', 'NOT_FOUND', 'BACKUP_CORRUPT', 'S3_DENIED'];
      // The first failure starts the retry budget, and a retry that hangs uses all of it.
      const transient = this.#fired.slice(firedBefore).filter((fault) => fault !== DENIED);
      if (transient.includes('hang', 1)) refusals.push('S3_UNREACHABLE');
      expect([keys, ...refusals]).toContainEqual(found);
    }
  }

  /** Returns the last verified revision. */
  async expectVerifiedToRestore(): Promise<number> {
    const { moments, node, name } = this.site;
    const { recoverableFromRevision: first = NaN, verifiedToRevision: last = NaN } = node.status().counts;
    this.#s3.faultOf = () => undefined;
    const revisions = [first, last, ...moments.map((each) => each.revision)];
    for (const revision of revisions.filter((each) => each >= first && each <= last))
      expect(keysOf(await this.restore({ revision }, name))).toEqual(
        moments.findLast((each) => each.revision <= revision)?.keys ?? {},
      );
    return last;
  }

  async expectRecovery(): Promise<void> {
    const { site } = this;
    await this.upgrade();
    this.heal();
    await site.write('a');
    await site.settle();
    await site.clock.advance(45_000);
    const { revision, keys } = site.moments.at(-1)!;
    expect(await this.expectVerifiedToRestore()).toBeGreaterThanOrEqual(revision);
    expect(site.node.status().alarms).toEqual([]);
    expect(keysOf(await this.restore({}, site.name))).toEqual(keys);
    const latest = await this.restore({}).then(keysOf, (error: { code: string }) => error.code);
    expect(latest).toEqual(this.#hasForeignCluster || this.#hasOverlap ? 'AMBIGUOUS_HISTORY' : keys);
    for (const pick of [0, 3, 7, 12]) await this.expectExactOrRefused(pick, { isNamed: false });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const site of this.#sites) await site.stop();
    for (const cleanup of this.#cleanups.toReversed()) await cleanup();
  }
}

function keysOf({ records }: LogReplay): Keys {
  const rows = rangeKv(records.space('kv'), 'a', 'd', {});
  return Object.fromEntries(Array.from(rows, ([key, { value }]) => [key, Buffer.from(value).toString()]));
}

const ACTIONS: Readonly<
  Record<string, readonly [weight: number, (world: World, pick: number, s3: S3Server) => unknown]>
> = {
  write: [4, ({ site }, pick) => site.write('abc'[pick % 3]!)],
  wait: [4, ({ site }, pick) => site.clock.advance([2_000, 5_000, 25_000][pick % 3]!)],
  'back up': [2, ({ site }, pick) => site.backUp(pick % 2 === 0 ? {} : { ...keepLast(1), logMs: 0 })],
  upgrade: [2, (world) => world.upgrade()],
  fork: [2, (world, pick) => world.fork(pick, { overlaps: pick % 3 === 0 })],
  stranger: [1, (world) => world.addForeignCluster()],
  fault: [4, (world, pick) => world.inject(pick)],
  lag: [1, (_, __, s3) => (s3.lags = true)],
  restore: [2, (world, pick) => world.expectExactOrRefused(pick, { isNamed: true })],
  'restore the verified': [2, (world) => world.expectVerifiedToRestore()],
};

/** The next request of a restore gets status 500, and its retry hangs. */
const HANGING_RETRY: [string, number][] = [
  ['fault', 66],
  ['fault', 34],
  ['restore', 0],
];

const step = fc.oneof(
  ...Object.entries(ACTIONS).map(([kind, [weight]]) => ({
    weight,
    arbitrary: fc.tuple(fc.constant(kind), fc.nat(999)),
  })),
);

const CASES = await fc.sample(fc.tuple(fc.array(step, { maxLength: 20, size: 'max' })), {
  numRuns: 1 + cases(18),
  examples: [[HANGING_RETRY]],
});

test.each(CASES)(
  'a restore gives the requested history or refuses, and what is verified restores: %j',
  async (steps) => {
    const s3 = await S3Server.start();
    await using world = new World(s3, await openStorage(TO));
    await world.begin();
    for (const [kind, pick] of steps) await ACTIONS[kind]![1](world, pick, s3);
    await world.expectRecovery();
  },
);
