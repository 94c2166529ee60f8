/** Generated schemas of each library: their published shapes agree with the library's own validation, or say "unknown". */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { isSame } from '../../../../src/client/collection/definition/differences.ts';
import { toJson } from '../../../../src/client/collection/plain-objects.ts';
import { PublishedShapes } from '../../../../src/client/collection/shape/published-shapes.ts';
import { hasPart } from '../../../../src/client/collection/shape/shape-variants.ts';
import { isObject, isPlain } from '../../../../src/lib/base/is-object.ts';
import { tryOr } from '../../../../src/lib/base/try-or.ts';
import { outputOf } from '../../../../src/lib/codec/standard-schema.ts';
import { cases } from '../../../support/cases.ts';
import type { Untyped } from '../../../support/untyped.ts';
import { defineThings, open } from '../fixture.ts';
import { type Leaf, LEAVES, LIBRARIES, type Library } from './wrappers.ts';

type Description =
  | { readonly kind: 'leaf'; readonly leaf: Leaf; readonly or: Leaf | undefined }
  | { readonly kind: 'list'; readonly inner: Description }
  | { readonly kind: 'wrapper'; readonly name: string; readonly inner: Description }
  | { readonly kind: 'object'; readonly name: string; readonly inner: Description; readonly other: Leaf };

const OTHERS = [undefined, null, 'b', ' a', 'c', -1, 0, 0.5, 2, 3, 4, true, 1n, new Date(1), [], {}];

function descriptionsOf({ described, opaque, ofObjects }: Library): fc.Arbitrary<Description> {
  const leaf = fc.constantFrom(...(Object.keys(LEAVES) as Leaf[]));
  const wrapper = fc.constantFrom(...Object.keys({ ...described, ...opaque }));
  const ofObject = fc.constantFrom('plain', 'intersection', ...Object.keys(ofObjects));
  return fc.letrec<{ inner: Description }>((tie) => ({
    inner: fc.oneof(
      { maxDepth: 4, depthSize: 'large' },
      fc.record({ kind: fc.constant('leaf'), leaf, or: fc.option(leaf, { nil: undefined, freq: 2 }) }),
      {
        weight: 6,
        arbitrary: fc.record({ kind: fc.constant('wrapper'), name: wrapper, inner: tie('inner') }),
      },
      fc.record({ kind: fc.constant('object'), name: ofObject, inner: tie('inner'), other: leaf }),
      fc.record({ kind: fc.constant('list'), inner: tie('inner') }),
    ),
  })).inner;
}

function schemaOf(name: string, each: Description): Untyped {
  const { leaves, object, list, union, intersection, described, opaque, ofObjects } = LIBRARIES[name]!;
  if (each.kind === 'leaf') return each.or ? union(leaves[each.leaf], leaves[each.or]) : leaves[each.leaf];
  const inner = schemaOf(name, each.inner);
  if (each.kind === 'list') return list(inner);
  if (each.kind === 'wrapper') {
    // The types allow only an output as a default or a fallback of zod.
    const valid = outputOf(inner, valueOf(name, each.inner, []));
    fc.pre(valid !== undefined && isSame(outputOf(inner, valid), valid));
    return { ...described, ...opaque }[each.name]!(inner, valid);
  }
  if (each.name === 'intersection')
    return intersection(object({ a: inner }), object({ b: leaves[each.other] }));
  const whole = object({ a: inner, b: leaves[each.other] });
  return ofObjects[each.name]?.(whole, undefined) ?? whole;
}

