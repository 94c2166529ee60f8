/** Evaluates the defaults that a schema declares, once. Reads and tools then agree on each constant. */

import type { Shape, ShapeVariant } from '../../../core/machine/features/collection/collection-types.ts';
import { tryOr } from '../../../lib/base/try-or.ts';
import { attempt, type StandardSchema } from '../../../lib/codec/standard-schema.ts';
import { toTypedJson } from '../../../lib/codec/typed-json.ts';
import { readShape } from '../shape/read-shape.ts';
import type { SchemaLink } from '../shape/schemas/schema-node.ts';
import { hasKind, isLiteral } from '../shape/shape-variants.ts';
import { isSame } from './differences.ts';
import { waitForClockTick } from './document-parser.ts';

/** The result of a field's schema for a missing value. */
interface Evaluation {
  readonly isValid: boolean;
  readonly value: unknown;
  readonly readsClock: boolean;
}

/** What a schema accepts, with its defaults. */
export interface DeclaredDefaults {
  readonly all: Shape;
  /**
   * Only the constants that a document may get before the schema runs: none behind a preprocessor, which may supply
   * another value, and none that their own field rejects, such as an empty text for an email address.
   */
  readonly early: Shape;
}

/**
 * Returns what a schema accepts. The alternative `absent` of a field with a default has `default` if that is a constant,
 * and otherwise `isGenerated`. A default that throws is generated, as is one that gives undefined for a required field.
 */
export function readDeclaredDefaults(schema: StandardSchema): DeclaredDefaults {
  const first = new Map<SchemaLink, Evaluation>();
  const undecided = readShape(schema, 'input', {
    skipsPreprocessors: true,
    withDefault(field, link) {
      // A transformation may make a field optional, which only its result for a missing one shows.
      if (field.some(({ kind, isTransformed }) => isTransformed ?? kind === 'absent'))
        first.getOrInsertComputed(link, evaluateBesideClock);
      return field;
    },
  });
  if (first.size === 0) return { all: undecided, early: [] };
  // A default may hold the function `Date.now` itself, which only another millisecond reveals.
  if (first.values().some(({ value }) => value !== undefined)) waitForClockTick();
  const decided = new Map(Array.from(first, ([link, evaluation]) => [link, decideDefault(link, evaluation)]));
  const withDefault = (field: Shape, link: SchemaLink, absent = decided.get(link)): Shape => {
    if (absent !== undefined) return [...field.filter(({ kind }) => kind !== 'absent'), absent];
    const isOptional = first.get(link)?.isValid === true && !hasKind(field, 'absent');
    return isOptional ? [...field, { kind: 'absent' }] : field;
  };
  const withEarlyDefault = (field: Shape, link: SchemaLink): Shape => {
    const isRejected = decided.get(link) && attempt(link.schema, first.get(link)?.value)?.issues;
    return withDefault(field, link, isRejected ? { kind: 'absent' } : undefined);
  };
  return {
    all: readShape(schema, 'input', { withDefault, skipsPreprocessors: true }),
    early: readShape(schema, 'input', { withDefault: withEarlyDefault }),
  };
}

/** Returns undefined if the field has got no value. */
function decideDefault(link: SchemaLink, { value, readsClock }: Evaluation): ShapeVariant | undefined {
  if (value === undefined) return undefined;
  const isConstant = !readsClock && isSame(value, evaluateBesideClock(link).value);
  const text = isConstant ? tryOr(() => toTypedJson(value), '') : '';
  return text === '' ? { kind: 'absent', isGenerated: true } : { kind: 'absent', default: text };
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
function evaluateBesideClock({ schema, missing }: SchemaLink): Evaluation {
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
    const result = tryOr(() => attempt(schema, missing?.()), undefined);
    const isValid = result !== undefined && result.issues === undefined;
    return { isValid, value: isValid ? result.value : undefined, readsClock };
  } finally {
    Reflect.set(globalThis, 'Date', original);
    Reflect.set(temporal, 'Now', Now);
  }
}
