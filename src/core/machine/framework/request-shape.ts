/**
 * Describes the requests that a module of a custom state machine knows, as a set of paths that members can compare:
 * `open` is a kind, `open.by.name` a field, and `open.colour=red` a choice of `oneOf`. A list has the paths of its item.
 *
 * A path that ends in `.` or `=` says that the fields or choices below it are listed, and `.` alone that the kinds are.
 * Whatever is not listed, such as the fields of a kind with its own `parse`, is not compared.
 */

import { isRecord } from '../../../lib/base/is-object.ts';
import type { Field, FieldMap } from './field.ts';

export type RequestShape = ReadonlySet<string>;

const KINDS = '.';

export function shapeOf(kinds: Readonly<Record<string, { readonly fields?: FieldMap }>>): RequestShape {
  const paths = Object.entries(kinds).flatMap(([kind, { fields }]) =>
    pathsOf(kind, fields ? { fields } : {}),
  );
  return new Set([KINDS, ...paths]);
}

function pathsOf(path: string, { fields, choices }: Pick<Field<unknown>, 'fields' | 'choices'>): string[] {
  if (choices !== undefined) return [path, `${path}=`, ...choices.map((choice) => `${path}=${choice}`)];
  if (fields === undefined) return [path];
  return [
    path,
    `${path}.`,
    ...Object.entries(fields).flatMap(([name, each]) => pathsOf(`${path}.${name}`, each)),
  ];
}

/**
 * Returns the first path of a parsed request that `known` lacks; undefined if there is none.
 *
 * @param source - a shape that contains the request
 */
export function firstUnknown(
  request: unknown,
  source: RequestShape,
  known: RequestShape,
): string | undefined {
  const isListed = (marker: string): boolean => source.has(marker) && known.has(marker);
  const search = (path: string, value: unknown, skipped?: string): string | undefined => {
    if (!known.has(path)) return path;
    if (typeof value === 'string' && isListed(`${path}=`)) return search(`${path}=${value}`, null);
    if (Array.isArray(value)) return firstOf(value, (item) => search(path, item));
    if (!isRecord(value) || !isListed(`${path}.`)) return undefined;
    const names = Object.keys(value).filter((name) => name !== skipped);
    return firstOf(names, (name) => search(`${path}.${name}`, value[name]));
  };
  if (!isListed(KINDS) || !isRecord(request) || typeof request['kind'] !== 'string') return undefined;
  return search(request['kind'], request, 'kind');
}

function firstOf<Item>(items: readonly Item[], find: (item: Item) => string | undefined): string | undefined {
  for (const item of items) {
    const found = find(item);
    if (found !== undefined) return found;
  }
  return undefined;
}

export function isWithin(inner: RequestShape, outer: RequestShape): boolean {
  return [...inner].every((path) => outer.has(path));
}

/** The shape of a state machine that is not made by `defineMachine`. */
export const NO_SHAPE: RequestShape = new Set();
