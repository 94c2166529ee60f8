import { expect, test } from 'vitest';
import {
  type ListOptions,
  type ProductList,
  readProducts,
} from '../../../../src/apps/shop/csv/read-products.ts';

const LIST = `sku,name,description,price,stock,active
M-1,Blue mug,"For tea, and coffee",12.50,40,yes
00123,Grüner Becher,"Zwei
Zeilen, ""sehr"" schön",1234.50,7,no
`;
const PRODUCTS = [
  {
    line: 2,
    sku: 'M-1',
    name: 'Blue mug',
    description: 'For tea, and coffee',
    priceMinor: 1250,
    stock: 40,
    active: true,
  },
  {
    line: 3,
    sku: '00123',
    name: 'Grüner Becher',
    description: 'Zwei\nZeilen, "sehr" schön',
    priceMinor: 123_450,
    stock: 7,
    active: false,
  },
];

function read(text: string, options?: ListOptions): ProductList {
  return readProducts(Buffer.from(text), options);
}

function faultsOf(text: string, options?: ListOptions): readonly string[] {
  return read(text, options).faults.map(({ line, message }) => `${line}: ${message}`);
}

/** Returns the price that this cell parses to, or else its error. */
function priceOf(cell: string, decimal?: ',' | '.', currency = 'EUR'): number | string | undefined {
  const options = { currency, ...(decimal !== undefined && { decimal }) };
  const { products, faults } = read(`sku;price\nA;"${cell}"`, options);
  return faults[0]?.message ?? products[0]?.priceMinor;
}

function pricesBelow(header: string, currency: string): readonly (number | undefined)[] {
  const { products } = read(`sku,${header}\nA,5,6\n`, { currency });
  return products.map(({ priceMinor }) => priceMinor);
}

test('a list may contain line breaks, quotation marks and leading zeros', () => {
  expect(read(LIST)).toEqual({ products: PRODUCTS, faults: [], otherColumns: [] });
});

test.each([
  ['a byte-order mark', Buffer.from(`\ufeff${LIST}`)],
  ['UTF-16', Buffer.from(`\ufeff${LIST}`, 'utf16le')],
  ['UTF-16, high byte first', Buffer.from(`\ufeff${LIST}`, 'utf16le').swap16()],
  ['the first line of Excel that names the separator', Buffer.from(`sep=,\n${LIST}`)],
  ['old line breaks', Buffer.from(LIST.replaceAll('\n', '\r'))],
  ['line breaks of Windows', Buffer.from(LIST.replaceAll('\n', '\r\n'))],
])('the products are the same with %s', (_, bytes) => {
  const { products, faults } = readProducts(bytes);
  const plain = products.map(({ description = '', ...product }) => ({
    ...product,
    line: 0,
    description: description.replaceAll(/\r\n?/g, '\n'),
  }));
  expect({ faults, plain }).toEqual({ faults: [], plain: PRODUCTS.map((each) => ({ ...each, line: 0 })) });
});

test("line numbers match an editor's, even after a cell with a Windows line break", () => {
  const { products } = read('sku,name\r\nA,"one\r\ntwo"\r\n\r\nB,three\r\n');
  expect(products.map(({ line }) => line)).toEqual([2, 5]);
});

test('a German list may have a title, empty rows and columns in any order', () => {
  const list = `;;;;;
Preisliste Herbst;;;;;
;;;;;
;AKTIV;Bestand;Preis (EUR);Farbe;Artikel-Nr.;Bezeichnung;
;;;;;;;
;ja;1'200;"1.234,50 €";blau;K-7;Kanne;
;nein;;12,-;;K-8;Tasse;
`;
  const { products, faults, otherColumns } = read(list);
  expect(faults).toEqual([]);
  expect(products).toEqual([
    { line: 6, sku: 'K-7', name: 'Kanne', priceMinor: 123_450, stock: 1200, active: true },
    { line: 7, sku: 'K-8', name: 'Tasse', priceMinor: 1200, active: false },
  ]);
  expect(otherColumns).toEqual(['Farbe']);
});

