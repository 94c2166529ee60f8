import { expect, test } from 'vitest';
import { checkPriceUnit } from '../../../../src/apps/shop/csv/check-price-unit.ts';
import { formatProducts } from '../../../../src/apps/shop/csv/format-products.ts';
import { type ImportPlan, planImport, type PlanOptions } from '../../../../src/apps/shop/csv/plan-import.ts';
import { readProducts } from '../../../../src/apps/shop/csv/read-products.ts';
import type { Product } from '../../../../src/core/machine/features/shop/shop-types.ts';

const SHOP = { clusterId: 'shop' };
const VASE: Product = {
  productId: 5,
  sku: 'vase',
  name: 'Vase',
  description: 'Blue\r\n glass for süßes',
  priceMinor: 2000,
  stock: 10,
  reserved: 0,
  sold: 0,
  supplied: 10,
};
const BOWL: Product = { ...VASE, productId: 6, sku: 'bowl', name: 'Bowl', priceMinor: 3000 };

/** Edits the text of an export, and plans its import into the shop's current state, `now`. */
function importEdited(
  now: readonly Product[],
  edit: (list: string) => string = (list) => list,
  options: PlanOptions = SHOP,
): ImportPlan {
  const list = formatProducts([VASE, BOWL], { separator: ',', decimal: '.', currency: 'EUR', ...SHOP });
  const { products, faults } = readProducts(Buffer.from(edit(list)));
  expect(faults).toEqual([]);
  return planImport(products, now, options);
}

function raisePrice(list: string): string {
  return list.replace('30.00', '33.00');
}

function renameAndRestock(list: string): string {
  return list.replace('Vase', 'Pot').replace('20.00,10', '22.00,12');
}

/** Returns an edit that sets the stock of the vase. */
function stock(count: number): (list: string) => string {
  return (list) => list.replace('20.00,10,', `20.00,${count},`);
}

function checkUnit(text: string, products: readonly Product[], currency = 'JPY'): void {
  const bytes = Buffer.from(text);
  checkPriceUnit(bytes, { currency }, readProducts(bytes, { currency }), products);
}

/** Summarizes each step of a plan as its change, or else its kind. */
function effectOf({ steps, faults }: ImportPlan): readonly unknown[] {
  expect(faults).toEqual([]);
  return steps.map((step) => (step.kind === 'change' ? step.change : step.kind));
}

test('an unedited cell changes nothing, even if the shop has changed since the export', () => {
  const sold = { ...VASE, name: 'Vase (chipped)', stock: 7, reserved: 1, sold: 2, priceMinor: 1500 };
  const recalled: Product = { ...BOWL, active: false, description: '' };
  expect(effectOf(importEdited([sold, recalled]))).toEqual(['keep', 'keep']);
  const retyped = importEdited([VASE, BOWL], (list) =>
    list.replace('Blue\r\n glass', 'Blue\n\u00a0glass').normalize('NFD'),
  );
  expect(effectOf(retyped)).toEqual(['keep', 'keep']);
  const edited = importEdited([sold, recalled], raisePrice);
  expect(effectOf(edited)).toEqual(['keep', { priceMinor: 3300 }]);
});

test('an edited stock is applied as a difference, so units sold since the export stay sold', () => {
  const sold = { ...VASE, stock: 7, reserved: 1, sold: 2 };
  expect(effectOf(importEdited([sold, BOWL], stock(15)))).toEqual([{ restock: 5 }, 'keep']);
  expect(effectOf(importEdited([sold, BOWL], stock(0)))).toEqual([{ restock: -7 }, 'keep']);
  const imported = { ...sold, stock: 12, supplied: 15 };
  expect(effectOf(importEdited([imported, BOWL], stock(15)))).toEqual(['keep', 'keep']);
});

test('an edited cell is a conflict if the shop changed the same field, unless overwriting is allowed', () => {
  const now = { ...VASE, priceMinor: 2100, name: 'Jug', stock: 13, supplied: 13 };
  const { faults } = importEdited([now, BOWL], renameAndRestock);
  expect(faults).toEqual([
    {
      line: 2,
      isConflict: true,
      message: 'name was edited, but since the export, the shop has changed it to "Jug"',
    },
    {
      line: 2,
      isConflict: true,
      message: 'price was edited, but since the export, the shop has changed it from 20.00 to 21.00',
    },
    {
      line: 2,
      isConflict: true,
      message: 'stock was edited, but since the export, the shop has changed it by +3, besides what was sold',
    },
  ]);
  const overwritten = importEdited([now, BOWL], renameAndRestock, { ...SHOP, overwrite: true });
  expect(effectOf(overwritten)).toEqual([{ name: 'Pot', priceMinor: 2200, restock: -1 }, 'keep']);
});

