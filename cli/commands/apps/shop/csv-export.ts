import type { FileHandle } from 'node:fs/promises';
import { type Command, Option } from 'commander';
import { encodeList, LIST_ENCODINGS, type ListEncoding } from '../../../../src/apps/shop/csv/encode-list.ts';
import type { FormatOptions } from '../../../../src/apps/shop/csv/format-products.ts';
import type { DecimalSign } from '../../../../src/lib/text/decimal-number.ts';
import { type DataFlags, onCluster, type CliContext } from '../../../connection/data-command.ts';
import { context } from '../../../context.ts';
import { refuseIfUnused } from '../../../input/unused-input.ts';
import { printDone } from '../../../output/output.ts';
import { writeOutputFile } from '../../../output/write-output-file.ts';

interface Flags extends DataFlags {
  readonly separator: ',' | ';' | 'tab';
  readonly decimal?: DecimalSign;
  readonly encoding: ListEncoding;
  readonly force?: boolean;
}

/** The text of a CSV file, and how many records it has. */
export interface CsvExport {
  readonly text: string;
  /** What the records are, such as `products`. */
  readonly records: string;
  readonly count: number;
}

type Exporter = (cli: CliContext, format: FormatOptions) => Promise<CsvExport>;

/** File mode of the export: the usual default, so that other users can read it like any other saved file. */
const MODE = 0o666;

const HELP = `
The file is comma-separated CSV, in UTF-8 with a byte-order mark, so that spreadsheets detect the encoding. In locales with a decimal
comma, such as German, spreadsheets expect --separator ";" instead. Prices then have a decimal comma too.
Text that a spreadsheet would change, such as 00123 or =1+1, is written as the formula ="00123".`;

/** Gives a command the argument, flags and action of a CSV export. */
export function addCsvExport(command: Command, read: Exporter): void {
  command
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
  refuseIfUnused(command, 'without a file', ['--force', '--json'], (_, [file = '-']) => file === '-');
  onCluster(command, async (cli, file: string, flags: Flags) => {
    if (file === '-') {
      context().stdout.write((await exported(read, cli, flags)).bytes);
      return;
    }
    const write = async (output: FileHandle): Promise<CsvExport> => {
      const csv = await exported(read, cli, flags);
      await output.writeFile(csv.bytes);
      return csv;
    };
    const { records, count } = await writeOutputFile(file, write, { force: flags.force, mode: MODE });
    printDone(flags, { file, [records]: count }, `exported ${count} ${records} to ${file}`);
  });
}

async function exported(
  read: Exporter,
  cli: CliContext,
  flags: Flags,
): Promise<CsvExport & { readonly bytes: Uint8Array }> {
  const separator = flags.separator === 'tab' ? '\t' : flags.separator;
  const { decimal = separator === ';' ? ',' : '.' } = flags;
  const csv = await read(cli, { separator, decimal });
  return { ...csv, bytes: encodeList(csv.text, flags.encoding) };
}
