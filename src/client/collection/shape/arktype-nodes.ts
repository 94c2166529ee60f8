import type { StandardSchema } from '../../../lib/codec/standard-schema.ts';

/** A node of an ArkType type. It has what its `json` has only by name: the target of an alias, and a field's default. */
export interface ArktypeTree {
  readonly json: object;
  readonly children?: readonly ArktypeTree[];
  /** The type for which an alias stands. */
  readonly resolution?: ArktypeTree;
  /** An optional field has these. The default may be a function that creates it. */
  readonly default?: unknown;
  readonly value?: StandardSchema;
}

/** Returns all nodes of a type, which may be recursive. */
export function listArktypeNodes(schema: StandardSchema): readonly ArktypeTree[] {
  const nodes = new Set([schema as object as ArktypeTree]);
  for (const { children = [], resolution } of nodes)
    for (const child of resolution === undefined ? children : [resolution]) nodes.add(child);
  return [...nodes];
}
