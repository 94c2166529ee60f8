import {
  constantText,
  isExtraction,
  nodesIn,
  operandsOf,
  parameterText,
  type SyntaxTree,
} from './syntax-tree.ts';

/** The names in a statement, in lower case. They may be more than it reads, but never fewer. */
export interface NamedFields {
  /** Whether each name may stand for a whole value, and not only lead to a field. */
  readonly names: ReadonlyMap<string, boolean>;
  /** The names that may be keys of nested objects. */
  readonly keys: ReadonlySet<string>;
  /** Whether the statement may read columns without naming them, as a wildcard does. */
  readonly isWhole: boolean;
  /** Whether it may read collections without naming them, as `query_table` does. */
  readonly isDynamic: boolean;
}

/** Table functions that read only their arguments. */
const PURE_TABLES = /^(?:unnest|range|generate_series|json_each|json_tree)$/i;

export function namedFieldsIn(tree: SyntaxTree, values: readonly unknown[]): NamedFields {
  const nodes = nodesIn(tree);
  const names = new Map<string, boolean>();
  const keys = new Set<string>();
  const addPath = (path: readonly string[]): void => {
    for (const [at, name] of path.map((each) => each.toLowerCase()).entries()) {
      names.set(name, at === path.length - 1 || names.get(name) === true);
      if (at > 0) keys.add(name);
    }
  };
  for (const node of nodes) {
    addPath(node.column_names ?? []);
    for (const name of node.using_columns ?? []) addPath([name]);
    // In `address.city.upper()`, the path qualifies the function.
    if (node.function_name !== undefined) addPath(node.qualified_name?.path.slice(0, -1) ?? []);
    const index = isExtraction(node) ? operandsOf(node)[1] : node.expr;
    const key = constantText(index) ?? parameterText(index, values);
    if (key !== undefined) keys.add(key.toLowerCase());
  }
  const isDynamic = nodes.some(
    (node) => node.type === 'TABLE_FUNCTION' && !PURE_TABLES.test(node.function?.function_name ?? ''),
  );
  const isWhole = nodes.some(
    ({ type, ref_type: join, alias, table_name: table = '', column_name_alias: renamed = [] }) =>
      type === 'BASE_TABLE'
        ? renamed.length > 0 || names.get((alias || table).toLowerCase()) === true
        : join === 'NATURAL' || type === 'STAR' || type === 'POSITIONAL_REFERENCE' || type === 'PIVOT',
  );
  return { names, keys, isWhole: isWhole || isDynamic, isDynamic };
}
