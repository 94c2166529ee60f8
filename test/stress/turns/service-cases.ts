import {
  BATCH_DOCUMENTS_MAX,
  OFFSET_ENTRIES_MAX,
  QUERY_RANGES_MAX,
} from '../../../src/core/machine/features/collection/collection-limits.ts';
import { encodeValue } from '../../../src/core/machine/features/collection/index-keys.ts';
import { until } from '../../support/until.ts';
import {
  COPIES,
  DAY_MS,
  list,
  Machine,
  repeat,
  replay,
  task,
  type TurnCase,
  untilSettled,
} from './turn-case.ts';

const registry = new Machine('registry');
const shop = new Machine('shop');
const collection = new Machine('kvorum-collection');
const txn = new Machine('kvorum-txn');

const PAGE = { limit: 1_000 };
const instance = (at: number, ttlMs: number): object => ({
  service: at < 49_000 ? 'large' : `small-${at}`,
  id: `instance-${at}`,
  address: '127.0.0.1',
  port: 80,
  tags: [`zone-${at % 3}`],
  ttlMs,
  deregisterAfterMs: 1_000,
});

export const REGISTRY_CASES: readonly TurnCase[] = [
  registry.fill('register', 50_000, (at) => instance(at, 3_600_000)),
  registry.query('services', '50,000 instances', PAGE),
  registry.query('lookup', '1,000 instances', { service: 'large', ...PAGE }),
  registry.query('lookup', 'none of 49,000 matches', { service: 'large', tags: ['none'], ...PAGE }),
  replay('registry', 20_000),
  task('50,000 instances expire', async (client) => {
    const endMs = Date.now() + 8_000;
    await repeat(50_000, (at) =>
      registry.send(client, 'register', instance(at, Math.max(1_000, endMs - Date.now()))),
    );
    await until(
      'the expiry',
      async () => (await registry.ask<{ services: [] }>(client, 'services')).services.length === 0,
    );
  }),
];

const passwordHash = {
  algorithm: 'scrypt',
  cost: 32_768,
  blockSize: 8,
  parallelization: 1,
  salt: new Uint8Array(16),
  hash: new Uint8Array(32),
};
const userIds: number[] = [];
const cancelled: { orderId: number; modRevision: number }[] = [];
type WithOrder = { order: (typeof cancelled)[number] };
const lines = (count: number): object[] => list(count, (at) => ({ sku: `sku-${at}`, quantity: 1 }));

export const SHOP_CASES: readonly TurnCase[] = [
  shop.fill('add-product', 10_000, (at) => ({
    sku: `sku-${at}`,
    name: `Cup ${at}`,
    priceMinor: 900,
    stock: 1e6,
  })),
  task('register 10,000 users', (client) =>
    repeat(10_000, async (at) => {
      const fields = { name: `user-${at}`, email: `user-${at}@example.org`, passwordHash };
      userIds[at] = (
        await shop.send<{ user: { userId: number } }>(client, 'register-user', fields)
      ).user.userId;
    }),
  ),
  task('place 200,000 orders, and cancel 170,000', (client) =>
    repeat(200_000, async (at) => {
      const isCancelled = at < COPIES * 10_000;
      const fields = {
        userId: userIds[isCancelled ? at % COPIES : COPIES],
        lines: lines(1),
        address: { city: 'Oslo' },
      };
      const { orderId } = (
        await shop.send<WithOrder>(client, 'place-order', { ...fields, reserveMs: DAY_MS })
      ).order;
      if (!isCancelled) return;
      const { modRevision } = (await shop.send<WithOrder>(client, 'cancel-order', { orderId })).order;
      cancelled.push({ orderId, modRevision });
    }),
  ),
  shop.command('place-order', '100 lines', () => ({ userId: userIds[COPIES], lines: lines(100) })),
  shop.query('list-users', '1,000 users', PAGE),
  shop.query('list-products', 'none of 10,000 matches', { ...PAGE, namePrefix: 'none' }),
  shop.query('list-orders', '1,000 orders', (copy) => ({ ...PAGE, userId: userIds[copy] })),
  shop.query('find-orders', '1,000 orders', { ...PAGE, state: 'cancelled', newest: true }),
  shop.query('find-orders', 'none of 10,000 matches', (copy) => ({ userId: userIds[copy], state: 'paid' })),
  shop.query('list-events', '1,000 events', PAGE),
  shop.command('archive-orders', '1,000 orders', (copy) => archive(`large-${copy}`, 1_000)),
  shop.fill('archive-orders', 5_000 - COPIES, (at) => archive(`small-${at}`, 1)),
  shop.query('list-archives', '5,000 files', { ...PAGE, orderId: 1 }),
  shop.command('delete-user', '8,000 orders', (copy) => ({ userId: userIds[copy] })),
  task("removal of those orders' addresses", untilSettled),
];

