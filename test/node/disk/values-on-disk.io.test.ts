/** Nodes with values on disk, through the client. */

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { z } from 'zod';
import { DrillCluster } from '../../../cluster/drill-cluster.ts';
import { type Client, connect } from '../../../src/client/client.ts';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';
import { anyOf } from '../../../src/client/collection/queries/index-range.ts';
import { AdmissionPrefetcher } from '../../../src/core/replica/writes/admission-prefetcher.ts';
import { msgpackCodec } from '../../../src/lib/codec/msgpack-codec.ts';
import { readBackup } from '../../../src/node/backup/backup-file.ts';
import { decodeLogChunks } from '../../../src/node/backup/log-chunk.ts';
import { LogReplay } from '../../../src/node/backup/log-replay.ts';
import { type NodeLimits, nodeConfig } from '../../../src/node/config.ts';
import { startNode } from '../../../src/node/node.ts';
import type { RunningNode } from '../../../src/node/running-node.ts';
import { ColdFiles } from '../../../src/node/storage/state/cold/cold-files.ts';
import { run } from '../../cli/run-cli.ts';
import { filesHolding, markOf } from '../../support/files-holding.ts';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';

const schema = z.object({ id: z.number(), team: z.number(), views: z.number(), text: z.string() });
const byTeam = { on: ['team'] } as const;
const posts = defineCollection('posts', { schema, key: 'id', indexes: { byTeam } });
const post = (id: number, length = 1_000, fill = '.') => ({
  id,
  team: id % 3,
  views: 0,
  text: ''.padEnd(length, fill),
});
const range = (length: number): number[] => Array.from({ length }, (_, at) => at);

class Cluster {
  readonly nodes = new Map<number, RunningNode>();
  readonly events: string[] = [];
  readonly directory = temporaryDirectory();
  members: { id: number; address: string }[] = [];
  client!: Client;
  limits: Partial<NodeLimits> = {};

  /** @param modes - for each node, whether it has values on disk */
  static async start(modes: readonly boolean[], limits: Partial<NodeLimits> = {}): Promise<Cluster> {
    const cluster = new Cluster();
    cluster.limits = limits;
    cluster.members = (await freePorts(modes.length)).map((port, at) => ({
      id: at + 1,
      address: `127.0.0.1:${port}`,
    }));
    await Promise.all(modes.map((isOn, at) => cluster.restart(at + 1, isOn)));
    cluster.client = connect(cluster.endpoints, { timeoutMs: 60_000 });
    onTestFinished(async () => {
      await cluster.client.close();
      await Promise.all(Array.from(cluster.nodes.values(), (node) => node.stop()));
    });
    return cluster;
  }

  get endpoints(): string[] {
    return this.members.map(({ address }) => address);
  }

  async restart(id: number, valuesOnDisk: boolean): Promise<void> {
    await this.nodes.get(id)?.stop();
    const limits = {
      stateWriteTicks: 1,
      logEntriesMax: 40,
      logEntriesKept: 5,
      auditTicks: 10,
      ...this.limits,
    };
    const directory = join(this.directory, String(id));
    const config = nodeConfig({
      id,
      clusterId: 'test',
      members: this.members,
      directory,
      valuesOnDisk,
      limits,
      tickMs: 10,
    });
    const note = (event: string): void => void this.events.push(`${id} ${event}`);
    this.nodes.set(id, await startNode(config, { log: { info: note, warn: note, error: note } }));
  }

  /** Inserts documents, and waits until all nodes have offloaded them. */
  async fill(count: number): Promise<void> {
    await this.client.collection(posts).insertMany(range(count).map((id) => post(id)));
    await this.offloaded();
  }

  /** Waits until all nodes have applied all writes, and offloaded all documents of `posts`. */
  async offloaded(): Promise<void> {
    const { revision } = await this.client.kv.put('mark', '');
    const { documents = 0, bytes = 0 } = (await this.client.collections.describe('posts')) ?? {};
    const coldBytes =
      bytes + documents * (msgpackCodec.encode([1, post(0).text]).length - post(0).text.length);
    for (const node of this.nodes.values())
      await until('the values are offloaded', () => {
        const status = node.status();
        return status.revision >= revision && (status.counts['diskValueBytes'] ?? 0) >= coldBytes;
      });
  }

