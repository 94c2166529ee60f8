/** Permissions, quotas, the audit log, metrics and a full store, as they apply to collections. */

import { expect, onTestFinished, test } from 'vitest';
import { z } from 'zod';
import { EventBatch } from '../../../src/client/calls/event-batch.ts';
import { type Client, connect } from '../../../src/client/client.ts';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';
import { COLLECTIONS } from '../../../src/core/machine/features/collection/collection-requests.ts';
import type { Permission, Verb } from '../../../src/core/machine/framework/requests.ts';
import type { AuditEntry } from '../../../src/node/audit/audit-line.ts';
import { Disks } from '../../node/disks.ts';
import { GuardedCluster, tokenOf } from '../../node/guarded-cluster.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { until } from '../../support/until.ts';
import { fill, plainTickets, ticket, tickets, ticketSchema } from './fixture.ts';

const DENIED = { code: 'DENIED' };
const onTickets = (may: Verb): readonly Permission[] => [
  { machine: COLLECTIONS, may, from: 'tickets', to: 'tickets\0' },
];
/** Its name starts with that of `tickets`. */
const secrets = defineCollection('tickets-2', { schema: ticketSchema, key: 'id' });

async function guarded(): Promise<Record<'root' | 'reader' | 'writer', Client>> {
  const cluster = await GuardedCluster.start(1, { reader: onTickets('read'), writer: onTickets('write') });
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  const as = (user: string): Client => {
    const client = connect(cluster.cluster.address(1), { token: tokenOf(user), timeoutMs: 60_000 });
    onTestFinished(() => client.close());
    return client;
  };
  return { root: as('root'), reader: as('reader'), writer: as('writer') };
}

test('a duplicate in a transaction names its index to a client over a socket', async () => {
  const { root } = await guarded();
  await fill(root.collection(tickets), 1);
  const inserted = root.transact((tx) => tx.collection(tickets).insert(ticket(0, { id: 'other' })));
  await expect(inserted).rejects.toMatchObject({ code: 'DUPLICATE', indexName: 'byEmail' });
});

test('a reader waits for indexes that a writer defines, and sees only its collection until it loses the role', async () => {
  const { root, reader } = await guarded();
  const read = reader.collection(tickets);
  await expect(read.ready()).rejects.toMatchObject(DENIED);
  await expect(read.query('byEmail')).rejects.toMatchObject({ code: 'INDEX_UNKNOWN' });
  await fill(root.collection(plainTickets), 1_200);
  await root.collection(tickets).insert(ticket(1_200));
  await read.ready();
  expect(
    await reader.transact((tx) =>
      Promise.all([tx.collection(tickets).count('byEmail'), tx.collection(tickets).get('t1')]),
    ),
  ).toEqual([1_201, ticket(1)]);
  await using live = read.watch('id', { equal: ['t2000'] });
  await using raw = reader
    .machine(COLLECTIONS)
    .watch({ prefix: 'tickets/', fromRevision: (await live.next()).value.revision + 1 });
  await root
    .txn()
    .do(
      root.collection(secrets).op.insert(ticket(2_000, { email: 'secret' })),
      root.collection(tickets).op.insert(ticket(2_000)),
    )
    .commit();
  expect((await live.next()).value).toMatchObject({ kind: 'enter', document: ticket(2_000) });
  expect((await raw.next()).value).toMatchObject({ key: 'tickets/t2000' });
  for (const call of [
    () => read.insert(ticket(3_000)),
    () => read.update('t1', { status: 'done' }),
    () => reader.collection(secrets).watch().next(),
    () => reader.machine(COLLECTIONS).watch({ prefix: 'tickets' }).next(),
    () => reader.collections.list({ prefix: 'tickets' }),
  ])
    await expect(call()).rejects.toMatchObject(DENIED);
  await root.auth.revoke('reader', 'reader');
  await root.collection(tickets).delete('t2000');
  await expect(live.next()).rejects.toMatchObject(DENIED);
});

test('a writer cannot read, drop or lift a quota, which holds in transactions too', async () => {
  const { root, writer } = await guarded();
  const write = writer.collection(tickets);
  await root.collections.limit('tickets', { documentsMax: 2 });
  await write.insert(ticket(1));
  await write.upsert(ticket(2));
  for (const call of [
    () => write.get('t1'),
    () => write.ready(),
    () => write.update('t1', {}),
    () => write.watch().next(),
    () => writer.collections.drop('tickets'),
    () => writer.collections.dropIndex('tickets', 'byEmail'),
    () => writer.collections.limit('tickets', {}),
  ])
    await expect(call()).rejects.toMatchObject(DENIED);
  const full = { code: 'NO_SPACE', message: expect.stringContaining('2 documents') as unknown };
  await expect(write.insert(ticket(3))).rejects.toMatchObject(full);
  await expect(writer.transact((tx) => tx.collection(tickets).insert(ticket(3)))).rejects.toMatchObject(full);
  await root.collections.limit('tickets', { bytesMax: 1 });
  await write.upsert(ticket(2, { status: 'done' }));
  await expect(write.upsert(ticket(2, { email: 'longer@example.com' }))).rejects.toMatchObject({
    code: 'NO_SPACE',
  });
  expect(await write.delete('t1')).toBe(true);
  expect(await root.collections.quotas()).toMatchObject([
    { collection: 'tickets', bytesMax: 1, documents: 1 },
  ]);
});

