import { expect, test } from 'vitest';
import { planImport } from '../../../../src/apps/shop/csv/plan-import.ts';
import type { ListedProduct } from '../../../../src/apps/shop/csv/read-products.ts';
import type { Product } from '../../../../src/core/machine/features/shop/shop-types.ts';

function product(productId: number, fields: Partial<Product>): Product {
  const quantities = { stock: 5, reserved: 1, sold: 2, supplied: 8 };
  return {
    productId,
    name: `Product ${productId}`,
    description: '',
    priceMinor: 100,
    ...quantities,
    ...fields,
  };
}

function faultsOf(listed: readonly ListedProduct[], products: readonly Product[]): readonly string[] {
  return planImport(listed, products).faults.map(({ line, message }) => `${line}: ${message}`);
}

test('a row updates the product with its SKU, regardless of case', () => {
  const before = product(7, { sku: 'AB-1', description: 'one\r\ntwo ' });
  const same = { line: 2, sku: 'ab-1', name: 'Product 7', description: 'one\ntwo', stock: 5, active: true };
  expect(planImport([same], [before]).steps).toEqual([{ kind: 'keep', line: 2, before }]);
  const other = { line: 2, sku: 'ab-1', priceMinor: 90, stock: 3, active: false };
  expect(planImport([other], [before]).steps).toEqual([
    { kind: 'change', line: 2, before, change: { priceMinor: 90, restock: -2, active: false } },
  ]);
});

test('a row updates the product with its name if that has no SKU, and sets the SKU', () => {
  const before = product(7, { name: 'Mug' });
  expect(planImport([{ line: 2, sku: 'M-1', name: 'Mug' }], [before]).steps).toEqual([
    { kind: 'change', line: 2, before, change: { sku: 'M-1' } },
  ]);
  expect(planImport([{ line: 2, name: 'Mug' }], [before]).steps).toEqual([{ kind: 'keep', line: 2, before }]);
});

test('a new product needs a SKU, a name and a price', () => {
  const { steps } = planImport([{ line: 2, sku: 'M-1', name: 'Mug', priceMinor: 5 }], []);
  expect(steps).toEqual([
    { kind: 'add', line: 2, product: { sku: 'M-1', name: 'Mug', priceMinor: 5, stock: 0 } },
  ]);
  expect(faultsOf([{ line: 3, name: 'Mug', priceMinor: 5 }], [])).toEqual([
    '3: has no sku, and its name matches no product without a sku',
  ]);
  expect(faultsOf([{ line: 3, sku: 'M-1', priceMinor: 5 }], [])).toEqual([
    '3: sku "M-1" is new, so it needs a name',
  ]);
});

test.each(['1001.0', '1,001', '1.001'])('%s is rejected as a new SKU, because the shop has 1001', (sku) => {
  const [problem] = faultsOf([{ line: 2, sku, name: 'Mug', priceMinor: 1 }], [product(1, { sku: '1001' })]);
  expect(problem).toContain('the shop has "1001"');
});

test('rows that would create duplicate products are rejected', () => {
  const twins = [product(1, { name: 'Cup' }), product(2, { name: 'Cup' })];
  const shop = [...twins, product(3, { name: 'Mug' }), product(4, { sku: '00123' })];
  const listed = [
    { line: 2, sku: 'a', name: 'Bowl', priceMinor: 1 },
    { line: 3, sku: 'A', name: 'Bowl', priceMinor: 1 },
    { line: 4, sku: 'C', name: 'Cup', priceMinor: 1 },
    { line: 5, sku: 'M1', name: 'Mug', priceMinor: 1 },
    { line: 6, sku: 'M2', name: 'Mug', priceMinor: 1 },
    { line: 7, sku: '123', name: 'Jug', priceMinor: 1 },
  ];
  expect(faultsOf(listed, shop)).toEqual([
    '3: sku "A" is on line 2 too',
    '4: 2 products without a SKU have the name "Cup"',
    '6: line 5 also has the name "Mug", which belongs to one product without a SKU',
    '7: sku "123" is new, but the shop has "00123": a spreadsheet may have changed it, so format the column as text',
  ]);
});
