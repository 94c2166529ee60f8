import { type Command, Option } from 'commander';
import { documentCells } from '../../../../src/client/collection/collection-text.ts';
import type { IndexValue } from '../../../../src/client/collection/define-collection.ts';
import type { AnyIndexRange } from '../../../../src/client/collection/index-range.ts';
import { PAGE_DOCUMENTS_MAX } from '../../../../src/core/machine/features/collection/collection-limits.ts';
import type { DocumentKey } from '../../../../src/core/machine/features/collection/collection-types.ts';
import { toTypedJson } from '../../../../src/lib/codec/typed-json.ts';
import { type CliContext, dataCommand, type DataFlags } from '../../../connection/data-command.ts';
import { context } from '../../../context.ts';
import { addConfirmFlags, type ConfirmFlags, isConfirmed } from '../../../input/confirm.ts';
import { collect, type LimitFlag, wholeParser } from '../../../input/parsers.ts';
import { badUsage, type CommandFailure, notFound } from '../../../output/failure.ts';
import {
  formatTable,
  note,
  print,
  printDone,
  printResult,
  printTable,
  shorten,
} from '../../../output/output.ts';
import { printable } from '../../../output/printable.ts';
import { widthOf } from '../../../output/text-width.ts';
import { noIndex, onCollection, statusOf } from './on-collection.ts';
import { type IndexField, typedValue } from './typed-value.ts';

const BOUNDS = ['gt', 'gte', 'lt', 'lte'] as const;
/** Minimum number of characters that a terminal shows of a document's other fields. */
const REST_LENGTH_MIN = 20;

interface QueryFlags
  extends DataFlags, LimitFlag, Partial<Readonly<Record<(typeof BOUNDS)[number], string>>> {
  readonly equal?: readonly string[];
  readonly startsWith?: string;
  readonly reverse?: boolean;
  readonly cursor?: string;
  readonly count?: boolean;
}

const KEY_HELP = `
A key such as 42 is a number if the collection has numeric keys, and otherwise text. '"42"' is always text.`;

const QUERY_HELP = `
Without an index, the documents are in key order. Give --equal once for each of the first fields of the index. The other
conditions apply to the next field.

A value is text, unless it looks like one of these and the field holds values of that type:
  42, -1.5                        a number, or a bigint
  2026-01-31, 2026-01-31T12:00Z   a date; by default midnight, and UTC
  true, false, null
Typed JSON always has its own type:
  '"42"', '{"$bytes":"AP8="}'`;

/** Adds `kvorum collection get`, `query` and `delete`. */
export function addDocumentCommands(parent: Command): void {
  addGetCommand(parent);
  addQueryCommand(parent);
  addDeleteCommand(parent);
}

function addGetCommand(parent: Command): void {
  const command = dataCommand(parent, 'get <collection> <document-key>', 'Print a document as typed JSON', [
    'npx kvorum collection get tickets t1',
  ]).addHelpText('after', KEY_HELP);
  onCollection(command, async (work, name: string, text: string, { json }: DataFlags) => {
    const { collection, key } = await locate(work, name, text);
    const document = await collection.get(key, work.call);
    if (document === undefined) throw noDocument(name, key);
    const line = toTypedJson(document);
    const isIndented = context().stdout.isTTY && json !== true;
    const lines = isIndented ? JSON.stringify(JSON.parse(line), undefined, 2).split('\n') : [line];
    print(lines.map(printable).join('\n'));
  });
}

function addDeleteCommand(parent: Command): void {
  const command = dataCommand(parent, 'delete <collection> <document-key>', 'Delete a document', [
    'npx kvorum collection delete tickets t1',
  ])
    .aliases(['remove', 'rm'])
    .addHelpText('after', KEY_HELP);
  addConfirmFlags(command);
  onCollection(command, async (work, name: string, text: string, flags: DataFlags & ConfirmFlags) => {
    const { collection, key } = await locate(work, name, text);
    const look = async () => {
      const document = await collection.get(key, work.call);
      if (document === undefined) throw noDocument(name, key);
      return { question: 'Delete this document?', gone: [shorten(toTypedJson(document), 200)] };
    };
    if (!(await isConfirmed(flags, look))) return;
    if (!(await collection.delete(key, work.call))) throw noDocument(name, key);
    printDone(flags, { collection: name, key }, `deleted ${printable(JSON.stringify(key))} from ${name}`);
  });
}