test.each([
  ['12.5', 1250],
  ['12,50', 1250],
  ['12', 1200],
  ['0.5', 50],
  [',99', 99],
  ['1,234.50', 123_450],
  ['1.234,50', 123_450],
  ['1 234,50', 123_450],
  ['1\u202f234,50', 123_450],
  ["1'234.50", 123_450],
  ['1.234.567', 123_456_700],
  ['1.250,-', 125_000],
  ['1,250.– €', 125_000],
  ['1.234.567,--', 123_456_700],
  ['€12.50', 1250],
  ['€ 12,50', 1250],
  ['12,50 EUR', 1250],
  ['12.500000', 1250],
  ['1.250E+01', 1250],
  ['1.2345E+03', 123_450],
  ['5E-1', 50],
  ['5E-02', 5],
])('the price %s is accepted', (cell, priceMinor) => {
  expect(priceOf(cell)).toBe(priceMinor);
});

test('an ambiguous number is accepted only with --decimal', () => {
  expect(priceOf('1.234')).toBe(
    'price "1.234" may mean 1234 or 1.234; add --decimal , for the first, or --decimal . for the second',
  );
  expect(priceOf('1,234')).toBe(
    'price "1,234" may mean 1234 or 1.234; add --decimal . for the first, or --decimal , for the second',
  );
  expect(priceOf('1.234', ',')).toBe(123_400);
  expect(priceOf('1.234', '.')).toContain('more than two decimals');
  expect(priceOf('12.50', ',')).toContain('is not a number with the decimal separator ,');
});

test.each([
  ['1500', 'JPY', 1500],
  ['1,500', 'JPY', 1500],
  ['1.500', 'JPY', 1500],
  ['1500.00', 'JPY', 1500],
  ['￥1,500', 'JPY', 1500],
  ['1500円', 'JPY', 1500],
  ['₩ 12,000', 'KRW', 12_000],
  ['1,5', 'KWD', 1500],
  ['1,500', 'KWD', 1500],
  ['1.234,567 KWD', 'KWD', 1_234_567],
  ['$5', 'USD', 500],
  ['US$5', 'USD', 500],
  ['$5', 'CAD', 500],
  ['5 zł', 'PLN', 500],
])('the price %s is parsed with the decimal places of %s', (cell, currency, priceMinor) => {
  expect(priceOf(cell, undefined, currency)).toBe(priceMinor);
});

test.each([
  ['$12.50', 'EUR', 'is not in the currency of the shop, which is EUR'],
  ['12.50 USD', 'EUR', 'is not in the currency of the shop'],
  ['US$ 5', 'CAD', 'is not in the currency of the shop'],
  ['€5', 'JPY', 'is not in the currency of the shop'],
  ['15.5', 'JPY', 'has more decimals than JPY: 0'],
  ['1.5005', 'KWD', 'has more decimals than KWD: 3'],
  ['1.500', 'KWD', 'may mean 1500 or 1.500'],
])('the price %s is rejected in a shop with %s', (cell, currency, message) => {
  expect(priceOf(cell, undefined, currency)).toContain(message);
});

test('a heading may name the currency of its prices', () => {
  expect(pricesBelow('price (JPY),name', 'JPY')).toEqual([5]);
  expect(pricesBelow('Price in ¥,name', 'JPY')).toEqual([5]);
  expect(pricesBelow('price (EUR),price (JPY)', 'JPY')).toEqual([6]);
  expect(pricesBelow('price (EUR),price (JPY)', 'EUR')).toEqual([500]);
  expect(() => pricesBelow('price (USD),name', 'EUR')).toThrow('the prices of the shop are in EUR');
});

test.each([
  ['-5', 'must not be negative'],
  ['(5.00)', 'must not be negative'],
  ['12.345.6', 'is not a number'],
  ['1,23,4', 'is not a number'],
  ['12 kg', 'is not a number'],
  ['5²', 'is not a number'],
  ['5E-03', 'more than two decimals'],
  ['12.505', 'more than two decimals'],
  ['99999999999999', 'is above'],
])('the price %s is rejected', (cell, message) => {
  expect(priceOf(cell, '.')).toContain(message);
});

test('every error is reported with its line', () => {
  const list = `sku;name;price;stock;active
1,23E+12;Mug;5;1;yes
Ä1;Mug;x;1,5;maybe
A3;#REF!;5;1;yes
A4;M\ufffdller;5;1;yes
A5;Mug;5;1;yes;too many
`;
  expect(faultsOf(list)).toEqual([
    '2: sku "1,23E+12" was shortened by a spreadsheet: format the column as text, and enter the number again',
    '3: sku "Ä1" must contain only letters from A to Z, digits, spaces and the symbols of a US keyboard',
    '3: price "x" is not a number',
    '3: stock "1,5" is not a whole number of units',
    '3: active "maybe" is neither yes nor no',
    '4: name "#REF!" is a formula error',
    '5: name "M\ufffdller" has lost characters: save the list again as "CSV UTF-8"',
    '6: has more cells than the header: put text that contains ";" in quotation marks',
  ]);
});

