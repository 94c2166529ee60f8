/**
 * Finds the fields of a payload that its own schema would strip. It follows the value through the schema's definition,
 * since the output cannot tell a stripped field from one that a transformation has used.
 */

import { types } from 'node:util';
import { StoreError } from '../../lib/base/errors.ts';
import { isObject, isPlain } from '../../lib/base/is-object.ts';
import { tryOr } from '../../lib/base/try-or.ts';
import { attempt, outputOf, type StandardSchema } from '../../lib/codec/standard-schema.ts';
import { type DocumentPath, ownValue } from '../collection/plain-objects.ts';
import { listArktypeNodes } from '../collection/shape/arktype-nodes.ts';
import type { ArktypeNode, ValibotNode, Zod3Node, ZodNode } from '../collection/shape/read-shape.ts';

type Paths = readonly DocumentPath[];

/** Returns what one node of a schema strips from an object, a list, a set or a map. */
type Reader = (node: never, value: object) => Paths;

const PROBLEM = 'is not a field of the schema';
const ADVICE =
  'Correct its name, declare it in the schema, or omit it. To pass on any field, use z.looseObject() or its equivalent.';
/** Maximum number of fields that a message names. */
const NAMED_MAX = 5;
/** Stands for the schema of a part that is passed on as it is. */
const KEPT = Symbol('kept');

/**
 * Returns a check that refuses a valid value, with BAD_REQUEST, if a schema of Zod, Valibot or ArkType strips one of its
 * fields. What a transformation receives is not stripped, whatever the transformation makes of it.
 */
export function createStrippedFieldsCheck(what: string, schema: StandardSchema): (value: unknown) => void {
  let start: readonly [read: Reader, root: unknown] | undefined;
  // Another version of the schema library may have internal definitions that this code cannot read.
  const find = (value: unknown): Paths => tryOr(() => visit(...(start ??= readerOf(schema)), value), []);
  return (value) => refusePaths(what, find(value));
}

function refusePaths(what: string, paths: Paths): void {
  if (paths.length === 0) return;
  const named = paths.slice(0, NAMED_MAX).map((path) => `${path.join('.')} ${PROBLEM}`);
  const more = paths.length > NAMED_MAX ? `; and ${paths.length - NAMED_MAX} more` : '';
  throw new StoreError('BAD_REQUEST', `${what} is refused: ${named.join('; ')}${more}`, {
    outcome: 'not-applied',
    advice: ADVICE,
    issues: paths.map((path) => ({ path, message: PROBLEM })),
  });
}

function readerOf(schema: StandardSchema): readonly [read: Reader, root: unknown] {
  if ('_zod' in schema) return [readZod, schema];
  const vendor: unknown = Reflect.get(schema['~standard'], 'vendor');
  if (vendor === 'zod') return [readZod3, schema];
  if (vendor === 'valibot') return [readValibot, schema];
  return [readArktype, vendor === 'arktype' ? withResolvedAliases(schema) : KEPT];
}

function visit(read: Reader, node: unknown, value: unknown): Paths {
  if (node === KEPT || node === undefined || !isObject(value)) return [];
  const hasParts = isPlain(value) || Array.isArray(value) || types.isSet(value) || types.isMap(value);
  return hasParts ? read(node as never, value) : [];
}

/** @param nodeOf - returns the schema of a field or a position; undefined if that part is stripped */
function visitParts(read: Reader, value: object, nodeOf: (name: string | number) => unknown): Paths {
  const paths: DocumentPath[] = [];
  for (const [name, part] of entriesOf(value)) {
    const node = nodeOf(name);
    if (node === undefined && part !== undefined) paths.push([name]);
    for (const path of visit(read, node, part)) paths.push([name, ...path]);
  }
  return paths;
}

/** The schema of an object may accept a map or a set, but sees none of its entries. */
function visitFields(read: Reader, value: object, fields: unknown, rest: unknown): Paths {
  const hasFields = !types.isMap(value) && !types.isSet(value);
  return visitParts(read, value, (name) => (hasFields ? (ownValue(fields, name) ?? rest) : undefined));
}

function entriesOf(value: object): Iterable<readonly [string | number, unknown]> {
  if (types.isMap(value))
    return Array.from(value, ([key, part], at) => [typeof key === 'string' ? key : at, part]);
  return Array.isArray(value) || types.isSet(value) ? [...value].entries() : Object.entries(value);
}

function visitMap(read: Reader, value: object, keyNode: unknown, valueNode: unknown): Paths {
  const keys = types.isMap(value) ? [...value.keys()] : [];
  return [...visitParts(read, keys, () => keyNode), ...visitParts(read, value, () => valueNode)];
}

