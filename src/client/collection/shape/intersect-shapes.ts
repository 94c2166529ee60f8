import type {
  NumberBounds,
  Shape,
  ShapeVariant,
} from '../../../core/machine/features/collection/collection-types.ts';
import {
  ANY,
  declaredNames,
  fieldShape,
  hasTransformedPart,
  isNumeric,
  TRANSFORMED,
  UNKNOWN,
} from './shape-variants.ts';

/** Maximum number of alternatives of an intersection, which multiplies those of its members. */
const VARIANTS_MAX = 1_000;

/** Returns the values that both shapes allow. An object has the fields of both. */
export function intersectShapes(one: Shape, other: Shape): Shape {
  if (one === ANY) return other;
  if (one.length * other.length <= VARIANTS_MAX)
    return one.flatMap((left) => other.flatMap((right) => intersectVariants(left, right)));
  return hasTransformedPart([...one, ...other]) ? TRANSFORMED : UNKNOWN;
}

function intersectVariants(one: ShapeVariant, other: ShapeVariant): ShapeVariant | [] {
  const both = { ...one, ...other };
  if (one.kind === 'any' || other.kind === 'any') {
    const { kind } = one.kind === 'any' ? other : one;
    // The object also keeps the fields that only the other member knows.
    return kind === 'object' ? { items: both.isUnknown ? UNKNOWN : ANY, ...both, kind } : { ...both, kind };
  }
  if (one.kind !== other.kind && !(isNumeric(one) && isNumeric(other))) return [];
  const values = one.values?.filter((value) => other.values?.includes(value) !== false) ?? other.values;
  if (values?.length === 0) return [];
  const fields = declaredNames([one, other]).map((name) => {
    const shapes = [one, other].map((each) => fieldShape([each], name)).filter(({ length }) => length > 0);
    return [name, shapes.length === 0 ? [] : shapes.reduce(intersectShapes)] as const;
  });
  return {
    ...both,
    kind: one.kind === other.kind ? one.kind : 'integer',
    ...(values && { values }),
    ...(both.fields && { fields: Object.fromEntries(fields) }),
    ...(one.items && other.items && { items: intersectShapes(one.items, other.items) }),
    ...(one.bounds && other.bounds && { bounds: intersectBounds(one.bounds, other.bounds) }),
  };
}

function intersectBounds(one: NumberBounds, other: NumberBounds): NumberBounds {
  const entries = Object.entries({ ...one, ...other }).map(([name, bound]) => {
    const own = one[name as keyof NumberBounds] ?? bound;
    return [name, name.startsWith('g') ? Math.max(own, bound) : Math.min(own, bound)];
  });
  return Object.fromEntries(entries) as NumberBounds;
}
