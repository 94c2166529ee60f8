import { expect, test } from 'vitest';
import { type NewAdmin, seedShop } from '../../../../../cli/commands/clusters/cluster/open-shop.ts';
import { context, withContext } from '../../../../../cli/context.ts';
import { LocalShop } from '../../../../../cluster/local-shop.ts';
import type { Client } from '../../../../../src/client/client.ts';
import { setUp } from '../../../../client/fixture.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';

/** Starts a store, with a cluster directory that has no record of its shop yet. */
async function newStore(): Promise<{ readonly client: Client; readonly shop: LocalShop }> {
  const path = temporaryDirectory();
  const { client } = await setUp(1);
  return { client, shop: new LocalShop(path) };
}

async function skus({ shop }: Client): Promise<readonly (string | undefined)[]> {
  const { products } = await shop.products.page();
  return products.map(({ sku }) => sku);
}

const logIn = (client: Client, admin: NewAdmin | undefined): Promise<unknown> =>
  client.shop.users.login(admin?.name ?? '', admin?.password ?? '');

test('an unused shop is seeded once, with an admin and three products', async () => {
  const { client, shop } = await newStore();
  const admin = await seedShop(shop, client, {});
  expect(await logIn(client, admin)).toMatchObject({ name: 'admin', role: 'admin' });
  expect(await skus(client)).toEqual(['mug', 'lamp', 'notebook']);
  shop.firstContent = 'done';
  const mug = await client.shop.products.find('mug');
  await client.shop.products.delete(mug?.productId ?? 0);
  expect(await seedShop(shop, client, {})).toBeUndefined();
  expect(await skus(client)).toEqual(['lamp', 'notebook']);
  expect(await logIn(client, admin)).toMatchObject({ role: 'admin' });
});

test('the next start completes an interrupted seeding', async () => {
  const { client, shop } = await newStore();
  shop.firstContent = 'begun';
  const { products, users } = client.shop;
  await products.add({ sku: 'mug', name: 'Blue mug', priceMinor: 1, stock: 1 });
  const password = shop.directory.adminPassword();
  await users.register({ name: 'admin', email: 'admin@example.org', password });
  const admin = await seedShop(shop, client, {});
  expect(await logIn(client, admin)).toMatchObject({ role: 'admin' });
  expect(admin?.password).toBe(password);
  expect(await skus(client)).toEqual(['mug', 'lamp', 'notebook']);
});

test("the next start changes neither the password nor the role of someone else's user admin", async () => {
  const { client, shop } = await newStore();
  shop.firstContent = 'begun';
  const user = { name: 'admin', email: 'eve@example.org', password: 'her own password' };
  await client.shop.users.register(user);
  const heldWarnings: string[] = [];
  expect(await withContext({ ...context(), heldWarnings }, () => seedShop(shop, client, {}))).toBeUndefined();
  expect(heldWarnings).toEqual([expect.stringContaining('shop user role')]);
  const found = await client.shop.users.login(user.name, user.password);
  expect([found?.email, found?.role]).toEqual([user.email, undefined]);
});

test('a shop that has ever been used is not seeded, even if it is empty', async () => {
  const { client, shop } = await newStore();
  const added = await client.shop.products.add({ name: 'Chair', priceMinor: 1, stock: 1 });
  if (added.kind === 'product') await client.shop.products.delete(added.product.productId);
  expect(await seedShop(shop, client, {})).toBeUndefined();
  expect(await skus(client)).toEqual([]);
  expect(shop.firstContent).toBe('done');
});
