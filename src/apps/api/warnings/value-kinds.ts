import type { DefinedCollection } from '../../../client/collection/define-collection.ts';
import { toJson } from '../../../client/collection/plain-objects.ts';
import { isAny, itemShape, kindOf, shapeAt } from '../../../client/collection/shape/check-shape.ts';
import type { ShapeKind } from '../../../core/machine/features/collection/collection-types.ts';
import type { FieldError } from '../../shared/problem.ts';
import type { RequestWarning } from './request-warnings.ts';

/** A value of each kind that an index holds. */
const EXAMPLES: { readonly [Kind in ShapeKind]?: string } = {
  text: '"7"',
  number: '7',
  boolean: 'true',
  date: '{"$date":"2030-01-31T12:00:00Z"}',
  bigint: '{"$bigint":"7"}',
  bytes: '{"$bytes":"AP8="}',
};

/** Returns a warning if a key or a query's value is of a kind that the schema does not store in its field. */
export function checkKind(
  defined: DefinedCollection,
  field: string,
  value: unknown,
  location: Omit<FieldError, 'detail'>,
): readonly RequestWarning[] {
  const whole = shapeAt(defined.shape.stored, field);
  const shape = [...whole, ...itemShape(whole)];
  if (value === null || isAny(shape)) return [];
  const kinds = shape.map(({ kind }): ShapeKind => (kind === 'integer' ? 'number' : kind));
  const actual = kindOf(toJson(value));
  const expected = kinds.find((kind) => kind in EXAMPLES);
  if (expected === undefined || kinds.includes(actual)) return [];
  const detail = `is of the kind ${actual}, but the schema stores values such as ${EXAMPLES[expected]}`;
  return [{ subject: defined.name, ...location, detail }];
}