/** Returns a valid value, in which each number of `changes` may replace a part. */
function valueOf(library: string, each: Description, changes: number[]): unknown {
  const change = changes.pop() ?? Infinity;
  // ArkType takes a date or a list for an object without fields.
  const isTakenForObject = library === 'arktype' && each.kind !== 'leaf' && isObject(OTHERS[change]);
  if (change < OTHERS.length) return isTakenForObject ? {} : OTHERS[change];
  if (each.kind === 'leaf') return LEAVES[each.leaf];
  const inner = valueOf(library, each.inner, changes);
  if (each.kind === 'object') return withoutUndefined({ a: inner, b: LEAVES[each.other] });
  const name = each.kind === 'list' ? 'tuple' : each.name;
  // A list cannot store undefined.
  if (name === 'tuple') return [inner ?? null];
  if (name === 'set') return new Set([inner ?? null]);
  if (name === 'map') return new Map([['a', inner ?? null]]);
  const isField = name === 'record' || (library === 'arktype' && (name === 'optional' || name === 'default'));
  return isField ? withoutUndefined({ a: inner }) : inner;
}

function withoutUndefined(fields: object): object {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined));
}

/** A shape does not tell a missing field from an undefined one, since both are stored alike. */
function spellingsOf(value: unknown): readonly unknown[] {
  if (Array.isArray(value) && value.length > 0) return spellingsOf(value[0]).map((item) => [item]);
  if (value instanceof Set) return spellingsOf([...value][0]).map((item) => new Set([item]));
  if (!isPlain(value)) return [value];
  const spellings = 'a' in value ? spellingsOf(value['a']) : [undefined];
  return [value, ...spellings.map((a) => ({ ...value, a }))];
}

test.each(Object.keys(LIBRARIES))('the shape of a schema of %s agrees with its validation', async (name) => {
  const library = LIBRARIES[name]!;
  const { leaves, described, opaque, ofObjects } = library;
  for (const wrap of Object.values({ ...described, ...opaque, ...ofObjects }))
    expect('~standard' in wrap(library.object({ a: leaves.text }), { a: 'a' })).toBe(true);
  const changes = fc.array(fc.array(fc.nat(3 * OTHERS.length), { minLength: 5 }), { minLength: 30 });
  const property = fc.property(descriptionsOf(library), changes, (description, allChanges) => {
    const build = (): unknown =>
      library.object({ id: library.leaves.number, a: schemaOf(name, description) });
    // The libraries refuse some combinations, such as a partial object with a refinement.
    const schema = tryOr(build, undefined) as Untyped;
    // Of a pipe that begins with `unknown`, `z.input` leaves only that, whose shape allows even a missing value.
    fc.pre(schema !== undefined && !/"input".*"afterUnknown"/.test(JSON.stringify(description)));
    const shape = defineThings(schema).shape.stored;
    const shapes = new PublishedShapes([JSON.parse(JSON.stringify(shape))], expect.unreachable);
    const isUnknown = hasPart(shape, (variant) => variant.isUnknown);
    const mayBeUnknown = Object.keys(library.opaque).some((each) =>
      JSON.stringify(description).includes(`"${each}"`),
    );
    if (!mayBeUnknown) expect(hasPart(shape, (each) => each.isUnknown && !each.isTransformed)).toBe(false);
    for (const each of allChanges) {
      const given = withoutUndefined({ id: 1, a: valueOf(name, description, [...each]) });
      const output = outputOf(schema, given);
      const isStorable = output !== undefined && isSame(outputOf(schema, output), output);
      if (isStorable)
        expect(
          shapes.checkWrite(toJson(output), undefined).filter(({ rule }) => rule !== 'definition'),
        ).toEqual([]);
      if (isUnknown || shapes.checkWrite(toJson(given), undefined).length > 0) continue;
      expect([given, spellingsOf(given).some((spelled) => isSame(outputOf(schema, spelled), given))]).toEqual(
        [given, true],
      );
    }
  });
  await fc.assert(property, { numRuns: cases(240) });
});

test('a schema of another library is published as unknown, in a form that the nodes accept', async () => {
  const store = open();
  const schema = { '~standard': { version: 1, vendor: 'other', validate: (value: unknown) => ({ value }) } };
  await store.collection(defineThings(schema)).ready();
  expect(await store.collections.shapeOf('things')).toMatchObject([{ kind: 'any', isUnknown: true }]);
});
