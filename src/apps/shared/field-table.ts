/** Renders the fields of a JSON schema as a table. */

import { isRecord } from '../../lib/base/is-object.ts';
import { escapeHtml, withCode } from './escape-html.ts';
import { listOf, type Part, partOf, resolved, textOf } from './openapi-parts.ts';
import type { OpenApi } from './openapi.ts';

/** Maximum nesting of the fields, items and alternatives that a table shows. */
const DEPTH_MAX = 12;
/** Maximum number of schemas that are read for one table, since references can multiply them. */
const SCHEMAS_MAX = 5_000;
/** Number of schemas on a page after which each further table reads only `SCHEMAS_MIN`. */
const PAGE_SCHEMAS_MAX = 50_000;
const SCHEMAS_MIN = 10;
/** The keywords that a row shows with their values. */
const CONSTRAINTS = [
  'format',
  'default',
  'minimum',
  'maximum',
  'minLength',
  'maxLength',
  'minItems',
  'maxItems',
];

/** What the tables of one page share. */
export interface TableSource {
  readonly document: OpenApi;
  schemasRead: number;
}

interface Walk {
  readonly document: OpenApi;
  schemasLeft: number;
  isTruncated: boolean;
}

/** What a table shows of a schema: its type as text, and the rows of its fields as HTML. */
interface Described {
  readonly type: string;
  readonly rows: readonly string[];
}

/** Returns a row for each field, such as `lines[].sku`. A schema without fields gives its type. */
export function fieldTable(schema: unknown, source: TableSource): string {
  const { document } = source;
  const budget = source.schemasRead < PAGE_SCHEMAS_MAX ? SCHEMAS_MAX : SCHEMAS_MIN;
  const walk = { document, schemasLeft: budget, isTruncated: false };
  const { type, rows } = describe(schema, '', [], walk);
  source.schemasRead += budget - walk.schemasLeft;
  if (rows.length === 0)
    return `<p><code>${escapeHtml(type)}</code> ${notesOf(resolved(schema, document))}</p>`;
  const note = walk.isTruncated ? '<p><small>Further fields are in openapi.json.</small></p>' : '';
  return `<table><thead><tr><th>Field<th>Type<th>Description<tbody>\n${rows.join('\n')}</table>${note}`;
}

function describe(value: unknown, path: string, parents: readonly Part[], walk: Walk): Described {
  const schema = resolved(value, walk.document);
  if (walk.schemasLeft-- <= 0 || parents.length > DEPTH_MAX) {
    walk.isTruncated = true;
    return { type: '…', rows: [] };
  }
  if (parents.includes(schema))
    return { type: `${textOf(schema['title']) ?? 'object'} (recursive)`, rows: [] };
  const inner = (each: unknown, at: string): Described => describe(each, at, [...parents, schema], walk);
  const { properties, required, items, prefixItems, additionalProperties: others } = schema;
  const fields = Object.entries(partOf(properties));
  const [tag = '', content] = fields.length === 1 ? (fields[0] ?? []) : [];
  if (tag.startsWith('$') && partOf(content)['type'] === 'string')
    return { type: `{"${tag}": string}`, rows: [] };
  if (isRecord(others)) fields.push(['*', others]);
  const rows = fields.flatMap(([name, field]) => {
    const at = path === '' ? name : `${path}.${name}`;
    const { type, rows: below } = inner(field, at);
    const badge = listOf(required).includes(name) ? ' <small>required</small>' : '';
    const notes = notesOf({ ...resolved(field, walk.document), ...partOf(field) });
    return [`<tr><td><code>${escapeHtml(at)}</code>${badge}<td>${escapeHtml(type)}<td>${notes}`, ...below];
  });
  const item = items === undefined ? undefined : inner(items, `${path}[]`);
  const positions = listOf(prefixItems).map((each, at) => inner(each, `${path}[${at}]`));
  const parts = listOf(schema['allOf']).map((each) => inner(each, path));
  const choices = [...listOf(schema['oneOf']), ...listOf(schema['anyOf'])].map((each) => ({
    title: textOf(resolved(each, walk.document)['title']),
    ...inner(each, path),
  }));
  const types = new Set([...parts, ...choices].map(({ type }) => type));
  const listType = item && `array of ${item.type.includes(' | ') ? `(${item.type})` : item.type}`;
  return {
    type: listType ?? (typeOf(schema) || [...types].join(' | ') || 'any'),
    rows: [
      ...rows,
      ...[item, ...positions, ...parts].flatMap((each) => each?.rows ?? []),
      ...choiceRows(choices, path),
    ],
  };
}

/** Gives each alternative with fields a heading, unless it is the only one. */
function choiceRows(
  choices: readonly (Described & { readonly title: string | undefined })[],
  path: string,
): readonly string[] {
  const objects = choices.filter(({ rows }) => rows.length > 0);
  return objects.flatMap(({ title, rows }, at) => {
    const heading = `${path || 'The body'} as ${title ?? `alternative ${at + 1}`}`;
    return objects.length === 1 ? rows : [`<tr><th colspan="3">${escapeHtml(heading)}`, ...rows];
  });
}

function typeOf(schema: Part): string {
  const values = 'const' in schema ? [schema['const']] : listOf(schema['enum']);
  if (values.length > 0) return values.map((value) => JSON.stringify(value)).join(' | ');
  return [schema['type'], schema['nullable'] === true && 'null'].flat().filter(textOf).join(' | ');
}

function notesOf(schema: Part): string {
  const constraints = CONSTRAINTS.filter((name) => name in schema && schema[name] !== Number.MAX_SAFE_INTEGER)
    .map((name) => `${name} ${JSON.stringify(schema[name])}`)
    .join(', ');
  return (
    withCode(textOf(schema['description']) ?? '') +
    (constraints && ` <small>${escapeHtml(constraints)}</small>`)
  );
}
