import type { FileHandle } from 'node:fs/promises';
import { type Command, Option } from 'commander';
import { encodeList, LIST_ENCODINGS, type ListEncoding } from '../../../../src/apps/shop/csv/encode-list.ts';
import { formatProducts } from '../../../../src/apps/shop/csv/format-products.ts';
import type { DecimalSign } from '../../../../src/lib/text/decimal-number.ts';
import { dataCommand, type DataFlags, onCluster, type CliContext } from '../../../connection/data-command.ts';
import { context } from '../../../context.ts';
import { warnIfIgnored } from '../../../input/ignored-flags.ts';
import { printDone } from '../../../output/output.ts';
import { writeOutputFile } from '../../../output/write-output-file.ts';
import { readShopCatalog } from './shop-catalog.ts';

interface Flags extends DataFlags {
  readonly separator: ',' | ';' | 'tab';
  readonly decimal?: DecimalSign;
  readonly encoding: ListEncoding;
  readonly force?: boolean;
}

/** File mode of the export: the usual default, so that other users can read it like any other saved file. */
const MODE = 0o666;

const HELP = `
The file is comma-separated CSV, in UTF-8 with a byte-order mark, so that spreadsheets detect the encoding. In locales with a decimal
comma, such as German, spreadsheets expect --separator ";" instead. Prices then have a decimal comma too.
Text that a spreadsheet would change, such as 00123 or =1+1, is written as the formula ="00123".
Import uses the last column to detect which cells you have edited. Do not change it.`;

/** Adds `kvorum shop product export`. */
export function addExportProductsCommand(parent: Command): void {
  const command = dataCommand(parent, 'export', 'Export all products to a CSV file that import can read', [
    'npx kvorum shop product export products.csv',
    'npx kvorum shop product export products.csv --separator ";"',
    'npx kvorum shop product export | head',
  ])
    .argument('[file]', 'file to write; - writes to standard output', '-')
    .addOption(
      new Option('--separator <sign>', 'separator between cells').choices([',', ';', 'tab']).default(','),
    )
    .addOption(
      new Option(
        '--decimal <sign>',
        'decimal separator; by default "," with --separator ";", otherwise "."',
      ).choices([',', '.']),
    )
    .addOption(new Option('--encoding <name>', 'encoding').choices(LIST_ENCODINGS).default('utf-8'))
    .option('--force', 'replace the file if it exists')
    .addHelpText('after', HELP);
  warnIfIgnored(command, 'without a file', ['--force', '--json'], (_, [file = '-']) => file === '-');
  onCluster(command, async (work, file: string, flags: Flags) => {
    if (file === '-') {
      context().stdout.write((await exported(work, flags)).bytes);
      return;
    }
    const write = async (output: FileHandle): Promise<number> => {
      const { bytes, count } = await exported(work, flags);
      await output.writeFile(bytes);
      return count;
    };
    const products = await writeOutputFile(file, write, { force: flags.force, mode: MODE });
    printDone(flags, { file, products }, `exported ${products} products to ${file}`);
  });
}

async function exported(
  work: CliContext,
  flags: Flags,
): Promise<{ readonly bytes: Uint8Array; readonly count: number }> {
  const { products, ...shop } = await readShopCatalog(work);
  const separator = flags.separator === 'tab' ? '\t' : flags.separator;
  const { decimal = separator === ';' ? ',' : '.' } = flags;
  const bytes = encodeList(formatProducts(products, { separator, decimal, ...shop }), flags.encoding);
  return { bytes, count: products.length };
}
