/** Generated programs give the same documents, errors and calls of users' functions with the libraries of 0.14, 0.15 and this release. */

import { readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import fc from 'fast-check';
import { beforeAll, expect, test } from 'vitest';
import { z } from 'zod';
import { builtCommit } from '../../../bench/targets/built-commit.ts';
import type { Collection } from '../../../src/client/collection/collection.ts';
import type { UntypedCollection } from '../../../src/client/collection/collections-client.ts';
import type * as Kvorum from '../../../src/index.ts';
import type { MemoryStore, memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { cases } from '../../support/cases.ts';

type Library = typeof Kvorum & { readonly memoryStore: typeof memoryStore };
type Generated<Source> = Source extends fc.Arbitrary<infer Value> ? Value : never;

const ROOT = resolve(import.meta.dirname, '../../..');
let v14: Library;
let v15: Library;
let current: Library;

async function load(path: string): Promise<Library> {
  return { ...(await import(join(dirname(path), 'testing.js'))), ...(await import(path)) };
}

beforeAll(async () => {
  v14 = await load((await builtCommit('96b59f8d')).library);
  v15 = await load((await builtCommit('2b928a96')).library);
  current = await load(join(ROOT, 'dist/package/index.js'));
}, 300_000);

const step = fc.record({
  method: fc.constantFrom(
    'insert',
    'upsert',
    'replace',
    'patch',
    'instance',
    'function',
    'updateMany',
    'transact',
    'increment',
    'get',
    'query',
  ),
  id: fc.nat(2),
  seats: fc.nat(5),
  customer: fc.constantFrom<unknown>(7, 7, 8, '7'),
  name: fc.constantFrom('ann', 'bob', ' cy ', undefined),
});
const programs = fc.record({
  traits: fc.subarray(['refine', 'effect', 'coerce', 'trim', 'hash', 'derive']),
  steps: fc.array(step, { minLength: 3, maxLength: 10 }),
});
type Program = Generated<typeof programs>;

class Patch {
  name: string | undefined;
}

function define(library: Library, traits: readonly string[], note: (what: string) => number) {
  const name = traits.includes('trim') ? z.string().trim() : z.string();
  const fields = z.object({
    id: z.number().refine(() => note('schema')),
    seats: z.number(),
    sold: z.number().default(1),
    customer: traits.includes('coerce') ? z.coerce.number() : z.number(),
    name: (traits.includes('hash') ? name.transform((text) => `#${text}`) : name).optional(),
    serial: z.number().optional(),
  });
  const refined = traits.includes('refine') ? fields.refine(({ sold, seats }) => sold <= seats) : fields;
  const schema = traits.includes('effect')
    ? refined.transform((each) => ({ ...each, serial: each.serial ?? note('serial') }))
    : refined;
  const derive = traits.includes('derive') ? { derive: () => ({ writes: note('derive') }) } : {};
  const options = { schema, key: 'id', indexes: { by: { on: ['customer'] } }, ...derive };
  return library.defineCollection('things', options as never) as Kvorum.DefinedCollection<UntypedCollection>;
}

function perform(
  store: MemoryStore,
  defined: ReturnType<typeof define>,
  { method, ...fields }: Generated<typeof step>,
  note: (what: string) => number,
): Promise<unknown> {
  const t: Collection<UntypedCollection> = store.collection(defined);
  const { id, seats, customer, name } = fields;
  return {
    insert: () => t.insert(fields),
    upsert: async () => (await t.upsert(fields)).created,
    replace: async () => (await t.upsert(fields, { replace: true })).created,
    patch: () => t.update(id, { seats, customer }),
    instance: () => t.update(id, Object.assign(new Patch(), { name }) as never),
    function: () => t.update(id, (old) => ({ ...old, seats: seats + note('function') })),
    updateMany: () => t.updateMany('id', {}, { seats }),
    transact: () => store.transact((tx) => tx.collection(defined).update(id, { name })),
    increment: () => t.increment(id, 'sold'),
    get: () => t.get(id),
    query: () => t.count('by', { equal: [customer as number] }),
  }[method]();
}

/** Returns, for each step, its result or error, the calls that it has caused, and the stored documents. */
async function run(library: Library, { traits, steps }: Program) {
  await using store = library.memoryStore({ time: 'virtual' });
  const calls: string[] = [];
  const note = (what: string): number => (calls.push(what), calls.filter((each) => each === what).length);
  const defined = define(library, traits, note);
  await store.collection(defined).ready();
  const raw = await store.collections.open('things');
  await raw.insert({ id: 0, seats: 3, sold: 2, customer: 7, name: 'old', serial: 0, newer: true });
  const trace = [];
  for (const each of steps) {
    const start = calls.length;
    const result = await perform(store, defined, each, note).catch(({ code, issues }: Kvorum.StoreError) => ({
      code,
      issues,
    }));
    const others = calls.slice(start).filter((what) => what !== 'schema');
    trace.push({
      result,
      others,
      schemaRuns: calls.length - start - others.length,
      stored: (await raw.query('id')).documents,
    });
  }
  return trace;
}

/** The accepted differences, by their words on the upgrade page. */
const NOTES = {
  staleCounter: 'patches conflict with increments again',
  secondRun: 'No write runs the schema a second time',
  queryKinds: 'A query accepts a kind that the schema coerces',
};

test('a program gives the results of 0.14 and 0.15, apart from what the upgrade page names', async () => {
  captureWarnings();
  const page = readFileSync(join(ROOT, 'src/docs/upgrading/0.16.md'), 'utf8');
  for (const words of Object.values(NOTES)) expect(page).toContain(words);
  const property = fc.asyncProperty(programs, async (program) => {
    const has = (trait: string): boolean => program.traits.includes(trait);
    const actual = await run(current, program);
    for (const library of [v14, v15]) {
      const trace = await run(library, program);
      for (const [at, { method, customer }] of program.steps.entries()) {
        const [before, now] = [trace[at]!, actual[at]!];
        const isNowAccepted =
          method === 'query' && customer === '7' && (has('derive') || (library === v15 && has('coerce')));
        const hadSecondRun = library === v15 && ['coerce', 'trim', 'hash'].some(has);
        expect(now, `step ${at} of ${library === v14 ? '0.14' : '0.15'}`).toEqual({
          ...before,
          ...(isNowAccepted && { result: 0 }),
          ...(hadSecondRun && { schemaRuns: Math.min(before.schemaRuns, now.schemaRuns) }),
        });
      }
    }
  });
  await fc.assert(property, { numRuns: cases(240) });
});

test('a patch that increments make invalid is refused as in 0.14, while 0.15 stored it', async () => {
  const outcomes = [];
  for (const library of [v14, v15, current]) {
    await using store = library.memoryStore({ time: 'virtual' });
    const plain = store.collection(define(library, [], () => 1));
    await plain.insert({ id: 1, seats: 100, customer: 7 });
    const sales: Promise<unknown>[] = [];
    const sell = (): number => sales.push(store.txn().do(plain.op.increment(1, 'sold')).commit());
    const patch = store.collection(define(library, ['refine'], sell)).update(1, { seats: 6 });
    outcomes.push(
      await patch.then(
        () => 'stored',
        ({ code }: Kvorum.StoreError) => code,
      ),
    );
    await Promise.all(sales);
  }
  expect(outcomes).toEqual(['BAD_REQUEST', 'stored', 'BAD_REQUEST']);
});

test('a runner of 0.15 refuses a rewrite, and this one runs the definitions and migrations of 0.15', async () => {
  await using older = v15.memoryStore();
  const rewrite = current.defineMigration('a', {
    collection: define(current, [], () => 1),
    rewrite: (old) => old,
  });
  await expect(older.migrate([rewrite])).rejects.toMatchObject({ code: 'BAD_REQUEST' });
  expect(await older.collections.list()).toEqual([]);

  await using store = current.memoryStore();
  await store.collection(define(v14, [], () => 1)).upsert({ id: 1, seats: 1, customer: 7 });
  const collection = define(v15, [], () => 1);
  await store.migrate([v15.defineMigration('a', { collection, change: (old) => ({ ...old, seats: 2 }) })]);
  expect(await store.collection(collection).update(1, { sold: 2 })).toMatchObject({ seats: 2, sold: 2 });
  expect(() => current.defineMigration('b', { collection, rewrite: (old) => old })).toThrow('older copy');
});
