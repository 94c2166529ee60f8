/** An index cannot reach into the items of a list, and would hold nothing without any error. */

import type { IndexDefinition, Shape } from '../../../core/machine/features/collection/collection-types.ts';
import { warnOnce } from '../../../lib/process/warn-once.ts';
import { has, shapeAt } from '../shape/check-shape.ts';

/** Returns the paths that an index reads. */
export function pathsOf({ on, where = [] }: IndexDefinition): readonly string[] {
  return [...on, ...where.map(({ field }) => field)];
}

/** @param listOn - returns the part of a path that is a list, if there is one */
export function warnOfListsOnPaths(
  collection: string,
  indexes: readonly IndexDefinition[],
  listOn: (path: string) => string | undefined,
): void {
  for (const index of indexes) {
    for (const path of index.where === undefined ? index.on : pathsOf(index)) {
      const list = path.includes('.') ? listOn(path) : undefined;
      if (list === undefined) continue;
      const message = `the index ${index.name} of ${JSON.stringify(collection)} finds no value at ${path}, since ${list} is a list: derive a list of those values, and index it with each()`;
      warnOnce(message, { code: 'KVORUM_INDEX_THROUGH_LIST' });
    }
  }
}

/** Like `listOnPath`, for a shape. */
export function listInShape(shape: Shape, path: string): string | undefined {
  const parents = Array.from(path.matchAll(/\./g), ({ index }) => path.slice(0, index));
  return parents.find((parent) => has(shapeAt(shape, parent), 'list') || has(shapeAt(shape, parent), 'set'));
}
