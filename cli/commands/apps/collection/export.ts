import type { Command } from 'commander';
import { toTypedJson } from '../../../../src/lib/codec/typed-json.ts';
import { plural } from '../../../../src/lib/text/plural.ts';
import { type CliContext, dataCommand, type DataFlags } from '../../../connection/data-command.ts';
import { refuseIfUnused } from '../../../input/unused-input.ts';
import { printDone } from '../../../output/output.ts';
import { printable } from '../../../output/printable.ts';
import { writeOutputFile } from '../../../output/write-output-file.ts';
import { EXPORT_MODE, toStdout } from '../../keys/export.ts';
import { onCollection, statusOf } from './on-collection.ts';
import { startProgress } from './progress.ts';

const HELP = `
Each line is one document, in key order, as typed JSON: a date is {"$date":"2026-01-31T12:00:00.000Z"}, and bytes are
{"$bytes":"AP8="}. Without --snapshot, the export has each document that exists throughout exactly once, as it was when its page
was read. It has no TTLs and no index definitions. npx kvorum backup save copies everything at one revision.`;

/** Length of text that is written at once. */
const WRITE_LENGTH = 65_536;

interface ExportFlags extends DataFlags {
  readonly force?: boolean;
  readonly snapshot?: boolean;
}

/** Adds `kvorum collection export`. */
export function addExportCommand(parent: Command): void {
  const command = dataCommand(parent, 'export <collection> [file]', 'Export the documents as JSON Lines', [
    'npx kvorum collection export tickets tickets.jsonl',
    'npx kvorum collection export tickets | gzip > tickets.jsonl.gz',
  ])
    .option('--force', 'replace the file if it exists')
    .option('--snapshot', 'export all documents at one revision; holds them in memory first')
    .addHelpText('after', HELP);
  refuseIfUnused(command, 'without a file', ['--force'], (_, [, file = '-']) => file === '-');
  onCollection(command, async (cli, name: string, file: string = '-', flags: ExportFlags) => {
    if (file === '-') {
      await writeDocuments(cli, name, flags, toStdout);
      return;
    }
    const documents = await writeOutputFile(
      file,
      (output) => writeDocuments(cli, name, flags, (lines) => output.writeFile(lines)),
      { force: flags.force, mode: EXPORT_MODE },
    );
    const message = `${plural(documents, 'document')} written to ${file}`;
    printDone(flags, { collection: name, file, documents }, message);
  });
}

/** Writes all documents, and returns their number. */
async function writeDocuments(
  cli: CliContext,
  name: string,
  flags: ExportFlags,
  write: (lines: string) => Promise<void>,
): Promise<number> {
  const { client, call } = cli;
  const { key, documents: total } = await statusOf(cli, name);
  const collection = await client.collections.open(name, call);
  const progress = startProgress(flags);
  let read = 0;
  let count = 0;
  let length = 0;
  const lines: string[] = [];
  // Report progress from the filter, which sees each document as it is read. The snapshot itself yields nothing until
  // it is complete.
  const filter = (): boolean => {
    progress(`read ${Math.min(++read, total)} of ${total} documents`);
    return true;
  };
  for await (const document of collection.scan(key, {
    ...call,
    ...(flags.snapshot && { snapshot: true, filter }),
  })) {
    lines.push(`${printable(toTypedJson(document))}\n`);
    count++;
    length += lines.at(-1)?.length ?? 0;
    if (length < WRITE_LENGTH) continue;
    length = 0;
    await write(lines.splice(0).join(''));
    progress(`exported ${count} of ${total} documents`);
  }
  await write(lines.join(''));
  // Check that the collection still exists. A dropped collection reads as empty, so the export would look complete.
  await statusOf(cli, name);
  return count;
}
