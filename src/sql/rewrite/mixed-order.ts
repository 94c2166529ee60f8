/**
 * A value of several kinds is a UNION, which DuckDB orders by kind first, so that the text "7" is greater than 5000.
 * Whatever depends on that order is refused. Equality and grouping are exact, and stay allowed.
 */

import type { JsonLayout } from '../column-type.ts';
import { invalidSql } from '../statement.ts';
import type { SyntaxNode } from '../syntax-tree.ts';

/** Functions that order the values of their first operand, or its items. */
const ORDERS_FIRST =
  /^(?:min|max|median|quantile\w*|(?:list|array)_(?:min|max|median|(?:reverse_)?sort|grade_up)|grade_up)$/;
const ORDERS_SECOND = /^(?:arg_?m(?:in|ax)\w*|m(?:in|ax)_by)$/;
const ORDERS_ALL = /^(?:least|greatest)$/;
const ORDER_COMPARISON = /^COMPARE_(?:LESSTHAN|GREATERTHAN|(?:NOT_)?BETWEEN)/;

/** Whether a value, or a part of it, has several kinds. */
export function isMixed(layout: JsonLayout | undefined): boolean {
  if (layout === undefined) return false;
  const { type = '', items, fields, hasMixed = false } = layout;
  return (
    hasMixed || type.startsWith('UNION(') || isMixed(items) || [...(fields?.values() ?? [])].some(isMixed)
  );
}

/** Whether an expression is one of `<`, `<=`, `>`, `>=` and BETWEEN, also with ANY or ALL. */
export function comparesOrder({ type, comparison_type: quantified }: SyntaxNode): boolean {
  return ORDER_COMPARISON.test(quantified ?? String(type));
}

/** Whether a function orders the values of the operand at this position. */
export function ordersOperand(name: string, at: number): boolean {
  return (
    ORDERS_ALL.test(name) || (at === 0 && ORDERS_FIRST.test(name)) || (at === 1 && ORDERS_SECOND.test(name))
  );
}

/** @throws StoreError BAD_REQUEST if the value has several kinds */
export function refuseMixedOrder(layout: JsonLayout | undefined, name = 'a value'): void {
  if (!isMixed(layout)) return;
  throw invalidSql(
    `${name} has values of several kinds, which have no common order`,
    'Select one kind, as in `field.number`, or convert the values, as in `TRY_CAST(field AS DOUBLE)`.',
  );
}
