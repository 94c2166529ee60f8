import type { NumberBounds } from '../../../../core/machine/features/collection/collection-types.ts';
import {
  ANY_NODE,
  boundNode,
  INTEGER,
  type Link,
  linkFields,
  namedNode,
  NORMALIZATION,
  optionalField,
  orNode,
  pipeNode,
  RULE,
  type SchemaNode,
  UNKNOWN_NODE,
  valuesNode,
} from './schema-node.ts';

/** A schema, or an action in a pipe. */
interface ValibotItem {
  readonly kind: string;
  readonly type: string;
  readonly pipe?: readonly ValibotItem[];
  readonly entries?: object;
  readonly options?: readonly unknown[];
  readonly items?: readonly unknown[];
  readonly class?: { readonly name: string };
  readonly getter?: (input: unknown) => unknown;
  readonly [inner: string]: unknown;
}

/** The transformations that change only the static type, and those that keep the value's kind. */
const KEEPS_VALUE = /^(?:brand|flavor|readonly)$/;
const KEEPS_KIND = /^(?:trim(?:_start|_end)?|to_(?:lower|upper)_case|normalize)$/;
const BOUNDS: Readonly<Record<string, keyof NumberBounds>> = {
  min_value: 'gte',
  gt_value: 'gt',
  max_value: 'lte',
  lt_value: 'lt',
};

export function readValibot(item: ValibotItem, link: Link): SchemaNode {
  const { fallback: _, ...plain } = item;
  if ('fallback' in item) return { kind: 'fallback', inner: readValibot(plain, link) };
  const [first, ...rest] = item.pipe ?? [];
  if (first === undefined) return readType(item, link);
  return pipeNode(
    link(first),
    rest.flatMap((each) => (each.kind === 'schema' ? link(each) : readAction(each))),
  );
}

/** Only an object lets an `exactOptional` field be missing. It also gives a missing field without a default its fallback. */
function readField(field: ValibotItem, link: Link): SchemaNode {
  const { type, default: given, fallback } = field;
  if (given === undefined && fallback !== undefined) return optionalField(link(field), fallback);
  return type === 'exact_optional' ? optionalField(link(field), given) : link(field);
}

function readType(item: ValibotItem, link: Link): SchemaNode {
  const { type, options = [], getter } = item;
  const part = (name: string): SchemaNode | undefined => (name in item ? link(item[name]) : undefined);
  const rest = type.startsWith('loose_') ? ANY_NODE : part('rest');
  if (item.entries !== undefined)
    return { kind: 'object', fields: linkFields(item.entries, (field) => readField(field, link)), rest };
  if (item.items !== undefined) return { kind: 'list', first: item.items.map(link), rest };
  if ('wrapped' in item) return readWrapper(item, link(item['wrapped']));
  switch (type) {
    case 'picklist':
    case 'enum':
    case 'literal':
      return valuesNode(type === 'literal' ? [item['literal']] : options);
    case 'record':
      return { kind: 'object', fields: {}, rest: part('value'), key: part('key') };
    case 'array':
      return { kind: 'list', rest: part('item') };
    case 'set':
      return { kind: 'set', rest: part('value') };
    case 'map':
      return { kind: 'map', key: link(item['key']), rest: part('value') };
    case 'union':
    case 'variant':
    case 'intersect':
      return { kind: type === 'intersect' ? 'intersection' : 'union', members: options.map(link) };
    case 'lazy':
      if (getter?.length === 0) return link(getter(undefined));
      return { ...link(item), read: (input) => (input === undefined ? UNKNOWN_NODE : link(getter?.(input))) };
    default:
      return namedNode(type === 'instance' ? item.class?.name : type);
  }
}

function readWrapper({ type, default: given }: ValibotItem, wrapped: SchemaNode): SchemaNode {
  if (type === 'exact_optional') return wrapped;
  if (!/^(?:non_)?(?:optional|undefinedable|nullable|nullish)$/.test(type)) return UNKNOWN_NODE;
  const kinds = [
    ...(type.includes('null') ? ['null' as const] : []),
    ...(type.endsWith('nullable') ? [] : ['absent' as const]),
  ];
  const inner: SchemaNode = { kind: 'without', inner: wrapped, kinds };
  if (type.startsWith('non_')) return inner;
  if (given === undefined)
    return orNode(inner, ...kinds.map((kind) => (kind === 'null' ? kind : 'undefined')));
  // A default replaces null too.
  const nulls = kinds.includes('null')
    ? [pipeNode(namedNode('null'), given === null ? [] : [NORMALIZATION])]
    : [];
  const present: SchemaNode = { kind: 'union', members: [wrapped, ...nulls] };
  return kinds.includes('absent') ? { kind: 'default', inner: present } : present;
}

function readAction({ kind, type, requirement }: ValibotItem): SchemaNode | [] {
  if (kind === 'metadata' || type === 'finite' || KEEPS_VALUE.test(type)) return [];
  if (kind === 'transformation' && type !== 'guard')
    return KEEPS_KIND.test(type) ? NORMALIZATION : { kind: 'transformation' };
  if (type.endsWith('integer')) return INTEGER;
  const bound = BOUNDS[type];
  return bound === undefined ? RULE : boundNode(bound, requirement);
}
