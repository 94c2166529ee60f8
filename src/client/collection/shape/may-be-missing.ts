import type { Shape } from '../../../core/machine/features/collection/collection-types.ts';
import { declares, fieldShape, hasKind } from './shape-variants.ts';

/**
 * Whether a stored document may lack the field at a path; undefined if the shapes cannot tell. `derive` may omit each of
 * its fields. A default counts as present, since it is stored before it is indexed.
 *
 * @param stored - what a write stores
 * @param defaults - what the schema accepts, at least its optional fields. It tells where a transformation hides `stored`.
 */
export function mayBeMissing(stored: Shape, defaults: Shape, path: string): boolean | undefined {
  const derived = stored.flatMap((variant) => variant.derived ?? []);
  if (derived.some((each) => `${path}.`.startsWith(`${each}.`))) return true;
  if (isOptionalAt(stored, path) || isOptionalAt(defaults, path)) return true;
  return declares(stored, path) || declares(defaults, path) ? false : undefined;
}

/** Whether a shape declares that a field, or an object on its path, may be missing and has no default. */
function isOptionalAt(shape: Shape, path: string): boolean {
  let parent = shape;
  for (const name of path.split('.')) {
    if (hasKind(parent, 'null')) return true;
    parent = fieldShape(parent, name);
    if (parent.some((each) => each.kind === 'absent' && (each.default ?? each.isGenerated) === undefined))
      return true;
  }
  return false;
}
