/**
 * Maps and wide or deep objects are JSON in their tables, and DuckDB would compare their fields as text. So a statement is rewritten
 * to convert each path into them that it names. A value whose origin cannot be followed stays JSON. The same pass makes `//` exact.
 */

import {
  nodesIn,
  operandsOf,
  type SyntaxNode,
  type SyntaxTree,
  isSameExpression,
  replaceNode,
} from '../syntax-tree.ts';
import { ExpressionRewriter, refuseUnnest } from './expression-rewriter.ts';
import { type JsonPaths, mergeLayouts } from './json-paths.ts';
import { refuseMixedOrder } from './mixed-order.ts';
import {
  type Columns,
  findColumn,
  innerScope,
  isComplete,
  renameColumns,
  type Scope,
  UNKNOWN_COLUMNS,
} from './scope.ts';

interface Rewrite {
  readonly expressions: ExpressionRewriter;
  /** The selected expressions without an alias, each with its original form. */
  readonly unnamed: Map<SyntaxNode, SyntaxNode>;
}

/**
 * Returns the statement that calls the macros of `paths`; undefined if it needs none.
 *
 * @param print - returns the SQL of a tree
 */
export async function rewriteStatement(
  original: SyntaxTree,
  {
    sources,
    paths,
    values,
  }: Pick<Scope, 'sources'> & { readonly paths: JsonPaths; readonly values: readonly unknown[] },
  print: (tree: SyntaxTree) => Promise<string>,
): Promise<string | undefined> {
  const tree = structuredClone(original);
  const rewrite: Rewrite = {
    expressions: new ExpressionRewriter(paths, values, (node, scope) => rewriteQuery(rewrite, node, scope)),
    unnamed: new Map(),
  };
  rewrite.expressions.rewriteWithin(tree, { sources, tables: new Map(), columns: [] });
  if (paths.macros.size === 0) return undefined;
  for (const [item, original] of rewrite.unnamed) {
    const node = {
      type: 'SELECT_NODE',
      cte_map: { map: [] },
      select_list: [original],
      from_table: { type: 'EMPTY' },
      aggregate_handling: 'STANDARD_HANDLING',
    };
    if (item.class !== 'COLUMN_REF' && item.class !== 'POSITIONAL_REFERENCE')
      item.alias =
        original.column_names?.at(-1) ??
        (await print({ ...tree, statements: [{ node }] })).slice('SELECT '.length);
  }
  return print(tree);
}

function rewriteQuery(rewrite: Rewrite, query: SyntaxNode, outer: Scope): Columns {
  const {
    cte_map: defined,
    from_table: from,
    select_list: items = [],
    having,
    modifiers = [],
    ...clauses
  } = query;
  const sources = new Map(outer.sources);
  const scope = { ...outer, sources };
  for (const { key, value } of defined?.map ?? [])
    sources.set(
      key.toLowerCase(),
      renameColumns(rewriteQuery(rewrite, value.query_node ?? {}, scope), value.aliases),
    );
  if (from === undefined) return rewriteSetOperation(rewrite, query, scope, sources);
  const { columns, tables } = rewriteTable(rewrite, from, scope);
  // An expression also sees the aliases before it, unless a column has their name.
  const selected: Columns[number][] = [];
  const inner = innerScope(innerScope(scope, selected), columns, tables);
  for (const item of items) selected.push(...rewriteSelected(rewrite, item, inner));
  const grouped = new Set(
    query.group_expressions?.map(({ column_names: path }) => path?.at(-1)?.toLowerCase()),
  );
  const aliases = selected.filter(
    ([name]) => !grouped.has(name) && items.some(({ alias }) => alias?.toLowerCase() === name),
  );
  if (having) rewrite.expressions.rewrite(having, { ...inner, aliases });
  rewrite.expressions.rewriteWithin(clauses, inner);
  for (const { orders = [], ...others } of modifiers) {
    rewrite.expressions.rewriteWithin(others, inner);
    for (const { expression } of orders)
      if (checkSelectedOrder(expression, selected)) rewrite.expressions.rewrite(expression, inner);
      else rewrite.expressions.rewriteOrdered(expression, inner);
  }
  keepSortColumns(rewrite, query, columns, selected);
  keepGroupsReadable(rewrite, query, columns);
  return selected;
}

/**
 * Checks a key of ORDER BY that names selected columns, by alias, by position or as ALL. Returns false for any other key.
 *
 * @throws StoreError BAD_REQUEST if such a column has values of several kinds
 */
function checkSelectedOrder(key: SyntaxNode, selected: Columns): boolean {
  const position = key.literal?.kind === 'INTEGER' && isComplete(selected) ? Number(key.literal.text) : 0;
  const named = selected.filter(
    ([name], at) => (key.class === 'STAR' && !key.expr) || at + 1 === position || name === bareName(key),
  );
  for (const [name, layout] of named) refuseMixedOrder(layout, name || undefined);
  return named.length > 0;
}

