import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { BoltError } from '../../../src/apps/etcd/import/bolt-file.ts';
import { EtcdFollower } from '../../../src/apps/etcd/import/follow-etcd.ts';
import { importEtcd } from '../../../src/apps/etcd/import/import-etcd.ts';
import { ImportedLeases } from '../../../src/apps/etcd/import/imported-leases.ts';
import { KeyWriter } from '../../../src/apps/etcd/import/key-writer.ts';
import { readSnapshot } from '../../../src/apps/etcd/import/read-snapshot.ts';
import { RunningEtcd } from '../../../src/apps/etcd/import/running-etcd.ts';
import type { Client } from '../../../src/client/client.ts';
import { op } from '../../../src/client/txn/operations.ts';
import { PROTOCOL_VERSION } from '../../../src/lib/base/version.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { clientOf } from '../../client/fixture.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { EtcdFixture } from './etcd-fixture.ts';

/**
 * A snapshot saved by etcd 3.4.23: 150 keys, of which one was deleted and one put twice, plus a leased key and a large one.
 */
const SNAPSHOT = gunzipSync(readFileSync(new URL('etcd-3.4.db.gz', import.meta.url)));

function fileWith(bytes: Uint8Array): string {
  const directory = temporaryDirectory();
  const path = join(directory, 'snapshot.db');
  writeFileSync(path, bytes);
  return path;
}

test('an etcd snapshot is imported with its leases', async () => {
  await using snapshot = await readSnapshot(fileWith(SNAPSHOT));
  await using store = memoryStore();
  using leases = new ImportedLeases(store);
  const writer = await KeyWriter.open(store, snapshot);
  const taken = await importEtcd(store, snapshot, { leases, writer, keeps: false, onKey: () => undefined });
  expect(taken).toMatchObject({ keys: 151, kept: 0, leases: 1, refused: [] });
  for await (const { key, create_revision, mod_revision, version } of snapshot.entries())
    expect(await store.kv.get(key)).toMatchObject({
      createRevision: create_revision,
      modRevision: mod_revision,
      version,
    });
  expect(snapshot.leftOut).toEqual(['1 user']);
  expect((await store.kv.get('k/4'))?.text()).toBe('again');
  expect(await store.kv.get('k/3')).toBeUndefined();
  expect((await store.kv.get('big'))?.value.length).toBe(9_000);
  const { lease } = (await store.kv.get('leased'))!;
  expect(await store.leases.timeToLive(lease!)).toMatchObject({ ttlMs: 300_000 });
  // A second import leaves existing keys unchanged.
  await store.kv.put('k/5', 'changed');
  const plain = await KeyWriter.open(store, snapshot);
  expect(plain.obstacle).toBe('the cluster has user keys');
  await importEtcd(store, snapshot, { leases, writer: plain, keeps: true, onKey: () => undefined });
  expect((await store.kv.get('k/5'))?.text()).toBe('changed');
});

async function importSnapshot(client: Client): Promise<KeyWriter> {
  await using snapshot = await readSnapshot(fileWith(SNAPSHOT));
  using leases = new ImportedLeases(client);
  const writer = await KeyWriter.open(client, snapshot);
  await importEtcd(client, snapshot, { leases, writer, keeps: false, onKey: () => undefined });
  return writer;
}

test('a follower that catches up from a snapshot has the imported revisions', async () => {
  await using cluster = await InProcessCluster.start(3, {
    logEntriesMax: 20,
    logEntriesKept: 2,
    logBytesMax: 500,
  });
  const leader = await cluster.leader();
  const client = clientOf([cluster.address(leader)]);
  await until(
    'the cluster version',
    () => cluster.nodes.get(leader)?.status().clusterVersion === PROTOCOL_VERSION,
  );
  const behind = (leader % 3) + 1;
  await cluster.stop(behind);
  expect((await importSnapshot(client)).obstacle).toBeUndefined();
  const imported = await client.kv.get('k/4');
  for (let at = 0; at < 300; at++) await client.kv.put('later', 'x'.repeat(1_000));
  await cluster.startNode(behind);
  await until('the snapshot', () => cluster.logged('snapshot installed').length > 0);
  expect(await client.kv.get('k/4', { from: behind })).toEqual(imported);
  await expect(client.kv.get('k/4', { from: behind, revision: 2 })).rejects.toMatchObject({
    code: 'REVISION_COMPACTED',
  });
});