test('the audit log names collections and keys but no values, and metrics count documents', async () => {
  await using cluster = await InProcessCluster.start(1);
  await using client = connect(cluster.address(1), { timeoutMs: 60_000 });
  const fetchText = async (path: string): Promise<string> =>
    (await fetch(`http://${cluster.address(1)}${path}`)).text();
  await client.auth.setMode('observe');
  const collection = client.collection(tickets);
  await collection.insert(ticket(1, { id: 'Ü' }));
  await collection.insert(ticket(2));
  await collection.update('t2', { status: 'done' });
  await collection.delete('t2');
  const metrics = (await fetchText('/metrics')).split('\n');
  expect(metrics).toContain('kvorum_collection_documents{collection="tickets"} 1');
  expect(metrics).toContain('kvorum_collection_indexes{collection="tickets",state="ready"} 2');
  await client.collections.dropIndex('tickets', 'byEmail');
  await client.collections.drop('tickets');
  const log = await fetchText(`/audit?machine=${COLLECTIONS}`);
  const changes = log
    .trim()
    .split('\n')
    .flatMap((line) => (JSON.parse(line) as AuditEntry).changes);
  expect(changes.map(({ kind, key }) => `${kind} ${key}`)).toEqual([
    'define tickets/',
    'put tickets/Ü',
    'publish tickets/',
    'put tickets/t2',
    'put tickets/t2',
    'delete tickets/t2',
    'drop-index tickets/',
    'drop tickets/',
  ]);
  expect(log).not.toMatch(/example\.com|done/);
});

const schema = z.object({ id: z.number(), text: z.string() });
const notes = defineCollection('notes', { schema, key: 'id', indexes: { byId: { on: ['id'] } } });

test('a full store serves reads, ready(), deletions and drops, and a drop frees its space', async () => {
  await using cluster = await InProcessCluster.start(1, { stateBytesMax: 200_000 });
  await using client = connect(cluster.address(1), { timeoutMs: 60_000 });
  const collection = client.collection(notes);
  for (let id = 0; id < 3; id++) await collection.insert({ id, text: '' });
  await collection.insert({ id: 3, text: 'x'.repeat(300_000) });
  await expect(collection.insert({ id: 4, text: '' })).rejects.toMatchObject({ code: 'NO_SPACE' });
  await collection.ready();
  await expect(client.collection(tickets).ready()).rejects.toMatchObject({ code: 'NO_SPACE' });
  expect(await collection.count('byId')).toBe(4);
  expect(await collection.delete(0)).toBe(true);
  expect(await client.transact((tx) => tx.collection(notes).delete(1))).toBe(true);
  expect(await client.collections.dropIndex('notes', 'byId')).toBe(true);
  expect(await client.collections.drop('notes')).toBe(true);
  await until('space', () => client.kv.put('a', '').catch(() => false));
});

test('a node whose disk is below its reserve serves reads, ready(), deletions and drops', async () => {
  await using disks = await Disks.create(1);
  const first = await disks.start(1);
  await using client = connect(first.address, { timeoutMs: 60_000 });
  const collection = client.collection(tickets);
  await fill(collection, 3);
  await first.stop();
  const node = await disks.start(1, { limits: { diskReserveBytes: 2 ** 52 } });
  await until('the alarm', () => node.status().alarms.find(({ code }) => code === 'NO_SPACE'));
  await expect(collection.insert(ticket(3))).rejects.toMatchObject({ code: 'NO_SPACE' });
  await collection.ready();
  expect(await collection.delete('t0')).toBe(true);
  expect(await collection.count('byEmail')).toBe(2);
  expect(await client.collections.drop('tickets')).toBe(true);
});

test('an index that does not fit into the store fails, and writes continue', async () => {
  await using cluster = await InProcessCluster.start(1, { stateBytesMax: 4_000_000 });
  await using client = connect(cluster.address(1), { timeoutMs: 60_000 });
  const old = client.collection(defineCollection('notes', { schema, key: 'id' }));
  await Promise.all(Array.from({ length: 1_000 }, (_, id) => old.insert({ id, text: 'x'.repeat(3_000) })));
  const indexes = Object.fromEntries(
    Array.from({ length: 30 }, (_, at) => [`by${at}`, { on: ['text'] as const }]),
  );
  await expect(
    client.collection(defineCollection('notes', { schema, key: 'id', indexes })).ready(),
  ).rejects.toMatchObject({
    code: 'INDEX_FAILED',
    message: expect.stringContaining('became full') as unknown,
  });
  await until('space', () => old.insert({ id: -1, text: '' }).catch(() => false));
});

test("a document counts towards the bytes that a slow reader's watch may buffer", () => {
  const value = { key: 1, document: 'x'.repeat(100_000), before: ['y'.repeat(1_000)], after: [] };
  const { bytes } = new EventBatch([{ revision: 1, machine: COLLECTIONS, kind: 'put', key: 'a/1', value }]);
  expect(bytes).toBeGreaterThan(101_000);
});

test('a user who may only write upserts without reading, unless the definition needs the stored document', async () => {
  const { root, writer } = await guarded();
  const schema = z.object({ id: z.string(), title: z.string(), note: z.string().optional() });
  const notes = defineCollection('tickets', { schema, key: 'id' });
  await root.collection(notes).insert({ id: 'n', title: 'old', note: 'kept' });
  await writer.collection(notes).upsert({ id: 'n', title: 'new' });
  expect(await root.collection(notes).get('n')).toEqual({ id: 'n', title: 'new', note: 'kept' });
  const derived = defineCollection('tickets', {
    schema,
    key: 'id',
    derive: () => ({ at: new Date() }),
    derived: ['at'],
  });
  await expect(writer.collection(derived).upsert({ id: 'n', title: 'newer' })).rejects.toMatchObject(DENIED);
});