  damage(id: number): void {
    const state = join(this.directory, String(id), 'state');
    for (const name of readdirSync(state, { recursive: true, encoding: 'utf8' }).filter((each) =>
      each.endsWith('.values'),
    ))
      writeFileSync(
        join(state, name),
        readFileSync(join(state, name), 'latin1').replaceAll('.....', '..!..'),
        {
          encoding: 'latin1',
          flag: 'r+',
        },
      );
  }

  async backup(): Promise<Uint8Array> {
    return new Uint8Array(
      await (await fetch(`http://${this.endpoints[0]}/backup`, { method: 'POST' })).arrayBuffer(),
    );
  }
}

async function* streamOf(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes;
}

const id = fc.nat(20);
const step = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record({ kind: fc.constant('put'), id, length: fc.constantFrom(10, 600, 20_000, 70_000) }),
  },
  { weight: 6, arbitrary: fc.record({ kind: fc.constantFrom('increment', 'move', 'delete', 'read'), id }) },
  fc.record({ kind: fc.constant('restart'), id: fc.integer({ min: 1, max: 3 }), isOn: fc.boolean() }),
);

test('no result depends on which members have values on disk', async () => {
  const cluster = await Cluster.start([true, true, false], { blockingReadsMax: 1 });
  const collection = cluster.client.collection(posts);
  const model = new Map<number, ReturnType<typeof post>>();
  for (const each of await fc.sample(step, { numRuns: 120 })) {
    const before = model.get(each.id);
    if (each.kind === 'restart') await cluster.restart(each.id, each.isOn);
    else if (each.kind === 'put')
      model.set(each.id, (await collection.upsert(post(each.id, each.length)), post(each.id, each.length)));
    else if (each.kind === 'delete') expect(await collection.delete(each.id)).toBe(model.delete(each.id));
    else if (each.kind === 'increment')
      expect(await collection.increment(each.id, 'views')).toBe(before && ++before.views);
    else if (each.kind === 'move')
      expect(await collection.update(each.id, { team: 0 })).toEqual(
        before && Object.assign(before, { team: 0 }),
      );
    else {
      const expected = [...model.values()]
        .filter(({ team }) => team === each.id % 3)
        .sort((a, b) => a.id - b.id);
      expect((await collection.query('byTeam', { equal: [each.id % 3] })).documents).toEqual(expected);
    }
  }
  const { revision } = await cluster.client.kv.put('end', '');
  for (const node of cluster.nodes.values()) {
    await until('the node has caught up', () => node.status().revision >= revision);
    await using own = connect(node.address, { timeoutMs: 60_000 });
    const found = await own.collection(posts).getMany(range(21), { consistency: 'stale' });
    expect([found, node.status().alarms]).toEqual([range(21).map((key) => model.get(key)), []]);
  }
});

