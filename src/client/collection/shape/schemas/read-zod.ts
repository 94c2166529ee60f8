/** Reads the definitions of Zod 4, also of `zod/mini`, and of Zod 3. */

import {
  ANY_NODE,
  boundNode,
  INTEGER,
  type Link,
  linkFields,
  namedNode,
  NORMALIZATION,
  orNode,
  pipeNode,
  RULE,
  type SchemaNode,
  valuesNode,
} from './schema-node.ts';

/** The definition of a schema or of a check. */
interface Definition {
  readonly type: string;
  readonly check?: string;
  readonly format?: string;
  readonly checks?: readonly ZodSchema[];
  readonly shape?: object;
  readonly entries?: object;
  readonly values?: readonly unknown[];
  readonly options?: readonly unknown[];
  readonly items?: readonly unknown[];
  readonly getter?: () => unknown;
  readonly [inner: string]: unknown;
}

interface ZodSchema {
  readonly _zod: {
    readonly def: Definition;
    readonly optin?: string;
    readonly optout?: string;
    readonly traits?: ReadonlySet<string>;
    readonly bag?: { readonly Class?: { readonly name: string } };
  };
}

interface Zod3Definition extends Pick<Definition, 'options' | 'items' | 'getter'> {
  readonly typeName: string;
  readonly checks?: readonly {
    readonly kind: string;
    readonly value?: unknown;
    readonly inclusive?: boolean;
  }[];
  readonly shape?: () => object;
  readonly effect?: { readonly type: string };
  readonly [inner: string]: unknown;
}

const NUMBER_FORMATS: Readonly<Record<string, SchemaNode | []>> = {
  safeint: INTEGER,
  int32: { ...INTEGER, bounds: { gte: -(2 ** 31), lte: 2 ** 31 - 1 } },
  uint32: { ...INTEGER, bounds: { gte: 0, lte: 2 ** 32 - 1 } },
  float32: [],
  float64: [],
};

export function readZod({ _zod: { def, bag, traits } }: ZodSchema, link: Link): SchemaNode {
  // A schema such as `z.int()` or `z.url()` is its own first check.
  const checks = [def, ...(def.checks ?? []).map(({ _zod }) => _zod.def)];
  const steps = checks.flatMap(readCheck);
  if (def.type === 'custom') return pipeNode(namedNode(bag?.Class?.name), steps);
  // `optional()` leaves undefined to an inner default, and `exactOptional()` always leaves it to the inner schema.
  const inner = def.type === 'optional' ? (def['innerType'] as ZodSchema) : undefined;
  const isPassedOn = inner?._zod.optin === 'defaulted' || traits?.has('$ZodExactOptional') === true;
  return pipeNode(isPassedOn ? link(inner) : readType(def, link), steps);
}

/** An object skips a missing field that is optional on both sides, even if the field's schema rejects undefined. */
function readField(field: ZodSchema, link: Link): SchemaNode {
  const { def, optin, optout, traits } = field._zod;
  const own = link(field);
  const isPlain = def.type === 'optional' && traits?.has('$ZodExactOptional') !== true;
  if (isPlain || optin !== 'optional' || optout !== 'optional') return own;
  return { ...own, read: () => orNode(own, 'undefined') };
}

function readType(def: Definition, link: Link): SchemaNode {
  const part = (name: string): SchemaNode | undefined => (def[name] ? link(def[name]) : undefined);
  switch (def.type) {
    case 'enum':
    case 'literal':
      return valuesNode(def.values ?? enumValues(def.entries));
    case 'object':
      return {
        kind: 'object',
        fields: linkFields(def.shape, (field) => readField(field, link)),
        rest: part('catchall'),
      };
    case 'record': {
      const keepsOthers = def['mode'] === 'loose';
      return { kind: 'object', fields: {}, rest: part('valueType'), key: part('keyType'), keepsOthers };
    }
    case 'array':
      return { kind: 'list', rest: part('element') };
    case 'tuple':
      return { kind: 'list', first: (def.items ?? []).map(link), rest: part('rest') };
    case 'set':
      return { kind: 'set', rest: part('valueType') };
    case 'map':
      return { kind: 'map', key: link(def['keyType']), rest: part('valueType') };
    case 'union': {
      const isXor = def['inclusive'] === false && def['discriminator'] === undefined;
      return pipeNode({ kind: 'union', members: (def.options ?? []).map(link) }, isXor ? [RULE] : []);
    }
    case 'intersection':
      return { kind: 'intersection', members: [def['left'], def['right']].map(link) };
    case 'optional':
      return orNode(link(def['innerType']), 'undefined');
    case 'nullable':
      return orNode(link(def['innerType']), 'null');
    case 'default':
    case 'prefault':
    case 'catch':
      return { kind: def.type === 'catch' ? 'fallback' : 'default', inner: link(def['innerType']) };
    case 'nonoptional':
      return { kind: 'without', inner: link(def['innerType']), kinds: ['absent'] };
    case 'readonly':
      return link(def['innerType']);
    case 'lazy':
      return link(def.getter?.());
    case 'transform':
      return { kind: 'transformation' };
    case 'success':
      return pipeNode(link(def['innerType']), [{ kind: 'transformation', output: namedNode('boolean') }]);
    case 'pipe': {
      const codec = 'transform' in def ? [{ kind: 'transformation' } as const] : [];
      return pipeNode(link(def['in']), [...codec, link(def['out'])]);
    }
    default:
      return namedNode(def.type);
  }
}

