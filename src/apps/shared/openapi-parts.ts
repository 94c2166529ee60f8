/** Reads an OpenAPI document, which may come from any service. */

import { isRecord } from '../../lib/base/is-object.ts';
import type { OpenApi } from './openapi.ts';

/** An object in an OpenAPI document. None of its values can be trusted to have the right type. */
export type Part = Readonly<Record<string, unknown>>;

/** Maximum nesting depth of an example, because a schema may be recursive. */
const DEPTH_MAX = 6;
/** Maximum length of a chain of references that is followed. */
const REFERENCES_MAX = 10;

/** Returns the value if it is an object, and an empty object otherwise. */
export function partOf(value: unknown): Part {
  return isRecord(value) ? value : {};
}

/** Returns the value if it is an array, and an empty array otherwise. */
export function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

/** Returns the value if it is a text that is not empty. */
export function textOf(value: unknown): string | undefined {
  return typeof value === 'string' && value !== '' ? value : undefined;
}

/** Builds an example for a schema: the schema's own, or one generated from its required fields. */
export function exampleOf(value: unknown, document: OpenApi, depth = 0): unknown {
  if (depth > DEPTH_MAX) return {};
  const schema = resolved(value, document);
  const { example, examples, default: usual, const: only, enum: choices, type, minimum } = schema;
  const given = [example, listOf(examples)[0], usual, only, listOf(choices)[0]];
  const first = given.find((each) => each !== undefined);
  if (first !== undefined) return first;
  const [choice] = [...listOf(schema['oneOf']), ...listOf(schema['anyOf'])];
  if (choice !== undefined) return exampleOf(choice, document, depth + 1);
  const parts = listOf(schema['allOf']).map((part) => exampleOf(part, document, depth + 1));
  if (type === 'object' || isRecord(schema['properties']) || parts.length > 0)
    return Object.assign({}, ...parts.filter(isRecord), objectOf(schema, document, depth)) as Part;
  if (type === 'array') return [];
  if (type === 'integer' || type === 'number') return Math.max(1, Number(minimum) || 1);
  return type === 'boolean' ? true : '';
}

/** Builds an example object. If the schema neither requires nor forbids any field, all fields are included. */
function objectOf(
  { properties, required, additionalProperties }: Part,
  document: OpenApi,
  depth: number,
): Part {
  const hasAll = required === undefined && additionalProperties !== false;
  return Object.fromEntries(
    Object.entries(partOf(properties))
      .filter(([name]) => hasAll || listOf(required).includes(name))
      .map(([name, each]) => [name, exampleOf(each, document, depth + 1)]),
  );
}

/** Returns the component that a value references, or the value itself. */
export function resolved(value: unknown, { components }: OpenApi): Part {
  let found = partOf(value);
  for (let count = 0; count < REFERENCES_MAX; count++) {
    const [, section, name] = /^#\/components\/([^/]+)\/([^/]+)$/.exec(textOf(found['$ref']) ?? '') ?? [];
    if (section === undefined || name === undefined) return found;
    found = partOf(partOf(partOf(components)[section])[name]);
  }
  return {};
}
