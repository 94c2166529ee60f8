import { type Command, Option } from 'commander';
import { documentCells } from '../../../../src/client/collection/collection-text.ts';
import { PAGE_DOCUMENTS_MAX } from '../../../../src/core/machine/features/collection/collection-limits.ts';
import { toTypedJson } from '../../../../src/lib/codec/typed-json.ts';
import { plural } from '../../../../src/lib/text/plural.ts';
import { type CliContext, dataCommand, type DataFlags } from '../../../connection/data-command.ts';
import { checkDryRun } from '../../../connection/run-change.ts';
import { context } from '../../../context.ts';
import { addConfirmFlags, type ConfirmFlags, isExplicitlyConfirmed } from '../../../input/confirm.ts';
import { type LimitFlag, parseWhole, wholeParser } from '../../../input/parsers.ts';
import { badUsage } from '../../../output/failure.ts';
import {
  formatTable,
  note,
  print,
  printDone,
  printResult,
  printTable,
  shorten,
  printWarning,
} from '../../../output/output.ts';
import { printable } from '../../../output/printable.ts';
import { widthOf } from '../../../output/text-width.ts';
import { addForceFlag, type ForceFlag, openForCommand } from './force-flag.ts';
import { onCollection } from './on-collection.ts';
import { addQueryFlags, type QueryFlags, type SelectedDocuments, selectDocuments } from './query-flags.ts';
import { addSchemaFlag, openDefined, type SchemaFlag } from './schema-flag.ts';
import { parseFields } from './typed-value.ts';

interface ReadFlags extends DataFlags, QueryFlags, LimitFlag {
  readonly reverse?: boolean;
  readonly cursor?: string;
  readonly count?: boolean;
  readonly afterRevision?: number;
}

type WriteFlags = DataFlags & QueryFlags & ConfirmFlags & ForceFlag & SchemaFlag;

/** Minimum number of characters that a terminal shows of a document's other fields. */
const REST_LENGTH_MIN = 20;

const parseLimit = wholeParser(1, PAGE_DOCUMENTS_MAX);

/** Adds `kvorum collection query`, `count`, `watch`, `update-many` and `delete-many`. */
export function addQueryCommands(parent: Command): void {
  const listing = dataCommand(parent, 'query <collection> [index]', 'List or count documents by an index', [
    'npx kvorum collection query tickets byStatus --equal open --or pending --reverse --limit 50',
    'npx kvorum collection query tickets byStatus --equal open --gte 2026-01-31 --count',
    'npx kvorum collection query tickets --starts-with t1 --where priority=3 --json',
  ]);
  addQueryFlags(listing)
    .option('--reverse', 'list in descending order')
    .option('--limit <count>', 'list at most this many (default: 100)', parseLimit)
    .option('--cursor <cursor>', 'continue the same query with its next page')
    .addOption(
      new Option('--count', 'print only the number of documents').conflicts(['limit', 'cursor', 'reverse']),
    );
  onCollection(listing, query);

  const counting = dataCommand(
    parent,
    'count <collection> [index]',
    'Count all documents, or those of a query',
    ['npx kvorum collection count tickets', 'npx kvorum collection count tickets byStatus --equal open'],
  );
  onCollection(addQueryFlags(counting), (cli, name: string, index: string | undefined, flags: ReadFlags) =>
    query(cli, name, index, { ...flags, count: true }),
  );

  const live = dataCommand(
    parent,
    'watch <collection> [index]',
    'Print the result of a query, and then each change of it',
    ['npx kvorum collection watch tickets byStatus --equal open --reverse --limit 10'],
  );
  addQueryFlags(live)
    .option('--reverse', 'use descending order')
    .option('--limit <count>', 'keep only the first documents in the result', parseLimit)
    .option('--after-revision <revision>', 'print only the changes after this revision', parseWhole);
  onCollection(live, watch);

  const updating = dataCommand(
    parent,
    'update-many <collection> [index]',
    'Update the documents that an index or --where selects',
    [`npx kvorum collection update-many tickets byStatus --equal pending --set '{"status":"open"}'`],
  ).requiredOption('--set <json>', 'the fields to merge into each document, as typed JSON');
  onCollection(
    addSchemaFlag(addForceFlag(addConfirmFlags(addQueryFlags(updating)))),
    (cli, name: string, index: string | undefined, flags: WriteFlags & { readonly set: string }) =>
      writeMany(cli, name, index, flags, parseFields('--set', flags.set)),
  );

  const deleting = dataCommand(
    parent,
    'delete-many <collection> [index]',
    'Delete the documents that an index or --where selects',
    ['npx kvorum collection delete-many tickets byStatus --equal done --lt 2026-01-01'],
  ).option('--force', 'accept a --where whose field or value is unknown');
  onCollection(
    addConfirmFlags(addQueryFlags(deleting)),
    (cli, name: string, index: string | undefined, flags: WriteFlags) =>
      writeMany(cli, name, index, flags, undefined),
  );
}

