import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { linesOf } from '../../../../../cli/connection/write-steps.ts';
import type { Client } from '../../../../../src/client/client.ts';
import type { Product } from '../../../../../src/core/machine/features/shop/shop-types.ts';
import { present } from '../../../../../src/lib/base/assert.ts';
import { setUp } from '../../../../client/fixture.ts';
import type { ScriptedCluster } from '../../../../client/scripted-cluster.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { type Ended, run } from '../../../run-cli.ts';

/** Starts a shop, and runs its product commands in a separate directory. */
async function setUpShop(): Promise<{
  readonly cluster: ScriptedCluster;
  readonly client: Client;
  readonly directory: string;
  readonly product: (...args: string[]) => Promise<Ended>;
}> {
  const { cluster, client } = await setUp(1);
  const directory = temporaryDirectory();
  const { endpoints } = cluster;
  return {
    cluster,
    client,
    directory,
    product: (...args) => run(['shop', 'product', ...args], { endpoints, cwd: directory }),
  };
}

async function productsOf(client: Client): Promise<readonly Product[]> {
  const products: Product[] = [];
  for await (const product of client.shop.products.list()) products.push(product);
  return products;
}

test('a product list can be previewed and imported, and a second import changes nothing', async () => {
  const { client, directory, product } = await setUpShop();
  await client.shop.products.add({ name: 'Blue mug', priceMinor: 1250, stock: 40, sku: 'M-1' });
  await client.shop.products.add({ name: 'Old cup', priceMinor: 300, stock: 1 });
  writeFileSync(
    join(directory, 'list.csv'),
    'Artikelnummer;Bezeichnung;Preis;Bestand;Farbe\nm-1;Blue mug;12,50;45;blau\nC-1;Old cup;3;1;\nK-7;Kanne;1.234,50 €;7;rot\n',
  );
  expect(await product('import', 'list.csv', '--yes')).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('add --ignore Farbe'),
  });
  const shown = await product('import', 'list.csv', '--ignore', 'Farbe', '--dry-run');
  expect(shown).toMatchObject({ status: 0, stderr: '' });
  expect(Buffer.from(shown.stdout, 'latin1').toString()).toBe(`LINE  SKU  NAME      IMPORT
4     K-7  Kanne     new: price 1234.50, stock 7
2     M-1  Blue mug  stock 40 → 45
3          Old cup   sku C-1
1 new, 2 changed, 0 as they are
`);
  expect(await productsOf(client)).toHaveLength(2);
  const refused = await product('import', 'list.csv');
  expect(refused).toMatchObject({ status: 2, stdout: '' });
  expect(refused.stderr).toContain('add --yes to import the list, or --dry-run');
  const imported = await product('import', 'list.csv', '--ignore', 'Farbe', '--yes', '--json');
  expect(JSON.parse(imported.stdout)).toEqual({
    imported: true,
    added: 1,
    changed: 2,
    unchanged: 0,
    ignoredColumns: ['Farbe'],
    faults: [],
  });
  expect(await productsOf(client)).toMatchObject([
    { sku: 'M-1', stock: 45 },
    { sku: 'C-1', name: 'Old cup' },
    { sku: 'K-7', priceMinor: 123_450, stock: 7 },
  ]);
  const again = await product('import', 'list.csv', '--ignore', 'Farbe', '--yes');
  expect(again.stderr).toContain('imported: 0 new, 0 changed, 3 unchanged');
});

test('a product list with an error changes nothing', async () => {
  const { client, directory, product } = await setUpShop();
  writeFileSync(join(directory, 'list.csv'), 'sku,name,price\nA,Mug,5\nB,Cup,"1,234"\nC,,2\n');
  const { status, stdout, stderr } = await product('import', 'list.csv', '--yes');
  expect({ status, stdout }).toEqual({ status: 2, stdout: '' });
  expect(stderr).toBe(
    `line 3: price "1,234" may mean 1234 or 1.234; add --decimal . for the first, or --decimal , for the second
line 4: sku "C" is new, so it needs a name
error: the list has 2 errors; nothing was imported (LIST_INVALID)
`,
  );
  expect(await productsOf(client)).toEqual([]);
  const json = await product('import', 'list.csv', '--yes', '--json');
  expect(JSON.parse(json.stdout)).toMatchObject({ imported: false, faults: [{ line: 3 }, { line: 4 }] });
});

