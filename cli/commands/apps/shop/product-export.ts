import type { Command } from 'commander';
import { formatProducts } from '../../../../src/apps/shop/csv/format-products.ts';
import { dataCommand } from '../../../connection/data-command.ts';
import { addCsvExport } from './csv-export.ts';
import { readShopCatalog } from './shop-catalog.ts';

const HELP = 'Import uses the last column to detect which cells you have edited. Do not change it.';

/** Adds `kvorum shop product export`. */
export function addExportProductsCommand(parent: Command): void {
  const command = dataCommand(parent, 'export', 'Export all products to a CSV file that import can read', [
    'npx kvorum shop product export products.csv',
    'npx kvorum shop product export products.csv --separator ";"',
    'npx kvorum shop product export | head',
  ]);
  addCsvExport(command, async (cli, format) => {
    const { products, ...shop } = await readShopCatalog(cli);
    const text = formatProducts(products, { ...format, ...shop });
    return { text, records: 'products', count: products.length };
  });
  command.addHelpText('after', HELP);
}
