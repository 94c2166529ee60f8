/**
 * The definition of a schema, in one form for all libraries. Only the readers in this folder know a library's internals, and
 * they validate no value. Shapes (read-shape.ts) and the stripped fields of a job (stripped-fields.ts) follow from their nodes.
 *
 * `z.number().min(0).optional()` is a `union` of a `pipe`, which has a number and its `bounds`, and of the value `absent`.
 */

import type {
  NumberBounds,
  Shape,
  ShapeKind,
} from '../../../../core/machine/features/collection/collection-types.ts';
import type { StandardSchema } from '../../../../lib/codec/standard-schema.ts';
import { toTypedJson } from '../../../../lib/codec/typed-json.ts';
import { toJson } from '../../plain-objects.ts';
import { ANY, kindOf, UNKNOWN } from '../shape-variants.ts';

export type SchemaNode =
  | SchemaLink
  /** A value whose parts the schema passes on as they are. */
  | { readonly kind: 'value'; readonly shape: Shape }
  | ObjectNode
  | ListNode
  /** The first member of a union that accepts a value decides. Each member of a pipe gets the output of the previous one. */
  | { readonly kind: 'union' | 'intersection' | 'pipe'; readonly members: readonly SchemaNode[] }
  /** A default replaces a missing value, and a fallback an invalid one. */
  | { readonly kind: 'default' | 'fallback'; readonly inner: SchemaNode }
  | { readonly kind: 'without'; readonly inner: SchemaNode; readonly kinds: readonly ShapeKind[] }
  /** In a pipe: a condition of numbers, or any other one. */
  | { readonly kind: 'bounds'; readonly bounds: NumberBounds; readonly isInteger?: boolean }
  | { readonly kind: 'rule' }
  /** In a pipe: a function. `output` is what it returns, if the library knows that. */
  | { readonly kind: 'transformation'; readonly output?: SchemaNode | 'same-kind' | undefined };

/** A schema of a library. It is read on demand, since it may contain itself. */
export interface SchemaLink {
  readonly kind: 'link';
  readonly schema: StandardSchema;
  /** @param input - the value that the schema will get, on which a lazy schema may depend */
  readonly read: (input?: object) => SchemaNode;
  /** Returns what an object passes to the schema for a missing field, if that is not undefined. */
  readonly missing?: (() => unknown) | undefined;
}

export interface ObjectNode {
  readonly kind: 'object';
  readonly fields: Readonly<Record<string, SchemaNode>>;
  /** The schema of the undeclared fields, and of their names. */
  readonly rest?: SchemaNode | undefined;
  readonly key?: SchemaNode | undefined;
  /** Whether the fields that neither `fields` nor `key` covers are passed on, and not stripped. */
  readonly keepsOthers?: boolean;
}

export interface ListNode {
  readonly kind: 'list' | 'set' | 'map';
  /** The schemas of a tuple's first and last items. */
  readonly first?: readonly SchemaNode[];
  readonly last?: readonly SchemaNode[];
  /** The schema of the other items; undefined if they are stripped. */
  readonly rest: SchemaNode | undefined;
  readonly key?: SchemaNode;
}

/** Returns the link to a library's schema. */
export type Link = (schema: unknown) => SchemaLink;

export const ANY_NODE: SchemaNode = { kind: 'value', shape: ANY };
export const UNKNOWN_NODE: SchemaNode = { kind: 'value', shape: UNKNOWN };
export const INTEGER: SchemaNode & { readonly kind: 'bounds' } = {
  kind: 'bounds',
  bounds: {},
  isInteger: true,
};
export const RULE: SchemaNode = { kind: 'rule' };
export const NORMALIZATION: SchemaNode = { kind: 'transformation', output: 'same-kind' };

/** The shapes by the names that the libraries and JavaScript's classes have for them. */
const NAMED: Readonly<Record<string, ShapeKind>> = {
  string: 'text',
  template_literal: 'text',
  number: 'number',
  bigint: 'bigint',
  boolean: 'boolean',
  date: 'date',
  Date: 'date',
  Uint8Array: 'bytes',
  Buffer: 'bytes',
  null: 'null',
  undefined: 'absent',
  void: 'absent',
  Map: 'map',
  Set: 'set',
  Array: 'list',
  any: 'any',
  unknown: 'any',
};

/** Returns the node of a type without parts; an unknown one if no shape describes that type. */
export function namedNode(name: string | undefined): SchemaNode {
  if (name === 'never') return { kind: 'value', shape: [] };
  const kind = name !== undefined && Object.hasOwn(NAMED, name) ? NAMED[name] : undefined;
  return kind === undefined ? UNKNOWN_NODE : { kind: 'value', shape: [{ kind }] };
}

/** Returns the node of a literal or an enum. */
export function valuesNode(values: readonly unknown[]): SchemaNode {
  const shape = Array.from(
    Map.groupBy(values, (value) => kindOf(toJson(value))),
    ([kind, same]) => (kind === 'absent' ? { kind } : { kind, values: same.map(toTypedJson) }),
  );
  return { kind: 'value', shape };
}

/** Returns the node that passes on these types, such as `null`, without asking `inner`. */
export function orNode(inner: SchemaNode, ...names: readonly string[]): SchemaNode {
  return { kind: 'union', members: [inner, ...names.map(namedNode)] };
}

/** Returns a field that its object lets be missing. The object passes the default, which may be a function, to the schema. */
export function optionalField(inner: SchemaLink, given: unknown): SchemaNode {
  if (given === undefined) return orNode(inner, 'undefined');
  const missing = typeof given === 'function' ? (given as () => unknown) : () => given;
  return { ...inner, missing, read: () => ({ kind: 'default', inner }) };
}

/** Returns a node with the steps that follow it. */
export function pipeNode(first: SchemaNode, steps: readonly SchemaNode[]): SchemaNode {
  return steps.length === 0 ? first : { kind: 'pipe', members: [first, ...steps] };
}

/** Returns the step for a bound. That of a date, a text or a bigint is a rule. */
export function boundNode(name: keyof NumberBounds, value: unknown): SchemaNode {
  if (typeof value !== 'number') return RULE;
  return { kind: 'bounds', bounds: Number.isFinite(value) ? { [name]: value } : {} };
}

/** Returns the links to the fields of an object. */
export function linkFields(
  fields: object | undefined,
  link: (field: never) => SchemaNode,
): ObjectNode['fields'] {
  return Object.fromEntries(
    Object.entries(fields ?? {}).map(([name, field]) => [name, link(field as never)]),
  );
}