async function locate(
  { client, call }: CliContext,
  name: string,
  text: string,
): Promise<Pick<IndexField, 'collection'> & { readonly key: DocumentKey }> {
  const collection = await client.collections.open(name, call);
  const key = await typedValue(text, { collection, index: undefined, equal: [], read: call });
  if (typeof key === 'string' || typeof key === 'number') return { collection, key };
  return { collection, key: text };
}

function noDocument(name: string, key: DocumentKey): CommandFailure {
  return notFound(`"${name}" has no document with the key ${printable(JSON.stringify(key))}`);
}

function addQueryCommand(parent: Command): void {
  const command = dataCommand(parent, 'query <collection> [index]', 'List or count documents by an index', [
    'npx kvorum collection query tickets byStatus --equal open --reverse --limit 50',
    'npx kvorum collection query tickets byStatus --equal open --gte 2026-01-31 --count',
    'npx kvorum collection query tickets --starts-with t1 --json',
  ])
    .option('--equal <value>', 'the next field has this value', collect)
    .option('--gt <value>', 'the next field is greater than this')
    .option('--gte <value>', 'the next field is at least this')
    .option('--lt <value>', 'the next field is less than this')
    .option('--lte <value>', 'the next field is at most this')
    .option('--starts-with <text>', 'the next field is text with this prefix')
    .option('--reverse', 'list in descending order')
    .option('--limit <count>', 'list at most this many (default: 100)', wholeParser(1, PAGE_DOCUMENTS_MAX))
    .option('--cursor <cursor>', 'continue the same query with its next page')
    .addOption(new Option('--count', 'print only the number of documents').conflicts(['limit', 'cursor']))
    .addHelpText('after', QUERY_HELP);
  onCollection(command, query);
}

async function query(
  work: CliContext,
  name: string,
  given: string | undefined,
  flags: QueryFlags,
): Promise<void> {
  const { client, call } = work;
  const { key, indexes } = await statusOf(work, name);
  const index = given ?? key;
  const on = index === key ? [key] : indexes.find((each) => each.name === index)?.on;
  if (on === undefined) throw noIndex(name, index, [key, ...indexes.map((each) => each.name)]);
  const collection = await client.collections.open(name, call);
  const range = { ...call, ...(await rangeOf(flags, on, { collection, index, read: call })) };
  if (flags.count === true) {
    const count = await collection.count(index, range);
    return printResult(flags, { count }, String(count));
  }
  const page = { reverse: flags.reverse, limit: flags.limit, cursor: flags.cursor };
  const { documents, cursor, revision } = await collection.query(index, { ...range, ...page });
  if (flags.json === true) return print(printable(toTypedJson({ documents, cursor, revision })));
  if (documents.length === 0) return note('No document matches.');
  printDocuments(documents, [...new Set([key, ...on])]);
  if (cursor !== undefined) note(`more documents follow; continue with --cursor ${cursor}`);
}

async function rangeOf(
  flags: QueryFlags,
  on: readonly string[],
  field: Omit<IndexField, 'equal'>,
): Promise<AnyIndexRange> {
  const { equal: texts = [], startsWith } = flags;
  const hasBounds = startsWith !== undefined || BOUNDS.some((bound) => flags[bound] !== undefined);
  if (texts.length + Number(hasBounds) > on.length)
    throw badUsage(printable(`there are more conditions than the index has fields (${on.join(', ')})`));
  const equal: IndexValue[] = [];
  for (const text of texts) equal.push(await typedValue(text, { ...field, equal }));
  const bounds: Partial<Record<(typeof BOUNDS)[number], NonNullable<IndexValue>>> = {};
  for (const bound of BOUNDS) {
    const text = flags[bound];
    if (text === undefined) continue;
    const value = await typedValue(text, { ...field, equal });
    if (value === null) throw badUsage(`null has no order, so it works with --equal but not with --${bound}`);
    bounds[bound] = value;
  }
  return { equal, ...bounds, startsWith };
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
