/** Reads from shapes whether the cluster can add to a number without the schema. */

import type { Shape, ShapeVariant } from '../../../core/machine/features/collection/collection-types.ts';
import { declaredNames, fieldShape, hasKind, isAny, isNumeric, shapeAt } from './shape-variants.ts';

/** Both bounds are inclusive. */
export interface CounterBounds {
  readonly min: number;
  readonly max: number;
  readonly isInteger: boolean;
}

export const UNBOUNDED: CounterBounds = { min: -Infinity, max: Infinity, isInteger: false };

/** Returns the bounds of the number at a path; undefined unless they describe all that the schema does to it. */
export function readBounds(output: Shape, path: readonly string[]): CounterBounds | undefined {
  let shape = output;
  for (const name of path) {
    if (shape.some((variant) => mayBeObject([variant]) && (variant.isTransformed ?? variant.isUnknown)))
      return undefined;
    shape = fieldShape(shape, name);
  }
  const numbers = shape.filter((variant) => isNumeric(variant) || variant.kind === 'any');
  if (numbers.some((each) => each.values ?? each.hasRule ?? each.isTransformed ?? each.isUnknown))
    return undefined;
  const all = numbers.map(boundsOf);
  return new Set(all.map((bounds) => JSON.stringify(bounds))).size > 1 ? undefined : (all[0] ?? UNBOUNDED);
}

/** Returns the least and the greatest number that any variant allows at a path. */
export function readWidestBounds(shape: Shape, path: string): CounterBounds {
  const all = shapeAt(shape, path)
    .filter((variant) => isNumeric(variant) || variant.kind === 'any')
    .map(boundsOf);
  if (all.length === 0) return UNBOUNDED;
  return {
    min: Math.min(...all.map(({ min }) => min)),
    max: Math.max(...all.map(({ max }) => max)),
    isInteger: all.every(({ isInteger }) => isInteger),
  };
}

/**
 * Whether the validity of a field may depend on a counter in another. A rule, a transformation or a union of objects can tie
 * fields together. Within a list they do not matter, since no increment reaches there.
 *
 * @param path - asks about one counter, which only the rules of the objects around it can see
 */
export function mayRelateFields(input: Shape, output: Shape, path?: readonly string[]): boolean {
  if (path?.length === 0 || !mayBeObject(input) || !mayBeObject(output)) return false;
  const objects = output.filter((variant) => mayBeObject([variant]));
  if (objects.length > 1 || objects.some(isOpaque)) return true;
  // No field has the empty name, so it stands for the undeclared ones.
  const names = isAny(output) ? [] : (path?.slice(0, 1) ?? [...declaredNames(output), '']);
  return names.some((name) =>
    mayRelateFields(fieldShape(input, name), fieldShape(output, name), path?.slice(1)),
  );
}

/** A recursive part repeats an object around it, which is judged there. */
function isOpaque({ hasRule, isTransformed, isUnknown, isRecursive }: ShapeVariant): boolean {
  return hasRule ?? isTransformed ?? (isUnknown === true && isRecursive !== true);
}

function mayBeObject(shape: Shape): boolean {
  return isAny(shape) || hasKind(shape, 'object');
}

function boundsOf({ kind, bounds = {} }: ShapeVariant): CounterBounds {
  const { gte = -Infinity, gt, lte = Infinity, lt } = bounds;
  const min = Math.max(gte, gt === undefined ? gte : nextAbove(gt));
  const max = Math.min(lte, lt === undefined ? lte : -nextAbove(-lt));
  return { min, max, isInteger: kind === 'integer' };
}

/** Returns the least floating-point number that is greater than this one. */
function nextAbove(value: number): number {
  if (value === 0) return Number.MIN_VALUE;
  const float = Float64Array.of(value);
  const bits = new BigInt64Array(float.buffer);
  bits[0] = (bits[0] ?? 0n) + (value > 0 ? 1n : -1n);
  return float[0] ?? value;
}
