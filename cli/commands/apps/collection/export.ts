import type { Command } from 'commander';
import { sendCommand } from '../../../../src/client/collection/collection-channel.ts';
import type { PlainObject } from '../../../../src/client/collection/plain-objects.ts';
import type { DocumentKey } from '../../../../src/core/machine/features/collection/collection-types.ts';
import { plural } from '../../../../src/lib/text/plural.ts';
import { type CliContext, dataCommand, type DataFlags } from '../../../connection/data-command.ts';
import { refuseIfUnused } from '../../../input/unused-input.ts';
import { printDone } from '../../../output/output.ts';
import { toStdout } from '../../../output/paged-listing.ts';
import { printable } from '../../../output/printable.ts';
import { writeOutputFile } from '../../../output/write-output-file.ts';
import { EXPORT_MODE } from '../../keys/export.ts';
import { formatDocumentLine } from './document-line.ts';
import { onCollection, statusOf } from './on-collection.ts';
import { startProgress } from './progress.ts';

const HELP = `
Each line is one document, in key order, as typed JSON: a date is {"$date":"2026-01-31T12:00:00.000Z"}, and bytes are
{"$bytes":"AP8="}. Without --snapshot, the export has each document that exists throughout exactly once, as it was when its page
was read. A document that expires has its remaining TTL in the field $leftMs. Index definitions are not exported.
npx kvorum backup save copies everything at one revision.`;

/** Number of documents whose TTLs one command reads. They are in memory together, and each may have 1 MiB. */
const BATCH_DOCUMENTS = 250;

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
  const collection = await client.collections.open(name, { ...call, defaults: false });
  const progress = startProgress(flags);
  let read = 0;
  let count = 0;
  // Report progress from the filter, which sees each document as it is read. The snapshot itself yields nothing until
  // it is complete.
  const filter = (): boolean => {
    progress(`read ${Math.min(++read, total)} of ${total} documents`);
    return true;
  };
  const address = { collection: name, keyField: key };
  const keyOf = (document: PlainObject): DocumentKey => document[key] as DocumentKey;
  // A snapshot also has the documents that are gone once their TTLs are read. Those keep the TTL that they had before it.
  const earlier = new Map<DocumentKey, number>();
  for await (const batch of inBatches(flags.snapshot === true ? collection.scan(key, call) : [])) {
    const keys = batch.map(keyOf);
    for (const [at, leftMs] of (await readTtls(cli, { ...address, keys })).entries())
      if (leftMs !== 0) earlier.set(keys[at] as DocumentKey, leftMs ?? 1);
  }
  const documents = collection.scan(key, { ...call, ...(flags.snapshot && { snapshot: true, filter }) });
  for await (const batch of inBatches(documents)) {
    const times = await readTtls(cli, { ...address, keys: batch.map(keyOf) });
    let lines = '';
    for (const [at, document] of batch.entries()) {
      const leftMs = times[at] ?? (flags.snapshot && (earlier.get(keyOf(document)) ?? 0));
      if (typeof leftMs !== 'number') continue;
      lines += `${printable(formatDocumentLine(document, leftMs))}\n`;
      count++;
      if (lines.length < WRITE_LENGTH) continue;
      await write(lines);
      lines = '';
    }
    await write(lines);
    progress(`exported ${count} of ${total} documents`);
  }
  // Check that the collection still exists. A dropped collection reads as empty, so the export would look complete.
  await statusOf(cli, name);
  return count;
}

/** Returns for each key the ms until its document expires; 0 if it never does, and null if it is gone. */
async function readTtls(
  { client, call }: CliContext,
  documents: {
    readonly collection: string;
    readonly keyField: string;
    readonly keys: readonly DocumentKey[];
  },
): Promise<readonly (number | null)[]> {
  const command = { kind: 'time-to-live', ...documents } as const;
  return (await sendCommand<'time-to-live'>(client.channel, command, call)).leftMs;
}

async function* inBatches<Item>(
  items: AsyncIterable<Item> | Iterable<Item>,
): AsyncGenerator<readonly Item[]> {
  const batch: Item[] = [];
  for await (const item of items) if (batch.push(item) === BATCH_DOCUMENTS) yield batch.splice(0);
  if (batch.length > 0) yield batch;
}