test('a user who may not change the history imports with new revisions, and learns why', async () => {
  await using cluster = await InProcessCluster.start(1);
  const { auth } = clientOf([cluster.address(1)]);
  await auth.addRole('keys', { own: ['kv'] });
  await auth.addUser('ann', { roles: ['keys'] });
  await auth.addUser('boss', { roles: ['admin'] });
  const [made] = [await auth.createToken('ann'), await auth.createToken('boss')];
  await auth.setMode('on');
  const client = clientOf([cluster.address(1)], { token: made.kind === 'token' ? made.token : '' });
  expect((await importSnapshot(client)).obstacle).toContain('ann');
  expect((await client.kv.get('k/4'))?.version).toBe(1);
});

test('a truncated, corrupt or unrelated file is rejected', async () => {
  const damaged = Buffer.from(SNAPSHOT);
  damaged.fill(0xff, 8_192);
  for (const bytes of [SNAPSHOT.subarray(0, 20_480), damaged, Buffer.from('hello'), Buffer.alloc(0)])
    await expect(readSnapshot(fileWith(bytes))).rejects.toThrow(BoltError);
});

async function keysOf(client: Client): Promise<readonly string[]> {
  const found: string[] = [];
  for await (const each of client.kv.scan({ prefix: '' }))
    found.push(
      [each.key, each.text(), each.createRevision, each.modRevision, each.version, each.lease].join(),
    );
  return found;
}

/** Copies the keys, and returns a follower for the later changes. */
async function copy(url: string, store: Client, leases: ImportedLeases): Promise<EtcdFollower> {
  const etcd = await RunningEtcd.open({ url });
  const writer = await KeyWriter.open(store, etcd);
  await importEtcd(store, etcd, { leases, writer, keeps: false, onKey: () => undefined });
  return new EtcdFollower(etcd, writer, leases, () => undefined);
}

test('a running etcd is imported with its revisions, and its changes are replicated until the stop', async () => {
  const { store: old, server } = await EtcdFixture.start();
  for (let n = 0; n < 30; n++) await old.kv.put(`k${n % 3}`, `${n}`);
  await using store = memoryStore();
  using leases = new ImportedLeases(store);
  const keys = store.watch({ prefix: '', fromRevision: 2 });
  const services = store.registry.watch({ fromRevision: 2 });
  const follower = await copy(server.url, store, leases);
  await expect(keys.next()).rejects.toMatchObject({ code: 'REVISION_COMPACTED' });
  await expect(store.kv.get('k0', { revision: follower.revision - 1 })).rejects.toMatchObject({
    code: 'REVISION_COMPACTED',
  });
  expect((await store.kv.read('k0')).revision).toBe(follower.revision);
  // The store's own changes take it past etcd's revision.
  for (let n = 0; n < 20; n++)
    await store.registry.register({ service: 'web', id: `${n}`, address: 'h', port: 1 });
  const stop = new AbortController();
  const following = follower.run(stop.signal);
  const [lease, unused] = [
    await old.leases.grant({ ttlMs: 60_000 }),
    await old.leases.grant({ ttlMs: 60_000 }),
  ];
  await old.kv.put('k0', 'new');
  await old.kv.delete('k1');
  await old.kv.put('leased', '3', { lease });
  stop.abort();
  expect(await following).toBeUndefined();
  expect(await keysOf(store)).toEqual(await keysOf(old));
  expect(await store.leases.timeToLive(unused.id)).toMatchObject({ ttlMs: 60_000 });
  expect((await services.next()).value).toMatchObject({ kind: 'register' });

  // A repeated import also deletes what etcd has deleted meanwhile.
  await old.kv.delete('k2');
  await old.kv.put('k0', 'newer');
  await copy(server.url, store, leases);
  expect(await keysOf(store)).toEqual(await keysOf(old));
});

test.each([false, true])(
  'following splits large changes, and fails if the store rejects one (user keys: %s)',
  async (hasKeys) => {
    const { store: old, server } = await EtcdFixture.start();
    await using store = memoryStore();
    if (hasKeys) await store.kv.put('own', '');
    using leases = new ImportedLeases(store);
    const follower = await copy(server.url, store, leases);
    const following = follower.run(new AbortController().signal).catch((error: unknown) => error);
    await old
      .txn()
      .do(...Array.from({ length: 2_500 }, (_, n) => op.put(`many/${n}`, '')))
      .commit();
    await until('the puts', async () => (await store.kv.count({ prefix: 'many/' })) === 2_500);
    await old
      .txn()
      .do(...Array.from({ length: 2_500 }, (_, n) => op.delete(`many/${n}`)))
      .commit();
    await until('the deletion', async () => (await store.kv.count({ prefix: 'many/' })) === 0);
    await store.quotas.set('few/', { keysMax: 1 });
    await old.kv.put('few/1', '');
    await old.kv.put('few/2', '');
    expect(await following).toMatchObject({ code: 'NO_SPACE' });
  },
);
