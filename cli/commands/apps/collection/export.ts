import type { Command } from 'commander';
import { PAGE_DOCUMENTS_MAX } from '../../../../src/core/machine/features/collection/collection-limits.ts';
import { toTypedJson } from '../../../../src/lib/codec/typed-json.ts';
import { plural } from '../../../../src/lib/text/plural.ts';
import { type CliContext, dataCommand, type DataFlags } from '../../../connection/data-command.ts';
import { printDone } from '../../../output/output.ts';
import { printable } from '../../../output/printable.ts';
import { writeOutputFile } from '../../../output/write-output-file.ts';
import { EXPORT_MODE, toStdout } from '../../keys/export.ts';
import { onCollection, statusOf } from './on-collection.ts';
import { startProgress } from './progress.ts';

const HELP = `
Each line is one document, in key order, as typed JSON: a date is {"$date":"2026-01-31T12:00:00.000Z"}, and bytes are
{"$bytes":"AP8="}. The export is not one snapshot: it has each document that exists throughout exactly once, as it was when its page
was read. It has no TTLs and no index definitions. npx kvorum backup save copies everything at one revision.`;

/** Adds `kvorum collection export`. */
export function addExportCommand(parent: Command): void {
  const command = dataCommand(parent, 'export <collection> [file]', 'Export the documents as JSON Lines', [
    'npx kvorum collection export tickets tickets.jsonl',
    'npx kvorum collection export tickets | gzip > tickets.jsonl.gz',
  ])
    .option('--force', 'replace the file if it exists')
    .addHelpText('after', HELP);
  onCollection(
    command,
    async (work, name: string, file: string = '-', flags: DataFlags & { readonly force?: boolean }) => {
      if (file === '-') {
        await writeDocuments(work, name, flags, toStdout);
        return;
      }
      const documents = await writeOutputFile(
        file,
        (output) => writeDocuments(work, name, flags, (lines) => output.writeFile(lines)),
        { force: flags.force, mode: EXPORT_MODE },
      );
      const words = `${plural(documents, 'document')} written to ${file}`;
      printDone(flags, { collection: name, file, documents }, words);
    },
  );
}

/** Writes all documents, and returns their number. */
async function writeDocuments(
  work: CliContext,
  name: string,
  flags: DataFlags,
  write: (lines: string) => Promise<void>,
): Promise<number> {
  const { client, call } = work;
  const { key, documents: total } = await statusOf(work, name);
  const collection = await client.collections.open(name, call);
  const progress = startProgress(flags);
  let count = 0;
  let cursor: string | undefined;
  do {
    const page = await collection.query(key, { ...call, limit: PAGE_DOCUMENTS_MAX, cursor });
    await write(page.documents.map((document) => `${printable(toTypedJson(document))}\n`).join(''));
    count += page.documents.length;
    cursor = page.cursor;
    progress(`exported ${count} of ${total} documents`);
  } while (cursor !== undefined);
  // A dropped collection reads as empty, which must not pass for the end of the export.
  await statusOf(work, name);
  return count;
}
