/** Clusters that start from the records of another cluster: from a backup, or from a surviving node. */

import { Readable } from 'node:stream';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { isGone } from '../../../src/apps/shop/order-steps.ts';
import { type Client, connect } from '../../../src/client/client.ts';
import { sizeOf } from '../../../src/core/records/size-of.ts';
import { TRUST_STORE_KEYS } from '../../../src/lib/base/gateway-store-keys.ts';
import { msgpackCodec } from '../../../src/lib/codec/msgpack-codec.ts';
import { readBackup } from '../../../src/node/backup/backup-file.ts';
import { restoreBackup } from '../../../src/node/backup/restore-backup.ts';
import { TrialNode } from '../../../src/node/backup/trial-node.ts';
import { type NewClusterIdentity, recoverDirectory } from '../../../src/node/disk/recover-directory.ts';
import { startRestored } from '../../operations/backup/restored-node.ts';
import { cases } from '../../support/cases.ts';
import { Disks } from '../disks.ts';
import { InProcessCluster } from '../in-process-cluster.ts';

const INSTANCE = { service: 'api', id: 'api-1', address: '10.0.0.7', port: 80, ttlMs: 600_000 };

async function backupFrom(address: string): Promise<Buffer> {
  const response = await fetch(`http://${address}/backup`, { method: 'POST' });
  return Buffer.from(await response.arrayBuffer());
}

/** Starts a node as a new single-node cluster, at an address that no node of the old cluster had. */
async function begin(
  disks: Disks,
  directory: string,
  { clusterId, nodeId }: NewClusterIdentity,
): Promise<Client> {
  const address = disks.addresses.at(-1) ?? '';
  await disks.start(nodeId, { clusterId, members: [], directory, address });
  return connect(address, { timeoutMs: 60_000 });
}

test('a restored backup becomes a new cluster without the members of the old one', async () => {
  await using disks = await Disks.create(4);
  const members = disks.addresses.slice(0, 3).map((address, at) => ({ id: at + 1, address }));
  const old = await Promise.all(members.map(({ id }) => disks.start(id, { members })));
  const addresses = members.map(({ address }) => address);
  await using client = connect(addresses, { timeoutMs: 60_000 });
  await client.kv.put('a', 'kept');
  for (const key of TRUST_STORE_KEYS) await client.kv.put(key, 'secret');
  await client.registry.register(INSTANCE);
  await client.members.remove(1);
  await old[0]?.stopped;
  await client.kv.put('b', 'kept');
  // A follower may not have applied the last change yet.
  const { members: left, leader } = await client.members.list();
  const backup = await backupFrom(left.find(({ id }) => id === leader)?.address ?? '');

  const { header, records } = await readBackup(Readable.from([backup]));
  const trial = new TrialNode();
  for await (const part of records()) trial.add(part);
  await trial.run(header);

  const directory = disks.directory(9);
  const begun = await restoreBackup(Readable.from([backup]), directory);
  expect(begun.nodeId).toBe(4);
  await using restored = await begin(disks, directory, begun);
  expect((await restored.kv.get('b'))?.text()).toBe('kept');
  for (const key of TRUST_STORE_KEYS) expect(await restored.kv.get(key)).toBeUndefined();
  expect(await restored.registry.lookup('api')).toEqual([]);
  expect((await restored.members.list()).members.map(({ id }) => id)).toEqual([4]);
  // During a restore drill, the production cluster and its instance are unaffected.
  expect(await client.registry.lookup('api')).toMatchObject([{ id: 'api-1' }]);
});

test("a member's hold ends with a restore, but not with the recovery of that member", async () => {
  await using disks = await Disks.create(4);
  const [address = ''] = disks.addresses;
  const node = await disks.start(1, { members: [{ id: 1, address }] });
  await using client = connect(address, { timeoutMs: 60_000 });
  await client.members.hold(1);
  const restored = await restoreBackup(Readable.from([await backupFrom(address)]), disks.directory(9));
  await client.close();
  await node.stop();
  const recovered = await recoverDirectory(disks.directory(1), () => true);
  const holdsIn = async (directory: string, { clusterId }: NewClusterIdentity): Promise<unknown> => {
    const started = await disks.start(1, { clusterId, members: [], directory, address });
    await using later = connect(address, { timeoutMs: 60_000 });
    const holds = await later.members.holds();
    await later.close();
    await started.stop();
    return holds;
  };
  expect(await holdsIn(disks.directory(9), restored)).toEqual([]);
  expect(await holdsIn(disks.directory(1), recovered!)).toMatchObject([{ id: 1 }]);
});

