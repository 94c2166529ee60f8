/** The names that an expression can see, all in lower case. */

import type { JsonLayout } from '../column-type.ts';

export type Columns = readonly (readonly [name: string, layout: JsonLayout | undefined])[];

export interface Scope {
  /** The collections and common table expressions. */
  readonly sources: ReadonlyMap<string, Columns>;
  readonly tables: ReadonlyMap<string, Columns>;
  readonly columns: Columns;
  /** The aliases that a bare name means instead of a column, as in HAVING outside aggregates. */
  readonly aliases?: Columns;
  readonly outer?: Scope;
}

/** Stands for any number of columns of which nothing is known. */
export const UNKNOWN_COLUMNS: Columns = [['*', undefined]];

export function innerScope(outer: Scope, columns: Columns, tables: Scope['tables'] = new Map()): Scope {
  return { sources: outer.sources, tables, columns, outer };
}

/** Finds the column with which a path starts, and the number of names that select it. */
export function findColumn(
  scope: Scope | undefined,
  path: readonly string[],
): { readonly length: number; readonly layout?: JsonLayout | undefined } {
  if (scope === undefined) return { length: path.length };
  const names = path.map((name) => name.toLowerCase());
  const alias = names.length === 1 ? scope.aliases?.find(([name]) => name === names[0]) : undefined;
  if (alias !== undefined) return { length: 1, layout: alias[1] };
  for (const length of [3, 2, 1]) {
    const columns = length === 1 ? scope.columns : scope.tables.get(names.slice(0, length - 1).join('.'));
    const column = columns?.find(([name]) => name === names[length - 1]);
    if (column !== undefined) return { length, layout: column[1] };
  }
  const row = scope.tables.get(names[0] ?? '');
  return row === undefined
    ? findColumn(scope.outer, path)
    : { length: path.length, layout: path.length === 1 ? { fields: new Map(row) } : undefined };
}

/** Whether the position of each column is known. */
export function isComplete(columns: Columns): boolean {
  return columns.every(([name]) => name !== '*');
}

/** Applies a list of column aliases. */
export function renameColumns(columns: Columns, aliases: readonly string[] = []): Columns {
  if (aliases.length === 0) return columns;
  if (!isComplete(columns))
    return [...aliases.map((name) => [name.toLowerCase(), undefined] as const), ...UNKNOWN_COLUMNS];
  return columns.map(([name, layout], at) => [aliases[at]?.toLowerCase() ?? name, layout]);
}