async function query(
  cli: CliContext,
  name: string,
  indexName: string | undefined,
  flags: ReadFlags,
): Promise<void> {
  const selected = await selectDocuments(cli, name, indexName, flags);
  if (flags.count === true) {
    const count = await countOf(cli, selected, flags);
    return printResult(flags, { count }, String(count));
  }
  const { collection, index, range, paths } = selected;
  const page = { reverse: flags.reverse, limit: flags.limit, cursor: flags.cursor };
  const { documents, cursor, previous, revision } = await collection.query(index, {
    ...cli.call,
    ...range,
    ...page,
  });
  if (flags.json === true) return print(printable(toTypedJson({ documents, cursor, previous, revision })));
  if (documents.length > 0) printDocuments(documents, paths);
  else note(cursor === undefined ? 'No document matches.' : 'No document matches so far.');
  if (cursor !== undefined) note(`more documents follow; continue with --cursor ${cursor}`);
}

async function watch(
  cli: CliContext,
  name: string,
  indexName: string | undefined,
  flags: ReadFlags,
): Promise<void> {
  const { collection, index, range } = await selectDocuments(cli, name, indexName, flags);
  const { reverse, limit, afterRevision, json = false } = flags;
  for await (const change of collection.watch(index, {
    ...range,
    reverse,
    limit,
    afterRevision,
    signal: cli.signal,
  })) {
    const { revision, kind, key, document } = change;
    const line = `${revision}  ${kind.padEnd(6)}  ${toTypedJson(document ?? key)}`.trimEnd();
    print(printable(json ? toTypedJson(change) : line));
  }
}

/** @param patch - undefined deletes */
async function writeMany(
  cli: CliContext,
  name: string,
  indexName: string | undefined,
  flags: WriteFlags,
  patch: Readonly<Record<string, unknown>> | undefined,
): Promise<void> {
  if ((indexName ?? flags.where) === undefined)
    throw badUsage('name an index, or select the documents with --where');
  const selected = await selectDocuments(cli, name, indexName, flags, ({ message, isMistake }) => {
    if (!isMistake || flags.force === true) return printWarning(message);
    throw badUsage(printable(`${message}; correct the condition, or add --force`));
  });
  const { index, range } = selected;
  const collection = (await openDefined(cli, name, flags)) ?? selected.collection;
  const verb = patch === undefined ? 'Delete' : 'Update';
  const look = async () => ({
    question: `${verb} them?`,
    gone: [`${plural(await countOf(cli, selected, flags), 'document')} of ${name}`],
  });
  // Only an update can be refused, by the shape, a unique index or a quota.
  if (patch !== undefined)
    await checkDryRun(cli, flags, async (dryRun) => {
      const checked = (await openDefined(dryRun, name, flags)) ?? (await openForCommand(dryRun, name, flags));
      return checked.updateMany(index, range, patch, { signal: dryRun.signal });
    });
  if (!(await isExplicitlyConfirmed(flags, look))) return;
  // Pass no timeout for the whole call, so that each step gets its own.
  const options = { signal: cli.signal };
  const count = await (patch === undefined
    ? collection.deleteMany(index, range, options)
    : collection.updateMany(index, range, patch, options));
  printDone(flags, { collection: name, count }, `${verb.toLowerCase()}d ${plural(count, 'document')}`);
}

/** Counts by the index if that is exact, and otherwise reads the documents. */
async function countOf(
  { call }: CliContext,
  { collection, index, range }: SelectedDocuments,
  { equal = [] }: QueryFlags,
): Promise<number> {
  if (range.filter === undefined && equal.every(({ length }) => length === 1))
    return collection.count(index, { ...call, ...range });
  let count = 0;
  for await (const _ of collection.scan(index, { ...call, ...range })) count++;
  return count;
}

/** Prints a column for each path, and the other fields, which a terminal truncates to its width. */
function printDocuments(documents: readonly object[], paths: readonly string[]): void {
  const rows = documents.map((document) => documentCells(document, paths));
  const lines = formatTable(
    paths,
    rows.map(({ cells }) => cells),
  );
  const { isTTY, columns } = context().stdout;
  const left = isTTY && columns ? columns - Math.max(...lines.map(widthOf)) - 2 : Infinity;
  printTable(
    [...paths, 'OTHER FIELDS'],
    rows.map(({ cells, rest }) => [...cells, shorten(rest, Math.max(REST_LENGTH_MIN, left))]),
  );
}
