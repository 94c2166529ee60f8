import type { Command } from 'commander';
import { describeFields, describeViolation } from '../../../../src/client/collection/collection-errors.ts';
import { indexStateText } from '../../../../src/client/collection/collection-text.ts';
import {
  accepts,
  declaredNames,
  describeShape,
  fieldShape,
} from '../../../../src/client/collection/shape/shape-variants.ts';
import { readableCollections } from '../../../../src/client/readable.ts';
import type {
  CollectionStatus,
  Shape,
} from '../../../../src/core/machine/features/collection/collection-types.ts';
import { sizeText } from '../../../../src/lib/text/size.ts';
import { dataCommand, type DataFlags } from '../../../connection/data-command.ts';
import { addLimitFlag, type LimitFlag } from '../../../input/parsers.ts';
import { note, print, printJson, printTable } from '../../../output/output.ts';
import { limitsText } from '../../security/quota.ts';
import { onCollection, statusOf } from './on-collection.ts';

/** Adds `kvorum collection list` and `show`. */
export function addListCommands(parent: Command): void {
  const list = dataCommand(parent, 'list', 'List the collections with their sizes and indexes', [
    'npx kvorum collection list',
  ])
    .alias('ls')
    .option('--prefix <text>', 'only the collections whose name starts with this', '');
  addLimitFlag(list);
  onCollection(list, async ({ client, call }, flags: DataFlags & LimitFlag & { readonly prefix: string }) => {
    const { prefix, limit, json } = flags;
    const collections = (await readableCollections(client, call, prefix)).slice(0, limit);
    if (json === true) printJson({ collections });
    else if (collections.length === 0) note('No collection was found. The first write creates one.');
    else printTable(['COLLECTION', 'DOCUMENTS', 'SIZE', 'KEY', 'INDEXES'], collections.map(rowOf));
  });

  const summary = "Show a collection's size, quota, fields and indexes, and what violates them";
  const show = dataCommand(parent, 'show <collection>', summary, ['npx kvorum collection show tickets']);
  onCollection(show, async (cli, name: string, { json }: DataFlags) => {
    const status = await statusOf(cli, name);
    const fields = fieldsOf(await cli.client.collections.shapeOf(name, cli.call));
    if (json === true) printJson({ ...status, ...(fields.length > 0 && { fields }) });
    else printStatus(status, fields);
  });
}

function rowOf({ name, documents, bytes, key, indexes }: CollectionStatus): readonly string[] {
  const names = indexes.map((index) => index.name + (index.state === 'ready' ? '' : ` (${index.state})`));
  return [name, String(documents), sizeText(bytes), key, names.join(', ') || '-'];
}

function fieldsOf(
  shape: Shape,
): readonly { readonly name: string; readonly values: string; readonly required: boolean }[] {
  return declaredNames(shape).map((name) => {
    const field = fieldShape(shape, name);
    return { name, values: describeShape(field), required: !accepts(field, undefined) };
  });
}

function printStatus(
  { name, key, documents, bytes, quota, indexes }: CollectionStatus,
  fields: ReturnType<typeof fieldsOf>,
): void {
  const limits = quota === undefined ? '-' : limitsText(quota);
  printTable(
    ['COLLECTION', 'DOCUMENTS', 'SIZE', 'KEY', 'QUOTA'],
    [[name, String(documents), sizeText(bytes), key, limits]],
  );
  if (fields.length > 0) {
    print('');
    printTable(
      ['FIELD', 'REQUIRED', 'VALUES'],
      fields.map((field) => [field.name, field.required ? 'yes' : 'no', field.values]),
    );
  }
  if (indexes.length === 0) return;
  print('');
  printTable(
    ['INDEX', 'ON', 'UNIQUE', 'COLLATION', 'ENTRIES', 'STATE'],
    indexes.map((index) => [
      index.name,
      describeFields(index),
      index.unique ? 'yes' : 'no',
      index.collation,
      String(index.entries ?? '-'),
      indexStateText(index, documents),
    ]),
  );
  const violations = indexes.flatMap(({ name: index, violations: named, violationCount }) => [
    ...named.map((violation) => [index, describeViolation(violation)]),
    ...(violationCount > named.length
      ? [[index, `${violationCount - named.length} not listed, or deleted since`]]
      : []),
  ]);
  if (violations.length === 0) return;
  print('');
  printTable(['INDEX', 'VIOLATION'], violations);
  note('Correct or delete these documents. The next `ready()` of the application builds the index again.');
}