/** The first variant that accepts a value decides what becomes of it. */
function visitUnion(read: Reader, variants: readonly unknown[], value: object): Paths {
  const accepts = (variant: unknown): boolean => {
    const result = attempt(variant as StandardSchema, value);
    return result !== undefined && result.issues === undefined;
  };
  return visit(read, variants.find(accepts), value);
}

/** An intersection merges the outputs of its members, so it loses only what each of them strips. */
function visitIntersection(read: Reader, members: readonly unknown[], value: object): Paths {
  const found = members.map((member) => visit(read, member, value));
  const texts = found.map((paths) => new Set(paths.map((path) => JSON.stringify(path))));
  const isLost = (path: DocumentPath): boolean =>
    texts.every((stripped) => path.some((_, at) => stripped.has(JSON.stringify(path.slice(0, at + 1)))));
  return [...new Map(found.flat().map((path) => [JSON.stringify(path), path])).values()].filter(isLost);
}

/** Each schema of a pipe receives the output of the one before it. The caller ends the list at a transformation. */
function visitPipe(read: Reader, [first, ...rest]: readonly unknown[], value: unknown): Paths {
  const paths = visit(read, first, value);
  if (paths.length > 0 || rest.length === 0) return paths;
  return visitPipe(read, rest, outputOf(first as StandardSchema, value));
}

function readZod({ _zod: { def } }: ZodNode, value: object): Paths {
  const parts = (nodeOf: (name: string | number) => unknown): Paths => visitParts(readZod, value, nodeOf);
  switch (def.type) {
    case 'object':
      return visitFields(readZod, value, def.shape, def['catchall']);
    case 'record':
    case 'set':
    case 'array':
      // A loose record passes on the fields whose names it does not accept.
      return parts((name) =>
        def['mode'] === 'loose' && outputOf(def['keyType'] as StandardSchema, name) === undefined
          ? KEPT
          : (def['valueType'] ?? def['element']),
      );
    case 'tuple':
      return parts((at) => (def['items'] as unknown[])[at as number] ?? def['rest'] ?? KEPT);
    case 'map':
      return visitMap(readZod, value, def['keyType'], def['valueType']);
    case 'union':
      return visitUnion(readZod, def.options ?? [], value);
    case 'intersection':
      return visitIntersection(readZod, [def['left'], def['right']], value);
    case 'pipe':
      return visitPipe(readZod, transformsInZod(def) ? [def['in']] : [def['in'], def['out']], value);
    case 'lazy':
      return visit(readZod, def.getter?.(), value);
    default:
      return visit(readZod, def['innerType'], value);
  }
}

/** Whether the user's code stands between the two halves of a pipe. */
function transformsInZod(pipe: ZodNode['_zod']['def']): boolean {
  const { def } = (pipe['in'] as ZodNode)._zod;
  const endsInTransformation = (): boolean =>
    transformsInZod(def) || (def['out'] as ZodNode)._zod.def.type === 'transform';
  return 'transform' in pipe || def.type === 'transform' || (def.type === 'pipe' && endsInTransformation());
}

function readZod3({ _def: definition }: Zod3Node, value: object): Paths {
  const def: Zod3Node['_def'] & Readonly<Record<string, unknown>> = definition;
  const parts = (nodeOf: (name: string | number) => unknown): Paths => visitParts(readZod3, value, nodeOf);
  switch (def.typeName) {
    case 'ZodObject': {
      const passed = def.unknownKeys === 'passthrough' ? KEPT : undefined;
      const rest = def.catchall?._def.typeName === 'ZodNever' ? passed : def.catchall;
      return visitFields(readZod3, value, def.shape?.(), rest);
    }
    case 'ZodRecord':
    case 'ZodSet':
    case 'ZodArray':
      return parts(() => def.valueType ?? def.type);
    case 'ZodTuple':
      return parts((at) => (def['items'] as unknown[])[at as number] ?? def['rest'] ?? KEPT);
    case 'ZodMap':
      return visitMap(readZod3, value, def['keyType'], def.valueType);
    case 'ZodUnion':
    case 'ZodDiscriminatedUnion':
      return visitUnion(readZod3, def.options ?? [], value);
    case 'ZodIntersection':
      return visitIntersection(readZod3, [def['left'], def['right']], value);
    case 'ZodPipeline': {
      const { effect } = (def['in'] as Zod3Node)._def;
      return visitPipe(
        readZod3,
        effect !== undefined && effect.type !== 'refinement' ? [def['in']] : [def['in'], def['out']],
        value,
      );
    }
    case 'ZodEffects':
      return def.effect?.type === 'preprocess' ? [] : visit(readZod3, def.schema, value);
    case 'ZodLazy':
      return visit(readZod3, (def['getter'] as () => unknown)(), value);
    default:
      return visit(readZod3, def.innerType ?? def.type, value);
  }
}

