import { randomUUID } from 'node:crypto';
import { appendFileSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { archiveOrders, type ArchiveReport } from '../../../../../src/apps/shop/archive/archive-run.ts';
import type { Client } from '../../../../../src/client/client.ts';
import type { ShopOrders } from '../../../../../src/client/shop/shop-orders.ts';
import type { Order } from '../../../../../src/core/machine/features/shop/shop-types.ts';
import { onlyKey } from '../../../../../src/core/machine/store/auth/built-in-roles.ts';
import { DESTINATION_MARKER } from '../../../../../src/lib/files/mounted-disk.ts';
import type { NodeLimits } from '../../../../../src/node/config.ts';
import { clientOf } from '../../../../client/fixture.ts';
import { GuardedCluster } from '../../../../node/guarded-cluster.ts';
import { InProcessCluster } from '../../../../node/in-process-cluster.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { until } from '../../../../support/until.ts';
import { run, start } from '../../../run-cli.ts';

const ARCHIVE = ['shop', 'order', 'archive', '--yes'];

async function setUp(
  limits: Partial<NodeLimits> = {},
): Promise<{ readonly endpoints: readonly string[]; readonly client: Client }> {
  const cluster = await InProcessCluster.start(1, limits);
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  const endpoints = [cluster.address(await cluster.leader())];
  return { endpoints, client: clientOf(endpoints) };
}

/** Adds a product and a customer, and returns a function that sells one unit. */
async function openShop({ shop }: Client): Promise<() => Promise<number>> {
  await shop.products.add({ sku: 'mug', name: 'Mug', priceMinor: 100, stock: 100_000 });
  const registered = await shop.users.register({
    name: 'ada',
    email: 'ada@example.org',
    password: 'correct horse',
  });
  const userId = registered.kind === 'user' ? registered.user.userId : 0;
  return async () => {
    const address = { city: 'Łódź\n\u2028' };
    const placed = await shop.orders.place({ userId, lines: [{ sku: 'mug', quantity: 1 }], address });
    const orderId = placed.kind === 'order' ? placed.order.orderId : 0;
    await shop.orders.pay(orderId);
    await shop.orders.confirm(orderId);
    return orderId;
  };
}

function archiveAll(client: Client, directory: string): Promise<ArchiveReport> {
  return archiveOrders({ client, call: {}, directory, beforeWallMs: Number.MAX_SAFE_INTEGER - 1 });
}

/** Connects a client whose first archive command runs inside `intercept`, which may change orders or fail. */
function interceptedClient(
  endpoints: readonly string[],
  intercept: (send: () => Promise<unknown>) => Promise<unknown>,
): Client {
  const client = clientOf(endpoints);
  const { orders } = client.shop;
  const send: ShopOrders['archive'] = orders.archive.bind(orders);
  orders.archive = async (...args) => {
    orders.archive = send;
    await intercept(() => send(...args));
    return send(...args);
  };
  return client;
}

function filesIn(directory: string): readonly string[] {
  return readdirSync(directory).filter((name) => name !== DESTINATION_MARKER);
}

function ordersIn(...directories: readonly string[]): readonly Order[] {
  const paths = directories.flatMap((each) => filesIn(each).map((name) => join(each, name)));
  expect(paths.filter((path) => !path.endsWith('.jsonl'))).toEqual([]);
  const lines = paths.flatMap((path) => readFileSync(path, 'utf8').trimEnd().split('\n'));
  return lines.map((line) => JSON.parse(line) as Order).toSorted((one, other) => one.orderId - other.orderId);
}

const crash = (): Promise<never> => Promise.reject(new Error('crash'));

test('the command moves old closed orders to a file, and their ids say so', async () => {
  const { endpoints, client } = await setUp();
  const sell = await openShop(client);
  const [old, owing] = [await sell(), await sell()];
  await client.shop.orders.refund(owing, { amountMinor: 1, pending: true });
  const order = await client.shop.orders.get(old);
  const cwd = temporaryDirectory();
  const options = { endpoints, cwd };
  const archive = [...ARCHIVE, '--to', '.', '--json', '--older-than'];
  const [unconfirmed, none, young, dry] = await Promise.all([
    run([...archive.filter((word) => word !== '--yes'), '0s'], options),
    run([...ARCHIVE, '--to', '.', '--older-than', '90d', '--dry-run'], options),
    run([...archive, '1d'], options),
    run([...archive, '0s', '--dry-run'], options),
  ]);
  expect(unconfirmed).toMatchObject({ status: 2, stderr: expect.stringContaining('NOT_CONFIRMED') });
  expect(none.stdout).toMatch(/^0 orders closed before /);
  expect(JSON.parse(young.stdout)).toMatchObject({ archived: 0, files: 0 });
  expect(JSON.parse(dry.stdout)).toMatchObject({ gone: [expect.stringContaining('1 order closed before')] });
  expect(JSON.parse((await run([...archive, '0s'], options)).stdout)).toMatchObject({
    archived: 1,
    files: 1,
    kept: 1,
  });
  expect(ordersIn(cwd)).toEqual([{ ...order, currency: 'EUR' }]);
  const [name = ''] = filesIn(cwd);
  expect(statSync(join(cwd, name)).mode & 0o777).toBe(0o600);
  expect(await client.shop.orders.lookup(old)).toMatchObject({ archived: true });
  const [shown, cancelled, listed] = await Promise.all([
    run(['shop', 'order', 'show', String(old)], options),
    run(['shop', 'order', 'cancel', String(old)], options),
    run(['shop', 'order', 'archives', '--order', String(old)], options),
  ]);
  for (const ended of [shown, cancelled])
    expect(ended).toMatchObject({ status: 1, stderr: expect.stringContaining('(ORDER_ARCHIVED)') });
  expect(listed.stdout).toContain(name);
});

test('archiving makes room in a full store whose reserve is used up', async () => {
  const { client } = await setUp({ stateBytesMax: 100_000 });
  const sell = await openShop(client);
  const sellUntilFull = async (): Promise<never> => {
    for (;;) await sell();
  };
  await expect(sellUntilFull()).rejects.toMatchObject({ code: 'NO_SPACE' });
  const { productId = 0 } = (await client.shop.products.list().next()).value ?? {};
  const description = 'x'.repeat(10_000);
  const useReserve = async (): Promise<never> => {
    for (;;) await client.shop.products.update(productId, { description }, { idempotencyKey: randomUUID() });
  };
  await expect(useReserve()).rejects.toMatchObject({ code: 'NO_SPACE' });
  expect((await archiveAll(client, temporaryDirectory())).archived).toBeGreaterThan(20);
  expect(await client.shop.orders.get(await sell())).toMatchObject({ state: 'confirmed' });
});

test('an order with a recent refund stays, although it was closed long ago', async () => {
  const { client } = await setUp();
  const orderId = await (await openShop(client))();
  const { closedWallMs = 0 } = (await client.shop.orders.get(orderId)) ?? {};
  await until('a later time', () => Date.now() > closedWallMs + 5);
  await client.shop.orders.refund(orderId, { amountMinor: 1 });
  const report = await archiveOrders({
    client,
    call: {},
    directory: temporaryDirectory(),
    beforeWallMs: closedWallMs + 1,
  });
  expect(report).toMatchObject({ archived: 0, kept: 1 });
});

test('a run completes an interrupted one, and archives each order once in its last version', async () => {
  const { endpoints, client } = await setUp();
  const sell = await openShop(client);
  const directory = temporaryDirectory();
  const refund = (orderId: number) => client.shop.orders.refund(orderId, { amountMinor: 1 });
  const cases: readonly ((send: () => Promise<unknown>, orderId: number) => Promise<unknown>)[] = [
    crash,
    (send) => send().then(crash),
    (_, orderId) => refund(orderId).then(crash),
    (_, orderId) => refund(orderId),
    () => archiveAll(client, directory),
  ];
  const sold: number[] = [];
  const failures: boolean[] = [];
  for (const intercept of cases) {
    const orderId = await sell();
    sold.push(orderId, await sell());
    const interrupted = archiveAll(
      interceptedClient(endpoints, (send) => intercept(send, orderId)),
      directory,
    );
    failures.push(
      await interrupted.then(
        () => false,
        () => true,
      ),
    );
    expect(await archiveAll(client, directory)).toMatchObject({ undecided: [] });
    expect(ordersIn(directory).map((order) => order.orderId)).toEqual(sold);
  }
  expect(failures).toEqual([true, true, true, false, false]);
  const refunded = ordersIn(directory).filter(({ refunds }) => refunds !== undefined);
  expect(refunded.map(({ orderId }) => orderId)).toEqual([sold[4], sold[6]]);
});

test('concurrent runs into the same and different directories archive each order once', async () => {
  const { endpoints, client } = await setUp();
  const sell = await openShop(client);
  const sold: number[] = [];
  while (sold.length <= 1_000) sold.push(...(await Promise.all(Array.from({ length: 110 }, sell))));
  const [one, other] = [temporaryDirectory(), temporaryDirectory()];
  await Promise.all([one, one, other].map((directory) => archiveAll(clientOf(endpoints), directory)));
  expect(ordersIn(one, other).map(({ orderId }) => orderId)).toEqual(
    sold.toSorted((left, right) => left - right),
  );
});

test("a corrupt pending file deletes no order, and neither it nor another cluster's is removed", async () => {
  const { endpoints, client } = await setUp();
  const orderId = await (await openShop(client))();
  const directory = temporaryDirectory();
  await expect(archiveAll(interceptedClient(endpoints, crash), directory)).rejects.toThrow('crash');
  const [name = ''] = filesIn(directory);
  writeFileSync(
    join(directory, name.replace(/Z-\w+/, 'Z-000000000000')),
    readFileSync(join(directory, name)),
  );
  appendFileSync(join(directory, name), ' ');
  const ended = await run([...ARCHIVE, '--to', directory, '--older-than', '1d'], {
    endpoints,
  });
  expect(ended).toMatchObject({ status: 6, stderr: expect.stringContaining('does not match its checksum') });
  expect(ended.stderr).toContain('written for another cluster');
  expect(filesIn(directory)).toHaveLength(2);
  expect(await client.shop.orders.get(orderId)).toBeDefined();
});

test('a scheduled archive needs few permissions, repeats, and stops on a signal', async () => {
  const reader = [
    onlyKey('cluster', 'read', 'status'),
    ...['settings', 'orders', 'archives'].map((name) => onlyKey('shop', 'read', name)),
  ];
  const seller = [
    ...reader,
    ...['orders', 'users', 'products'].map((name) => onlyKey('shop', 'write', name)),
  ];
  const archiver = [...reader, onlyKey('shop', 'write', 'orders'), onlyKey('shop', 'write', 'archives')];
  await using guarded = await GuardedCluster.start(1, { seller, archiver });
  const endpoints = [guarded.cluster.address(1)];
  const client = clientOf(endpoints, { token: 'kvt_token-of-seller' });
  const sell = await openShop(client);
  const sold = [await sell()];
  const directory = temporaryDirectory();
  await expect(archiveAll(client, temporaryDirectory())).rejects.toMatchObject({ code: 'DENIED' });
  const args = [...ARCHIVE, '--to', directory, '--older-than', '0s', '--every', '1s', '--timeout', '1m'];
  const running = start(args, { endpoints, env: { KVORUM_TOKEN: 'kvt_token-of-archiver' } });
  await until('the first run', () => running.stderr().includes('the next run is due'));
  sold.push(await sell());
  await until('a later run', () => running.stderr().split('archived 1 order').length === 3);
  running.process.kill('SIGTERM');
  expect(await running.ended).toMatchObject({ status: 0 });
  expect(ordersIn(directory).map(({ orderId }) => orderId)).toEqual(sold);
});

test.each([
  [[], '--before DATE or --older-than'],
  [['--older-than', '90'], 'with a unit'],
  [['--before', '2999-01-01'], 'in the future'],
  [['--before', '2020-01-01', '--every', '1d'], 'cannot be used with'],
  [['--older-than', '1d', '--cron', '0 4 * *'], 'has 4 fields'],
  [['--older-than', '1d', '--to', 'missing'], 'there is no directory missing'],
])('the flags %j are rejected', async (flags, message) => {
  const ended = await run([...ARCHIVE, ...(flags.includes('--to') ? [] : ['--to', '.']), ...flags], {
    endpoints: ['127.0.0.1:1'],
    cwd: temporaryDirectory(),
  });
  expect(ended).toMatchObject({ status: 2, stderr: expect.stringContaining(message) });
});