test('a row with missing cells is accepted only if no number could belong to another column', () => {
  const header = 'sku,name,description,price,stock';
  expect(read(`${header}\nA,Mug,Blue,5.50\nB,Cup\nC\n`)).toMatchObject({
    products: [{ sku: 'A', priceMinor: 550 }, { sku: 'B', name: 'Cup' }, { sku: 'C' }],
    faults: [],
  });
  for (const row of ['A,Mug,89.00,5', 'A,Mug,5.50', 'A,5'])
    expect(faultsOf(`${header}\n${row}\n`)).toEqual([expect.stringMatching('2: has fewer cells')]);
  expect(read('sku,name,price,description\nA,Mug,5\n').faults).toEqual([]);
});

test('a heading may name its unit, and a heading with an ambiguous remark is rejected', () => {
  for (const heading of ['stock (pcs)', 'Stock in pieces', 'Bestand [Stk.]', 'Menge Stück'])
    expect(read(`sku,name,${heading}\nA,Mug,5\n`).products).toMatchObject([{ stock: 5 }]);
  expect(read('sku,price,price (net)\nA,5,4\n').otherColumns).toEqual(['price (net)']);
  expect(() => read('sku,name,stock (kg)\nA,Mug,5\n')).toThrow(
    '"stock (kg)", which may or may not be the stock',
  );
});

test('text in a code page is read only if its encoding is named', () => {
  const bytes = Buffer.from('sku;name;price\nA;Gr\xfcn;\x805\n', 'latin1');
  expect(() => readProducts(bytes)).toThrow('line 2 is not UTF-8');
  const [product] = readProducts(bytes, { encoding: 'windows-1252' }).products;
  expect(product).toEqual({ line: 2, sku: 'A', name: 'Grün', priceMinor: 500 });
});

test.each([
  ['', 'the list is empty'],
  ['A1,Mug,5\n', 'no header row with column names'],
  ['name,price\nMug,5\n', 'no column for the article number'],
  ['sku,name,price,Preis\nA,Mug,5,6\n', 'names the column price twice: "price" and "Preis"'],
  ['sku;name\nA;"Mug\nB;Cup\n', 'line 2: a quoted cell has no closing quotation mark'],
  ['sku,name\n\nA,"Mug" blue\n', 'line 3: a cell continues after its closing quotation mark'],
  ['sku,name\nA,5" pipe\n', 'line 2: an unquoted cell contains a quotation mark'],
  ['PK\u0003\u0004…', 'the file is an Excel or LibreOffice workbook'],
])('%j is rejected with a reason', (text, message) => {
  expect(() => read(text)).toThrow(message);
});

test.each([
  ['two columns below a title', 'Prices, as of March\n\nsku;price\nA-1;1,50\nA-2\n'],
  ['commas in a heading', 'sku;price;size, colour, shape, weight\nA-1;1,50;large\nA-2;2;small, red\n'],
  ['a comma in every row, and a short row', 'sku;price;size, colour\nA-1;1,50;large\nA-2;2,50\n'],
  ['vertical bars', 'sku|price\nA-1|1.50\n'],
])('the separator of a list with %s is found', (_, text) => {
  expect(readProducts(Buffer.from(text)).products[0]).toMatchObject({ sku: 'A-1', priceMinor: 150 });
});

test.each([
  [['1,299.00', '5'], '1,500', 1_500],
  [['0,99', '5'], '1.000', 1_000],
  [['0.99', '5'], '1.000', undefined],
  [['0.99', '0,99'], '1,500', undefined],
  [['4', '5'], '1,500', undefined],
])('beside the prices %j, the stock %s is %s', ([one, other], cell, stock) => {
  const { products, faults } = read(`sku;price;stock\nA;${other};${cell}\nB;${one};1\n`);
  expect([products[0]?.stock, faults.map(({ message }) => message)]).toEqual([
    stock,
    stock === undefined ? [expect.stringContaining('may mean')] : [],
  ]);
});
