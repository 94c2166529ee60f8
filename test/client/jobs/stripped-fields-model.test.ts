/** Generated schemas and payloads: a sender refuses exactly the fields that are missing from the library's own output. */

import * as fc from 'fast-check';
import * as v from 'valibot';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { z as z3 } from 'zod/v3';
import { defineJob, type StoreError } from '../../../src/index.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { cases } from '../../support/cases.ts';
import type { Untyped } from '../../support/untyped.ts';

type Description =
  | { readonly kind: 'text' | 'unknown' }
  | { readonly kind: 'object' | 'loose'; readonly fields: Readonly<Record<string, Description>> }
  | { readonly kind: (typeof WRAPPERS)[number]; readonly inner: Description }
  | { readonly kind: 'union' | 'intersection'; readonly members: readonly [Description, Description] };

const NAMES = ['a', 'b', 'c'];
const WRAPPERS = ['array', 'tuple', 'record', 'map', 'set', 'lazy', 'nullable', 'transform'] as const;

const { description } = fc.letrec<{ description: Description; object: Description }>((tie) => ({
  object: fc.record({
    kind: fc.constantFrom('object', 'object', 'loose'),
    fields: fc.dictionary(fc.constantFrom(...NAMES), tie('description'), { maxKeys: 2 }),
  }),
  description: fc.oneof(
    { maxDepth: 4, depthSize: 'large' },
    fc.record({ kind: fc.constantFrom('text', 'unknown') }),
    { arbitrary: tie('object'), weight: 2 },
    { arbitrary: fc.record({ kind: fc.constantFrom(...WRAPPERS), inner: tie('description') }), weight: 3 },
    fc.record({
      kind: fc.constantFrom('union', 'intersection'),
      members: fc.tuple(tie('object'), tie('object')),
    }),
  ),
}));

const zodOf = (library: Untyped) => ({
  text: () => library.string(),
  unknown: () => library.unknown(),
  object: (fields: object) => library.object(fields).partial(),
  loose: (fields: object) => library.object(fields).partial().passthrough(),
  array: (inner: Untyped) => library.array(inner),
  tuple: (inner: Untyped) => library.tuple([inner]),
  record: (inner: Untyped) => library.record(library.string(), inner),
  map: (inner: Untyped) => library.map(library.string(), inner),
  set: (inner: Untyped) => library.set(inner),
  lazy: (inner: Untyped) => library.lazy(() => inner),
  nullable: (inner: Untyped) => inner.nullable(),
  transform: (inner: Untyped) => inner.transform((same: unknown) => same),
  union: (members: Untyped) => library.union(members),
  intersection: (members: Untyped) => library.intersection(...members),
});
const LIBRARIES: Readonly<Record<string, Untyped>> = {
  zod: zodOf(z),
  zod3: zodOf(z3),
  valibot: {
    text: v.string,
    unknown: v.unknown,
    object: (fields: Untyped) => v.partial(v.object(fields)),
    loose: (fields: Untyped) => v.partial(v.looseObject(fields)),
    array: v.array,
    tuple: (inner: Untyped) => v.tuple([inner]),
    record: (inner: Untyped) => v.record(v.string(), inner),
    map: (inner: Untyped) => v.map(v.string(), inner),
    set: v.set,
    lazy: (inner: Untyped) => v.lazy(() => inner),
    nullable: v.nullable,
    transform: (inner: Untyped) =>
      v.pipe(
        inner,
        v.transform((same) => same),
      ),
    union: v.union,
    intersection: v.intersect,
  },
};

function schemaOf(library: Untyped, each: Description): Untyped {
  const build = (part: Description): Untyped => schemaOf(library, part);
  if ('inner' in each) return library[each.kind](build(each.inner));
  if ('members' in each) return library[each.kind](each.members.map(build));
  if (!('fields' in each)) return library[each.kind]();
  const fields = Object.entries(each.fields).map(([name, field]) => [name, build(field)]);
  return library[each.kind](Object.fromEntries(fields));
}

/** Returns a value that mostly fits, in which an object may have fields that it does not declare. */
function valueOf(each: Description, choose: () => boolean): unknown {
  if ('members' in each) {
    const [left, right] = each.members.map((member) => valueOf(member, choose) as object);
    return choose() ? { ...left, ...right } : right;
  }
  if ('fields' in each)
    return Object.fromEntries(
      NAMES.flatMap((name) => {
        const field = each.fields[name];
        if (field !== undefined) return [[name, valueOf(field, choose)]];
        return choose() && choose() ? [[name, 'other']] : [];
      }),
    );
  if (!('inner' in each)) return each.kind === 'text' ? 'text' : { a: { b: 'any' } };
  const inner = valueOf(each.inner, choose);
  if (each.kind === 'array' || each.kind === 'tuple') return [inner];
  if (each.kind === 'set') return new Set([inner]);
  if (each.kind === 'map') return new Map([['key', inner]]);
  return each.kind === 'record' ? { key: inner } : inner;
}

const partsOf = (value: Untyped): Map<string, unknown> =>
  value instanceof Map ? value : new Map(Object.entries(value instanceof Set ? [...value] : value));

function missingPaths(given: unknown, output: unknown): readonly string[] {
  if (typeof given !== 'object') return [];
  const kept = partsOf(output);
  return [...partsOf(given)].flatMap(([name, part]) =>
    kept.has(name) ? missingPaths(part, kept.get(name)).map((path) => `${name}.${path}`) : name,
  );
}

test('send refuses exactly the fields that the output of its schema lacks', async () => {
  await using client = memoryStore({ time: 'virtual' });
  const libraries = fc.constantFrom(...Object.keys(LIBRARIES));
  const choices = fc.array(fc.boolean(), { minLength: 30 });
  const property = fc.property(libraries, description, choices, async (library, each, chosen) => {
    // The libraries cannot merge the two outputs of a map or a set.
    fc.pre(!/intersection.*"(?:map|set)"/.test(JSON.stringify(each)));
    const fields = schemaOf(LIBRARIES[library], each);
    const value = valueOf(each, () => chosen.pop() ?? false);
    const { issues, value: output } = fields['~standard'].validate(value);
    fc.pre(issues === undefined);
    const refused = await client
      .job(defineJob('generated', { fields }))
      .send(value as never)
      .then(
        () => [],
        (error: StoreError) => error.issues?.map(({ path = [] }) => (path as string[]).join('.')),
      );
    expect(refused?.toSorted()).toEqual(missingPaths(value, output).toSorted());
  });
  await fc.assert(property, { numRuns: cases(300) });
});
