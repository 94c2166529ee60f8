/** An index on a path that no document can have would hold nothing, and enforce nothing, without any error. */

import type { IndexDefinition } from '../../../core/machine/features/collection/collection-types.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { fromTypedJson } from '../../../lib/codec/typed-json.ts';
import { listOnPath, type PlainObject } from '../plain-objects.ts';
import { describeShape, hasKind, isAny } from '../shape/shape-variants.ts';
import type { DocumentShape } from './document-shape.ts';

/** The parts of a definition that decide whether its indexes can match. */
interface IndexedCollection {
  readonly name: string;
  readonly indexes: readonly IndexDefinition[];
  readonly shape: DocumentShape;
}

/** Returns the paths that an index reads. */
export function pathsOf({ on, where = [] }: IndexDefinition): readonly string[] {
  return [...on, ...where.map(({ field }) => field)];
}

/**
 * Refuses an index with a path that the schema lacks, or with a condition that none of its outputs meets.
 *
 * @throws StoreError BAD_REQUEST
 */
export function checkIndexPaths({ name, indexes, shape }: IndexedCollection): void {
  for (const index of indexes) {
    const path = pathsOf(index).find((each) => shape.at(each).length === 0);
    if (path !== undefined) {
      const parents = Array.from(path.matchAll(/\./g), (dot) => path.slice(0, dot.index));
      const list = parents.find(
        (parent) => hasKind(shape.at(parent), 'list') || hasKind(shape.at(parent), 'set'),
      );
      if (list !== undefined) throw throughListError(name, index, path, list);
      throw new StoreError(
        'BAD_REQUEST',
        `the collection ${JSON.stringify(name)} has no field ${JSON.stringify(path)}`,
        {
          advice: `Correct the index ${index.name}, or declare the field in the schema or in \`derived\`.`,
        },
      );
    }
    for (const { field, equals } of index.where ?? []) {
      const expected = shape.expectedKinds(field, fromTypedJson(equals));
      if (expected === undefined) continue;
      const message = `the index ${index.name} of ${JSON.stringify(name)} needs ${describeShape(expected)} for ${field} in \`where\``;
      throw new StoreError('BAD_REQUEST', message);
    }
  }
}

/**
 * Refuses a document with a list on an index's path, where the schema's definition has not shown that list.
 *
 * @throws StoreError BAD_REQUEST
 */
export function checkListsOnPaths({ name, indexes, shape }: IndexedCollection, document: PlainObject): void {
  for (const index of indexes) {
    for (const path of index.where === undefined ? index.on : pathsOf(index)) {
      const list = path.includes('.') ? listOnPath(document, path) : undefined;
      if (list !== undefined && isAny(shape.at(list))) throw throughListError(name, index, path, list);
    }
  }
}

function throughListError(
  collection: string,
  { name }: IndexDefinition,
  path: string,
  list: string,
): StoreError {
  const message = `the index ${name} of ${JSON.stringify(collection)} finds no value at ${path}, since ${list} is a list`;
  return new StoreError('BAD_REQUEST', message, {
    advice: 'Derive a list of those values, and index it with each().',
  });
}