test('bulk reads are prefetched', async () => {
  const cluster = await Cluster.start([true, true, true], { logEntriesMax: 20 });
  await cluster.fill(3_000);
  const prefetched = new WeakMap<ColdFiles, Set<number>>();
  const counts = { blocking: 0, prefetched: 0 };
  const { read, prefetch } = ColdFiles.prototype;
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(ColdFiles.prototype, 'prefetch').mockImplementation(function (this: ColdFiles, locations, onDone) {
    const known = prefetched.get(this) ?? new Set();
    prefetched.set(this, known);
    prefetch.call(
      this,
      locations,
      () => (locations.forEach(({ checksum }) => known.add(checksum)), onDone()),
    );
  });
  vi.spyOn(ColdFiles.prototype, 'read').mockImplementation(function (this: ColdFiles, location) {
    counts[prefetched.get(this)?.has(location.checksum) === true ? 'prefetched' : 'blocking']++;
    return read.call(this, location);
  });
  const { client } = cluster;
  const collection = client.collection(posts);
  const indexed = defineCollection('posts', {
    schema,
    key: 'id',
    indexes: { byTeam, byViews: { on: ['views'] } },
  });
  const operations: Record<string, () => Promise<unknown>> = {
    page: () => collection.query('byTeam', { equal: [1], limit: 200 }),
    'page by key': () => collection.query('id', { gte: 2_000, limit: 200, reverse: true }),
    offset: () => collection.query('byTeam', { equal: [1], offset: 700, limit: 200 }),
    'offset by key': () => collection.query('id', { offset: 1_500, limit: 200, reverse: true }),
    'offset in ranges': () => collection.query('byTeam', { equal: [anyOf(0, 2)], offset: 1_200, limit: 200 }),
    'offset in keys': () =>
      collection.query('id', { equal: [anyOf(...range(1_000))], offset: 700, limit: 200 }),
    getMany: () => collection.getMany(range(200).map((at) => 3 * at + 2)),
    transaction: () =>
      client
        .txn()
        .do(...range(200).map((at) => collection.op.increment(3 * at, 'views')))
        .commit(),
    backup: async () => {
      await collection.insertMany(range(200).map((key) => post(key)));
      await cluster.backup();
    },
    backfill: () => client.collection(indexed).ready(),
    snapshot: async () => {
      await cluster.nodes.get(3)?.stop();
      const { requestIndex } = await client.past.erase();
      const isPurged = (id: number) =>
        (cluster.nodes.get(id)?.status().counts['purgedIndex'] ?? 0) >= requestIndex;
      await until('the purge', () => [1, 2].every(isPurged));
      await cluster.restart(3, true);
      await until('the snapshot', () => cluster.events.includes('3 snapshot installed'));
      // The next case forgets what was prefetched, so no read of this one may be left.
      await until('the purge after the snapshot', () => isPurged(3));
    },
    drop: async () => {
      await client.collections.drop('posts');
      await until('the removal', () =>
        [...cluster.nodes.values()].every((node) => node.status().counts['diskValueBytes'] === 0),
      );
    },
  };
  for (const [name, operation] of Object.entries(operations)) {
    Object.assign(counts, { blocking: 0, prefetched: 0 });
    for (const files of vi.mocked(ColdFiles.prototype.prefetch).mock.contexts)
      prefetched.get(files as ColdFiles)?.clear();
    await operation();
    await cluster.offloaded();
    expect([name, counts.prefetched >= 200, counts.blocking]).toEqual([name, true, 0]);
  }
});

test('a node that reads a damaged value responds with none of it, and repairs itself from its peers', async () => {
  const cluster = await Cluster.start([true, true, true], { scrubBytesPerSecond: 1 });
  await cluster.fill(100);
  cluster.damage(2);
  const collection = cluster.client.collection(posts);
  expect(await collection.increment(7, 'views')).toBe(1);
  await until('the damage is found', () => cluster.events.includes('2 state set aside'));
  expect(cluster.events).toEqual(expect.arrayContaining(['2 value unreadable', '2 reloading']));
  const { revision } = await cluster.client.kv.put('end', '');
  const node = cluster.nodes.get(2)!;
  await until('the repair', () => node.status().revision >= revision);
  await using own = connect(node.address, { timeoutMs: 60_000 });
  expect(await own.collection(posts).get(7, { consistency: 'stale' })).toEqual({ ...post(7), views: 1 });
});

test('a single node whose state is damaged says that it needs a restore', async () => {
  const cluster = await Cluster.start([true]);
  await cluster.fill(100);
  const node = cluster.nodes.get(1)!;
  await until(
    'the log is compacted',
    async () => (await cluster.client.kv.put('a', ''), node.status().firstIndex > 1),
  );
  cluster.damage(1);
  const alarm = await until('the alarm', () => node.status().alarms[0]);
  expect(alarm).toEqual({
    code: 'STATE_CORRUPT',
    kind: 'state-damaged',
    message: expect.stringContaining('Restore a backup'),
  });
});