/** A converted `a.x` gets the alias `x`, which ORDER BY and DISTINCT ON prefer to the column `x`, except within an expression. */
function keepSortColumns(
  { unnamed }: Rewrite,
  { select_list: items = [], modifiers = [] }: SyntaxNode,
  columns: Columns,
  selected: Columns,
): void {
  const added = new Set(
    items
      .filter((item) => item.class !== 'COLUMN_REF')
      .map((item) => unnamed.get(item)?.column_names?.at(-1)?.toLowerCase()),
  );
  for (const { alias } of items) added.delete(alias?.toLowerCase());
  const keys = modifiers.flatMap(({ orders = [], distinct_on_targets: targets = [] }) => [
    ...orders.map(({ expression }) => expression),
    ...targets,
  ]);
  for (const key of keys) {
    const node = key.class === 'COLLATE' ? (key.child ?? key) : key;
    const name = bareName(node);
    if (!added.has(name) || !columns.some(([column]) => column === name)) continue;
    // GROUP BY ALL accepts no further expression, but a position.
    const position = 1 + items.findIndex((item) => bareName(item) === name);
    replaceNode(
      node,
      position > 0 && isComplete(selected) && selected.length === items.length
        ? { class: 'CONSTANT', type: 'VALUE_CONSTANT', literal: { kind: 'INTEGER', text: String(position) } }
        : { class: 'OPERATOR', type: 'OPERATOR_COALESCE', children: [{ ...node }] },
    );
  }
}

/** Groups by the stored form of a path that a JSON function reads, since the converted form follows from it. */
function keepGroupsReadable({ expressions }: Rewrite, query: SyntaxNode, columns: Columns): void {
  const { select_list: items = [], group_expressions: groups = [], having, modifiers } = query;
  for (const group of groups) {
    const name = bareName(group);
    if (columns.some(([column]) => column === name)) continue;
    const item =
      name === undefined
        ? items[Number(group.literal?.text) - 1]
        : items.find(({ alias }) => alias?.toLowerCase() === name);
    const stored = expressions.storedFormIn([items, having, modifiers], item ?? group);
    if (stored !== undefined) replaceNode(group, stored);
  }
}

function bareName({ column_names: path }: SyntaxNode): string | undefined {
  return path?.length === 1 ? path[0]?.toLowerCase() : undefined;
}

function rewriteSetOperation(
  rewrite: Rewrite,
  query: SyntaxNode,
  scope: Scope,
  sources: Map<string, Columns>,
): Columns {
  const branches: Columns[] = [];
  // ORDER BY may repeat an expression that a branch selects, and must still equal it afterwards.
  const items = query.children?.flatMap((branch) => branch.select_list ?? []) ?? [];
  const orders = (query.modifiers ?? [])
    .flatMap((modifier) => modifier.orders ?? [])
    .map(({ expression }) => [expression, items.find((item) => isSameExpression(item, expression))] as const);
  for (const branch of [query.left, query.right, ...(query.children ?? [])]) {
    if (!branch) continue;
    const columns = rewriteQuery(rewrite, branch, scope);
    branches.push(columns);
    // The recursive branch may add values of any origin.
    if (query.cte_name !== undefined)
      sources.set(
        query.cte_name.toLowerCase(),
        renameColumns(
          columns.map(([name]) => [name, undefined]),
          query.aliases,
        ),
      );
  }
  const columns = combineBranches(query, branches);
  for (const [order, item] of orders) {
    checkSelectedOrder(order, columns);
    if (item !== undefined) replaceNode(order, item);
  }
  return columns;
}

function combineBranches(query: SyntaxNode, branches: readonly Columns[]): Columns {
  const [first] = branches;
  if (first === undefined || !branches.every(isComplete)) return UNKNOWN_COLUMNS;
  if (query.setop_type === 'UNION_BY_NAME') return mergeColumns(branches.flat());
  return first.map(([name], at) => [name, mergeLayouts(branches.map((columns) => columns[at]?.[1]))]);
}

/** Merges the columns that have the same name. */
function mergeColumns(columns: Columns): Columns {
  return Array.from(new Map(columns).keys(), (name) => [
    name,
    mergeLayouts(columns.filter(([other]) => other === name).map(([, layout]) => layout)),
  ]);
}

