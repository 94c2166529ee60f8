import type { Command } from 'commander';
import type { IndexValue } from '../../../../src/client/collection/define-collection.ts';
import type { AnyOf } from '../../../../src/client/collection/queries/index-range.ts';
import type { IndexField } from '../../../../src/client/collection/queries/value-readings.ts';
import type { DocumentKey } from '../../../../src/core/machine/features/collection/collection-types.ts';
import { present } from '../../../../src/lib/base/assert.ts';
import { toTypedJson } from '../../../../src/lib/codec/typed-json.ts';
import { type CliContext, dataCommand, type DataFlags } from '../../../connection/data-command.ts';
import { context } from '../../../context.ts';
import { addConfirmFlags, type ConfirmFlags, isConfirmed } from '../../../input/confirm.ts';
import { CommandFailure, notFound } from '../../../output/failure.ts';
import { print, printDone, printResult, shorten } from '../../../output/output.ts';
import { printable } from '../../../output/printable.ts';
import { addForceFlag, type ForceFlag, openForCommand } from './force-flag.ts';
import { onCollection } from './on-collection.ts';
import { selectDocuments } from './query-flags.ts';
import { addSchemaFlag, openDefined, type SchemaFlag } from './schema-flag.ts';
import { typedValue } from './typed-value.ts';

export const KEY_HELP = `
A key such as 42 is a number if the collection has numeric keys, and otherwise text. '"42"' is always text.`;

/** Adds `kvorum collection get`, `increment` and `delete`. */
export function addDocumentCommands(parent: Command): void {
  addGetCommand(parent);
  addIncrementCommand(parent);
  addDeleteCommand(parent);
}

function addGetCommand(parent: Command): void {
  const command = dataCommand(
    parent,
    'get <collection> <document-key> [more...]',
    'Print documents as typed JSON',
    [
      'npx kvorum collection get tickets t1 t2',
      'npx kvorum collection get tickets ann@example.com --by byEmail',
    ],
  )
    .option('--by <index>', 'find one document by the values of a unique index, instead of by keys')
    .addHelpText('after', KEY_HELP);
  onCollection(
    command,
    async (
      cli,
      name: string,
      first: string,
      more: readonly string[],
      flags: DataFlags & { readonly by?: string },
    ) => {
      const texts = [first, ...more];
      const documents =
        flags.by === undefined
          ? await getByKeys(cli, name, texts)
          : [await getByIndex(cli, name, flags.by, texts)];
      const isIndented = context().stdout.isTTY && flags.json !== true;
      const found = documents.filter((document) => !(document instanceof CommandFailure));
      for (const value of flags.json === true && documents.length > 1 ? [{ documents: found }] : found) {
        const line = toTypedJson(value);
        const lines = isIndented ? JSON.stringify(JSON.parse(line), undefined, 2).split('\n') : [line];
        print(lines.map(printable).join('\n'));
      }
      const failure = documents.find((document) => document instanceof CommandFailure);
      if (failure !== undefined) throw failure;
    },
  );
}

/** Returns a failure in the place of each missing document. */
async function getByKeys(
  cli: CliContext,
  name: string,
  texts: readonly string[],
): Promise<readonly (object | CommandFailure)[]> {
  const located = await Promise.all(texts.map((text) => locate(cli, name, text)));
  const keys = located.map(({ key }) => key);
  const { collection } = present(located[0], 'there is a key');
  const documents = await collection.getMany(keys, cli.call);
  return keys.map((each, at) => documents[at] ?? noDocument(name, each));
}

async function getByIndex(
  cli: CliContext,
  name: string,
  by: string,
  texts: readonly string[],
): Promise<object | CommandFailure> {
  const { collection, range } = await selectDocuments(cli, name, by, {
    equal: texts.map((text) => [text]),
    missing: 'omit',
  });
  const values = (range.equal ?? []).flatMap((value) => (value as AnyOf<IndexValue>).anyOf);
  return (
    (await collection.getBy(by, values, cli.call)) ??
    notFound(printable(`"${name}" has no document with ${texts.join(', ')} in ${by}`))
  );
}

function addDeleteCommand(parent: Command): void {
  const command = dataCommand(parent, 'delete <collection> <document-key>', 'Delete a document', [
    'npx kvorum collection delete tickets t1',
  ])
    .aliases(['remove', 'rm'])
    .addHelpText('after', KEY_HELP);
  addConfirmFlags(command);
  onCollection(command, async (cli, name: string, text: string, flags: DataFlags & ConfirmFlags) => {
    const { collection, key } = await locate(cli, name, text);
    const look = async () => {
      const document = await collection.get(key, cli.call);
      if (document === undefined) throw noDocument(name, key);
      const gone = [shorten(toTypedJson(document), 200)];
      return { question: 'Delete this document?', gone, changes: [{ key, action: 'delete' }] };
    };
    if (!(await isConfirmed(flags, look))) return;
    if (!(await collection.delete(key, cli.call))) throw noDocument(name, key);
    printDone(flags, { collection: name, key }, `deleted ${printable(JSON.stringify(key))} from ${name}`);
  });
}

/** Opens a collection, and gives a key from the command line the type of its keys. */
export async function locate(
  cli: CliContext,
  name: string,
  text: string,
  flags: ForceFlag = {},
): Promise<Pick<IndexField, 'collection'> & { readonly key: DocumentKey }> {
  const collection = await openForCommand(cli, name, flags);
  const key = await typedValue(text, { collection, index: undefined, equal: [], read: cli.call });
  if (typeof key === 'string' || typeof key === 'number') return { collection, key };
  return { collection, key: text };
}

export function noDocument(name: string, key: DocumentKey): CommandFailure {
  return notFound(`"${name}" has no document with the key ${printable(JSON.stringify(key))}`);
}

function addIncrementCommand(parent: Command): void {
  const command = dataCommand(
    parent,
    'increment <collection> <document-key> <field>',
    'Add to a number in a document',
    [
      'npx kvorum collection increment tickets t1 views',
      'npx kvorum collection increment products p1 stock --by=-2',
    ],
  )
    .option('--by <number>', 'the number to add', Number, 1)
    .addHelpText('after', KEY_HELP);
  onCollection(
    addSchemaFlag(addForceFlag(command)),
    async (
      cli,
      name: string,
      text: string,
      field: string,
      flags: DataFlags & ForceFlag & SchemaFlag & { readonly by: number },
    ) => {
      const { collection, key } = await locate(cli, name, text, flags);
      const defined = await openDefined(cli, name, flags);
      const value = await (defined ?? collection).increment(key, field, flags.by, cli.call);
      if (value === undefined) throw noDocument(name, key);
      printResult(flags, { value }, String(value));
    },
  );
}
