/** Finds the fields of a payload that its own schema would strip, by what the schema declares. */

import { types } from 'node:util';
import type { Shape, ShapeVariant } from '../../core/machine/features/collection/collection-types.ts';
import { StoreError } from '../../lib/base/errors.ts';
import {
  type DocumentPath,
  isPlain,
  ownValue,
  type PlainObject,
  toJson,
} from '../collection/plain-objects.ts';
import { accepts, fieldShape, isAny, itemShape } from '../collection/shape/check-shape.ts';

const PROBLEM = 'is not a field of the schema';
const ADVICE =
  'Correct its name, declare it in the schema, or omit it. To pass on any field, use z.looseObject() or its equivalent.';
/** Maximum number of fields that a message names. */
const NAMED_MAX = 5;

/**
 * Refuses a field that the schema neither declares nor outputs. A declared field passes, whatever a transformation makes
 * of it, and so does any field where the declaration cannot be read, as behind `z.preprocess`.
 *
 * @param shape - what the schema accepts
 * @param output - the schema's output for `value`
 * @throws StoreError BAD_REQUEST
 */
export function refuseStrippedFields(what: string, shape: Shape, value: unknown, output: unknown): void {
  const paths = findStripped(shape, value, output);
  if (paths.length === 0) return;
  const named = paths.slice(0, NAMED_MAX).map((path) => `${path.join('.')} ${PROBLEM}`);
  const more = paths.length > NAMED_MAX ? `; and ${paths.length - NAMED_MAX} more` : '';
  throw new StoreError('BAD_REQUEST', `${what} is refused: ${named.join('; ')}${more}`, {
    outcome: 'not-applied',
    advice: ADVICE,
    issues: paths.map((path) => ({ path, message: PROBLEM })),
  });
}

function findStripped(shape: Shape, value: unknown, output: unknown): readonly DocumentPath[] {
  if (value === output || isAny(shape)) return [];
  if (Array.isArray(value) || types.isSet(value)) {
    const items = itemShape(shape);
    const outputs = Array.isArray(output) || types.isSet(output) ? [...(output as Iterable<unknown>)] : [];
    return [...(value as Iterable<unknown>)].flatMap((item, at) =>
      below(at, findStripped(items, item, outputs[at])),
    );
  }
  if (!isPlain(value)) return [];
  const objects = variantsFor(shape, value);
  if (objects.length === 0) return [];
  return Object.entries(value).flatMap(([name, each]) => {
    const inner = fieldShape(objects, name);
    if (inner.length > 0) return below(name, findStripped(inner, each, ownValue(output, name)));
    // ArkType passes on the fields that it does not declare.
    return each === undefined || ownValue(output, name) !== undefined ? [] : [[name]];
  });
}

/** Returns the objects of a union that can accept a value, judging by their literal fields, or else all of them. */
function variantsFor(shape: Shape, value: PlainObject): Shape {
  const objects = shape.filter(({ kind }) => kind === 'object');
  const fits = ({ fields = {} }: ShapeVariant): boolean =>
    Object.entries(fields).every(([name, field]) => {
      const literals = field.every(({ values }) => values !== undefined);
      return !literals || accepts(field, toJson(ownValue(value, name)));
    });
  const fitting = objects.length > 1 ? objects.filter(fits) : objects;
  return fitting.length > 0 ? fitting : objects;
}

function below(name: string | number, paths: readonly DocumentPath[]): readonly DocumentPath[] {
  return paths.map((path) => [name, ...path]);
}
