import * as fc from 'fast-check';
import { beforeEach, expect, test } from 'vitest';
import { z } from 'zod';
import { z as z3 } from 'zod/v3';
import { defineMigration } from '../../../src/client/collection/migrations/define-migration.ts';
import { type MemoryStore, memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { cases } from '../../support/cases.ts';
import { defineThings, open } from './fixture.ts';
import { useSmallSteps } from './use-small-steps.ts';

beforeEach(useSmallSteps);

type Thing = Readonly<Record<string, unknown>>;
type Rewrite = (old: Thing) => Thing;

const id = z.number();
const raw = (store: MemoryStore) => store.collection(defineThings(z.any()));
const stored = async (store: MemoryStore) => (await raw(store).query('id', { limit: 1_000 })).documents;
function listOf(schema: unknown, rewrites: readonly (Rewrite | undefined)[], options?: object) {
  const collection = defineThings(schema, options);
  return rewrites.map((rewrite, at) => defineMigration(`m${at}`, { collection, rewrite }));
}
const rename =
  (from: string, to: string): Rewrite =>
  ({ [from]: value, ...rest }) => ({ ...rest, [to]: value });

/** Runs the list until it crashes after a number of steps. */
async function crash(store: MemoryStore, list: ReturnType<typeof listOf>, steps: number): Promise<void> {
  const onProgress = (): void => {
    if (steps-- === 0) throw new Error('crash');
  };
  await store.migrate(list, { onProgress }).catch((error: Error) => expect(error.message).toBe('crash'));
}

const name = fc.constantFrom('a', 'b', 'c', 'd');
const edit = fc.record({
  kind: fc.constantFrom('rename', 'add', 'fill', 'omit', 'none'),
  from: name,
  to: name,
  where: fc.constantFrom('top', 'inner', 'items'),
});

function rewriteOf({
  kind,
  from,
  to,
  where,
}: typeof edit extends fc.Arbitrary<infer Edit> ? Edit : never): Rewrite | undefined {
  const apply = {
    rename: rename(from, to),
    add: (old: Thing) => ({ ...old, [to]: Number(old[from] ?? 0) + 1 }),
    fill: (old: Thing) => ({ ...old, [to]: old[to] ?? old[from] }),
    omit: ({ [from]: _, ...rest }: Thing) => rest,
    none: undefined,
  }[kind];
  if (apply === undefined || where === 'top') return apply;
  if (where === 'inner') return (old) => ({ ...old, inner: apply(old['inner'] as Thing) });
  return (old) => ({ ...old, items: (old['items'] as Thing[]).map(apply).reverse() });
}

test('a chain of rewrites stores what its functions return in order, with defaults, whichever runners crash', async () => {
  const fields = { a: z.number().default(100), b: z.number().optional() };
  const schemaOf = (object: (shape: z.ZodRawShape) => z.ZodType) =>
    object({ id, ...fields, inner: object(fields), items: z.array(object(fields)) });
  const [schema, model] = [schemaOf(z.object), schemaOf(z.looseObject)];
  const part = fc.dictionary(name, fc.nat(3), { noNullPrototype: true });
  const programs = fc.record({
    parts: fc.array(part, { minLength: 1, maxLength: 4 }),
    length: fc.constantFrom(2, 4, 6, 110),
    edits: fc.array(edit, { minLength: 1, maxLength: 4 }),
    rounds: fc.array(fc.array(fc.nat(4), { minLength: 1, maxLength: 2 }), { maxLength: 3 }),
  });
  const property = fc.property(programs, async ({ parts, length, edits, rounds }) => {
    await using store = memoryStore({ time: 'virtual' });
    const things = Array.from({ length }, (_, at) => ({
      id: at,
      ...parts[at % 4],
      inner: parts[0],
      items: parts,
    }));
    await raw(store).insertMany(things);
    const rewrites = edits.map(rewriteOf);
    const list = listOf(schema, rewrites);
    const expected = things.map((thing) =>
      model.parse(rewrites.reduce<Thing>((old, each) => each?.(old) ?? old, thing)),
    );
    for (const runners of rounds) await Promise.all(runners.map((steps) => crash(store, list, steps)));
    for (const { samples = [] } of await store.migrate(list, { dryRun: true }))
      for (const { key, after } of samples) expect(after).toEqual(expected[Number(key)]);
    await store.migrate(list);
    expect(await stored(store)).toEqual(expected);
  });
  await fc.assert(property, { numRuns: cases(90) });
});

test('the last result is normalised and derived', async () => {
  const store = open();
  await raw(store).insert({ id: 1, hash: ' #pw', text: '12', bytes: Uint8Array.of(1) });
  const schema = z.strictObject({
    id,
    hash: z.string().trim(),
    count: z.coerce.number(),
    bytes: z.instanceof(Buffer),
  });
  await store.migrate(
    listOf(schema, [undefined, rename('text', 'count')], {
      derive: ({ count }: Thing) => ({ copy: count }),
      derived: ['copy'],
    }),
  );
  expect(await stored(store)).toEqual([{ id: 1, hash: '#pw', count: 12, copy: 12, bytes: Uint8Array.of(1) }]);
});

const addPhone = rename('tel', 'phone');

test.each([
  ['zod', z.object({ id })],
  ['zod 3', z3.object({ id: z3.number() })],
  ['a preprocessed object', z.preprocess((each) => each, z.object({ id }))],
])('a returned field that the schema does not declare is stored: %s', async (_, schema) => {
  const store = open();
  await raw(store).insert({ id: 1, tel: '555' });
  await store.migrate(listOf(schema, [addPhone]));
  expect(await stored(store)).toEqual([{ id: 1, phone: '555' }]);
});

test.each([
  ['consumes', z.object({ id, phone: z.string().optional() }).transform((each) => ({ id: each.id }))],
  ['declares in another variant', z.union([z.object({ id }), z.object({ id, phone: z.string() })])],
  ['hashes', z.object({ id, phone: z.string().transform((text) => `#${text}`) })],
])('a document is refused if the schema %s a returned field', async (_, schema) => {
  const store = open();
  await raw(store).insert({ id: 1, tel: '555' });
  await expect(store.migrate(listOf(schema, [addPhone]))).rejects.toMatchObject({
    code: 'MIGRATION_FAILED',
    message: expect.stringContaining('phone'),
  });
  expect(await stored(store)).toEqual([{ id: 1, tel: '555' }]);
});

test.each<[string, Rewrite]>([
  ['phones', rename('phone', 'phones')],
  ['the key', () => ({ id: 2 })],
  ['synchronous', (old) => Promise.resolve(old) as never],
])('a document stays as it is if the end of its chain is refused: %s', async (reason, last) => {
  const store = open();
  await raw(store).insert({ id: 1, tel: '555' });
  const list = listOf(z.object({ id, phones: z.array(z.string()).optional() }), [
    rename('tel', 'phone'),
    last,
  ]);
  for (const dryRun of [true, false])
    await expect(store.migrate(list, { dryRun })).rejects.toThrow(
      new RegExp(`later migration m1: .*${reason}`),
    );
  expect(await stored(store)).toEqual([{ id: 1, tel: '555' }]);
});

const chain = (c: z.ZodType) => listOf(z.object({ id, c }), [rename('a', 'b'), rename('b', 'c')]);

test('a dry run after a crash also checks the documents that the first migration has passed', async () => {
  const store = open();
  await raw(store).insertMany(Array.from({ length: 110 }, (_, at) => ({ id: at, a: at })));
  await crash(store, chain(z.number()), 0);
  await expect(store.migrate(chain(z.number().min(1)), { dryRun: true })).rejects.toMatchObject({
    cause: { name: 'm1', changed: 109, refusals: [{ key: 0 }] },
  });
});
