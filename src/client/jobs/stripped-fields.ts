/**
 * Finds the fields of a payload that its own schema would strip. It follows the value through the schema's definition,
 * since the output cannot tell a stripped field from one that a transformation has used.
 */

import { types } from 'node:util';
import { StoreError } from '../../lib/base/errors.ts';
import { isObject, isPlain } from '../../lib/base/is-object.ts';
import { attempt, outputOf, type StandardSchema } from '../../lib/codec/standard-schema.ts';
import { type DocumentPath, ownValue } from '../collection/plain-objects.ts';
import { shapeOfNode } from '../collection/shape/read-shape.ts';
import { readSchema } from '../collection/shape/schemas/read-schema.ts';
import {
  ANY_NODE,
  type ListNode,
  type ObjectNode,
  type SchemaNode,
} from '../collection/shape/schemas/schema-node.ts';

type Paths = readonly DocumentPath[];

const PROBLEM = 'is not a field of the schema';
const ADVICE =
  'Correct its name, declare it in the schema, or omit it. To pass on any field, use z.looseObject() or its equivalent. To drop fields on purpose, give that object a transformation that returns only the others.';
/** Maximum number of fields that a message names. */
const NAMED_MAX = 5;

/**
 * Refuses a valid value if a schema of Zod, Valibot or ArkType strips one of its fields. What a transformation receives is
 * not stripped, whatever the transformation makes of it.
 *
 * @throws StoreError BAD_REQUEST
 */
export function refuseStrippedFields(what: string, schema: StandardSchema, value: unknown): void {
  const paths = visit(readSchema(schema), value);
  if (paths.length === 0) return;
  const named = paths.slice(0, NAMED_MAX).map((path) => `${path.join('.')} ${PROBLEM}`);
  const more = paths.length > NAMED_MAX ? `; and ${paths.length - NAMED_MAX} more` : '';
  throw new StoreError('BAD_REQUEST', `${what} is refused: ${named.join('; ')}${more}`, {
    outcome: 'not-applied',
    advice: ADVICE,
    issues: paths.map((path) => ({ path, message: PROBLEM })),
  });
}

function visit(node: SchemaNode | undefined, value: unknown): Paths {
  if (node === undefined || !isObject(value)) return [];
  if (!isPlain(value) && !Array.isArray(value) && !types.isSet(value) && !types.isMap(value)) return [];
  switch (node.kind) {
    case 'link':
      return visit(node.read(value), value);
    case 'object':
      return visitFields(node, value);
    case 'list':
    case 'set':
    case 'map':
      return visitItems(node, value);
    case 'union':
      return visit(variantFor(node.members, value), value);
    case 'intersection':
      return visitIntersection(node.members, value);
    case 'pipe':
      return visitPipe(node.members, value);
    case 'default':
    case 'fallback':
    case 'without':
      return visit(node.inner, value);
    case 'value':
    case 'bounds':
    case 'rule':
    case 'transformation':
      return [];
  }
}

/** @param nodeOf - returns the schema of a field or a position; undefined if that part is stripped */
function visitParts(value: object, nodeOf: (name: string | number) => SchemaNode | undefined): Paths {
  const paths: DocumentPath[] = [];
  for (const [name, part] of entriesOf(value)) {
    const node = nodeOf(name);
    if (node === undefined && part !== undefined) paths.push([name]);
    for (const path of visit(node, part)) paths.push([name, ...path]);
  }
  return paths;
}

function entriesOf(value: object): Iterable<readonly [string | number, unknown]> {
  if (types.isMap(value))
    return Array.from(value, ([key, part], at) => [typeof key === 'string' ? key : at, part]);
  return Array.isArray(value) || types.isSet(value) ? [...value].entries() : Object.entries(value);
}

function visitFields({ fields, rest, key, keepsOthers = false }: ObjectNode, value: object): Paths {
  const other = keepsOthers ? ANY_NODE : undefined;
  // The schema of an object may accept a map or a set, but sees none of its entries.
  if (types.isMap(value) || types.isSet(value)) return visitParts(value, () => other);
  return visitParts(value, (name) => {
    const isCovered = !keepsOthers || key === undefined || accepts(key, name);
    return (ownValue(fields, name) as SchemaNode | undefined) ?? (isCovered ? rest : other) ?? other;
  });
}

function visitItems({ first = [], last = [], rest, key }: ListNode, value: object): Paths {
  if (types.isMap(value))
    return [...visitParts([...value.keys()], () => key), ...visitParts(value, () => rest)];
  const lastAt = Array.isArray(value) ? value.length - last.length : Infinity;
  return visitParts(value, (at) => first[at as number] ?? last[(at as number) - lastAt] ?? rest);
}

/** The first variant that accepts a value decides what becomes of it. A wrapper such as `optional` has only one candidate. */
function variantFor(members: readonly SchemaNode[], value: object): SchemaNode | undefined {
  const candidates = members.filter(({ kind }) => kind !== 'value' && kind !== 'pipe');
  return candidates.length === 1 ? candidates[0] : candidates.find((member) => accepts(member, value));
}

function accepts(node: SchemaNode, value: unknown): boolean {
  const result = node.kind === 'link' ? attempt(node.schema, value) : undefined;
  return result !== undefined && result.issues === undefined;
}

/** An intersection merges the outputs of its members, so it loses only what each of them strips. */
function visitIntersection(members: readonly SchemaNode[], value: object): Paths {
  const found = members.map((member) => visit(member, value));
  const texts = found.map((paths) => new Set(paths.map((path) => JSON.stringify(path))));
  const isLost = (path: DocumentPath): boolean =>
    texts.every((stripped) => path.some((_, at) => stripped.has(JSON.stringify(path.slice(0, at + 1)))));
  return [...new Map(found.flat().map((path) => [JSON.stringify(path), path])).values()].filter(isLost);
}

/** Each schema of a pipe receives the output of the one before it, until the user's code has had the value. */
function visitPipe([first, ...steps]: readonly SchemaNode[], value: unknown): Paths {
  const paths = visit(first, value);
  const rest = steps.filter(({ kind }) => kind !== 'rule' && kind !== 'bounds');
  if (paths.length > 0 || first?.kind !== 'link' || rest[0]?.kind !== 'link') return paths;
  if (shapeOfNode(first, 'output', { path: [] }).some(({ isTransformed }) => isTransformed)) return [];
  return visitPipe(rest, outputOf(first.schema, value));
}