test('documents are offloaded before they fill a small memory limit', async () => {
  const cluster = await Cluster.start([true], {
    stateBytesMax: 4_000_000,
    stateWriteTicks: 1e6,
    logEntriesMax: 1e5,
  });
  const collection = cluster.client.collection(posts);
  for (const key of range(100)) await collection.insert(post(key, 5_000));
  await until(
    'values are offloaded',
    () => (cluster.nodes.get(1)?.status().counts['diskValueBytes'] ?? 0) > 250_000,
  );
});

test('values on disk have their own limit, while all voters have the option', async () => {
  const cluster = await Cluster.start([true, true, true], {
    stateBytesMax: 1_000_000,
    blockingReadsMax: 1,
    diskValueBytesMax: 2_000_000,
  });
  const collection = cluster.client.collection(posts);
  const leader = (): RunningNode | undefined =>
    [...cluster.nodes.values()].find((node) => node.status().role === 'leader');
  const diskBytes = (): number | undefined => leader()?.status().counts['diskValueBytes'];
  for (const key of range(21)) {
    await until('the values are offloaded', () => (diskBytes() ?? -1) >= key * 97_000);
    await collection.insert(post(key, 97_000));
  }
  await until('the last value is offloaded', () => (diskBytes() ?? 0) > 2_000_000);
  await expect(collection.insert(post(99))).rejects.toMatchObject({
    code: 'NO_SPACE',
    message: expect.stringContaining('diskValueBytesMax'),
  });
  const { stdout, stderr } = await run(['status'], { endpoints: cluster.endpoints });
  expect(stdout + stderr).toMatch(/records use .* of 977 KiB.*values on disk use 1.9 MiB of 1.9 MiB/s);
  expect(leader()?.status().alarms).toEqual([
    {
      code: 'NO_SPACE',
      kind: 'disk-values-full',
      message: expect.stringMatching(/is full: its values on disk/),
    },
  ]);
  // The leader reads these documents to see that they shrink, and prefetches them first.
  const prefetch = vi.spyOn(AdmissionPrefetcher.prototype, 'isReady');
  onTestFinished(() => void vi.restoreAllMocks());
  await cluster.client
    .txn()
    .do(collection.op.delete(0), ...range(5).map((at) => collection.op.upsert(post(at + 1))))
    .commit();
  expect(prefetch.mock.results.map(({ value }) => value)).toContain(false);
  await collection.insert(post(99));
  await cluster.nodes.get(3)?.stop();
  cluster.nodes.delete(3);
  await cluster.restart(2, false);
  await until('all values count as memory', () => leader() !== undefined && diskBytes() === undefined);
  const mixed = await run(['status'], { endpoints: cluster.endpoints.slice(0, 2) });
  expect(mixed.stdout + mixed.stderr).toContain('without --values-on-disk: n2.');
  await expect(collection.insert(post(98))).rejects.toMatchObject({
    code: 'NO_SPACE',
    message: expect.stringContaining('stateBytesMax'),
  });
});

test.each(['stateBytesMax', 'diskValueBytesMax'])(
  'past %s, no way of writing adds a document',
  async (limit) => {
    const { client, nodes } = await Cluster.start([limit === 'diskValueBytesMax'], { [limit]: 200_000 });
    const collection = client.collection(posts);
    await collection.insert(post(0, 250_000));
    await until('the store is full', () =>
      nodes
        .get(1)
        ?.status()
        .alarms.some(({ message }) => message.includes(limit)),
    );
    const writes: Record<string, (document: ReturnType<typeof post>) => Promise<unknown>> = {
      insert: (document) => collection.insert(document),
      upsert: (document) => collection.upsert(document),
      insertMany: (document) => collection.insertMany([document]),
      transaction: (document) => client.txn().do(collection.op.insert(document)).commit(),
    };
    const write = fc.tuple(fc.constantFrom(...Object.keys(writes)), fc.constantFrom(10, 2_000, 20_000));
    await fc.assert(
      // The client sends concurrent small inserts as one batch.
      fc.property(fc.array(write, { minLength: 20, maxLength: 40 }), async (concurrent) => {
        const sent = concurrent.map(([kind, length], at) => writes[kind]!(post(at + 1, length)));
        const codes = await Promise.all(
          sent.map((each) =>
            each.then(
              () => 'stored',
              ({ code }) => code,
            ),
          ),
        );
        expect(new Set(codes)).toEqual(new Set(['NO_SPACE']));
      }),
      { numRuns: 10, endOnFailure: true, examples: [[range(20).map(() => ['insert', 10])]] },
    );
  },
);

