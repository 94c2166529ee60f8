/** All data of a cluster is backed up while it serves, and restored as a new cluster. */

import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { kvorum } from './command.ts';
import { Counter } from './counter.ts';
import { LoneNode } from './lone-node.ts';
import { ProcessCluster } from './process-cluster.ts';

const PACKAGE = pathToFileURL(resolve(import.meta.dirname, '../../../dist/package/index.js')).href;

/** A custom state machine that keeps a counter for each name. */
const SUMS = `
  import { command, defineMachine, field, query } from '${PACKAGE}';
  const name = field.key({ max: 100 });
  export const sums = defineMachine({
    name: 'sums',
    commands: {
      add: command({
        fields: { name },
        apply: (records, { name }) => {
          records.put(name, (records.get(name) ?? 0) + 1);
          return { result: null, events: [] };
        },
      }),
    },
    queries: { read: query({ fields: { name }, answer: (records, { name }) => records.get(name) ?? 0 }) },
  });`;

test('a backup contains all data at one revision, and a new cluster continues from it', async () => {
  const directory = temporaryDirectory();
  const machine = join(directory, 'sums.mjs');
  writeFileSync(machine, SUMS);
  await using cluster = await ProcessCluster.start(3, ['--machine', machine]);
  const at = ['--endpoints', cluster.endpoints.join(','), '--timeout', '90s'];
  await using client = connect(cluster.endpoints, { timeoutMs: 90_000 });
  const counter = new Counter(cluster.endpoints);
  await client.kv.put('large', new Uint8Array(1_000_000).fill(7));
  await client.shop.products.add({ name: 'mug', priceMinor: 1, stock: 1 });
  await client.machine('sums').command({ kind: 'add', name: 'a' });
  const lease = await client.leases.grant({ ttlMs: 3_600_000 });
  await client.kv.put('leased', '1', { lease });
  await client.kv.put('timed', '1', { ttlMs: 7_200_000 });
  // The second key is written after the first. A backup that mixes revisions would show it ahead, or far behind.
  let pairs = 0;
  const over = new AbortController();
  const writing = (async (): Promise<void> => {
    for (; !over.signal.aborted; pairs++) {
      for (const key of ['a', 'z']) await client.kv.put(key, String(pairs));
    }
  })();
  await until({ what: 'writes', timeoutMs: 90_000 }, () => pairs > 5);

  const before = await client.kv.put('before', 'acknowledged');
  const file = join(directory, 'all.backup');
  const saved = await kvorum('backup', 'save', file, '--json', ...at);
  expect(saved).toMatchObject({ status: 0 });
  const { revision } = JSON.parse(saved.stdout) as { readonly revision: number };
  expect(revision).toBeGreaterThanOrEqual(before.revision);
  over.abort();
  await writing;
  await counter.check();
  expect(JSON.parse((await kvorum('backup', 'verify', file, '--json')).stdout)).toMatchObject({
    revision,
    leases: 1,
    timedKeys: 1,
  });
  const atBackup = await client.kv.timeToLive('timed');

  const restored = join(directory, 'restored');
  expect(await kvorum('backup', 'restore', file, restored)).toMatchObject({ status: 0 });
  // The new cluster takes over the address of the old one.
  const [address = ''] = cluster.endpoints;
  await cluster.killAll();
  await using _node = new LoneNode(['--dir', restored, '--address', address, '--machine', machine]);
  await using fresh = connect(address, { timeoutMs: 90_000 });
  expect((await fresh.kv.get('before'))?.text()).toBe('acknowledged');
  expect((await fresh.kv.get('large'))?.value).toHaveLength(1_000_000);
  const left = await fresh.kv.timeToLive('timed');
  expect(left?.leftMs).toBeLessThan(7_200_000);
  // Since the backup, only the time for which the new cluster has run counts against the key's TTL.
  expect(left?.leftMs).toBeGreaterThan((atBackup?.leftMs ?? Infinity) - 60_000);
  expect(await fresh.kv.timeToLive('leased')).toMatchObject({ lease: lease.id });
  expect(await fresh.leases.revoke(lease.id)).toEqual({ existed: true, keys: 1 });
  expect(await fresh.kv.get('leased')).toBeUndefined();
  const [first = 0, second = 0] = [await fresh.kv.get('a'), await fresh.kv.get('z')].map((e) =>
    Number(e?.text()),
  );
  expect([0, 1]).toContain(first - second);
  for await (const { name } of fresh.shop.products.list()) expect(name).toBe('mug');
  expect(await fresh.machine('sums').query({ kind: 'read', name: 'a' })).toMatchObject({ result: 1 });
  expect((await fresh.kv.put('after', '1')).revision).toBeGreaterThan(revision + 1_000_000);
  await expect(client.kv.get('before')).rejects.toMatchObject({ code: 'CLUSTER_MISMATCH' });
});

