import {
  ANY_NODE,
  boundNode,
  type Link,
  namedNode,
  optionalField,
  pipeNode,
  RULE,
  type SchemaNode,
  UNKNOWN_NODE,
  valuesNode,
} from './schema-node.ts';

/** A node of a type. Its `inner` has all that affects validation, without descriptions and other metadata. */
interface ArktypeNode<Inner = Constraints> {
  readonly kind: string;
  readonly inner: Inner;
  /** The type for which an alias stands. */
  readonly resolution?: ArktypeNode;
}

type Bound = ArktypeNode<{ readonly rule: number; readonly exclusive?: boolean }>;
type Property = ArktypeNode<{
  readonly key: string | symbol;
  readonly value: unknown;
  readonly default?: unknown;
}>;

interface Constraints {
  readonly unit?: unknown;
  readonly domain?: string | ArktypeNode;
  readonly proto?: { readonly name: string } | ArktypeNode;
  readonly branches?: readonly unknown[];
  /** ArkType 2 has the first type of a pipe as `in`. */
  readonly in?: object;
  readonly morphs?: readonly object[];
  readonly declaredOut?: unknown;
  readonly min?: Bound;
  readonly max?: Bound;
  readonly divisor?: Bound;
  readonly predicate?: unknown;
  readonly structure?: ArktypeNode<Structure>;
}

interface Structure {
  readonly undeclared?: string;
  readonly required?: readonly Property[];
  readonly optional?: readonly Property[];
  readonly index?: readonly Property[];
  readonly sequence?: ArktypeNode<
    Partial<Readonly<Record<'prefix' | 'optionals' | 'postfix', readonly unknown[]>>> & {
      readonly defaultables?: readonly (readonly unknown[])[];
      readonly variadic?: unknown;
    }
  >;
}

export function readArktype({ kind, inner, resolution }: ArktypeNode, link: Link): SchemaNode {
  switch (kind) {
    case 'alias':
      return link(resolution);
    case 'unit':
      return valuesNode([inner.unit]);
    case 'domain':
      return namedNode(inner.domain as string);
    case 'proto':
      return namedNode((inner.proto as { readonly name: string }).name);
    case 'union':
      return { kind: 'union', members: (inner.branches ?? []).map(link) };
    case 'morph': {
      const steps = [...(inner.in === undefined ? [] : [inner.in]), ...(inner.morphs ?? [])];
      const output = inner.declaredOut === undefined ? undefined : link(inner.declaredOut);
      const members = steps.map((step, at): SchemaNode => {
        if ('inner' in step) return link(step);
        return { kind: 'transformation', output: at === steps.length - 1 ? output : undefined };
      });
      return { kind: 'pipe', members };
    }
    case 'intersection': {
      const basis = inner.domain ?? inner.proto;
      const plain = basis === undefined ? ANY_NODE : link(basis);
      return pipeNode(inner.structure ? readStructure(inner.structure.inner, link) : plain, readSteps(inner));
    }
    default:
      return UNKNOWN_NODE;
  }
}

function readSteps({ min, max, divisor, predicate }: Constraints): readonly SchemaNode[] {
  const steps: SchemaNode[] = predicate === undefined ? [] : [RULE];
  if (min) steps.push(boundNode(min.inner.exclusive === true ? 'gt' : 'gte', min.inner.rule));
  if (max) steps.push(boundNode(max.inner.exclusive === true ? 'lt' : 'lte', max.inner.rule));
  if (divisor) steps.push({ kind: 'bounds', bounds: {}, isInteger: Number.isInteger(divisor.inner.rule) });
  return divisor === undefined || divisor.inner.rule === 1 ? steps : [...steps, RULE];
}

function readStructure(
  { sequence, undeclared, required = [], optional = [], index = [] }: Structure,
  link: Link,
): SchemaNode {
  if (sequence !== undefined) {
    const { prefix = [], defaultables = [], optionals = [], postfix, variadic } = sequence.inner;
    const defaults = defaultables.map(([item]): SchemaNode => ({ kind: 'default', inner: link(item) }));
    const first = [...prefix.map(link), ...defaults, ...optionals.map(link)];
    return {
      kind: 'list',
      ...((first.length > 0 || postfix !== undefined) && { first, last: (postfix ?? []).map(link) }),
      rest: variadic === undefined ? undefined : link(variadic),
    };
  }
  const fields = [
    ...required.map(({ inner }) => [inner.key, link(inner.value)] as const),
    ...optional.map(({ inner }) => [inner.key, optionalField(link(inner.value), inner.default)] as const),
  ];
  const members = index.map(({ inner }) => link(inner.value));
  return {
    kind: 'object',
    fields: Object.fromEntries(fields),
    rest: members.length === 0 ? undefined : { kind: 'union', members },
    keepsOthers: undeclared !== 'delete',
  };
}