function rewriteTable(rewrite: Rewrite, table: SyntaxNode, scope: Scope): Scope {
  const { left, right, ...rest } = table;
  if (left === undefined || right === undefined) {
    const columns = renameColumns(rewriteSource(rewrite, table, scope), table.column_name_alias);
    const names = table.alias
      ? [table.alias]
      : [table.table_name ?? '', table.qualified_name?.path.join('.') ?? ''];
    return innerScope(scope, columns, new Map(names.map((name) => [name.toLowerCase(), columns])));
  }
  const first = rewriteTable(rewrite, left, scope);
  const second = rewriteTable(rewrite, right, first);
  const all = [...first.columns, ...second.columns];
  const using = new Set(table.using_columns?.map((name) => name.toLowerCase()));
  const shared = new Map(
    mergeColumns(all.filter(([name]) => table.ref_type === 'NATURAL' || using.has(name))),
  );
  const columns = all
    .filter(([name], at) => !shared.has(name) || all.findIndex(([other]) => other === name) === at)
    .map(([name, layout]) => [name, shared.has(name) ? shared.get(name) : layout] as const);
  const joined = innerScope(scope, columns, new Map([...first.tables, ...second.tables]));
  rewrite.expressions.rewriteWithin(rest, joined);
  return table.join_type === 'SEMI' || table.join_type === 'ANTI' ? first : joined;
}

function rewriteSource(rewrite: Rewrite, table: SyntaxNode, scope: Scope): Columns {
  const { source, subquery, function: call, ...rest } = table;
  if (table.type === 'EMPTY') return [];
  if (table.type === 'BASE_TABLE')
    return scope.sources.get(table.qualified_name?.path.join('.').toLowerCase() ?? '') ?? UNKNOWN_COLUMNS;
  if (subquery !== undefined) return rewriteQuery(rewrite, subquery.node, scope);
  if (call === undefined) {
    // The columns of a PIVOT are named after its aggregates, if it has several.
    const { aggregates = [] } = table;
    for (const each of aggregates)
      if (aggregates.length > 1 && !each.alias) rewrite.unnamed.set(each, structuredClone(each));
    rewrite.expressions.rewriteWithin(
      rest,
      source === undefined ? scope : rewriteTable(rewrite, source, scope),
    );
    return UNKNOWN_COLUMNS;
  }
  const layout = rewrite.expressions.rewrite(call, scope);
  if (isUnnest(call) && operandsOf(call).length === 1) {
    const ordinality: Columns =
      table.with_ordinality === 'WITH_ORDINALITY' ? [['ordinality', undefined]] : [];
    return [[(table.alias || 'unnest').toLowerCase(), layout], ...ordinality];
  }
  return renameColumns(UNKNOWN_COLUMNS, /^json_/i.test(call.function_name ?? '') ? ['key', 'value'] : []);
}

function rewriteSelected({ expressions, unnamed }: Rewrite, item: SyntaxNode, scope: Scope): Columns {
  if (item.class === 'STAR') return rewriteWildcard(expressions, item, scope);
  const original = structuredClone(item);
  const [operand, option] = operandsOf(item);
  const name = (item.alias || (item.column_names?.at(-1) ?? '')).toLowerCase();
  const isExpanded = nodesIn(item).some((node) => node.class === 'STAR' && node.columns === true);
  if (!item.alias && !isExpanded) unnamed.set(item, original);
  if (!isUnnest(item) || operand === undefined) {
    const layout = expressions.rewrite(item, scope);
    return isExpanded ? UNKNOWN_COLUMNS : [[name, layout]];
  }
  const layout = expressions.rewrite(operand, scope);
  refuseUnnest(layout);
  if (option === undefined)
    return layout?.items === undefined ? [...(layout?.fields ?? UNKNOWN_COLUMNS)] : [[name, layout.items]];
  return [...((layout?.items ?? layout)?.fields ?? []), ...UNKNOWN_COLUMNS].filter(
    ([, each]) => each?.fields === undefined,
  );
}

function rewriteWildcard(expressions: ExpressionRewriter, wildcard: SyntaxNode, scope: Scope): Columns {
  const replaced = new Map(
    wildcard.replace_list?.map(({ key, value }) => [key.toLowerCase(), expressions.rewrite(value, scope)]),
  );
  const renamed = new Map(
    wildcard.rename_list?.map(({ key, value }) => [key.column.toLowerCase(), value.toLowerCase()]),
  );
  const excluded = new Set(wildcard.exclude_list?.map((name) => name.toLowerCase()));
  if (wildcard.expr || wildcard.alias || (wildcard.qualified_exclude_list ?? []).length > 0)
    return UNKNOWN_COLUMNS;
  const relation = wildcard.relation_name?.toLowerCase() ?? '';
  const table = relation === '' ? scope.columns : scope.tables.get(relation);
  const { layout } = findColumn(scope, [relation]);
  if (table === undefined) refuseUnnest(layout);
  return [...(table ?? layout?.fields ?? UNKNOWN_COLUMNS)]
    .filter(([name]) => !excluded.has(name))
    .map(([name, each]) => [renamed.get(name) ?? name, replaced.has(name) ? replaced.get(name) : each]);
}

function isUnnest(node: SyntaxNode): boolean {
  return node.function_name?.toLowerCase() === 'unnest';
}
