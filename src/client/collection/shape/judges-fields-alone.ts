/**
 * Reads from a schema's definition whether the validity of one field can depend on a counter in another. Checks, pipes,
 * fallbacks and unions of objects can tie fields together. Within a list they do not matter, since no increment reaches there.
 */

import { SHAPE_DEPTH_MAX } from '../../../core/machine/features/collection/collection-limits.ts';
import type { StandardSchema } from '../../../lib/codec/standard-schema.ts';
import {
  type ArktypeNode,
  readAnyShape,
  type ValibotNode,
  type Zod3Node,
  type ZodNode,
} from './read-shape.ts';
import { hasKind, isAny } from './shape-variants.ts';

/** The types of zod and valibot that only pass a value, or each of its fields, to their parts. */
const CONTAINER =
  /^(?:(?:strict_|loose_)?object|object_with_rest|record|intersection|(?:non|exact_)?optional|nullable|nullish|default|prefault|readonly|any|unknown)$/;
const PARTS = ['innerType', 'valueType', 'catchall', 'left', 'right', 'wrapped', 'value', 'rest'];
/** The properties of an object of arktype that has no predicate. */
const ARKTYPE_STRUCTURE = new Set(['domain', 'required', 'optional', 'index', 'undeclared', 'meta']);

type Definition = ZodNode['_zod']['def'];
/** The rest of the path to one counter; undefined for all counters. */
type CounterPath = readonly string[] | undefined;

/**
 * Returns false for a definition that it does not understand.
 *
 * @param path - asks about one counter, which only the rules of the objects around it can see
 */
export function judgesFieldsAlone(schema: StandardSchema, path?: readonly string[]): boolean {
  const vendor: unknown = Reflect.get(schema['~standard'], 'vendor');
  try {
    if (vendor === 'arktype') return isArktypeFieldwise(Reflect.get(schema, 'json'), path);
    return (vendor === 'zod' || vendor === 'valibot') && isFieldwise(schema, path, new Set(), 0);
  } catch {
    // Another version of the schema library may have internal definitions that this code cannot read.
    return false;
  }
}

function isFieldwise(node: object, path: CounterPath, seen: Set<object>, depth: number): boolean {
  if (path === undefined ? seen.has(node) : path.length === 0) return true;
  seen.add(node);
  const definition = definitionOf(node);
  const parts = depth < SHAPE_DEPTH_MAX ? partsOf(definition, path?.[0]) : undefined;
  const isParent = /object|record/.test(definition.type) && definition['pipe'] === undefined;
  const rest = isParent ? path?.slice(1) : path;
  return parts?.every((part) => isFieldwise(part as object, rest, seen, depth + 1)) ?? !mayBeObject(node);
}

/** Returns the definition of a node of zod 4, zod 3 or valibot, with the names of zod 4. */
function definitionOf(node: object): Definition {
  const { _zod: zod, _def: zod3 } = node as Partial<ZodNode & Zod3Node>;
  if (zod !== undefined || zod3 === undefined) return zod?.def ?? (node as Definition);
  const type = zod3.typeName.slice('Zod'.length).toLowerCase();
  return { ...zod3, type, checks: [], shape: zod3.shape?.() ?? {} };
}

/**
 * Returns undefined if the node itself judges or changes the whole value.
 *
 * @param name - of an object's declared fields, returns only this one
 */
function partsOf(definition: Definition, name: string | undefined): readonly unknown[] | undefined {
  const { type, checks = [], options = [], shape, entries } = definition;
  const { pipe } = definition as Partial<ValibotNode>;
  if (checks.length > 0 || 'fallback' in definition) return undefined;
  if (pipe !== undefined)
    return pipe.slice(1).every(({ kind }) => kind === 'metadata') ? pipe.slice(0, 1) : undefined;
  if (type === 'union') return options.filter(mayBeObject).length > 1 ? undefined : options;
  if (!CONTAINER.test(type)) return undefined;
  const fields = Object.entries(shape ?? entries ?? {}).filter(([each]) => each === (name ?? each));
  return [...PARTS.flatMap((each) => definition[each] ?? []), ...fields.map(([, field]) => field)];
}

function mayBeObject(node: unknown): boolean {
  return (['input', 'output'] as const)
    .map((side) => readAnyShape(node as StandardSchema, side))
    .every((shape) => isAny(shape) || hasKind(shape, 'object'));
}

function isArktypeFieldwise(node: unknown, path: CounterPath): boolean {
  if (path?.length === 0 || node === 'object' || !mayBeArktypeObject(node)) return true;
  if (Array.isArray(node))
    return (
      node.filter(mayBeArktypeObject).length === 1 && node.every((each) => isArktypeFieldwise(each, path))
    );
  const { required = [], optional = [], index = [] } = node as ArktypeNode;
  const fields = [...required, ...optional].filter(({ key }) => key === (path?.[0] ?? key));
  return (
    Object.keys(node as object).every((name) => ARKTYPE_STRUCTURE.has(name)) &&
    [...fields, ...index].every(({ value }) => isArktypeFieldwise(value, path?.slice(1)))
  );
}

function mayBeArktypeObject(node: unknown): boolean {
  // A name with `$` refers to another type.
  if (typeof node === 'string') return node === 'object' || node.startsWith('$');
  if (Array.isArray(node)) return node.some(mayBeArktypeObject);
  const { domain, proto, unit, morphs } = node as ArktypeNode;
  return unit === undefined && proto === undefined && mayBeArktypeObject(domain ?? morphs?.[0] ?? 'object');
}
