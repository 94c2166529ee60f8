import { expect, test } from 'vitest';
import { writeStep } from '../../../../../cli/commands/apps/shop/product-import.ts';
import { formatProducts } from '../../../../../src/apps/shop/csv/format-products.ts';
import { type ImportStep, planImport } from '../../../../../src/apps/shop/csv/plan-import.ts';
import { readProducts } from '../../../../../src/apps/shop/csv/read-products.ts';
import type { Client } from '../../../../../src/client/client.ts';
import type { Product } from '../../../../../src/core/machine/features/shop/shop-types.ts';
import { present } from '../../../../../src/lib/base/assert.ts';
import { setUp } from '../../../../client/fixture.ts';

const SHOP = { clusterId: 'shop' };
const SIGNAL = new AbortController().signal;

/** Plans to raise a vase's price, and its stock by 5, as an edited export does. */
async function planEdits(): Promise<{
  readonly client: Client;
  readonly vase: Product;
  readonly write: () => Promise<void>;
}> {
  const { client } = await setUp(1);
  await client.shop.products.add({ sku: 'vase', name: 'Vase', priceMinor: 2000, stock: 10 });
  const vase = present(await client.shop.products.find('vase'), 'it was added');
  const list = formatProducts([vase], { separator: ',', decimal: '.', ...SHOP }).replace(
    '20.00,10',
    '22.00,15',
  );
  const { steps } = planImport(readProducts(Buffer.from(list)).products, [vase], SHOP);
  const step: ImportStep = present(steps[0], 'the list has one row');
  const work = { client, signal: SIGNAL, call: { timeoutMs: 30_000, signal: SIGNAL } };
  return { client, vase, write: () => writeStep(step, false, work) };
}

test('a row is merged again if the product changed after the preview', async () => {
  const { client, vase, write } = await planEdits();
  await client.shop.products.update(vase.productId, { name: 'Jug' });
  await write();
  const after = await client.shop.products.get(vase.productId);
  expect(after).toMatchObject({ name: 'Jug', priceMinor: 2200, stock: 15 });
});

test('a price that another user changed after the preview is not overwritten', async () => {
  const { client, vase, write } = await planEdits();
  await client.shop.products.update(vase.productId, { priceMinor: 2100 });
  await expect(write()).rejects.toMatchObject({ code: 'LIST_CONFLICT' });
  const after = await client.shop.products.get(vase.productId);
  expect(after).toMatchObject({ priceMinor: 2100, stock: 10 });
});

test('a row that another import has written already is not written again', async () => {
  const { client, vase, write } = await planEdits();
  await write();
  await write();
  expect(await client.shop.products.get(vase.productId)).toMatchObject({ priceMinor: 2200, stock: 15 });
});
