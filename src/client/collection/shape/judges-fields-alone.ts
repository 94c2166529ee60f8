/**
 * Reads from a schema's definition whether the validity of one field can depend on a counter in another. Checks, pipes,
 * fallbacks and unions of objects can tie fields together. Within a list they do not matter, since no increment reaches there.
 */

import { SHAPE_DEPTH_MAX } from '../../../core/machine/features/collection/collection-limits.ts';
import type { StandardSchema } from '../../../lib/codec/standard-schema.ts';
import { has, isAny } from './check-shape.ts';
import { type ArktypeNode, readShape, type ValibotNode, type ZodNode } from './read-shape.ts';

/** The types of zod and valibot that only pass a value, or each of its fields, to their parts. */
const CONTAINER =
  /^(?:(?:strict_|loose_)?object|object_with_rest|record|intersection|(?:non|exact_)?optional|nullable|nullish|default|prefault|readonly|any|unknown)$/;
const PARTS = ['innerType', 'valueType', 'catchall', 'left', 'right', 'wrapped', 'value', 'rest'];
/** The properties of an object of arktype that has no predicate. */
const ARKTYPE_STRUCTURE = new Set(['domain', 'required', 'optional', 'index', 'undeclared', 'meta']);

/** Returns false for a definition that it does not understand. */
export function judgesFieldsAlone(schema: StandardSchema): boolean {
  const vendor: unknown = Reflect.get(schema['~standard'], 'vendor');
  try {
    if (vendor === 'arktype') return isArktypeFieldwise(Reflect.get(schema, 'json'));
    return ('_zod' in schema || vendor === 'valibot') && isFieldwise(schema, new Set(), 0);
  } catch {
    // Another version of the schema library may have internal definitions that this code cannot read.
    return false;
  }
}

function isFieldwise(node: object, seen: Set<object>, depth: number): boolean {
  if (seen.has(node)) return true;
  seen.add(node);
  const parts = depth < SHAPE_DEPTH_MAX ? partsOf(node) : undefined;
  return parts?.every((part) => isFieldwise(part as object, seen, depth + 1)) ?? !mayBeObject(node);
}

/** Returns undefined if the node itself judges or changes the whole value. */
function partsOf(node: object): readonly unknown[] | undefined {
  const { _zod: zod, pipe } = node as Partial<ZodNode & ValibotNode>;
  const definition = zod?.def ?? (node as ZodNode['_zod']['def']);
  const { type, checks = [], options = [], shape, entries } = definition;
  if (checks.length > 0 || 'fallback' in definition) return undefined;
  if (zod === undefined && pipe !== undefined)
    return pipe.slice(1).every(({ kind }) => kind === 'metadata') ? pipe.slice(0, 1) : undefined;
  if (type === 'union') return options.filter(mayBeObject).length > 1 ? undefined : options;
  if (!CONTAINER.test(type)) return undefined;
  return [...PARTS.flatMap((name) => definition[name] ?? []), ...Object.values(shape ?? entries ?? {})];
}

function mayBeObject(node: unknown): boolean {
  return (['input', 'output'] as const)
    .map((side) => readShape(node as StandardSchema, side))
    .every((shape) => isAny(shape) || has(shape, 'object'));
}

function isArktypeFieldwise(node: unknown): boolean {
  if (node === 'object' || !mayBeArktypeObject(node)) return true;
  if (Array.isArray(node))
    return node.filter(mayBeArktypeObject).length === 1 && node.every(isArktypeFieldwise);
  const { required = [], optional = [], index = [] } = node as ArktypeNode;
  return (
    Object.keys(node as object).every((name) => ARKTYPE_STRUCTURE.has(name)) &&
    [...required, ...optional, ...index].every(({ value }) => isArktypeFieldwise(value))
  );
}

function mayBeArktypeObject(node: unknown): boolean {
  // A name with `$` refers to another type.
  if (typeof node === 'string') return node === 'object' || node.startsWith('$');
  if (Array.isArray(node)) return node.some(mayBeArktypeObject);
  const { domain, proto, unit, morphs } = node as ArktypeNode;
  return unit === undefined && proto === undefined && mayBeArktypeObject(domain ?? morphs?.[0] ?? 'object');
}
