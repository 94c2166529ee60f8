/**
 * Checks a write against a published shape (see shape-variants.ts), for tools that cannot run the application's schema. Values
 * are typed JSON as `JSON.parse` returns it, so the dashboard's page can check them too.
 *
 * Only what the write changes is checked, so a stored document that does not fit can still be edited. For the shape of
 * `{ name: text, age: number }` and the stored `{ name: 5, age: 30 }`, the new value `{ name: 5, age: 'x', city: 'Oslo' }` has
 * an error at `age`, a warning at `city`, and no issue at `name`.
 */

import type { Shape } from '../../../core/machine/features/collection/collection-types.ts';
import { fieldsOf } from '../../../core/machine/features/collection/document-json.ts';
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
} from './shape-variants.ts';

/** A difference between a value and its shape. */
export interface ShapeIssue {
  /** True for a wrong kind or enum value. An unknown or a missing field only deserves a warning. */
  readonly isError: boolean;
  readonly path: string;
  readonly message: string;
}

/**
 * Returns the issues of the parts of a value that differ from the stored one.
 *
 * @param json - undefined if the field is missing
 * @param stored - undefined if the value is new
 */
export function checkShape(shape: Shape, json: unknown, stored: unknown, path = ''): readonly ShapeIssue[] {
  if (isAny(shape) || (stored !== undefined && JSON.stringify(json) === JSON.stringify(stored))) return [];
  if (shape.length === 0)
    return json === undefined ? [] : [{ isError: false, path, message: `the schema has no field ${path}` }];
  if (json === undefined)
    return hasKind(shape, 'absent') ? [] : [{ isError: false, path, message: `the schema requires ${path}` }];
  if (!accepts(shape, json)) {
    const actual = excerpt(JSON.stringify(json));
    return [{ isError: true, path, message: `${path} must be ${describeShape(shape)}, not ${actual}` }];
  }
  const inner = (name: string | number): string => (path === '' ? String(name) : `${path}.${name}`);
  const fields = fieldsOf(json);
  if (fields === undefined) {
    // An item that has only moved is unchanged. A value that is no list or set has no items, and ends the recursion.
    const kept = new Set(itemsOf(stored).map((item) => JSON.stringify(item)));
    return itemsOf(json).flatMap((item, at) =>
      kept.has(JSON.stringify(item))
        ? []
        : checkShape(itemShape(shape), item, itemsOf(stored)[at], inner(at)),
    );
  }
  const after = new Map(Object.entries(fields));
  const before = new Map(Object.entries(fieldsOf(stored) ?? {}));
  // A new object must have all required fields. In a stored one, only a field that the write removes counts as missing.
  const expected = fieldsOf(stored) === undefined ? declaredNames(shape) : before.keys();
  return [...new Set([...after.keys(), ...expected])].flatMap((name) =>
    checkShape(fieldShape(shape, name), after.get(name), before.get(name), inner(name)),
  );
}
