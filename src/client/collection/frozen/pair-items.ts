/**
 * Pairs the list items of a schema's input with those of its output, which it may have sorted, filtered or changed. Code that
 * compares the two by position must get them from here, or a value would pass from one item to another.
 */

import { DOCUMENT_DEPTH_MAX } from '../../../core/machine/features/collection/collection-limits.ts';
import type { Shape } from '../../../core/machine/features/collection/collection-types.ts';
import { isObject } from '../../../lib/base/is-object.ts';
import { isPlain, ownValue } from '../plain-objects.ts';
import { fieldShape, isAny, itemShape } from '../shape/check-shape.ts';
import { type Conversions, findOrigins, within } from './find-origins.ts';

export interface Pairing {
  /**
   * The output, with each item at the position of its partner in the input, and undefined where an input item has none.
   * A list that differs from the output's ends with a further undefined, so that it never equals the input's.
   */
  readonly aligned: unknown;
  /** Gives a changed copy of `aligned` the order and the unpaired items of the output. A list of the input stays as it is. */
  readonly reorder: (value: unknown) => unknown;
}

const unchanged = (value: unknown): unknown => value;

/** @param positional - the schema's shape of that side, which is `any` wherever a function may move items */
export function pairItems(
  input: unknown,
  output: unknown,
  positional: Shape,
  conversions?: Conversions,
  depth = 0,
): Pairing {
  const same = { aligned: output, reorder: unchanged };
  if (input === output || depth > DOCUMENT_DEPTH_MAX || positional.length === 0) return same;
  if (Array.isArray(input) && Array.isArray(output))
    return pairLists(input, output, positional, within(conversions, '[]'), depth) ?? same;
  if (!isObject(input) || !isPlain(output)) return same;
  const moved = Object.keys(output).flatMap((name) => {
    if (!isObject(output[name])) return [];
    const shape = fieldShape(positional, name);
    const inner = within(conversions, JSON.stringify(name));
    const pairing = pairItems(ownValue(input, name), output[name], shape, inner, depth + 1);
    return pairing.aligned === output[name] ? [] : [{ name, ...pairing }];
  });
  if (moved.length === 0) return same;
  return {
    aligned: { ...output, ...Object.fromEntries(moved.map(({ name, aligned }) => [name, aligned])) },
    reorder: (value) =>
      isPlain(value)
        ? {
            ...value,
            ...Object.fromEntries(moved.map(({ name, reorder }) => [name, reorder(ownValue(value, name))])),
          }
        : value,
  };
}

/**
 * Like `pairItems`, but position counts if no value has moved that the schema's input declares. Other values are computed,
 * perhaps from the position, so they identify no item.
 */
export function pairWithOutput(
  input: unknown,
  output: unknown,
  { positional, declared }: Readonly<Record<'positional' | 'declared', Shape>>,
  conversions?: Conversions,
): Pairing {
  const byAll = pairItems(input, output, positional, conversions);
  if (byAll.aligned === output) return byAll;
  const byDeclared = pairItems(declaredFields(input, declared), output, positional, conversions);
  return byDeclared.aligned === output ? byDeclared : byAll;
}

function declaredFields(value: unknown, shape: Shape): unknown {
  if (isAny(shape)) return value;
  if (Array.isArray(value)) return value.map((item) => declaredFields(item, itemShape(shape)));
  if (!isPlain(value)) return value;
  const names = Object.keys(value).filter((name) => fieldShape(shape, name).length > 0);
  return Object.fromEntries(
    names.map((name) => [name, declaredFields(value[name], fieldShape(shape, name))]),
  );
}

/** Returns undefined if no item has moved, at any depth. */
function pairLists(
  input: readonly unknown[],
  output: readonly unknown[],
  positional: Shape,
  conversions: Conversions | undefined,
  depth: number,
): Pairing | undefined {
  const origins =
    isAny(positional) || input.length !== output.length ? findOrigins(input, output, conversions) : undefined;
  const shape = itemShape(positional);
  const items = output.map((item, at) => {
    const origin = origins?.[at] ?? at;
    return { item, origin, ...pairItems(input[origin], item, shape, conversions, depth + 1) };
  });
  if (origins === undefined && items.every(({ item, aligned }) => aligned === item)) return undefined;
  const aligned: unknown[] = Array.from({ length: input.length + Number(origins !== undefined) });
  for (const each of items) if (each.origin >= 0) aligned[each.origin] = each.aligned;
  return {
    aligned,
    reorder: (value) =>
      Array.isArray(value) && value.length === aligned.length
        ? items.map(({ item, origin, reorder }) => (origin < 0 ? item : reorder(value[origin])))
        : value,
  };
}
