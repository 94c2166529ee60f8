/**
 * Maps and wide or deep objects are JSON in their tables, and DuckDB would compare their fields as text. So a statement is rewritten
 * to convert each path into them that it names. If the column `sizes` is JSON, and its field `width` holds numbers:
 *
 * ```sql
 * SELECT sizes.width FROM products WHERE sizes.width > 9
 * -- becomes
 * SELECT convert_1(convert_0(sizes)) AS width FROM products WHERE convert_1(convert_0(sizes)) > 9
 * ```
 *
 * The macro `convert_0` extracts the field, and `convert_1` gives it the SQL type of its stored values. `JsonPaths` collects the
 * macros, and the caller creates them. The alias keeps the name that the result's column had before the rewrite.
 *
 * This file walks the queries and their clauses, and `ExpressionRewriter` the expressions. Both change a copy of the syntax
 * tree in place. To know which names lead into JSON, they track a `JsonLayout` for each value, which says which of its parts
 * are JSON. So each function that rewrites a query or a table returns its columns with their layouts, and those form the
 * scope of the enclosing query. A value whose origin cannot be followed has no layout, and stays JSON.
 *
 * The same pass makes `//` exact, and refuses to order values of several kinds (see mixed-order.ts).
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
  /** The selected expressions without an alias, each with its form before the rewrite, after which DuckDB names its column. */
  readonly unaliased: Map<SyntaxNode, SyntaxNode>;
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
    unaliased: new Map(),
  };
  rewrite.expressions.rewriteWithin(tree, { sources, tables: new Map(), columns: [] });
  if (paths.macros.size === 0) return undefined;
  // The aliases that keep the columns' names are added only now, because the pass takes each alias for one of the user's.
  for (const [item, before] of rewrite.unaliased) {
    const node = {
      type: 'SELECT_NODE',
      cte_map: { map: [] },
      select_list: [before],
      from_table: { type: 'EMPTY' },
      aggregate_handling: 'STANDARD_HANDLING',
    };
    // DuckDB names a column after the last name of a path, or else after the SQL of its expression.
    if (item.class !== 'COLUMN_REF' && item.class !== 'POSITIONAL_REFERENCE')
      item.alias =
        before.column_names?.at(-1) ??
        (await print({ ...tree, statements: [{ node }] })).slice('SELECT '.length);
  }
  return print(tree);
}

/**
 * Rewrites a query, and returns its columns. The clauses follow in the order in which they define names for each other: WITH,
 * FROM, the select list, and then the rest.
 */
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
  // In HAVING, an alias takes precedence over a column of the same name, unless the query groups by that name.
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
  // Both repairs depend on which expressions the rewrite has changed, so they come last.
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

/**
 * Keeps an added alias from capturing a key of ORDER BY or DISTINCT ON. In `SELECT a.x FROM t ORDER BY x`, the key means the
 * column `x` of `t`. The rewrite gives `a.x` the alias `x`, and DuckDB prefers an alias to a column if the key is a bare name. So
 * the key becomes the position of the column `x` in the select list, or else the expression `coalesce(x)`.
 */
function keepSortColumns(
  { unaliased }: Rewrite,
  { select_list: items = [], modifiers = [] }: SyntaxNode,
  columns: Columns,
  selected: Columns,
): void {
  const added = new Set(
    items
      .filter((item) => item.class !== 'COLUMN_REF')
      .map((item) => unaliased.get(item)?.column_names?.at(-1)?.toLowerCase()),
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

/**
 * Groups by the stored form of a path that a JSON function reads. In `SELECT a.x, json_type(a.x) FROM t GROUP BY a.x`, the
 * function gets `a.x` as JSON, which DuckDB cannot compute from a converted key. It can compute the converted form from the JSON.
 */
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

/** Rewrites a table or a join of a FROM clause. Returns the scope with its tables and columns. */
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
  // The right side may refer to the left side's columns, as in a lateral join.
  const second = rewriteTable(rewrite, right, first);
  const all = [...first.columns, ...second.columns];
  // USING and NATURAL merge the columns of one name into one, at the position of the first.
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

/** Rewrites a table that is no join: a collection, a common table expression, a subquery, a PIVOT or a table function. */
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
      if (aggregates.length > 1 && !each.alias) rewrite.unaliased.set(each, structuredClone(each));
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

/** Rewrites an item of a select list, and returns its columns. A wildcard, COLUMNS or `unnest` may give several. */
function rewriteSelected({ expressions, unaliased }: Rewrite, item: SyntaxNode, scope: Scope): Columns {
  if (item.class === 'STAR') return rewriteWildcard(expressions, item, scope);
  const original = structuredClone(item);
  const [operand, option] = operandsOf(item);
  const name = (item.alias || (item.column_names?.at(-1) ?? '')).toLowerCase();
  const isExpanded = nodesIn(item).some((node) => node.class === 'STAR' && node.columns === true);
  if (!item.alias && !isExpanded) unaliased.set(item, original);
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
