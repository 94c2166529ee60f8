import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parsePermissionText } from '../../../../../src/client/auth/permission-text.ts';
import { expectKind } from '../../../../../src/client/machine-client.ts';
import { setUp } from '../../../../client/fixture.ts';
import { GuardedCluster, tokenOf } from '../../../../node/guarded-cluster.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { run } from '../../../run-cli.ts';

/** Starts a shop with an order for one mug at 12.50, half an hour before February begins in Berlin. */
async function prepare() {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const setClock = (time: string): void => {
    cluster.wallMs = () => Date.parse(time);
  };
  setClock('2026-01-31T22:30Z');
  const shop = (line: string, ...more: string[]) =>
    run(['shop', ...line.split(' '), ...more], { endpoints, input: 'secret' });
  await shop('user add ada ada@example.org');
  await shop('product add Mug --price 12.50 --stock 5 --sku mug');
  const { orderId, userId } = JSON.parse((await shop('order place ada mug --json')).stdout);
  const rows = async (flags: string) => {
    const { stdout } = await shop(`order export --encoding windows-1252 ${flags}`);
    return stdout.split('\r\n').slice(1, -1);
  };
  return { shop, rows, setClock, orders: client.shop.orders, orderId, userId };
}

test('a refund that staff enter and the provider reports counts once, and can fail', async () => {
  const { shop, orders, orderId } = await prepare();
  await shop(`order record-payment ${orderId} card cp_1 12.50 --authorisation au_1`);
  await orders.confirm(orderId);
  const refund = `order refund ${orderId} 12.50`;
  await shop(`${refund} --provider-reference re_1 --state pending --restock mug`);
  await orders.refund(orderId, { amountMinor: 1250, reference: 're_1' });
  expect((await shop(`${refund} --provider-reference re_1`)).stderr).toContain('it already has this refund');
  expect((await orders.get(orderId))?.refunds).toMatchObject([{ reference: 're_1', state: 'done' }]);
  expect(await shop(`${refund} --state failed`)).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('needs --provider-reference'),
  });
  expect((await shop(`${refund} --provider-reference re_1 --state failed`)).stderr).toMatch(
    /recorded as failed a refund of 12\.50 EUR .* a refund of 12\.50 EUR is due/,
  );
  await shop(`order record-payment ${orderId} card cp_1 12.50 --state failed`);
  const { stderr } = await shop(`order show ${orderId}`);
  expect(stderr).toMatch(/payment .* failed .* card cp_1 \(of authorisation au_1\)/);
  expect(stderr).toMatch(/refund .* failed .* re_1 \(lowers the price by 12\.50 EUR\)/);
  expect(stderr).toContain('12.50 EUR is unpaid');
});

test('a refund that overtakes the payment of a cart is exported', async () => {
  const { rows, orders, userId } = await prepare();
  const cart = await orders.openCart(userId);
  const orderId = cart.kind === 'order' ? cart.order.orderId : expect.unreachable();
  await orders.refund(orderId, { amountMinor: 100, reference: 're_1' });
  expect(await rows('--movements')).toEqual([expect.stringContaining(',-1.00,')]);
});

test("a period's orders are exported with their payments and refunds, and no cell is a formula", async () => {
  const { shop, orders, orderId, userId } = await prepare();
  await orders.checkout(orderId, { shippingMinor: 490 });
  await orders.pay(orderId, { paymentReference: 'a;b' });
  await orders.refund(orderId, { amountMinor: 100, reference: '=1+1' });
  await orders.confirm(orderId);
  const { stdout, stderr } = await shop(
    'order export --separator ; --encoding windows-1252 --until 2100-01-01',
  );
  expect(stderr).toBe('times are in UTC\n');
  expect(stdout.replaceAll(/\d{4}-\S+ [\d:]{8}/g, 'T').split('\r\n')).toEqual([
    'order;user;created;state;currency;shipping;tax;total;captured;refunded;refund pending;refund due;payments;refunds',
    `${orderId};${userId};T;confirmed;EUR;4,90;0,00;17,40;17,40;1,00;0,00;0,00;"manual a;b captured 17,40 at T";"=""=1+1 done 1,00 at T"""`,
    '',
  ]);
  const file = join(temporaryDirectory(), 'orders.csv');
  expect(JSON.parse((await shop('order export --since 2100-01-01 --json', file)).stdout)).toEqual({
    file,
    orders: 0,
  });
  await orders.archive(
    { fileId: 'a', host: 'h', path: 'p', sha256: '0'.repeat(64) },
    (await orders.find()).orders,
  );
  const incomplete = { status: 6, stdout: '', stderr: expect.stringContaining('archived orders may belong') };
  expect(await shop('order export')).toMatchObject(incomplete);
  expect(await shop('order export --without-archived')).toMatchObject({ status: 0 });
  expect((await shop('order export --since 2100-01-01')).stderr).toBe('times are in UTC\n');
  expect(await shop('order export --movements --since 2026-01-31')).toMatchObject(incomplete);
  expect(await shop('order export --movements --since 2026-02-01')).toMatchObject({ status: 0 });
});