function readValibot(node: ValibotNode, value: object): Paths {
  const { type, pipe, entries, options = [] } = node;
  const parts = (nodeOf: (name: string | number) => unknown): Paths => visitParts(readValibot, value, nodeOf);
  if (pipe !== undefined) {
    const end = pipe.findIndex(({ kind }) => kind === 'transformation');
    const schemas = (end === -1 ? pipe : pipe.slice(0, end)).filter(({ kind }) => kind === 'schema');
    return visitPipe(readValibot, schemas, value);
  }
  const rest = type.startsWith('loose_') ? KEPT : node['rest'];
  if (type.includes('object')) return visitFields(readValibot, value, entries, rest);
  if (type.includes('tuple')) return parts((at) => (node['items'] as unknown[])[at as number] ?? rest);
  switch (type) {
    case 'record':
      return visitFields(readValibot, value, {}, node['value']);
    case 'set':
    case 'array':
      return parts(() => node['value'] ?? node['item']);
    case 'map':
      return visitMap(readValibot, value, node['key'], node['value']);
    case 'union':
    case 'variant':
      return visitUnion(readValibot, options, value);
    case 'intersect':
      return visitIntersection(readValibot, options, value);
    case 'lazy':
      return visit(readValibot, (node['getter'] as (input: unknown) => unknown)(value), value);
    default:
      return visit(readValibot, node['wrapped'], value);
  }
}

/** ArkType strips only from an object that declares `'+': 'delete'`. */
function readArktype(node: ArktypeNode | string | readonly ArktypeNode[], value: object): Paths {
  if (typeof node === 'string') return [];
  if (Array.isArray(node)) {
    const branches = (node as readonly ArktypeNode[]).filter((branch) => mayAccept(branch, value));
    return visitIntersection(readArktype, branches, value);
  }
  const { morphs, sequence, index = [], required = [], optional = [], undeclared } = node as ArktypeNode;
  if (morphs !== undefined) {
    const end = morphs.findIndex((morph) => typeof morph === 'string' && morph.startsWith('$ark.'));
    return morphs.slice(0, end === -1 ? undefined : end).flatMap((morph) => visit(readArktype, morph, value));
  }
  if (Array.isArray(value))
    return visitParts(readArktype, value, (at) => arktypeItem(sequence, at as number, value.length) ?? KEPT);
  const fields = new Map([...required, ...optional].map((field) => [field.key, field.value]));
  const rest = index[0]?.value ?? (undeclared === 'delete' ? undefined : KEPT);
  return visitParts(readArktype, value, (name) => fields.get(name as string) ?? rest);
}

/** Returns the JSON of a type, in which the name of each recursive type is replaced by that type's JSON. */
function withResolvedAliases(schema: StandardSchema): unknown {
  const aliases = new Map<unknown, object>();
  for (const { json, resolution } of listArktypeNodes(schema))
    if (resolution !== undefined) aliases.set(ownValue(json, 'reference'), resolution.json);
  const copies = new Map<object, object>();
  const resolve = (given: unknown): unknown => {
    const json = aliases.get(given) ?? given;
    if (!isObject(json) || copies.has(json)) return copies.get(json as object) ?? json;
    const copy = Array.isArray(json) ? [] : {};
    copies.set(json, copy);
    for (const [name, part] of Object.entries(json)) Reflect.set(copy, name, resolve(part));
    return copy;
  };
  return resolve(Reflect.get(schema, 'json'));
}

/** ArkType accepts a union that strips only if its branches differ in their kind, or in a required field. */
function mayAccept(branch: ArktypeNode | string, value: object): boolean {
  if (typeof branch === 'string') return branch === 'object';
  const { morphs, domain, sequence, required = [] } = branch;
  if (morphs !== undefined) return mayAccept(morphs[0] as ArktypeNode, value);
  if (Array.isArray(value) ? sequence === undefined : domain !== 'object') return false;
  return required.every(({ key, value: field }) => {
    const given = ownValue(value, key);
    return given !== undefined && (ownValue(field, 'unit') ?? given) === given;
  });
}

function arktypeItem(sequence: unknown, at: number, length: number): unknown {
  const tuple = Object(sequence) as Partial<Record<'prefix' | 'optionals' | 'postfix', unknown[]>>;
  const { prefix = [], optionals = [], postfix = [] } = tuple;
  if (prefix.length + optionals.length + postfix.length === 0) return sequence;
  return (
    [...prefix, ...optionals][at] ?? postfix[at - length + postfix.length] ?? ownValue(tuple, 'variadic')
  );
}