test('a recovered node keeps its id and the services, unless its cluster had removed it', async () => {
  await using disks = await Disks.create(4);
  const members = disks.addresses.slice(0, 3).map((address, at) => ({ id: at + 1, address }));
  const old = await Promise.all(members.map(({ id }) => disks.start(id, { members })));
  await using client = connect(disks.addresses.slice(0, 3), { timeoutMs: 60_000 });
  await client.kv.put('a', 'kept');
  await client.registry.register(INSTANCE);
  await client.members.remove(3);
  await old[2]?.stopped;
  await Promise.all(old.map((node) => node.stop()));

  expect(await recoverDirectory(disks.directory(2), () => true)).toMatchObject({ nodeId: 2 });
  const begun = await recoverDirectory(disks.directory(3), () => true);
  expect(begun).toMatchObject({ nodeId: 4 });
  await using recovered = await begin(disks, disks.directory(3), begun!);
  expect((await recovered.kv.get('a'))?.text()).toBe('kept');
  expect(await recovered.registry.lookup('api')).toMatchObject([{ id: 'api-1' }]);
});

/** Creates one of everything that gets an ID, and returns the IDs by kind. */
async function issueIds(client: Client, name: string): Promise<Readonly<Record<string, number>>> {
  const { users, products, orders } = client.shop;
  const login = { name, email: `${name}@example.org`, password: 'correct horse' };
  const { user } = await users.register(login).then(accepted);
  const { session } = (await users.startSession({ name, password: login.password }))!;
  const { product } = await products.add({ sku: name, name, priceMinor: 1, stock: 9 }).then(accepted);
  const lines = [{ sku: name, quantity: 1 }];
  const { order } = await orders.place({ userId: user.userId, lines }).then(accepted);
  const { revision } = await client.kv.put(name, '');
  await client.auth.addUser(name);
  const { id: token } = await client.auth.createToken(name).then(accepted);
  const job = await client.queue('jobs').send('');
  const ids = { user: user.userId, session: session.sessionId, product: product.productId };
  return { ...ids, order: order.orderId, revision, token, job };
}

function accepted<Reply extends { readonly kind: string }>(
  reply: Reply,
): Exclude<Reply, { kind: 'refused' }> {
  expect(reply.kind).not.toBe('refused');
  return reply as Exclude<Reply, { kind: 'refused' }>;
}

test('no ID is issued twice by a cluster, two restores of its backup, and a recovery', async () => {
  await using disks = await Disks.create(2);
  const [address = ''] = disks.addresses;
  const node = await disks.start(1, { members: [{ id: 1, address }] });
  await using client = connect(address, { timeoutMs: 60_000 });
  await client.kv.put('a', '');
  const backup = await backupFrom(address);
  const issued = [await issueIds(client, 'lost')];
  await client.close();
  await node.stop();
  const serve = async (name: string, directory: string, begun: NewClusterIdentity): Promise<void> => {
    const started = await disks.start(1, { clusterId: begun.clusterId, members: [], directory, address });
    await using later = connect(address, { timeoutMs: 60_000 });
    issued.push(await issueIds(later, name));
    // A retried cancellation of a deleted cart relies on this.
    const last = issued.at(-1)!['order']!;
    const isOrderGone = (id: number): Promise<boolean> => isGone({ client: later } as never, id, {});
    expect(await Promise.all([last - 1, last, last + 1_000].map(isOrderGone))).toEqual([true, false, false]);
    await later.close();
    await started.stop();
  };
  for (const number of [8, 9]) {
    const directory = disks.directory(number);
    await serve(`restored${number}`, directory, await restoreBackup(Readable.from([backup]), directory));
  }
  await serve('recovered', disks.directory(9), (await recoverDirectory(disks.directory(9), () => true))!);
  for (const [at, ids] of issued.slice(1).entries())
    expect(Object.keys(ids).filter((kind) => ids[kind]! <= issued[at]![kind]!)).toEqual([]);
});

test.each([
  ['root/version', 1_000, 'VERSION_UNSUPPORTED'],
  ['root/members', 'nobody', 'BACKUP_CORRUPT'],
  ['root/state', 'none', 'BACKUP_CORRUPT'],
])('a backup with an invalid record %s is rejected', async (key, value, code) => {
  const trial = new TrialNode();
  const header = { clusterId: 'old', revision: 1, position: { index: 9, term: 1 }, takenMs: 1 };
  const refused = async (): Promise<void> => {
    trial.add([{ key, encoded: msgpackCodec.encode(value), bytes: sizeOf(value) }]);
    await trial.run(header);
  };
  await expect(refused()).rejects.toMatchObject({ code });
});

test('revisions and IDs never go back, whichever backups are restored', async () => {
  const property = fc.property(fc.array(fc.nat(), { minLength: 3, maxLength: 5 }), async (picks) => {
    await using cluster = await InProcessCluster.start(1);
    await cluster.leader();
    const backups = [await backupFrom(cluster.address(1))];
    let last = { revision: 0, id: 0 };
    for (const pick of picks) {
      await using restored = await startRestored(Readable.from([backups[pick % backups.length]]));
      const added = await restored.client.shop.products.add({ name: 'Tea', priceMinor: 1, stock: 1 });
      const [revision, id] = [added.revision, added.kind === 'product' ? added.product.productId : 0];
      expect(revision).toBeGreaterThan(last.revision);
      expect(id).toBeGreaterThan(last.id);
      last = { revision, id };
      backups.push(await backupFrom(restored.node.address));
    }
  });
  await fc.assert(property, { numRuns: 1 + cases(3), examples: [[[0, 1, 0]]] });
});