test('each state of a payment or refund is in the export of the period in which it was recorded', async () => {
  const { shop, rows, setClock, orders, orderId, userId } = await prepare();
  await orders.pay(orderId);
  await orders.refund(orderId, { amountMinor: 100, reference: '=1', reason: 'late', pending: true });
  setClock('2026-01-31T22:59:59.999Z');
  await orders.refund(orderId, { amountMinor: 1, reference: 'last' });
  setClock('2026-01-31T23:00Z');
  await orders.refund(orderId, { amountMinor: 100, reference: '=1' });
  const zone = '--time-zone europe/berlin';
  const january = `--since 2026-01-01 --until 2026-01-31 ${zone}`;
  expect(await rows(`--movements ${january}`)).toEqual([
    `${orderId},${userId},2026-01-31 23:30:00,payment,captured,EUR,12.50,12.50,manual,,,`,
    `${orderId},${userId},2026-01-31 23:30:00,refund,pending,EUR,1.00,-1.00,,"=""=1""",,late`,
    `${orderId},${userId},2026-01-31 23:59:59,refund,done,EUR,0.01,-0.01,,last,,`,
  ]);
  expect(await rows(`--movements --since 2026-02-01 --until 2026-02-28 ${zone}`)).toEqual([
    `${orderId},${userId},2026-02-01 00:00:00,refund,done,EUR,1.00,0.00,,"=""=1""",,late`,
  ]);
  expect(await rows('--movements --since 2026-02-01')).toEqual([]);
  expect(await shop(`order export ${january}`)).toMatchObject({
    stdout: expect.stringMatching(/,2026-01-31 23:30:00,paid,.* at 2026-02-01 00:00:00/),
    stderr: 'times are in Europe/Berlin\n',
  });
});

test('a cart is exported only if it has payments', async () => {
  const { rows, orders, orderId, userId } = await prepare();
  await orders.openCart(userId);
  const cartId = expectKind(await orders.openCart(userId), 'order').order.orderId;
  await orders.recordPayment(cartId, { provider: 'card', reference: 'a', amountMinor: 5, state: 'captured' });
  const idsIn = async (flags: string) => (await rows(flags)).map((row) => Number(row.split(',')[0]));
  expect([await idsIn('--since 2026-01-31'), await idsIn('--movements')]).toEqual([
    [orderId, cartId],
    [cartId],
  ]);
});

test('reversed dates are refused before the file is replaced, and an empty period is not', async () => {
  const { shop } = await prepare();
  const file = join(temporaryDirectory(), 'orders.csv');
  writeFileSync(file, 'good');
  for (const flags of ['--since 1h --until 2h', '--since 2026-02-02 --until 2026-01-31', '--time-zone Mars'])
    expect(await shop(`order export --force ${flags}`, file)).toMatchObject({ status: 2 });
  expect(readFileSync(file, 'utf8')).toBe('good');
  expect(await shop('order export --force --since today --until yesterday', file)).toMatchObject({
    status: 0,
    stderr: expect.stringContaining('exported 0 orders'),
  });
});

test("only an export of products needs to read the cluster's status, and it names that permission", async () => {
  await using guarded = await GuardedCluster.start(1, { clerk: [parsePermissionText('read', 'shop')] });
  const options = { endpoints: [guarded.cluster.address(1)], env: { KVORUM_TOKEN: tokenOf('clerk') } };
  expect(await run(['shop', 'order', 'export'], options)).toMatchObject({ status: 0 });
  expect(await run(['shop', 'product', 'export'], options)).toMatchObject({
    status: 5,
    stderr: expect.stringContaining("may not read the cluster's status"),
  });
});

test('an order with a lost dispute is listed as unsettled until it is written off', async () => {
  const { shop, orders, orderId, userId } = await prepare();
  await orders.pay(orderId);
  await shop(`order refund ${orderId} 20.00 --provider-reference dp_1 --dispute`);
  const listed = (user: string): Promise<number> =>
    shop(`order list ${user}--unsettled --json`).then(({ stdout }) => JSON.parse(stdout).orders.length);
  expect([await listed(''), await listed(`${userId} `)]).toEqual([1, 1]);
  expect((await shop(`order write-off ${orderId}`)).stderr).toContain('7.50 EUR is written off');
  expect([await listed(''), await listed(`${userId} `)]).toEqual([0, 0]);
});
