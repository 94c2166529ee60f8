import type { Shape } from '../../../core/machine/features/collection/collection-types.ts';
import { declares, fieldShape, hasKind, isAny, shapeAt } from './shape-variants.ts';

/**
 * Whether a stored document may lack a field. If shapes cannot tell, it `possibly` does, or the answer is undefined if the
 * schema requires the field by a rule that no shape describes. A tool gets `unpublished` if no shape names the field.
 * Another release's client reads only whether this is truthy.
 */
export type Absence = boolean | 'possibly' | 'unpublished' | undefined;

/**
 * Says whether a stored document may lack the field at a path. A default counts as present, since it is stored before it
 * is indexed.
 *
 * @param stored - what a write stores
 * @param defaults - what the schema accepts, at least its optional fields. It tells where a transformation hides `stored`.
 */
export function mayBeMissing(
  stored: Shape,
  defaults: Shape,
  path: string,
  ifUndeclared: Absence = 'possibly',
): Absence {
  const derived = stored.flatMap((variant) => variant.derived ?? []);
  if (derived.some((each) => `${path}.`.startsWith(`${each}.`))) return 'possibly';
  if (isOptionalAt(stored, path) || isOptionalAt(defaults, path)) return true;
  if (!declares(stored, path)) return declares(defaults, path) ? undefined : ifUndeclared;
  const field = shapeAt(stored, path);
  if (!isAny(field)) return false;
  return field.some(({ isUnknown }) => isUnknown) ? undefined : 'possibly';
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
