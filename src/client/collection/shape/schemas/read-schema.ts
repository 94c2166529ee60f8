import type { Field, FieldMap } from '../../../../core/machine/framework/field.ts';
import { tryOr } from '../../../../lib/base/try-or.ts';
import { isStandardSchema, type StandardSchema } from '../../../../lib/codec/standard-schema.ts';
import { readArktype } from './read-arktype.ts';
import { readValibot } from './read-valibot.ts';
import { readZod, readZod3 } from './read-zod.ts';
import {
  boundNode,
  type Link,
  linkFields,
  orNode,
  pipeNode,
  type SchemaLink,
  type SchemaNode,
  UNKNOWN_NODE,
  valuesNode,
} from './schema-node.ts';

type Reader = (schema: never, link: Link) => SchemaNode;

const READERS: Readonly<Record<string, Reader>> = {
  zod: readZod3,
  valibot: readValibot,
  arktype: readArktype,
};
const LINKS = new WeakMap<object, SchemaLink>();

/** Returns the definition of a field map, or of a schema of Zod, Valibot or ArkType. That of another library is unknown. */
export function readSchema(schema: StandardSchema | FieldMap): SchemaNode {
  if (!isStandardSchema(schema)) return { kind: 'object', fields: linkFields(schema, readField) };
  const read = '_zod' in schema ? readZod : READERS[Reflect.get(schema['~standard'], 'vendor') as string];
  if (read === undefined) return UNKNOWN_NODE;
  const link: Link = (each) => LINKS.getOrInsertComputed(each as object, () => createLink(each, read, link));
  return link(schema);
}

function createLink(schema: unknown, reader: Reader, link: Link): SchemaLink {
  let node: SchemaNode | undefined;
  // Another version of the library may have definitions that its reader cannot read. A getter may also use a schema that
  // is not initialized yet, so a failure is not remembered.
  const read = (): SchemaNode => tryOr(() => (node ??= reader(schema as never, link)), UNKNOWN_NODE);
  return { kind: 'link', schema: schema as StandardSchema, read };
}

function readField(field: Field<unknown>): SchemaNode {
  const node = readRequiredField(field);
  return field.isOptional === true ? orNode(node, 'undefined') : node;
}

function readRequiredField({ valueKind: kind, fields, item, choices, limits }: Field<unknown>): SchemaNode {
  if (kind === undefined) return UNKNOWN_NODE;
  if (kind === 'object') return { kind, fields: linkFields(fields, readField) };
  if (kind === 'list') return { kind, rest: item === undefined ? UNKNOWN_NODE : readField(item) };
  if (choices !== undefined) return valuesNode(choices);
  const bounds = limits === undefined ? [] : [boundNode('gte', limits.min), boundNode('lte', limits.max)];
  return pipeNode({ kind: 'value', shape: [{ kind }] }, bounds);
}
