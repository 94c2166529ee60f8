/** Runs the sample of the guide "The shop in PostgreSQL", as the page has it, against a real PostgreSQL. */

import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { type Client, connect } from '../../../../src/client/client.ts';
import { expectKind } from '../../../../src/client/machine-client.ts';
import type { ShopChanges } from '../../../../src/client/shop/shop-changes.ts';
import { EVENTS_RETENTION_MS } from '../../../../src/core/machine/features/shop/shop-limits.ts';
import type { Order } from '../../../../src/core/machine/features/shop/shop-types.ts';
import type { Permission } from '../../../../src/core/machine/framework/requests.ts';
import { present } from '../../../../src/lib/base/assert.ts';
import { memoryStore } from '../../../../src/testing/memory/memory-store.ts';
import { run, type Running, start, startNode } from '../../../cli/run-cli.ts';
import { GuardedCluster, tokenOf } from '../../../node/guarded-cluster.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { codeBlocks, readPage, ROOT } from '../../manual/pages.ts';
import { createProject } from '../../manual/project.ts';
import { PostgresServer } from './postgres-server.ts';

const PAGE = 'src/docs/guides/shop-in-postgresql.md';
const BLOCKS = codeBlocks(PAGE);
const block = (beginning: string): string =>
  present(
    BLOCKS.find(({ text }) => text.startsWith(beginning)),
    'the guide has this block',
  ).text;
/** The permissions of the guide's role. */
const ROLE = Array.from(readPage(PAGE).matchAll(/--read shop:(\w+)/g), ([, part = '']): Permission => ({
  machine: 'shop',
  may: 'read',
  from: part,
  to: `${part}\0`,
}));
const WAITING = "SELECT 1 FROM pg_locks WHERE NOT granted AND relation = 'sync_cursor'::regclass";

/** Creates a project with the guide's files, the package and `pg`. */
function createSample(): string {
  const project = temporaryDirectory();
  createProject(project);
  symlinkSync(join(ROOT, 'node_modules/pg'), join(project, 'node_modules/pg'));
  for (const line of ['// sync.mjs', '// reports.mjs', '-- schema.sql'])
    writeFileSync(join(project, line.slice(3)), block(line));
  mkdirSync(join(project, 'archive'));
  return project;
}

async function importSample() {
  const project = createSample();
  const { syncOnce } = (await import(pathToFileURL(join(project, 'reports.mjs')).href)) as {
    readonly syncOnce: (shop: Client['shop'], db: unknown, archiveDir?: string) => Promise<ShopChanges>;
  };
  return { syncOnce, archiveDir: join(project, 'archive') };
}

/** Changes a shop, and predicts the tables from the store's own lists and from what was archived. */
class Shopper {
  readonly archived = new Map<number, Order>();
  client: Client;

  constructor(client: Client) {
    this.client = client;
  }

  /** Registers a user, who buys 2 units of a new product at 1.50. */
  async buy(name: string): Promise<Order> {
    const { users, products, orders } = this.client.shop;
    const registered = await users.register({
      name,
      email: `${name}@example.org`,
      password: 'correct horse',
    });
    await products.add({ sku: name, name: `Mug\0 '${name}'`, priceMinor: 150, stock: 5_000 });
    const { userId } = expectKind(registered, 'user').user;
    const lines = [{ sku: name, quantity: 2 }];
    await orders.openCart(userId, lines);
    return expectKind(await orders.place({ userId, lines }), 'order').order;
  }

  async close({ orderId }: Order): Promise<Order> {
    await this.client.shop.orders.pay(orderId);
    return expectKind(await this.client.shop.orders.confirm(orderId), 'order').order;
  }

  /** Archives a closed order without a file. */
  async archive(order: Order): Promise<void> {
    const file = { fileId: `file-${order.orderId}`, host: 'a', path: '/a', sha256: '0'.repeat(64) };
    expectKind(await this.client.shop.orders.archive(file, [order]), 'archived');
    this.archived.set(order.orderId, order);
  }