test('a failed import lists the imported lines, and the next import adds the rest', async () => {
  const { cluster, client, directory, product } = await setUpShop();
  const skus = Array.from({ length: 300 }, (_, at) => `A${at}`);
  writeFileSync(
    join(directory, 'list.csv'),
    `sku,name,price\n${skus.map((sku) => `${sku},Mug,5\n`).join('')}`,
  );
  cluster.fault = (frame) => {
    if (frame.kind !== 'command') return undefined;
    const { sku } = frame.body as { readonly sku?: string };
    if (sku === 'A20') return 'mute';
    return sku === 'A150' ? 'NO_SPACE' : undefined;
  };
  const failed = await product('import', 'list.csv', '--yes', '--json', '--timeout', '2s');
  const { imported, importedLines, unknownLines } = JSON.parse(failed.stdout) as Record<string, string>;
  expect({ status: failed.status, imported, unknownLines }).toEqual({
    status: 5,
    imported: false,
    unknownLines: '22',
  });
  const taken = (await productsOf(client)).map(({ sku = '' }) => skus.indexOf(sku) + 2);
  expect(taken.length).toBeLessThan(skus.length);
  const lines = linesOf(taken.filter((line) => line !== 22).map((line) => ({ line })));
  expect(importedLines).toBe(lines);
  cluster.fault = () => undefined;
  expect(await product('import', 'list.csv', '--yes')).toMatchObject({
    stderr: `imported: ${skus.length - taken.length} new, 0 changed, ${taken.length} unchanged\n`,
  });
  expect(await productsOf(client)).toHaveLength(skus.length);
});

test.each([[[]], [['--separator', ';']], [['--separator', 'tab', '--encoding', 'utf-16']]])(
  'an export with %j can be imported unchanged, and also into an empty shop',
  async (options: readonly string[]) => {
    const { client, product } = await setUpShop();
    const added = [
      { sku: '00123', name: '=1+1', description: 'Two\nlines, "quoted"; and more', priceMinor: 5, stock: 0 },
      { sku: '+49', name: 'Grüner Becher €', description: '-20%', priceMinor: 123_456_789, stock: 1234 },
      {
        sku: '@home',
        name: "'90s lamp",
        description: `- ${'long '.repeat(100)}\r\n`,
        priceMinor: 100,
        stock: 1,
      },
      { name: 'Without a number', description: '', priceMinor: 100, stock: 1, active: false },
    ];
    for (const each of added) await client.shop.products.add(each);
    expect(await product('export', 'list.csv', ...options)).toMatchObject({ status: 0, stdout: '' });
    expect(await product('export', 'list.csv', ...options)).toMatchObject({ status: 2 });
    const unchanged = await product('import', 'list.csv', '--dry-run', '--json');
    expect(JSON.parse(unchanged.stdout)).toMatchObject({ added: 0, changed: 0, unchanged: 4, faults: [] });
    const before = await productsOf(client);
    for (const { productId, sku } of before)
      if (sku !== undefined) await client.shop.products.delete(productId);
    expect(await product('import', 'list.csv', '--yes')).toMatchObject({ status: 0 });
    const after = await productsOf(client);
    expect(after).toHaveLength(4);
    for (const { productId: _, modRevision: __, ...fields } of before) {
      const description = fields.description.trim();
      expect(after).toContainEqual(expect.objectContaining({ ...fields, description }));
    }
  },
);

test('an import of an edited list changes only the edited cells, and reports conflicts before it writes', async () => {
  const { client, directory, product } = await setUpShop();
  const { products } = client.shop;
  for (const sku of ['vase', 'bowl']) await products.add({ sku, name: sku, priceMinor: 2000, stock: 1 });
  await product('export', 'list.csv');
  const [vase, bowl] = await productsOf(client);
  await products.update(present(vase, 'it was added').productId, { name: 'Vase, recalled', active: false });
  const unedited = await product('import', 'list.csv', '--yes');
  expect(unedited.stderr).toContain('No cell was edited since the export.');
  const list = readFileSync(join(directory, 'list.csv'), 'utf8').replaceAll('20.00', '22.00');
  writeFileSync(join(directory, 'list.csv'), list);
  await products.update(present(bowl, 'it was added').productId, { priceMinor: 2100 });
  const refused = await product('import', 'list.csv', '--yes');
  expect(refused).toMatchObject({ status: 6, stdout: '' });
  expect(refused.stderr).toContain('line 3: price was edited, but since the export');
  expect(refused.stderr).toContain('nothing was imported (LIST_CONFLICT)');
  expect(await productsOf(client)).toMatchObject([{ priceMinor: 2000 }, { priceMinor: 2100 }]);
  expect(await product('import', 'list.csv', '--yes', '--overwrite')).toMatchObject({ status: 0 });
  expect(await productsOf(client)).toMatchObject([
    { name: 'Vase, recalled', active: false, priceMinor: 2200, stock: 1 },
    { name: 'bowl', priceMinor: 2200, stock: 1 },
  ]);
});

test('an export uses the requested encoding, or reports a character that the encoding lacks', async () => {
  const { client, directory, product } = await setUpShop();
  await client.shop.products.add({ name: 'Müller €', priceMinor: 100, stock: 1 });
  expect(await product('export', 'old.csv', '--encoding', 'windows-1252')).toMatchObject({ status: 0 });
  expect(readFileSync(join(directory, 'old.csv'), 'latin1')).toContain('M\xfcller \x80');
  await client.shop.products.add({ name: '茶', priceMinor: 100, stock: 1 });
  const { status, stderr } = await product('export', '--encoding', 'windows-1252');
  expect({ status, stderr }).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('no character "茶"'),
  });
});
