/** Disaster recovery: a cluster that has permanently lost its majority restarts from one node. */

import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { kvorum } from './command.ts';
import { LoneNode } from './lone-node.ts';
import { ProcessCluster } from './process-cluster.ts';

/** In the last test, this cluster loses its majority. */
const shared = ProcessCluster.forAll(3);

test('a directory that cannot be recovered is not changed', async () => {
  const cluster = shared();
  const directory = cluster.local.directory.dataPath(1);
  const before = readFileSync(join(directory, 'identity.json'), 'utf8');
  const inUse = await kvorum('recover', directory, '--yes');
  expect(inUse.stderr).toContain('DIRECTORY_LOCKED');
  expect(readFileSync(join(directory, 'identity.json'), 'utf8')).toBe(before);
  const none = await kvorum('recover', join(directory, 'nothing'), '--yes');
  expect(none.stderr).toContain('DIRECTORY_MISMATCH');
});

test('a survivor of a lost majority starts a new cluster with its data, and others join', async () => {
  const cluster = shared();
  const { local } = cluster;
  await using client = connect(cluster.endpoints, { timeoutMs: 90_000 });
  const { revision } = await client.kv.put('a', '1');
  await client.shop.products.add({ name: 'mug', priceMinor: 1, stock: 1 });
  for (const id of [1, 3]) await client.members.hold(id);
  const { lastIndex } = await cluster.statusWhere(await cluster.leader(), 'leads', () => true);
  await cluster.statusWhere(3, 'holds all entries', (status) => status.lastIndex >= lastIndex);
  await cluster.killAll();
  for (const id of [1, 2]) rmSync(local.directory.dataPath(id), { recursive: true });
  const directory = local.directory.dataPath(3);
  // The state can be rebuilt from the log, but only by the node itself.
  writeFileSync(join(directory, 'state/current'), 'damage');
  const identity = readFileSync(join(directory, 'identity.json'), 'utf8');

  const unconfirmed = await kvorum('recover', directory);
  expect(unconfirmed).toMatchObject({ status: 2 });
  expect(unconfirmed.stderr).toContain('Later writes are missing');
  expect(readFileSync(join(directory, 'identity.json'), 'utf8')).toBe(identity);
  expect(await kvorum('recover', directory, '--yes')).toMatchObject({ status: 0 });
  expect(readdirSync(join(directory, 'state')).filter((name) => name.startsWith('set-aside'))).toEqual([]);

  await using survivor = new LoneNode(['--dir', directory]);
  const address = local.addressOf(3);
  await using fresh = connect(address, { timeoutMs: 90_000 });
  expect((await fresh.kv.get('a'))?.text()).toBe('1');
  for await (const { name } of fresh.shop.products.list()) expect(name).toBe('mug');
  expect((await fresh.members.holds()).map(({ id }) => id)).toEqual([3]);
  // Revisions that the lost nodes may have assigned are not reused.
  expect((await fresh.kv.put('a', '2')).revision).toBeGreaterThan(revision + 1_000_000);

  // A client of the old cluster fails immediately, not at its deadline.
  await expect(client.kv.put('a', '3')).rejects.toMatchObject({ code: 'CLUSTER_MISMATCH' });

  const port = local.addressOf(1).split(':')[1] ?? '';
  const joined = local.directory.dataPath(1);
  await using second = new LoneNode(['--join', address, '--port', port, '--dir', joined]);
  await using reader = connect(local.addressOf(1), { timeoutMs: 90_000 });
  expect((await reader.kv.get('a'))?.text()).toBe('2');
  expect([survivor.isRunning, second.isRunning]).toEqual([true, true]);
});