  async expected(): Promise<readonly string[]> {
    const { users, products, orders } = this.client.shop;
    const rows: string[] = [];
    for await (const { userId, email } of users.list()) rows.push(`user ${userId} ${email}`);
    for await (const { productId, stock } of products.list()) rows.push(`product ${productId} ${stock}`);
    const all = [...this.archived.values()];
    for (let page = await orders.find(); ; page = await orders.find({}, { after: page.next })) {
      all.push(...page.orders);
      if (page.next === undefined) break;
    }
    for (const { orderId, state, totalMinor } of all)
      rows.push(`order ${orderId} ${state} ${this.archived.has(orderId)}`, `lines ${orderId} ${totalMinor}`);
    return rows.toSorted();
  }
}

async function tablesOf(postgres: PostgresServer): Promise<readonly string[]> {
  const rows = await postgres.rows(`
    SELECT 'user', id, email FROM users UNION ALL SELECT 'product', id, stock::text FROM products
    UNION ALL SELECT 'order', id, state || ' ' || archived FROM orders
    UNION ALL SELECT 'lines', order_id, sum(quantity * price_minor)::text FROM order_lines GROUP BY order_id`);
  return rows.toSorted();
}

async function untilEqual(postgres: PostgresServer, shopper: Shopper): Promise<void> {
  const expected = await shopper.expected();
  await expect.poll(() => tablesOf(postgres), { timeout: 60_000, interval: 200 }).toEqual(expected);
}

/** Runs `kill` while the sample has written the rows of a page, but not yet its cursor. */
async function killBeforeCursor(
  postgres: PostgresServer,
  change: () => Promise<unknown>,
  kill: () => Promise<unknown>,
): Promise<void> {
  const blocker = await postgres.connect();
  await blocker.query('BEGIN; LOCK TABLE sync_cursor IN SHARE MODE');
  await change();
  await until('the sample to wait for its cursor', async () => (await postgres.rows(WAITING)).length > 0);
  await kill();
  await blocker.end();
}

function startSample(cwd: string, postgres: PostgresServer, endpoint: string): Running {
  const env = { ...postgres.env, KVORUM_TOKEN: tokenOf('reports'), ARCHIVE_DIR: 'archive' };
  return startNode(['sync.mjs'], { cwd, endpoints: [endpoint], env });
}

function connectAsRoot(endpoint: string): Client {
  const client = connect([endpoint], { token: tokenOf('root'), timeoutMs: 60_000 });
  onTestFinished(() => client.close());
  return client;
}

