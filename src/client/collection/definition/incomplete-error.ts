import { StoreError } from '../../../lib/base/errors.ts';
import type { DocumentPath } from '../plain-objects.ts';

/** Returns BAD_REQUEST for a stored document that lacks a value which only a migration can give it. */
export function incompleteError(collection: string, missing: string): StoreError {
  const message = `a document of ${JSON.stringify(collection)} does not store ${missing}`;
  return new StoreError('BAD_REQUEST', message, {
    advice:
      "Before ready(), run a migration without a function, under a new name: client.migrate([defineMigration('store-defaults', { collection })]).",
  });
}

/** Returns BAD_REQUEST for a stored document that lacks a generated default, such as an ID or a time. */
export function generatedDefaultError(collection: string, path: DocumentPath): StoreError {
  return incompleteError(
    collection,
    `the generated default at ${path.join('.')}, so each read gives another`,
  );
}
