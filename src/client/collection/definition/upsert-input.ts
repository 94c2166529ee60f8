/** Decides whether the cluster can merge the input of an upsert without a read of the stored document. */

import type { Shape } from '../../../core/machine/features/collection/collection-types.ts';
import { isPlain } from '../../../lib/base/is-object.ts';
import { ownValue, type PlainObject } from '../plain-objects.ts';
import { declaredNames, fieldShape, isAny, itemShape, partShape } from '../shape/shape-variants.ts';
import { findDifferences } from './differences.ts';

/**
 * Says what a merge of `checked` in the cluster could do to a field that `input` does not name; undefined if nothing.
 *
 * @param shape - what the schema accepts
 */
export function whyUnmergeable(shape: Shape, input: unknown, checked: PlainObject): string | undefined {
  const isReset = (path: readonly (string | number)[]): boolean => {
    if (path.some((name) => typeof name === 'number')) return false;
    const isComputed = path.reduce(partShape, shape).length === 0;
    return !isComputed || !hasAllFields(shape, checked);
  };
  const reset = findDifferences(input, checked).added.find(({ path }) => isReset(path));
  if (reset !== undefined) return `would reset ${reset.path.join('.')}, which the document omits`;
  // A schema that returns its input, such as z.custom(), has no variants from which it strips fields.
  if (isAny(shape) && checked !== input)
    return 'could mix two variants of a union, since the definition of the schema cannot be read';
  return hasUnion(shape, checked) ? 'could mix two variants of a union' : undefined;
}

/** Whether a value has every field that a shape declares, so that a merge leaves none of the stored ones that it knows. */
export function hasAllFields(shape: Shape, value: unknown): boolean {
  if (!isPlain(value)) return true;
  if (isAny(shape) || shape.some(({ kind, items }) => kind === 'object' && items !== undefined)) return false;
  return declaredNames(shape).every((name) => {
    const field = ownValue(value, name);
    return field !== undefined && hasAllFields(fieldShape(shape, name), field);
  });
}

/** Whether a value has a list of objects or lists, whose stored items may have unknown fields. */
export function hasNestedItems(value: unknown, parents: readonly unknown[] = []): boolean {
  if (isList(value)) return [...value.values()].some((item) => isPlain(item) || Array.isArray(item));
  if (!isPlain(value) || parents.includes(value)) return false;
  return Object.values(value).some((each) => hasNestedItems(each, [...parents, value]));
}

/**
 * Whether a value has an object inside a list, of whose stored version the schema would not know every field. A write
 * that reads keeps such fields, and one that replaces the list drops them.
 *
 * @param depth - the number of lists around the value
 */
export function mayDropListFields(shape: Shape, input: unknown, checked: unknown, depth = 0): boolean {
  // A schema that returns its input, such as z.unknown(), knows every field.
  if (isAny(shape) || shape.length === 0)
    return checked !== input && (hasNestedItems(checked) || (depth > 0 && isPlain(checked)));
  if (isList(checked)) {
    const inputs = isList(input) ? [...input.values()] : [];
    return [...checked.values()].some((item, at) =>
      mayDropListFields(itemShape(shape), inputs[at], item, depth + 1),
    );
  }
  if (!isPlain(checked)) return false;
  if (depth > 0 && shape.some(({ kind, items }) => kind === 'object' && items === undefined)) return true;
  return Object.entries(checked).some(([name, each]) =>
    mayDropListFields(fieldShape(shape, name), ownValue(input, name), each, depth),
  );
}

function isList(value: unknown): value is readonly unknown[] | Set<unknown> | Map<unknown, unknown> {
  return Array.isArray(value) || value instanceof Set || value instanceof Map;
}

function hasUnion(shape: Shape, value: unknown): boolean {
  if (!isPlain(value) || isAny(shape)) return false;
  if (shape.filter(({ kind }) => kind === 'object').length > 1) return true;
  return Object.entries(value).some(([name, each]) => hasUnion(fieldShape(shape, name), each));
}
