/** Commands for the staff of a shop: roles, deleted users, orders of several products, payments and refunds. */

import { expect, test } from 'vitest';
import { setUp } from '../../../../client/fixture.ts';
import { run } from '../../../run-cli.ts';
import type { Ended } from '../../../run-cli.ts';

interface Shop {
  /** Runs a shop command. */
  readonly shop: (...args: readonly string[]) => Promise<Ended>;
  /** Runs a shop command that must succeed, and returns its `--json` output. */
  readonly json: (...args: readonly string[]) => Promise<Record<string, unknown>>;
}

async function openShop(): Promise<Shop & Pick<Awaited<ReturnType<typeof setUp>>, 'client'>> {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const shop = (...args: readonly string[]): Promise<Ended> => run(['shop', ...args], { endpoints });
  const json = async (...args: readonly string[]): Promise<Record<string, unknown>> => {
    const ended = await shop(...args, '--json');
    expect(ended).toMatchObject({ status: 0, stderr: '' });
    return JSON.parse(ended.stdout) as Record<string, unknown>;
  };
  await client.shop.users.register({ name: 'ada', email: 'ada@example.org', password: 'old' });
  return { shop, json, client };
}

test('the first admin is set by command, and can become a customer again', async () => {
  const { shop, json } = await openShop();
  expect(await json('user', 'role', 'ada', 'admin')).toMatchObject({ name: 'ada', role: 'admin' });
  const shown = await shop('user', 'show', 'ada');
  expect(shown.stdout).toMatch(
    /^USER +NAME +EMAIL +ROLE +REGISTERED\n\d+ +ada +ada@example.org +admin +\S+\n$/,
  );
  expect(await json('user', 'role', 'ADA', 'customer')).not.toHaveProperty('role');
  expect(await shop('user', 'role', 'bob', 'staff')).toMatchObject({ status: 1 });
  const wrong = await shop('user', 'role', 'ada', 'king');
  expect(wrong).toMatchObject({ status: 2, stdout: '' });
  expect(wrong.stderr).toContain('Allowed choices are customer, staff, admin');
});

test('a token sets a new password once, and a deleted user is gone', async () => {
  const { shop, json, client } = await openShop();
  const { stdout, stderr } = await shop('user', 'reset', 'ada');
  expect(stderr).toContain('With this token, ada can set a new password until');
  const token = stdout.trimEnd();
  expect(await client.shop.users.resetPassword(token, 'new')).toMatchObject({ kind: 'user' });
  expect(await client.shop.users.resetPassword(token, 'newer')).toMatchObject({ reason: 'unknown-token' });
  expect(await client.shop.users.login('ada', 'new')).toMatchObject({ name: 'ada' });
  expect(await json('user', 'delete', 'ada')).toMatchObject({ deleted: true });
  for (const verb of ['show', 'reset', 'delete'])
    expect(await shop('user', verb, 'ada')).toMatchObject({ status: 1, stdout: '' });
});

test('an order of several products can be placed, paid in parts, confirmed and refunded', async () => {
  const { shop, json, client } = await openShop();
  await client.shop.products.add({ sku: 'mug-1', name: 'Blue mug', priceMinor: 1_250, stock: 3 });
  await client.shop.products.add({ sku: 'lamp:7', name: 'Lamp', priceMinor: 4_900, stock: 1 });
  const order = await json('order', 'place', 'ada', 'mug-1:2', 'lamp:7:1');
  const id = String(order['orderId']);
  expect(order).toMatchObject({ totalMinor: 7_400, state: 'created' });
  expect((await shop('order', 'show', id)).stdout).toMatch(/ \d+,\d+ +Blue mug, Lamp +2,1 +7400 +created /);
  const short = await shop('order', 'place', 'ada', 'mug-1', 'lamp:7:1');
  expect(short).toMatchObject({ status: 1, stdout: '' });
  expect(short.stderr).toContain('(OUT_OF_STOCK)');

  const pay = (...args: readonly string[]): Promise<Record<string, unknown>> =>
    json('order', 'record-payment', id, 'bank', ...args);
  expect(await pay('r1', '4.00')).toMatchObject({ state: 'created' });
  expect(await pay('r2', '70.00', '--state', 'authorised')).toMatchObject({ state: 'created' });
  expect(await pay('r2', '70.00')).toMatchObject({ state: 'paid' });
  expect(await pay('r2', '70.00')).toMatchObject({ state: 'paid', payments: [{}, {}] });
  expect(await json('order', 'confirm', id)).toMatchObject({ state: 'confirmed' });
  const refunded = await json('order', 'refund', id, '12.50', '--reason', 'broken', '--restock', 'mug-1');
  expect(refunded).toMatchObject({ refunds: [{ amountMinor: 1_250, reason: 'broken' }] });
  expect(await client.shop.products.find('mug-1')).toMatchObject({ stock: 2, sold: 1 });
  expect(await shop('order', 'refund', id, '99.99')).toMatchObject({ status: 6 });
});

test('orders can be listed by state, for one user or for all', async () => {
  const { shop, json, client } = await openShop();
  await client.shop.products.add({ sku: 'mug', name: 'Mug', priceMinor: 1, stock: 3 });
  const first = await json('order', 'place', 'ada', 'mug');
  const second = await json('order', 'place', 'ada', 'mug');
  const user = String(first['userId']);
  await json('order', 'cancel', String(first['orderId']));
  await client.shop.orders.openCart(Number(user));
  const states = async (...args: readonly string[]): Promise<readonly unknown[]> => {
    const { orders } = await json('order', 'list', ...args);
    return (orders as readonly Record<string, unknown>[]).map(({ state }) => state);
  };
  expect(await states()).toEqual(['cancelled', 'created']);
  expect(await states(user)).toEqual(['cancelled', 'created']);
  expect(await states('--state', 'created')).toEqual(['created']);
  expect(await states(user, '--state', 'created')).toEqual(['created']);
  expect(await states(user, '--state', 'cart')).toEqual(['cart']);
  expect(await states('--state', 'cart')).toEqual(['cart']);
  expect((await shop('order', 'ls', '--state', 'created')).stdout).toContain(String(second['orderId']));
  expect(await shop('order', 'list', '--state', 'lost')).toMatchObject({ status: 2 });
});