function archive(fileId: string, orders: number): object {
  const file = { fileId, host: 'db1', path: `/archive/${fileId}`, sha256: 'a'.repeat(64) };
  return { file, orders: cancelled.splice(-orders) };
}

const definition = { key: 'id', indexes: [{ name: 'byGroup', on: ['group'] }] };
const withIndex = { ...definition, indexes: [{ name: 'byText', on: ['text'] }] };
const LARGE = { collection: 'large' };
const SPAN = { ...LARGE, index: definition.indexes[0], from: '', to: '\xff' };
const wide = (copy: number): object => ({ collection: 'wide', keyField: 'id', key: copy });
const comparedDocuments = { compare: [{ target: 'documents', ...SPAN, count: 125_000, revision: 1e9 }] };

export const COLLECTION_CASES: readonly TurnCase[] = [
  collection.fill(
    'insert-many',
    250,
    (batch) => ({
      ...LARGE,
      mode: 'insert',
      definition,
      documents: list(500, (at) =>
        JSON.stringify({ id: 500 * batch + at, group: at + 500 * (batch % 2), text: `text ${batch}` }),
      ),
    }),
    16,
  ),
  collection.command('write', '1 MB', (id) => ({
    collection: 'wide',
    mode: 'insert',
    definition,
    document: JSON.stringify({ id, count: 0, items: list(70_000, (at) => ({ at })) }),
  })),
  collection.command('increment', '1 MB', (copy) => ({ ...wide(copy), field: 'count', by: 1 })),
  collection.query('get', '1 MB', wide),
  collection.command('delete', '1 MB', wide),
  collection.command('time-to-live', 'a batch', {
    ...LARGE,
    keyField: 'id',
    keys: list(BATCH_DOCUMENTS_MAX, (at) => 12 * at),
  }),
  collection.query('get-many', '10,000 documents', {
    ...LARGE,
    keyField: 'id',
    keys: list(10_000, (at) => 12 * at),
  }),
  collection.query('page', '1,000 documents', { ...SPAN, ...PAGE }),
  collection.query('page', 'the last of 125,000 documents', { ...SPAN, ...PAGE, offset: 124_000 }),
  collection.query('page', '1,000 ranges, offset 5,000', {
    ...SPAN,
    ...PAGE,
    prefixes: list(QUERY_RANGES_MAX, (at) => encodeValue(at, 'binary')),
    offset: OFFSET_ENTRIES_MAX,
  }),
  collection.query('count', '125,000 documents', SPAN),
  txn.query('txn', 'compares 125,000 documents', comparedDocuments),
  txn.command('txn', 'compares 125,000 documents', comparedDocuments),
  replay('kvorum-collection', 20_000),
  collection.command('delete-span', 'one step', SPAN),
  collection.command('define', 'an index on 125,000 documents', { ...LARGE, definition: withIndex }),
  task('its backfill', untilSettled),
  collection.fill('define', 9_998, (at) => ({ collection: `small-${at}`, definition })),
  collection.fill('limit', 9_998, (at) => ({ collection: `small-${at}`, documentsMax: 1 })),
  collection.query('list', '10,000 collections'),
  collection.query('quotas', '10,000 collections'),
  collection.query('describe', '125,000 documents', LARGE),
  collection.command('drop-index', '125,000 entries', { ...LARGE, index: 'byText' }),
  collection.command('drop', '125,000 documents', LARGE),
  task('their removal', untilSettled),
];
