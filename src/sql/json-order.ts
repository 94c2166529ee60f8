/**
 * DuckDB orders the type JSON as text, so that 9 is greater than 100. Whatever depends on that order is refused.
 * The check reads the statement's plan, since only DuckDB knows the type of every expression.
 */

import { isObject } from '../lib/base/is-object.ts';
import { comparesOrder, ordersOperand } from './rewrite/mixed-order.ts';
import { invalidSql } from './statement.ts';
import { callNode, nodesIn, parameterText, replaceNode, type SyntaxTree } from './syntax-tree.ts';

/** An operator, an expression or a sort key of `json_serialize_plan`, as far as this check reads it. */
interface PlanNode {
  readonly type?: unknown;
  readonly return_type?: unknown;
  readonly qname?: { readonly path: readonly string[] };
  readonly children?: readonly PlanNode[];
  /** A sort key has these. */
  readonly null_order?: string;
  readonly expression?: PlanNode;
  /** A join's condition has these. */
  readonly comparison?: string;
  readonly left?: PlanNode;
}

/** @throws StoreError BAD_REQUEST if the plan orders a value that is or contains JSON */
export function refuseJsonOrder(plan: unknown): void {
  if (!isObject(plan)) return;
  if (orderedBy(plan).some((value) => hasJson(value?.return_type)))
    throw invalidSql(
      'a value of the type JSON has no order',
      "Convert it, as in `(settings->>'size')::DOUBLE` for numbers or `settings->>'theme'` for text, or write its path, as in `settings.size`.",
    );
  for (const part of Object.values(plan)) refuseJsonOrder(part);
}

/** @throws StoreError BAD_REQUEST if DuckDB has given an error in place of a valid statement's plan, which is then unchecked */
export function requirePlan(plan: unknown): void {
  if (isObject(plan) && plan['error'] === true)
    throw invalidSql(
      `the types of the statement cannot be checked: ${String(plan['error_message'])}`,
      'Give each parameter a type, as in `$1::INTEGER`.',
    );
}

/**
 * Puts constants in place of a tree's parameters, since DuckDB serializes no plan with unknown types. Text becomes a literal,
 * since it may be a path or a format. Any other value is read from the connection's variable `p1`, `p2` and so on.
 */
export function withConstants(tree: SyntaxTree, values: readonly unknown[]): SyntaxTree {
  for (const node of nodesIn(tree).filter((each) => each.class === 'PARAMETER')) {
    const text = parameterText(node, values);
    const literal = {
      class: 'CONSTANT',
      type: 'VALUE_CONSTANT',
      literal: { kind: 'STRING', text: text ?? `p${node.identifier}` },
    };
    replaceNode(node, text === undefined ? callNode('getvariable', literal) : literal);
  }
  return tree;
}

function orderedBy(node: PlanNode): readonly (PlanNode | undefined)[] {
  const { type, comparison, children = [] } = node;
  if (node.null_order !== undefined) return [node.expression];
  if (comparesOrder({ type: comparison ?? type })) return [node.left, ...children];
  const name = node.qname?.path.at(-1);
  return name === undefined ? [] : children.filter((_, at) => ordersOperand(name, at));
}

function hasJson(type: unknown): boolean {
  return isObject(type) && (type['alias'] === 'JSON' || Object.values(type).some(hasJson));
}