test('the sample resumes after kills of itself and of PostgreSQL, and resynchronizes after a restore', async () => {
  await using postgres = await PostgresServer.start();
  await using guarded = await GuardedCluster.start(1, { reports: ROLE });
  const [cwd, endpoint] = [createSample(), guarded.cluster.address(1)];
  const options = {
    cwd,
    endpoints: [endpoint],
    env: { KVORUM_TOKEN: tokenOf('root'), KVORUM_TIMEOUT: '1m' },
  };
  const kvorum = async (line: string): Promise<void> =>
    expect(await run(line.split(' '), options)).toMatchObject({ status: 0 });
  const shopper = new Shopper(connectAsRoot(endpoint));
  const { shop } = shopper.client;
  const ann = await shopper.buy('ann');
  const { userId, productId } = ann;
  const createMany = (): Promise<unknown> =>
    Promise.all(Array.from({ length: 1_100 }, () => shop.orders.create({ userId, productId, quantity: 1 })));
  await createMany();
  const first = startSample(cwd, postgres, endpoint);
  await untilEqual(postgres, shopper);

  await killBeforeCursor(postgres, createMany, async () => {
    first.process.kill('SIGKILL');
    await first.ended;
  });
  // While no sample runs, an order is placed, closed and archived. Only its archive file has it.
  const bob = await shopper.close(await shopper.buy('bob'));
  await until('a time after the confirmation', () => Date.now() > (bob.closedWallMs ?? 0));
  await kvorum(`shop order archive --yes --to archive --before ${new Date().toISOString()}`);
  shopper.archived.set(bob.orderId, bob);
  const samples = [startSample(cwd, postgres, endpoint), startSample(cwd, postgres, endpoint)];
  await untilEqual(postgres, shopper);

  const crash = (): Promise<void> => postgres.kill().then(() => postgres.restart());
  await killBeforeCursor(postgres, () => shop.users.delete(bob.userId), crash);
  await untilEqual(postgres, shopper);
  expect(await postgres.rows('SELECT name FROM users')).toEqual(['ann']);
  expect(await postgres.rows(block('SELECT'))).toEqual([expect.stringMatching(/^\d{4}-\d\d Mug 'bob' 300$/)]);
  expect(samples.map((sample) => sample.stdout())).toEqual(['', '']);

  await kvorum('backup save early.backup');
  await shopper.buy('cy');
  await shopper.close(ann);
  await untilEqual(postgres, shopper);
  await guarded.cluster.stop(1);
  await kvorum('backup restore early.backup restored');
  const node = start(['node', '--dir', 'restored', '--address', endpoint], { cwd });
  shopper.client = connectAsRoot(endpoint);
  await shopper.buy('dan');
  await untilEqual(postgres, shopper);
  expect(await postgres.rows('SELECT name FROM users ORDER BY 1')).toEqual(['ann', 'dan']);
  node.process.kill('SIGKILL');
  await node.ended;
});

test('after compaction, the sample drops deleted users and products, and keeps archived orders', async () => {
  await using postgres = await PostgresServer.start();
  await using store = memoryStore({ time: 'virtual' });
  const { syncOnce, archiveDir } = await importSample();
  const db = await postgres.connect();
  await db.query(block('-- schema.sql'));
  const shopper = new Shopper(store);
  const expectSync = async ({ reset }: { readonly reset: boolean }): Promise<void> => {
    expect(await syncOnce(store.shop, db, archiveDir)).toMatchObject({ reset });
    expect(await tablesOf(postgres)).toEqual(await shopper.expected());
  };
  const ann = await shopper.close(await shopper.buy('ann'));
  const bob = await shopper.close(await shopper.buy('bob'));
  await expectSync({ reset: true });
  const remove = async (order: Order): Promise<void> => {
    await shopper.archive(order);
    expectKind(await store.shop.users.delete(order.userId), 'user-deleted');
    expectKind(await store.shop.products.delete(order.productId), 'deleted');
  };
  await remove(ann);
  await expectSync({ reset: false });
  await remove(bob);
  await shopper.buy('cy');
  store.advance(2 * EVENTS_RETENTION_MS);
  await expectSync({ reset: true });
  expect(await postgres.rows('SELECT count(*) FROM orders WHERE archived')).toEqual(['2']);
  await db.end();
});

test('without the archive, the sample stops only if it has missed a change of an archived order', async () => {
  await using postgres = await PostgresServer.start();
  await using store = memoryStore({ time: 'virtual' });
  const { syncOnce } = await importSample();
  const db = await postgres.connect();
  await db.query(block('-- schema.sql'));
  const shopper = new Shopper(store);
  const seen = await shopper.close(await shopper.buy('ann'));
  const open = await shopper.buy('bob');
  await syncOnce(store.shop, db);
  await shopper.archive(seen);
  await syncOnce(store.shop, db);
  expect(await tablesOf(postgres)).toEqual(await shopper.expected());

  await shopper.archive(await shopper.close(open));
  await expect(syncOnce(store.shop, db)).rejects.toThrow('ARCHIVE_DIR');
  await db.query('ROLLBACK; DELETE FROM sync_cursor');
  await expect(syncOnce(store.shop, db)).rejects.toThrow('ARCHIVE_DIR');
  await db.end();
});
