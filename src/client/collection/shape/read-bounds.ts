/** Reads the bounds of a number from the definition of a schema, so that the cluster can add to it without the schema. */

import type { Field, FieldMap } from '../../../core/machine/framework/field.ts';
import { tryOr } from '../../../lib/base/try-or.ts';
import { isStandardSchema, type StandardSchema } from '../../../lib/codec/standard-schema.ts';
import { ownValue } from '../plain-objects.ts';
import type { ArktypeNode, ValibotNode, Zod3Node, ZodNode } from './read-shape.ts';

/** Both bounds are inclusive. */
export interface NumberBounds {
  readonly min: number;
  readonly max: number;
  readonly isInteger: boolean;
}

/** The bounds in each variant that has a number at the path. Undefined stands for any other rule, or a transformation. */
type Variants = readonly (NumberBounds | undefined)[];
/** One rule of a number; undefined if it is not a bound. */
type Rule = Partial<NumberBounds> | undefined;

export const UNBOUNDED: NumberBounds = { min: -Infinity, max: Infinity, isInteger: false };
const UNREADABLE: Variants = [undefined];

const ZOD_FORMATS: Readonly<Record<string, Rule>> = {
  safeint: { isInteger: true },
  int32: { isInteger: true, min: -(2 ** 31), max: 2 ** 31 - 1 },
  uint32: { isInteger: true, min: 0, max: 2 ** 32 - 1 },
  float32: {},
  float64: {},
};
/** The types of zod and valibot that hold no number that an increment could reach. */
const OTHER_TYPE = /^(?:zod)?(?:string|boolean|bigint|date|null|undefined|never|array|tuple|set|map)$/i;

/** Returns undefined if bounds do not describe all that the schema does to the number at this path. */
export function readBounds(schema: StandardSchema | FieldMap, path: string): NumberBounds | undefined {
  // Another version of the schema library may have internal definitions that this code cannot read.
  const variants = tryOr(() => variantsOf(schema, path.split('.')), UNREADABLE);
  if (variants.length === 0) return UNBOUNDED;
  return new Set(variants.map((bounds) => JSON.stringify(bounds))).size === 1 ? variants[0] : undefined;
}

function variantsOf(schema: StandardSchema | FieldMap, names: readonly string[]): Variants {
  if (!isStandardSchema(schema)) return inField({ valueKind: 'object', fields: schema }, names);
  if ('_zod' in schema) return inZod(schema as unknown as ZodNode, names);
  const vendor: unknown = Reflect.get(schema['~standard'], 'vendor');
  if (vendor === 'zod') return inZod3(schema as unknown as Zod3Node, names);
  if (vendor === 'valibot') return inValibot(schema as unknown as ValibotNode, names);
  return vendor === 'arktype' ? inArktype(Reflect.get(schema, 'json'), names) : UNREADABLE;
}

function inField(field: Partial<Field<unknown>> | undefined, [name, ...rest]: readonly string[]): Variants {
  if (field === undefined) return [];
  if (field.valueKind === undefined) return UNREADABLE;
  if (name !== undefined) return inField(ownValue(field.fields, name) as Field<unknown> | undefined, rest);
  return field.valueKind === 'integer' ? combine([{ isInteger: true, ...field.limits }]) : [];
}

function inZod(node: ZodNode | undefined, names: readonly string[]): Variants {
  if (node === undefined) return [];
  const { def } = node._zod;
  const [name, ...rest] = names;
  const checks = (def.checks ?? []).map(({ _zod: check }) => check.def);
  if (def.type === 'number')
    return name === undefined
      ? combine([def.format === undefined ? {} : ZOD_FORMATS[def.format], ...checks.map(zodRule)])
      : [];
  if (OTHER_TYPE.test(def.type)) return [];
  if (checks.some(({ check }) => name === undefined || check === 'overwrite')) return UNREADABLE;
  if (def['innerType'] !== undefined) return inZod(def['innerType'] as ZodNode, names);
  switch (def.type) {
    case 'object':
    case 'record':
      if (name === undefined) return [];
      return inZod((ownValue(def.shape, name) ?? def['catchall'] ?? def['valueType']) as ZodNode, rest);
    case 'union':
      return (def.options ?? []).flatMap((option) => inZod(option as ZodNode, names));
    case 'lazy':
      return inZod(def.getter?.() as ZodNode, names);
    case 'literal':
    case 'enum':
      return ofValues(def.values ?? Object.values(def.entries ?? {}));
    default:
      return def.type === 'any' || def.type === 'unknown' ? [UNBOUNDED] : UNREADABLE;
  }
}

function zodRule({ check, format = '', value, inclusive }: ZodNode['_zod']['def']): Rule {
  if (check === 'number_format') return ZOD_FORMATS[format];
  if (check === 'greater_than') return bound('min', value, { isExclusive: inclusive !== true });
  return check === 'less_than' ? bound('max', value, { isExclusive: inclusive !== true }) : undefined;
}

