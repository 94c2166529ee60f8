/**
 * Compares a value with a schema's output for it. The items of a list, a set or a map are compared only by position, and
 * only if the schema has changed no value among them. Otherwise nothing shows which item has become which.
 */

import { types } from 'node:util';
import { DOCUMENT_DEPTH_MAX } from '../../../core/machine/features/collection/collection-limits.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { isObject, isPlain } from '../../../lib/base/is-object.ts';
import { type DocumentPath, hasFields, type PlainObject } from '../plain-objects.ts';

/** A field that only one of two values has. */
export interface LoneField {
  readonly path: DocumentPath;
  readonly value: unknown;
  /** The object of the first value that has the field, or lacks it. */
  readonly parent: PlainObject;
}

export interface Differences {
  /** The values that differ. A list stands for all values in it, so these paths have no positions. */
  readonly changed: DocumentPath[];
  readonly dropped: LoneField[];
  readonly added: LoneField[];
}

/** A deeper value may contain itself, and cannot be stored. A map adds two levels. */
const DEPTH_MAX = 3 * DOCUMENT_DEPTH_MAX;

export function findDifferences(before: unknown, after: unknown): Differences {
  const differences: Differences = { changed: [], dropped: [], added: [] };
  compare(before, after, [], differences);
  return differences;
}

/** Whether two values are stored alike. An undefined field counts as absent. */
export function isSame(one: unknown, other: unknown, depth = 0): boolean {
  if (one === other) return true;
  if (depth > DEPTH_MAX) return false;
  if (!isObject(one) || !isObject(other)) return Object.is(one, other);
  if (Array.isArray(one) && Array.isArray(other))
    return one.length === other.length && one.every((item, at) => isSame(item, other[at], depth + 1));
  if (isPlain(one) && isPlain(other)) {
    let count = 0;
    for (const name in one) {
      if (one[name] === undefined) continue;
      if (!Object.hasOwn(other, name) || !isSame(one[name], other[name], depth + 1)) return false;
      count++;
    }
    for (const name in other) if (other[name] !== undefined) count--;
    return count === 0;
  }
  if (types.isDate(one) && types.isDate(other)) return Object.is(one.getTime(), other.getTime());
  if (types.isUint8Array(one) && types.isUint8Array(other)) return Buffer.compare(one, other) === 0;
  return areLists(one, other) && isSame(itemsIn(one), itemsIn(other), depth);
}

/** Whether both values are lists, both sets, or both maps. */
export function areLists(one: unknown, other: unknown): boolean {
  if (Array.isArray(one)) return Array.isArray(other);
  return types.isSet(one) ? types.isSet(other) : types.isMap(one) && types.isMap(other);
}

/** Returns the items of a list or a set, or the entries of a map. */
export function itemsIn(list: unknown): readonly unknown[] {
  return Array.isArray(list) ? list : [...(list as Iterable<unknown>)];
}

/** Returns a text that the paths of a field in all items of a list share. */
export function withoutPositions(path: DocumentPath): string {
  return JSON.stringify(path.map((name) => (typeof name === 'number' ? 0 : name)));
}

/** Like `withoutPositions`, but faster for the usual path of one name. */
export function pathKey(path: DocumentPath): string {
  return path.length === 1 ? `.${path[0]}` : withoutPositions(path);
}

/** @throws StoreError BAD_REQUEST if a walk has gone so deep that the value cannot be stored */
export function requireDepth(path: DocumentPath): void {
  if (path.length > DEPTH_MAX)
    throw new StoreError('BAD_REQUEST', `${path[0]} is invalid: it contains itself, or is nested too deeply`);
}

/** @param path - grows and shrinks during the walk, which every read makes */
function compare(before: unknown, after: unknown, path: (string | number)[], found: Differences): void {
  if (before === after) return;
  requireDepth(path);
  if (!Array.isArray(after) && isPlain(after) && (isPlain(before) || hasFields(before)))
    compareFields(before, after, path, found);
  else if (isSame(before, after)) return;
  else if (areLists(before, after)) compareItems(itemsIn(before), itemsIn(after), path, found);
  else found.changed.push([...path]);
}

function compareFields(
  before: PlainObject,
  after: PlainObject,
  path: (string | number)[],
  found: Differences,
): void {
  for (const name in before) {
    const value = before[name];
    if (value === undefined || value === after[name] || !Object.hasOwn(before, name)) continue;
    path.push(name);
    if (Object.hasOwn(after, name)) compare(value, after[name], path, found);
    else found.dropped.push({ path: [...path], value, parent: before });
    path.pop();
  }
  for (const name in after) {
    const value = after[name];
    if (value !== undefined && (before[name] === undefined || !Object.hasOwn(before, name)))
      found.added.push({ path: [...path, name], value, parent: before });
  }
}

function compareItems(
  before: readonly unknown[],
  after: readonly unknown[],
  path: (string | number)[],
  found: Differences,
): void {
  const inner: Differences = { changed: [], dropped: [], added: [] };
  if (before.length === after.length)
    before.forEach((item, at) => compare(item, after[at], [...path, at], inner));
  if (before.length !== after.length || inner.changed.length > 0 || hasMovedField(inner)) {
    found.changed.push([...path]);
    return;
  }
  for (const field of inner.dropped) found.dropped.push(field);
  for (const field of inner.added) found.added.push(field);
}

/** Items that share no field can swap their positions without a changed value. */
function hasMovedField({ dropped, added }: Differences): boolean {
  if (dropped.length === 0 || added.length === 0) return false;
  const names = new Set(dropped.map(({ path }) => withoutPositions(path)));
  return added.some(({ path }) => names.has(withoutPositions(path)));
}