test('a deleted prefix can be restored from a backup without losing later changes', async () => {
  const file = join(temporaryDirectory(), 'keys.backup');
  await using cluster = await ProcessCluster.start(3);
  const at = ['--endpoints', cluster.endpoints.join(','), '--timeout', '90s'];
  await using client = connect(cluster.endpoints, { timeoutMs: 90_000 });
  for (const key of ['user/1', 'user/2', 'other']) await client.kv.put(key, 'old');
  await client.kv.put('user/timed', 'old', { ttlMs: 3_600_000 });
  expect(await kvorum('backup', 'save', file, ...at)).toMatchObject({ status: 0 });
  expect(await kvorum('delete', '--prefix', 'user/', ...at)).toMatchObject({ status: 0 });
  for (const key of ['user/2', 'other']) await client.kv.put(key, 'new');

  const back = await kvorum('backup', 'restore', file, '--prefix', 'user/', '--json', ...at);
  expect(JSON.parse(back.stdout)).toEqual({ restored: 2, kept: 1 });
  expect((await client.kv.get('user/timed'))?.expires).toBe(true);
  const values = ['user/1', 'user/2', 'other'].map(async (key) => (await client.kv.get(key))?.text());
  expect(await Promise.all(values)).toEqual(['old', 'new', 'new']);
});

test('a backup can pass through a pipe, and a damaged one is refused and leaves no data', async () => {
  const directory = temporaryDirectory();
  const file = join(directory, 'all.backup');
  await using cluster = await ProcessCluster.start(3);
  await using client = connect(cluster.endpoints, { timeoutMs: 90_000 });
  for (let n = 0; n < 20; n++) await client.kv.put(`key ${n}`, randomBytes(10_000));
  const program = `'${process.execPath}' '${resolve(import.meta.dirname, '../../../dist/package/kvorum.js')}'`;
  const save = `${program} backup save - --endpoints ${cluster.endpoints.join(',')} --timeout 90s`;
  const piped = spawnSync('sh', ['-c', `${save} | tee '${file}' | ${program} backup verify -`], {
    encoding: 'utf8',
  });
  expect(piped.stderr).toContain('whole: revision');
  expect(piped.status).toBe(0);

  const cut = spawnSync('sh', ['-c', `(${save}; echo "status $?" >&2) | head -c 1000`], { encoding: 'utf8' });
  expect(cut.stderr).toContain('status 2');

  const whole = readFileSync(file);
  const flipped = Buffer.from(whole);
  flipped[100_000] = (flipped[100_000] ?? 0) ^ 1;
  for (const damaged of [flipped, whole.subarray(0, -1), whole.subarray(0, 100_000), Buffer.from('no')]) {
    writeFileSync(file, damaged);
    const target = join(directory, 'restored');
    for (const args of [
      ['verify', file],
      ['restore', file, target],
    ]) {
      const { status, stderr } = await kvorum('backup', ...args);
      expect(stderr).toContain('BACKUP_CORRUPT');
      expect(status).toBe(5);
    }
    const left = existsSync(target) ? readdirSync(target) : [];
    expect(left.filter((name) => !name.startsWith('lock-'))).toEqual(['.gitignore']);
  }
});
