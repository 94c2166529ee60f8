import { COLLECTIONS } from '../../../../../src/core/machine/features/collection/collection-requests.ts';
import type {
  IndexStatus,
  CollectionStatus,
} from '../../../../../src/core/machine/features/collection/collection-types.ts';
import { builtInMachines } from '../../../../../src/node/built-in-machines.ts';
import { Store } from '../../store.ts';

/** Returns the definition of a collection with one unique index on each of these fields. */
export function definitionOn(...fields: readonly string[]): object {
  const indexes = fields.map((name) => ({
    name: `by-${name}`,
    on: [name],
    unique: true,
    collation: 'binary',
  }));
  return { key: 'id', indexes };
}

export function writeOf(document: object, definition: object = definitionOn()): object {
  return {
    kind: 'write',
    collection: 'people',
    mode: 'merge',
    document: JSON.stringify(document),
    definition,
  };
}

/** Returns a store with these documents in the collection `people`. */
export function storeWith(documents: readonly object[], definition: object = definitionOn()): Store {
  const store = new Store(builtInMachines()).upgrade();
  for (const document of documents) store.run(COLLECTIONS, writeOf(document, definition));
  return store;
}

export function statusIn(store: Store): CollectionStatus {
  return store.ask<{ status: CollectionStatus }>(COLLECTIONS, { kind: 'describe', collection: 'people' })
    .status;
}

export function indexIn(store: Store): IndexStatus {
  return statusIn(store).indexes[0]!;
}
