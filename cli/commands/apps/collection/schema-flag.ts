import type { Command } from 'commander';
import type { Collection } from '../../../../src/client/collection/collection.ts';
import type { UntypedCollection } from '../../../../src/client/collection/collections-client.ts';
import type { DefinedCollection } from '../../../../src/client/collection/define-collection.ts';
import { ownValue } from '../../../../src/client/collection/plain-objects.ts';
import { checkRelease } from '../../../../src/lib/base/check-release.ts';
import { importModule } from '../../../../src/lib/files/import-module.ts';
import type { CliContext } from '../../../connection/data-command.ts';
import { badUsage } from '../../../output/failure.ts';

export interface SchemaFlag {
  readonly schema?: string;
  readonly missing?: 'omit';
}

export function addSchemaFlag(command: Command): Command {
  return command.option(
    '--schema <file>',
    "write through the application's definition, which this module exports",
  );
}

/** Opens a collection with the definition that `--schema` names; undefined without that flag. */
export async function openDefined(
  { client }: CliContext,
  name: string,
  { schema, missing }: SchemaFlag,
): Promise<Collection<UntypedCollection> | undefined> {
  if (schema === undefined) return undefined;
  const defined = await loadDefinition(schema, name);
  const omitting = defined.indexes.map((index) => index.name);
  return client.collection<UntypedCollection>(missing === 'omit' ? { ...defined, omitting } : defined);
}

/** @throws CommandFailure BAD_USAGE if the module does not export that collection */
export async function loadDefinition(
  file: string,
  name: string,
): Promise<DefinedCollection<UntypedCollection>> {
  const exported = Object.values(await importModule(file));
  for (const each of exported) checkRelease(each, 'definition');
  const defined = exported.find(
    (each) => ownValue(each, 'name') === name && ownValue(each, 'shape') !== undefined,
  );
  if (defined !== undefined) return defined as DefinedCollection<UntypedCollection>;
  throw badUsage(
    `${file} exports no collection ${JSON.stringify(name)}; export the result of defineCollection()`,
  );
}
