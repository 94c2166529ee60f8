/**
 * Checks a write against a published shape (see shape-variants.ts), for tools that cannot run the application's schema. Values
 * are typed JSON as `JSON.parse` returns it, so the dashboard's page can check them too.
 *
 * Only what the write changes is checked, so a stored document that does not fit can still be edited. For the shape of
 * `{ name: text, age: number }` and the stored `{ name: 5, age: 30 }`, the new value `{ name: 5, age: 'x', city: 'Oslo' }` has
 * an error at `age`, a warning at `city`, and no issue at `name`.
 */

import type { NumberBounds, Shape } from '../../../core/machine/features/collection/collection-types.ts';
import { fieldsOf } from '../../../core/machine/features/collection/document-json.ts';
import { isObject } from '../../../lib/base/is-object.ts';
import { excerpt } from '../../../lib/text/excerpt.ts';
import {
  accepts,
  declaredNames,
  describeShape,
  fieldShape,
  hasKind,
  isAny,
  itemShape,
  itemsOf,
  kindOf,
  objectsFor,
} from './shape-variants.ts';

/** A difference between a value and its shape. */
export interface ShapeIssue {
  /** False for an unknown or a missing field, and true for a wrong value. */
  readonly isError: boolean;
  readonly path: string;
  readonly message: string;
  /** With `definition`, the value may be right, but only the application's definition can tell. */
  readonly rule?: 'bounds' | 'definition';
}

/** Returns the issue of a changed value, without those of its parts; otherwise the shape by which to check the parts. */
type Judge = (shape: Shape, json: unknown, path: string) => ShapeIssue | Shape;

const BOUNDS: Readonly<
  Record<keyof NumberBounds, readonly [words: string, holds: (sign: number) => boolean]>
> = {
  gt: ['greater than', (sign) => sign > 0],
  gte: ['at least', (sign) => sign >= 0],
  lt: ['less than', (sign) => sign < 0],
  lte: ['at most', (sign) => sign <= 0],
};

/**
 * Returns the wrong kinds and enum values, and the unknown and missing fields, among the parts of a value that differ from
 * the stored one.
 *
 * @param json - undefined if the field is missing
 * @param stored - undefined if the value is new
 */
export function checkShape(shape: Shape, json: unknown, stored: unknown, path = ''): readonly ShapeIssue[] {
  return checkChanges(judgeKind, shape, [json, stored], path);
}

/** Like `checkShape`, but returns the numbers that are out of bounds, and the values that the schema transforms. */
export function checkRules(shape: Shape, json: unknown, stored: unknown): readonly ShapeIssue[] {
  return checkChanges(judgeRules, shape, [json, stored], '');
}

/** Whether two values of typed JSON are equal, whatever the order of their fields. */
export function isSameJson(one: unknown, other: unknown): boolean {
  if (!isObject(one) || !isObject(other) || Array.isArray(one) !== Array.isArray(other)) return one === other;
  const names = Object.keys(one);
  return (
    names.length === Object.keys(other).length &&
    names.every((name) => Object.hasOwn(other, name) && isSameJson(one[name], other[name]))
  );
}

function judgeKind(shape: Shape, json: unknown, path: string): ShapeIssue | Shape {
  if (shape.length === 0)
    return json === undefined ? shape : { isError: false, path, message: `the schema has no field ${path}` };
  if (json === undefined)
    return accepts(shape, json) ? shape : { isError: false, path, message: `the schema requires ${path}` };
  if (accepts(shape, json)) return shape;
  const actual = excerpt(JSON.stringify(json));
  return { isError: true, path, message: `${path} must be ${describeShape(shape)}, not ${actual}` };
}

function judgeRules(shape: Shape, json: unknown, path: string): ShapeIssue | Shape {
  const fields = fieldsOf(json);
  const objects = fields === undefined || isAny(shape) ? [] : objectsFor(shape, fields);
  const variants = objects.length > 0 ? objects : shape.filter((variant) => accepts([variant], json));
  if (variants.some(({ isTransformed, repeatsTransformed }) => isTransformed ?? repeatsTransformed)) {
    const message = `the schema transforms ${path || 'the document'}, which only the application's definition can do`;
    return { isError: true, path, message, rule: 'definition' };
  }
  if (kindOf(json) !== 'number') return variants;
  const number = Number(isObject(json) ? json['$number'] : json);
  const violations = variants.map(({ bounds = {} }) =>
    Object.entries(bounds).flatMap(([name, bound]) => {
      const [words, holds] = BOUNDS[name as keyof NumberBounds];
      return holds(number - bound) ? [] : `${words} ${bound}`;
    }),
  );
  if (violations.length === 0 || violations.some(({ length }) => length === 0)) return variants;
  return {
    isError: true,
    path,
    message: `${path} must be ${violations[0]?.[0]}, not ${number}`,
    rule: 'bounds',
  };
}

function checkChanges(
  judge: Judge,
  whole: Shape,
  [json, stored]: readonly [json: unknown, stored: unknown],
  path: string,
): readonly ShapeIssue[] {
  if (stored !== undefined && isSameJson(json, stored)) return [];
  if (json === undefined && stored === undefined && hasKind(whole, 'absent')) return [];
  const shape = judge(whole, json, path);
  if ('message' in shape) return [shape];
  if (shape.length === 0 || isAny(shape)) return [];
  const inner = (name: string | number): string => (path === '' ? String(name) : `${path}.${name}`);
  const fields = fieldsOf(json);
  if (fields === undefined) {
    // An item that has only moved is unchanged. A value that is no list or set has no items, and ends the recursion.
    const kept = new Set(itemsOf(stored).map((item) => JSON.stringify(item)));
    return itemsOf(json).flatMap((item, at) =>
      kept.has(JSON.stringify(item))
        ? []
        : checkChanges(judge, itemShape(shape), [item, itemsOf(stored)[at]], inner(at)),
    );
  }
  const after = new Map(Object.entries(fields));
  const storedFields = fieldsOf(stored);
  const before = new Map(Object.entries(storedFields ?? {}));
  // A new object must have all required fields. In a stored one, only a field that the write removes counts as missing.
  const expected = storedFields === undefined ? declaredNames(shape) : before.keys();
  const issues = [...new Set([...after.keys(), ...expected])].flatMap((name) =>
    checkChanges(judge, fieldShape(shape, name), [after.get(name), before.get(name)], inner(name)),
  );
  // Each field may fit another variant of a union.
  const fits = (each: typeof storedFields): boolean =>
    each === undefined || objectsFor(shape, each).length > 0;
  if (issues.length > 0 || judge !== judgeKind || fits(fields) || !fits(storedFields)) return issues;
  return [{ isError: false, path, message: `${path || 'the document'} fits no variant of the schema` }];
}