test('a changed SKU or name stays with its product, and a copied row adds a product', () => {
  const renumbered = importEdited([VASE, BOWL], (list) => list.replace('vase,', 'V-1,'));
  expect(effectOf(renumbered)).toEqual([{ sku: 'V-1' }, 'keep']);
  const copied = importEdited([VASE, BOWL], (list) => {
    const [, row = ''] = /(vase[^]*?)(?=bowl)/.exec(list) ?? [];
    return list + row.replace('vase', 'jug').replace('Vase', 'Jug');
  });
  expect(effectOf(copied)).toEqual(['keep', 'keep', 'add']);
  const both = importEdited([VASE, BOWL], (list) => list.replace('vase', 'jug').replace('Vase', 'Jug'));
  expect(both.faults).toMatchObject([{ line: 2, message: expect.stringContaining('for a new product') }]);
  const taken = importEdited([VASE, BOWL, { ...BOWL, productId: 9, sku: 'cup' }], (list) =>
    list.replace('vase,', 'cup,'),
  );
  expect(taken.faults).toMatchObject([{ line: 2, message: 'sku "cup" belongs to product 9' }]);
});

test('a product that was deleted since the export stays deleted, unless the list is an unedited copy', () => {
  expect(effectOf(importEdited([BOWL], raisePrice))).toEqual(['gone', { priceMinor: 3300 }]);
  expect(importEdited([VASE], raisePrice).faults).toMatchObject([{ line: 4, isConflict: true }]);
  expect(effectOf(importEdited([VASE], raisePrice, { ...SHOP, overwrite: true }))).toEqual(['keep', 'add']);
  expect(effectOf(importEdited([VASE]))).toEqual(['keep', 'add']);
});

test('without the last column, or in another shop, every cell of a list counts as edited', () => {
  const now = [{ ...VASE, stock: 7, sold: 3 }, BOWL];
  const other = importEdited(now, (list) => list, { clusterId: 'other' });
  expect(effectOf(other)).toEqual([{ restock: 3 }, 'keep']);
  const plain = importEdited(now, (list) => list.replaceAll(/,(exported|k1)[^\r]*/g, ''));
  expect(effectOf(plain)).toEqual([{ restock: 3 }, 'keep']);
});

const BARE_HEADER = 'sku,name,description,price,stock,active\r\n';
const AT_1500 = [{ ...VASE, priceMinor: 1500 }];

test('an exported list with a bare `price` is refused unless the currency has two decimals', () => {
  const exported = `${BARE_HEADER}vase,Vase,,15.00,1,yes\r\n`;
  expect(() => checkUnit(exported, [])).toThrow(
    expect.objectContaining({
      code: 'LIST_INVALID',
      message: expect.stringContaining('15.00 means 1500 JPY'),
      advice: expect.stringContaining('name the column "price (JPY)"'),
    }),
  );
  expect(() => checkUnit(exported, AT_1500, 'KWD')).toThrow('15.00 means 1.500 KWD');
  expect(() => checkUnit(exported.replace('15.00', '1500.00'), AT_1500)).toThrow('ambiguous');
  // A spreadsheet has dropped the zeros.
  const saved = `${BARE_HEADER}vase,Vase,,15,1,yes\r\njug,Jug,,20,1,yes\r\n`;
  expect(() => checkUnit(saved, AT_1500)).toThrow('is ambiguous');
  expect(() => checkUnit(exported, AT_1500, 'EUR')).not.toThrow();
  expect(() => checkUnit(exported.replace('price', 'price (JPY)'), AT_1500)).not.toThrow();
});

test.each([
  [`${BARE_HEADER}vase,Vase,,1500,1,yes\r\n`, AT_1500],
  [`${BARE_HEADER}vase,Vase,,1500,1,yes\r\n`, []],
  [`${BARE_HEADER}vase,Vase,,0,1,yes\r\n`, [{ ...VASE, priceMinor: 0 }]],
  [BARE_HEADER, AT_1500],
  ['sku,name,price\r\nvase,Vase,15.00\r\n', AT_1500],
  [formatProducts(AT_1500, { separator: ',', decimal: '.', currency: 'JPY' }), AT_1500],
])('a handwritten list in yen, or an export that names the currency, is accepted: %j', (text, products) => {
  expect(() => checkUnit(text, products)).not.toThrow();
});