test('the limit for values on disk counts bytes, not characters', async () => {
  const cluster = await Cluster.start([true], { diskValueBytesMax: 200_000 });
  const collection = cluster.client.collection(posts);
  await collection.insert(post(0, 70_000, '語'));
  const bytes = await until(
    'the offload',
    () => cluster.nodes.get(1)?.status().counts['diskValueBytes'] || undefined,
  );
  expect(bytes).toBeGreaterThan(210_000);
  await expect(collection.insert(post(1))).rejects.toMatchObject({ code: 'NO_SPACE' });
});

test('a member with values on disk counts the memory that a voter without them needs', async () => {
  const cluster = await Cluster.start([true, true, false]);
  const collection = cluster.client.collection(posts);
  await collection.insertMany(range(300).map((key) => post(key, 4_000, '語')));
  const state = join(cluster.directory, '1', 'state');
  await until('a value is stored', () => filesHolding(state, ['"id":299,']).length > 0);
  await cluster.restart(1, true);
  const { revision } = await cluster.client.kv.put('mark', '');
  await until('the catch-up', () =>
    [...cluster.nodes.values()].every((node) => node.status().revision >= revision),
  );
  const usedBytes = (id: number): number => cluster.nodes.get(id)?.status().counts['stateBytesUsed'] ?? 0;
  expect(usedBytes(1) / usedBytes(3)).toBeGreaterThan(0.8);
});

test('an erasure leaves a deleted document in no file', async () => {
  const cluster = await Cluster.start([true]);
  const collection = cluster.client.collection(posts);
  await collection.insertMany([post(100, 1_000, markOf('q')), post(101, 100_000, markOf('q'))]);
  await cluster.fill(100);
  expect(filesHolding(cluster.directory, [markOf('q')])).toContainEqual(expect.stringMatching(/\.values$/));
  await collection.deleteMany('id', { gte: 100 });
  const { requestIndex } = await cluster.client.past.erase();
  await until('the purge', () => (cluster.nodes.get(1)?.status().counts['purgedIndex'] ?? 0) >= requestIndex);
  expect(filesHolding(cluster.directory, [markOf('q')])).toEqual([]);
  expect(await collection.getMany(range(100))).toEqual(range(100).map((key) => post(key)));
});

test('a replay and a drill of a backup keep its values on disk too', async () => {
  const cluster = await Cluster.start([true], { logEntriesMax: 1_000, logEntriesKept: 900 });
  await cluster.fill(2_000);
  const backup = await readBackup(streamOf(await cluster.backup()));
  const collection = cluster.client.collection(posts);
  await collection.increment(7, 'views');
  await collection.insert(post(2_000, 100_000));
  await collection.insertMany(range(500).map((at) => post(3_000 + at, 300, '語')));
  const replay = await LogReplay.load(backup, [], { revision: Infinity, wallMs: Infinity });
  const log = await fetch(`http://${cluster.endpoints[0]}/backup/log?after=${backup.header.position.index}`, {
    method: 'POST',
  });
  for (const chunk of decodeLogChunks(new Uint8Array(await log.arrayBuffer()))) replay.apply(chunk);
  expect(Reflect.get(replay.records, 'coldBytes')).toBeGreaterThan(2_300_000);
  await using drill = await DrillCluster.start(replay.encode());
  await using restored = connect(drill.address, { timeoutMs: 60_000 });
  expect(await restored.collection(posts).getMany([7, 2_000])).toEqual([
    { ...post(7), views: 1 },
    post(2_000, 100_000),
  ]);
  await until(
    'the drill has values on disk',
    async () => ((await restored.status(drill.address)).counts['diskValueBytes'] ?? 0) > 2_100_000,
  );
});