function inZod3(node: Zod3Node | undefined, names: readonly string[]): Variants {
  if (node === undefined) return [];
  const { _def: def } = node;
  const [name, ...rest] = names;
  if (def.innerType !== undefined) return inZod3(def.innerType, names);
  switch (def.typeName) {
    case 'ZodNumber': {
      const rules = (def.checks ?? []).map(({ kind, value, inclusive }): Rule => {
        if (kind === 'min' || kind === 'max') return bound(kind, value, { isExclusive: inclusive !== true });
        return kind === 'int' || kind === 'finite' ? { isInteger: kind === 'int' } : undefined;
      });
      return name === undefined ? combine(rules) : [];
    }
    case 'ZodObject':
    case 'ZodRecord':
      if (name === undefined) return [];
      return inZod3((ownValue(def.shape?.(), name) as Zod3Node) ?? def.catchall ?? def.valueType, rest);
    case 'ZodEffects':
      return name !== undefined && def.effect?.type === 'refinement' ? inZod3(def.schema, names) : UNREADABLE;
    case 'ZodAny':
    case 'ZodUnknown':
      return [UNBOUNDED];
    default:
      return OTHER_TYPE.test(def.typeName) ? [] : UNREADABLE;
  }
}

function inValibot(node: ValibotNode | undefined, names: readonly string[]): Variants {
  if (node === undefined) return [];
  const { type, pipe, options = [] } = node;
  const [name, ...rest] = names;
  if (pipe !== undefined) {
    const actions = pipe
      .slice(1)
      .filter(({ kind, type: action }) => kind !== 'metadata' && action !== 'brand');
    if (actions.some(({ kind }) => kind !== 'validation')) return UNREADABLE;
    const rules = name === undefined ? actions.map(valibotRule) : [];
    return inValibot(pipe[0], names).flatMap((bounds) => combine([bounds, ...rules]));
  }
  if (node['wrapped'] !== undefined) return inValibot(node['wrapped'] as ValibotNode, names);
  if (type === 'number') return name === undefined ? [UNBOUNDED] : [];
  if (type === 'union' || type === 'variant')
    return options.flatMap((each) => inValibot(each as ValibotNode, names));
  if (type === 'literal' || type === 'picklist' || type === 'enum')
    return ofValues([node['literal'], ...options]);
  if (type === 'any' || type === 'unknown') return [UNBOUNDED];
  if (node.entries === undefined && type !== 'record') return OTHER_TYPE.test(type) ? [] : UNREADABLE;
  if (name === undefined) return [];
  const inner = (ownValue(node.entries, name) ?? node['rest'] ?? node['value']) as ValibotNode | undefined;
  return inner === undefined && type === 'loose_object' ? [UNBOUNDED] : inValibot(inner, rest);
}

function valibotRule({ type, requirement }: ValibotNode): Rule {
  if (type === 'min_value' || type === 'gt_value')
    return bound('min', requirement, { isExclusive: type === 'gt_value' });
  if (type === 'max_value' || type === 'lt_value')
    return bound('max', requirement, { isExclusive: type === 'lt_value' });
  return type.endsWith('integer') || type === 'finite' ? { isInteger: type !== 'finite' } : undefined;
}

function inArktype(node: unknown, names: readonly string[]): Variants {
  if (Array.isArray(node)) return node.flatMap((each) => inArktype(each, names));
  // A name with `$` refers to another type.
  if (typeof node === 'string') return node.startsWith('$') ? UNREADABLE : inArktype({ domain: node }, names);
  const {
    domain,
    proto,
    unit,
    morphs,
    divisor,
    required = [],
    optional = [],
    index = [],
  } = node as ArktypeNode;
  const [name, ...rest] = names;
  if (morphs !== undefined || (name === undefined && ownValue(node, 'predicate') !== undefined))
    return UNREADABLE;
  if (unit !== undefined || proto !== undefined) return ofValues([unit]);
  if (domain === undefined) return [UNBOUNDED];
  if (name !== undefined) {
    const declared = [...required, ...optional].filter(({ key }) => key === name);
    return (declared.length > 0 ? declared : index).flatMap(({ value }) => inArktype(value, rest));
  }
  if ((ownValue(domain, 'domain') ?? domain) !== 'number') return [];
  const limits = (['min', 'max'] as const).map((side) => {
    const limit = ownValue(node, side) ?? UNBOUNDED[side];
    return bound(side, ownValue(limit, 'rule') ?? limit, {
      isExclusive: ownValue(limit, 'exclusive') === true,
    });
  });
  const step = ownValue(divisor, 'rule') ?? divisor;
  return combine([...limits, step === undefined || step === 1 ? { isInteger: step === 1 } : undefined]);
}

function ofValues(values: readonly unknown[]): Variants {
  return values.some((value) => typeof value === 'number') ? UNREADABLE : [];
}

function bound(
  side: 'min' | 'max',
  value: unknown,
  { isExclusive }: { readonly isExclusive: boolean },
): Rule {
  if (typeof value !== 'number') return undefined;
  if (!isExclusive || !Number.isFinite(value)) return { [side]: value };
  return { [side]: side === 'min' ? nextAbove(value) : -nextAbove(-value) };
}

/** Returns the least floating-point number that is greater than this one. */
function nextAbove(value: number): number {
  if (value === 0) return Number.MIN_VALUE;
  const float = Float64Array.of(value);
  const bits = new BigInt64Array(float.buffer);
  bits[0] = (bits[0] ?? 0n) + (value > 0 ? 1n : -1n);
  return float[0] ?? value;
}

function combine(rules: readonly Rule[]): Variants {
  const bounds = rules.filter((rule) => rule !== undefined);
  if (bounds.length < rules.length) return UNREADABLE;
  return [
    {
      min: Math.max(...bounds.map(({ min = -Infinity }) => min)),
      max: Math.min(...bounds.map(({ max = Infinity }) => max)),
      isInteger: bounds.some(({ isInteger }) => isInteger),
    },
  ];
}
