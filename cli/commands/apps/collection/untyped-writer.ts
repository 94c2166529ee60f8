import { collectionError } from '../../../../src/client/collection/collection-errors.ts';
import type { Collection } from '../../../../src/client/collection/collection.ts';
import type { UntypedCollection } from '../../../../src/client/collection/collections-client.ts';
import type { DefinedCollection } from '../../../../src/client/collection/define-collection.ts';
import { DocumentShape } from '../../../../src/client/collection/definition/document-shape.ts';
import type { CliContext } from '../../../connection/data-command.ts';
import { noCollection } from './on-collection.ts';

/**
 * Returns the key field of a collection that need not exist yet.
 *
 * @param sources - the key field according to the flag, the schema and the cluster
 * @throws StoreError COLLECTION_UNKNOWN if no source names one, DEFINITION_CONFLICT if they differ
 */
export function keyFieldOf(name: string, sources: readonly (string | undefined)[]): string {
  const [key, ...others] = sources.filter((each) => each !== undefined);
  if (key === undefined) throw noCollection(name, 'To create it, name its key with --key-field, such as id.');
  const stored = others.findLast((each) => each !== key);
  if (stored !== undefined)
    throw collectionError({ kind: 'refused', collection: name, reason: 'key-conflict', stored });
  return key;
}

/** Returns a client without a schema, whose first write creates the collection. */
export function untypedWriter(
  { client }: CliContext,
  definition: Pick<DefinedCollection, 'name' | 'key' | 'ttlMs'>,
): Collection<UntypedCollection> {
  // Writes carry this definition. It has no indexes, so that a write cannot recreate an index that is dropped
  // meanwhile.
  const shape = new DocumentShape(definition.name, 'any');
  return client.collection<UntypedCollection>({ ...definition, indexes: [], shape });
}
