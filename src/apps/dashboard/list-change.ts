import { isObject } from '../../lib/base/is-object.ts';

/** Diff of a list: each element is either a new item or the index of an item in the previous list. */
export type ListChange = readonly (object | number)[];

/** Whether a part of a view's data is a list of objects. Such lists are sent as diffs. */
export function isList(part: unknown): part is readonly object[] {
  return Array.isArray(part) && part.every(isObject);
}

/** Computes the diff between two versions of a list, for `applyChange`. */
export function listChange(before: readonly object[], now: readonly object[]): ListChange {
  const positions = new Map(before.map((item, position) => [JSON.stringify(item), position]));
  return now.map((item) => positions.get(JSON.stringify(item)) ?? item);
}

/** Rebuilds a list from its previous version and a diff made by `listChange`. */
export function applyChange(before: unknown, change: ListChange): readonly unknown[] {
  const known = Array.isArray(before) ? (before as readonly unknown[]) : [];
  return change.map((item) => (typeof item === 'number' ? known[item] : item));
}