function readCheck({ check, format = '', value, inclusive, normalize }: Definition): SchemaNode | [] {
  if (check === undefined || check === 'describe' || check === 'meta') return [];
  if (check === 'overwrite' || normalize === true) return NORMALIZATION;
  if (check === 'number_format') return NUMBER_FORMATS[format] ?? RULE;
  if (check === 'greater_than') return boundNode(inclusive === true ? 'gte' : 'gt', value);
  if (check === 'less_than') return boundNode(inclusive === true ? 'lte' : 'lt', value);
  return RULE;
}

/** Omits the names to which a numeric enum of TypeScript maps its numbers. */
function enumValues(entries: unknown): readonly unknown[] {
  const all = Object.entries(entries as Readonly<Record<string, unknown>>);
  const numbers = new Set(all.flatMap(([, value]) => (typeof value === 'number' ? String(value) : [])));
  return all.filter(([name]) => Array.isArray(entries) || !numbers.has(name)).map(([, value]) => value);
}

export function readZod3({ _def: def }: { readonly _def: Zod3Definition }, link: Link): SchemaNode {
  const steps = (def.checks ?? []).flatMap(({ kind, value, inclusive }): SchemaNode | [] => {
    if (kind === 'trim' || kind === 'toLowerCase' || kind === 'toUpperCase') return NORMALIZATION;
    if (def.typeName !== 'ZodNumber' || kind === 'finite') return [];
    if (kind === 'min') return boundNode(inclusive === true ? 'gte' : 'gt', value);
    if (kind === 'max') return boundNode(inclusive === true ? 'lte' : 'lt', value);
    return kind === 'int' ? INTEGER : RULE;
  });
  return pipeNode(readZod3Type(def, link), steps);
}

/** Renames the definition as Zod 4 has it. */
function readZod3Type(def: Zod3Definition, link: Link): SchemaNode {
  const type = def.typeName.slice('Zod'.length).toLowerCase();
  const renamed = (changes: object): SchemaNode =>
    readType({ ...def, checks: [], shape: {}, type, ...changes }, link);
  switch (type) {
    case 'object': {
      const fields = linkFields(def.shape?.(), link);
      const catchall = link(def['catchall']);
      const node = catchall.read();
      if (node.kind !== 'value' || node.shape.length > 0) return { kind: 'object', fields, rest: catchall };
      return { kind: 'object', fields, rest: def['unknownKeys'] === 'passthrough' ? ANY_NODE : undefined };
    }
    case 'array':
      return renamed({ element: def['type'] });
    case 'branded':
      return link(def['type']);
    case 'literal':
      return valuesNode([def['value']]);
    case 'nativeenum':
      return valuesNode(enumValues(def['values']));
    case 'discriminatedunion':
      return renamed({ type: 'union' });
    case 'pipeline':
      return renamed({ type: 'pipe' });
    case 'optional':
      // Unlike in Zod 4, an inner default does not apply.
      return orNode({ kind: 'without', inner: link(def['innerType']), kinds: ['absent'] }, 'undefined');
    case 'effects': {
      const step: SchemaNode = def.effect?.type === 'refinement' ? RULE : { kind: 'transformation' };
      const inner = link(def['schema']);
      return def.effect?.type === 'preprocess' ? pipeNode(step, [inner]) : pipeNode(inner, [step]);
    }
    default:
      return renamed({});
  }
}
