/** Evaluates the defaults that a schema declares, once. Reads and tools then agree on each constant. */

import type { Shape, ShapeVariant } from '../../../core/machine/features/collection/collection-types.ts';
import { tryOr } from '../../../lib/base/try-or.ts';
import type { StandardSchema } from '../../../lib/codec/standard-schema.ts';
import { toTypedJson } from '../../../lib/codec/typed-json.ts';
import { readDefaultsShape } from '../shape/read-shape.ts';
import { isLiteral } from '../shape/shape-variants.ts';
import { isSame } from './differences.ts';
import { waitForClockTick } from './document-parser.ts';

/**
 * Returns what a schema accepts. The alternative `absent` of a field with a default has `default` if that is a constant,
 * and otherwise `isGenerated`.
 */
export function readDeclaredDefaults(schema: StandardSchema): Shape {
  const found: { variant: { default?: string; isGenerated?: true }; isConstant: () => boolean }[] = [];
  const shape = readDefaultsShape(schema, (field, evaluate) => {
    const { value, readsClock } = evaluateBesideClock(evaluate);
    if (value === undefined) return field;
    const variant = { kind: 'absent' as const };
    const text = tryOr(() => toTypedJson(value), undefined);
    const isConstant = (): boolean => !readsClock && isSame(value, tryOr(evaluate, undefined));
    if (text !== undefined) found.push({ variant: Object.assign(variant, { default: text }), isConstant });
    return [...field.filter(({ kind }) => kind !== 'absent'), variant];
  });
  // A default may hold the function `Date.now` itself, which only another millisecond reveals.
  if (found.length > 0) waitForClockTick();
  for (const { variant, isConstant } of found) {
    if (isConstant()) continue;
    delete variant.default;
    variant.isGenerated = true;
  }
  return shape;
}

/** Returns only what tools need of that shape: the fields that may be absent, and what tells the variants of a union apart. */
export function publishedDefaults(shape: Shape): Shape {
  const isUnion = shape.filter(({ kind }) => kind === 'object').length > 1;
  return shape.flatMap((variant): ShapeVariant | [] => {
    const { kind, fields = {}, items = [] } = variant;
    if (kind === 'absent') return variant;
    const kept = Object.entries(fields).flatMap(([name, field]) => {
      const optional = publishedDefaults(field);
      const required: Shape = optional.length === 0 ? [{ kind: 'any' }] : optional;
      const inner = isUnion ? (isLiteral(field) ? field : required) : optional;
      return inner.length === 0 ? [] : [[name, inner] as const];
    });
    const keptItems = publishedDefaults(items);
    if (kept.length + keptItems.length === 0) return isUnion && kind === 'object' ? { kind } : [];
    return {
      kind,
      ...(kept.length > 0 && { fields: Object.fromEntries(kept) }),
      ...(keptItems.length > 0 && { items: keptItems }),
    };
  });
}

/** Evaluates a default, and notes whether it asks `Date` or `Temporal` for the time. Two values of a time in seconds would not show that. */
function evaluateBesideClock(evaluate: () => unknown): {
  readonly value: unknown;
  readonly readsClock: boolean;
} {
  const original = Date;
  let readsClock = false;
  const observed = new Proxy(original, {
    get(target, name) {
      readsClock ||= name === 'now';
      return Reflect.get(target, name) as unknown;
    },
    construct(target, values) {
      readsClock ||= values.length === 0;
      return Reflect.construct(target, values) as object;
    },
  });
  const temporal = Object(Reflect.get(globalThis, 'Temporal')) as { Now?: object };
  const { Now } = temporal;
  Reflect.set(globalThis, 'Date', observed);
  temporal.Now = new Proxy(Now ?? {}, {
    get(target, name) {
      readsClock = true;
      return Reflect.get(target, name) as unknown;
    },
  });
  try {
    const value = tryOr(evaluate, undefined);
    return { value, readsClock };
  } finally {
    Reflect.set(globalThis, 'Date', original);
    Reflect.set(temporal, 'Now', Now);
  }
}
