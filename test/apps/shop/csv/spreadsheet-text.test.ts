import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { formatProducts } from '../../../../src/apps/shop/csv/format-products.ts';
import { editedFields } from '../../../../src/apps/shop/csv/merge-row.ts';
import { readProducts } from '../../../../src/apps/shop/csv/read-products.ts';
import { fromSpreadsheetText, toSpreadsheetText } from '../../../../src/apps/shop/csv/spreadsheet-text.ts';
import { present } from '../../../../src/lib/base/assert.ts';

test.each([
  '00123',
  '4006381333931',
  '1-2',
  '3/4',
  '12:30',
  '1E5',
  'MAR1',
  '2 Sep',
  'TRUE',
  '=1+1',
  '-20%',
  '50 €',
  '$25',
  'CHF 20',
  '5 %',
  '(5)',
  '1 1/2',
  '9:30 pm',
  'March 5, 2024',
  '5 mai',
  '١٢',
  '#N/A',
  '@x',
  "'tis",
])('%s is exported as a formula, since a spreadsheet would change it', (text) => {
  expect(toSpreadsheetText(text)).toBe(`="${text}"`);
});

test.each([
  '123',
  'M-1',
  'A-1',
  'P5',
  'SO-5',
  'Blue mug',
  'Marmalade',
  'September sale',
  '5 pieces',
  '50 € voucher',
  'No. 5',
  '',
])('%s is exported unchanged', (text) => {
  expect(toSpreadsheetText(text)).toBe(text);
});

test('any product is the same after an export and an import', async () => {
  const signs = fc.constantFrom(...'=+-@\'",;\t\n\r 0123Eeaü€.'.split(''));
  const text = (maxLength: number): fc.Arbitrary<string> =>
    fc.string({
      unit: fc.oneof(signs, fc.string({ unit: 'grapheme', minLength: 1, maxLength: 1 })),
      maxLength,
    });
  const sku = fc.stringMatching(/^[\x21-\x7e]([\x20-\x7e]{0,20}[\x21-\x7e])?$/);
  await fc.assert(
    fc.property(
      sku,
      text(30),
      text(400),
      fc.nat(),
      fc.constantFrom(',', ';', '\t'),
      (sku, name, description, priceMinor, separator) => {
        fc.pre(isReadable(name + description) && name.trim() !== '' && !/^\d([.,]\d+)?E\+\d+$/i.test(sku));
        expect(fromSpreadsheetText(toSpreadsheetText(description))).toBe(description);
        const product = {
          productId: 1,
          sku,
          name,
          description,
          priceMinor,
          stock: 3,
          reserved: 0,
          sold: 0,
          supplied: 3,
        };
        const decimal = separator === ';' ? ',' : '.';
        const { products, faults } = readProducts(
          Buffer.from(formatProducts([product], { separator, decimal })),
        );
        expect(faults).toEqual([]);
        const trimmed = description.trim() === '' ? {} : { description: description.trim().normalize('NFC') };
        expect(products).toEqual([
          {
            line: 2,
            sku,
            name: name.trim().normalize('NFC'),
            ...trimmed,
            priceMinor,
            stock: 3,
            active: true,
            exported: expect.anything(),
          },
        ]);
        expect(
          products.flatMap((row) => editedFields({ row, exported: present(row.exported, 'it is read') })),
        ).toEqual([]);
      },
    ),
  );
});

/** Whether the text contains neither a control character nor the replacement character. */
function isReadable(text: string): boolean {
  return !/[^\P{Cc}\t\r\n]|\ufffd/u.test(text);
}
