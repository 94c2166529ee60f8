/** Reads and writes the text of SQL. */

import { StoreError } from '../lib/base/errors.ts';
import { isObject } from '../lib/base/is-object.ts';
import type { SyntaxNode, SyntaxTree } from './syntax-tree.ts';

const RESERVED_SCHEMAS = /^(?:main|memory|system|temp|information_schema|pg_catalog)$/i;
/** Comments, texts and names in quotes, each also without its end; or a semicolon. */
const TOKENS =
  /--.*|\/\*[^]*?(?:\*\/|$)|\b[eE]'(?:[^'\\]|\\[^]|'')*'?|'[^']*'?|"[^"]*"?|(\$(?:[a-zA-Z_]\w*)?\$)[^]*?(?:\1|$)|;/g;

/**
 * Returns the collections that a statement reads. DuckDB's own `getTableNames` finds none beside USING or `unnest`.
 *
 * @throws StoreError BAD_REQUEST unless it is one query
 */
export function collectionsIn({
  error_type: error,
  error_message: message,
  statements = [],
}: SyntaxTree): readonly string[] {
  if (error === 'not implemented') throw readOnlyError();
  if (message !== undefined) throw invalidSql(message);
  if (statements.length !== 1) throw invalidSql(`pass exactly one statement, not ${statements.length}`);
  const names = new Set<string>();
  const visit = (value: unknown, outer: readonly string[]): void => {
    if (!isObject(value)) return;
    const { cte_map: defined, ...node } = value as SyntaxNode;
    if (typeof node.type === 'string' && node.type.endsWith('_QUERY_NODE')) throw readOnlyError();
    if (node.type === 'SHOW_REF' && node.show_type?.startsWith('SHOW_') === true)
      throw invalidSql(
        'SHOW is not supported',
        '`npx kvorum collection list` lists the collections, and `DESCRIBE name` the columns of one.',
      );
    // A common table expression is visible in those after it, and in itself if it is recursive.
    const ctes = [...outer, ...(node.cte_name === undefined ? [] : [node.cte_name.toLowerCase()])];
    for (const { key, value: query } of defined?.map ?? []) {
      visit(query, ctes);
      ctes.push(key.toLowerCase());
    }
    const path = node.type === 'BASE_TABLE' ? (node.qualified_name?.path ?? []) : [];
    const name = path.join('.');
    if (path.length > 1 && schemaOf(name) === undefined)
      throw invalidSql(`write the collection ${quoteName(name)} in double quotes`);
    if (path.length > 1 || (path.length === 1 && !ctes.includes(name.toLowerCase()))) names.add(name);
    for (const inner of Object.values(node)) visit(inner, ctes);
  };
  visit(statements, []);
  return [...names];
}

/** Returns the schema and table by which SQL finds a name with a dot without quotes; undefined if it needs them. */
export function schemaOf(collection: string): readonly [schema: string, table: string] | undefined {
  const [, schema, table] = /^([^.]+)\.([^.]+)$/.exec(collection) ?? [];
  return schema === undefined || table === undefined || RESERVED_SCHEMAS.test(schema)
    ? undefined
    : [schema, table];
}

/** Splits a script into its statements that end with a semicolon, and what follows them. It omits parts that have only comments. */
export function splitStatements(script: string): {
  readonly statements: readonly string[];
  readonly rest: string;
} {
  const statements: string[] = [];
  let start = 0;
  for (const { 0: token, index } of script.matchAll(TOKENS)) {
    if (token !== ';') continue;
    statements.push(script.slice(start, index));
    start = index + 1;
  }
  return {
    statements: statements.filter(hasCode),
    rest: hasCode(script.slice(start)) ? script.slice(start) : '',
  };
}

function hasCode(text: string): boolean {
  return text.replaceAll(/--.*|\/\*[^]*?\*\//g, '').trim() !== '';
}

export function quoteName(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}

export function quoteText(text: string): string {
  return `'${text.replaceAll("'", "''")}'`;
}

export function invalidSql(
  message: string,
  advice: string = "Correct the statement. The dialect is DuckDB's.",
): StoreError {
  return new StoreError('BAD_REQUEST', message, { advice });
}

function readOnlyError(): StoreError {
  return invalidSql(
    'only a query is allowed, such as SELECT, DESCRIBE or SUMMARIZE',
    'To change documents, use `npx kvorum collection` or `npx kvorum migrate`. A PIVOT needs an IN list.',
  );
}
