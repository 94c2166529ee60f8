/** The syntax tree of DuckDB's `json_serialize_sql`, as far as Kvorum reads it. */

import { isObject } from '../lib/base/is-object.ts';

export interface SyntaxTree {
  readonly error_type?: string;
  readonly error_message?: string;
  readonly statements?: readonly { readonly node: SyntaxNode }[];
}

/** A query, a table or an expression. Only expressions have a `class`. */
export interface SyntaxNode {
  readonly class?: string;
  readonly type?: unknown;
  alias?: string;
  readonly qualified_name?: { readonly path: readonly string[] };
  readonly children?: readonly SyntaxNode[];

  readonly cte_name?: string;
  readonly cte_map?: { readonly map: readonly { readonly key: string; readonly value: SyntaxNode }[] };
  readonly query_node?: SyntaxNode;
  readonly aliases?: readonly string[];
  readonly select_list?: readonly SyntaxNode[];
  readonly from_table?: SyntaxNode;
  readonly modifiers?: readonly {
    readonly orders?: readonly { readonly expression: SyntaxNode }[];
    readonly distinct_on_targets?: readonly SyntaxNode[];
  }[];
  readonly group_expressions?: readonly SyntaxNode[];
  readonly having?: SyntaxNode | null;
  readonly setop_type?: string;

  readonly table_name?: string;
  readonly column_name_alias?: readonly string[];
  readonly show_type?: string;
  readonly subquery?: { readonly node: SyntaxNode };
  readonly function?: SyntaxNode;
  readonly with_ordinality?: string;
  readonly source?: SyntaxNode;
  readonly aggregates?: readonly SyntaxNode[];
  readonly left?: SyntaxNode;
  readonly right?: SyntaxNode;
  readonly ref_type?: string;
  readonly join_type?: string;
  readonly using_columns?: readonly string[];

  readonly column_names?: readonly string[];
  readonly literal?: { readonly kind: string; readonly text?: string };
  readonly identifier?: string;
  readonly function_name?: string;
  readonly arguments?: readonly { readonly name?: string; readonly expression: SyntaxNode }[];
  readonly child?: SyntaxNode;
  readonly type_expr?: SyntaxNode;
  readonly type_name?: string;
  readonly lhs?: SyntaxNode;
  readonly expr?: SyntaxNode | null;
  readonly syntax_type?: string;
  readonly subquery_type?: string;
  readonly comparison_type?: string;
  /** The operands of BETWEEN. */
  readonly input?: SyntaxNode;
  readonly lower?: SyntaxNode;
  readonly upper?: SyntaxNode;
  readonly case_checks?: readonly { readonly when_expr: SyntaxNode; readonly then_expr: SyntaxNode }[];
  readonly else_expr?: SyntaxNode;
  readonly columns?: boolean;
  readonly relation_name?: string;
  readonly exclude_list?: readonly string[];
  readonly qualified_exclude_list?: readonly unknown[];
  readonly replace_list?: readonly { readonly key: string; readonly value: SyntaxNode }[];
  readonly rename_list?: readonly { readonly key: { readonly column: string }; readonly value: string }[];
}

/** Keeps numbers as text, since DuckDB reads back neither a rounded integer nor `1` for `1.0`. */
export function parseTree(json: string): SyntaxTree {
  const tokens = /"[^"\\]*(?:\\.[^"\\]*)*"|(-?\d[\d.eE+-]*)/g;
  return JSON.parse(
    json.replace(tokens, (text, number?: string) => (number === undefined ? text : `{"#":"${number}"}`)),
  ) as SyntaxTree;
}

export function serializeTree(tree: SyntaxTree): string {
  return JSON.stringify(tree).replaceAll(/\{"#":"([^"]*)"\}/g, '$1');
}

/** Returns all nodes within a value, itself included. */
export function nodesIn(value: unknown, nodes: SyntaxNode[] = []): readonly SyntaxNode[] {
  if (!isObject(value)) return nodes;
  nodes.push(value);
  for (const inner of Object.values(value)) nodesIn(inner, nodes);
  return nodes;
}

export function operandsOf(node: SyntaxNode): readonly SyntaxNode[] {
  return node.arguments?.map(({ expression }) => expression) ?? node.children ?? [];
}

export function constantText(node: SyntaxNode | null | undefined): string | undefined {
  return node?.literal?.kind === 'STRING' ? (node.literal.text ?? '') : undefined;
}

/** Returns the value of a parameter, if that is text. */
export function parameterText(
  node: SyntaxNode | null | undefined,
  values: readonly unknown[],
): string | undefined {
  const value = node?.class === 'PARAMETER' ? values[Number(node.identifier) - 1] : undefined;
  return typeof value === 'string' ? value : undefined;
}

/** Whether an expression selects a field or an item of its first operand. */
export function isExtraction({ type, function_name: name }: SyntaxNode): boolean {
  return /^(?:struct|array|list|union)_extract$/i.test(name ?? String(type));
}

export function callNode(name: string, ...operands: readonly SyntaxNode[]): SyntaxNode {
  const call = {
    order_bys: { type: 'ORDER_MODIFIER' },
    function_name: name,
    qualified_name: { path: [name] },
    arguments: operands.map((operand) => ({ expression: { ...operand, alias: '' } })),
  };
  return { class: 'FUNCTION', type: 'FUNCTION', ...call };
}

/** Replaces an expression in its tree, and keeps its alias. */
export function replaceNode(node: SyntaxNode, by: SyntaxNode): void {
  const next = { ...by, alias: node.alias ?? '' };
  for (const name of Object.keys(node)) Reflect.deleteProperty(node, name);
  Object.assign(node, next);
}

export function isSameExpression(one: SyntaxNode, other: SyntaxNode): boolean {
  const [first, second] = [one, other].map((node) =>
    JSON.stringify(node, (name, value: unknown) =>
      /^(?:alias|query_location)/.test(name) ? undefined : value,
    ),
  );
  return first === second;
}
