import * as fc from 'fast-check';
import * as v from 'valibot';
import { afterAll, expect, test } from 'vitest';
import { z } from 'zod';
import { Definitions } from '../../../src/apps/api/definitions.ts';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { cases } from '../../support/cases.ts';
import type { Reply } from '../shop/shop-fixture.ts';
import { APP, ITEMS, startApi } from './api-fixture.ts';

const [part, valibotPart] = [z.object({ n: z.int() }), v.object({ n: v.number() })];
const schema = z.object({ id: z.string(), n: z.int(), inner: part, list: z.array(part) });
const flat = z.object({ id: z.string(), n: z.int() });
const derive = ({ n }: { readonly n: number }) => (n > 0 ? { twice: 2 * n } : {});
const STRIPPING = [
  defineCollection('zod', { key: 'id', schema }),
  defineCollection('deriving', { key: 'id', schema, derive: () => ({}), derived: [] }),
  defineCollection('valibot', {
    key: 'id',
    schema: v.object({ id: v.string(), n: v.number(), inner: valibotPart, list: v.array(valibotPart) }),
  }),
  defineCollection('opaque', { key: 'id', schema: z.preprocess((given) => given, schema) }),
];
const member = z.object({ user: z.string(), group: z.string() }).partial();
const OTHERS = [
  defineCollection('reversing', {
    key: 'id',
    schema: z.object({ id: z.string(), list: z.array(member).transform((list) => list.toReversed()) }),
  }),
  defineCollection('discounted', {
    key: 'id',
    schema: flat.transform((cart) => (cart.n >= 10 ? { ...cart, discount: 20 } : cart)),
  }),
  defineCollection('paid', {
    key: 'id',
    schema: z.object({
      id: z.string(),
      by: z.discriminatedUnion('kind', [
        z.object({ kind: z.literal('card'), last4: z.string() }),
        z.object({ kind: z.literal('transfer'), iban: z.string() }),
      ]),
    }),
  }),
  defineCollection('loose', { key: 'id', schema: flat.loose() }),
  defineCollection('declared', { key: 'id', schema: flat, derive, derived: ['twice'] }),
  defineCollection('hashed', {
    key: 'id',
    schema: flat.extend({ password: z.string().optional() }).transform(({ id, n }) => ({ id, n })),
  }),
  defineCollection('dated', {
    key: 'id',
    schema: z.object({ id: z.string(), at: z.coerce.date() }),
    indexes: { byDate: { on: ['at'] } },
  }),
];
const cluster = await InProcessCluster.start(1);
const api = await startApi(cluster.address(1), {
  definitions: new Definitions([APP, STRIPPING, OTHERS]),
});
const { request, client } = api;
afterAll(async () => {
  for (const each of [api, cluster]) await each[Symbol.asyncDispose]();
});

const refused = ({ body }: Reply): string[] =>
  (body.errors ?? []).map(({ pointer }: { pointer: string }) => pointer);
/** The collection as a deployment with more fields sees it. */
const newer = (name: string) =>
  client.collection(defineCollection(name, { key: 'id', schema: z.looseObject({ id: z.string() }) }));

const POINTERS = ['/x', '/inner/x', '/list/0/x'];
/** Returns a document with these values at `POINTERS`. */
function documentWith(n: number, values: readonly (number | undefined)[]) {
  const [top, inner, item] = values.map((x) => (x === undefined ? { n } : { n, x }));
  return { id: 'a', ...top, inner, list: [item] };
}

test('an unknown field is kept if it is sent back unchanged, and otherwise refused', async () => {
  const values = fc.array(fc.constantFrom(undefined, 1, 2), { minLength: 3, maxLength: 3 });
  const names = fc.constantFrom(...STRIPPING.map(({ name }) => name));
  const property = fc.property(names, values, values, fc.boolean(), async (name, old, sent, isPut) => {
    const [stored, given] = [documentWith(0, old), documentWith(1, sent)];
    await newer(name).upsert(stored, { replace: true });
    const what = `${isPut ? 'PUT' : 'PATCH'} /v1/collections/${name}/documents/a`;
    const reply = await request(what, isPut ? given : { set: given });
    const lost = POINTERS.filter((_, at) => sent[at] !== undefined && sent[at] !== old[at]);
    expect(refused(reply).sort()).toEqual(lost.map((pointer) => (isPut ? pointer : `/set${pointer}`)).sort());
    // A patch merges objects, and replaces lists.
    const kept = old.map((x, at) => (x === sent[at] || (!isPut && at < 2) ? x : undefined));
    expect([reply.status, await newer(name).get('a')]).toEqual(
      lost.length > 0 ? [400, stored] : [200, documentWith(1, kept)],
    );
  });
  await fc.assert(property, { numRuns: cases(200) });
});

test('a PUT keeps the unknown fields of list items that it moves', async () => {
  const stored = {
    id: 'moved',
    n: 0,
    inner: { n: 0 },
    list: [
      { n: 1, x: 1 },
      { n: 2, x: 2 },
    ],
  };
  await newer('zod').insert(stored);
  const moved = { ...stored, list: stored.list.toReversed() };
  await request('PUT /v1/collections/zod/documents/moved', moved);
  expect(await newer('zod').get('moved')).toEqual(moved);
});

test("a PUT gives no item of a reordered list another's unknown field", async () => {
  const ann = { user: 'ann', admin: true };
  await newer('reversing').upsert({ id: 'a', list: [ann] }, { replace: true });
  const reply = await request('PUT /v1/collections/reversing/documents/a', { list: [ann, { group: 'all' }] });
  expect([refused(reply), await newer('reversing').get('a')]).toEqual([
    ['/list/0/admin'],
    { id: 'a', list: [ann] },
  ]);
});

test('a field of derive is known, and is not kept', async () => {
  const path = '/v1/collections/declared/documents/a';
  expect((await request(`PUT ${path}`, { n: 1, twice: 7 })).status).toBe(201);
  expect((await request(`PATCH ${path}`, { set: { n: 2, twice: 2 } })).status).toBe(200);
  expect(refused(await request(`PUT ${path}`, { n: 0, twice: 4, typo: 1 }))).toEqual(['/typo']);
  await request(`PUT ${path}`, { n: 0, twice: 4 });
  expect((await request(`GET ${path}`)).body).toEqual({ id: 'a', n: 0 });
});

test.each(['loose', 'hashed'])('a field that the schema stores or consumes is known (%s)', async (name) => {
  expect((await request(`PUT /v1/collections/${name}/documents/a`, { n: 1, password: 'p' })).status).toBe(
    201,
  );
});

test.each<[string, unknown, string]>([
  [`POST ${ITEMS}`, { size: { z: 1 } }, '/size/z'],
  [
    'POST /v1/transactions',
    {
      operations: [
        { op: 'deleteKey', key: 'a' },
        { op: 'insert', collection: 'items', document: { x: null } },
      ],
    },
    '/operations/1/document/x',
  ],
  ['POST /v1/jobs/double', { input: { n: 1, x: 1 } }, '/input/x'],
  ['POST /v1/workflows/approval', { id: 'a', input: { n: 1, x: 1 } }, '/input/x'],
  ['POST /v1/workflows/approval/runs/a/signals/decided', { data: { by: '', x: 1 } }, '/data/x'],
  [`GET ${ITEMS}/7?keyType=number`, undefined, '/key'],
  [`PATCH ${ITEMS}/7?keyType=number`, {}, '/key'],
  [
    'POST /v1/transactions',
    { operations: [{ op: 'delete', collection: 'numbered', key: '7' }] },
    '/operations/0/key',
  ],
  ['POST /v1/collections/items/count', { index: 'byName', anyOf: [[null, 'a', true]] }, '/anyOf/0/2'],
  ['POST /v1/collections/items/query', { index: 'byStock', startsWith: 'a' }, '/startsWith'],
  ['POST /v1/collections/dated/count', { index: 'byDate', gte: '2030-01-31T12:00:00Z' }, '/gte'],
])('%s refuses its field (%#)', async (what, body, pointer) => {
  const reply = await request(what, body);
  expect([reply.status, refused(reply)]).toEqual([400, [pointer]]);
});

test('a PUT keeps no field that the schema has computed, and now removes', async () => {
  await newer('discounted').insert({ id: 'a', n: 10, discount: 20, note: 'newer' });
  const reply = await request('PUT /v1/collections/discounted/documents/a', {
    n: 1,
    discount: 20,
    note: 'newer',
  });
  expect([reply.status, await newer('discounted').get('a')]).toEqual([200, { id: 'a', n: 1, note: 'newer' }]);
});

test('a field of another union branch and an unknown name in `unset` are refused', async () => {
  const path = '/v1/collections/paid/documents';
  const replies = [
    await request(`POST ${path}`, { id: 'a', by: { kind: 'card', last4: '1234', iban: 'X' } }),
    await request(`POST ${path}`, { id: 'a', by: { kind: 'card', last4: '1234' } }),
    await request(`PATCH ${path}/a`, { set: { by: { iban: 'X' } } }),
    await request(`PATCH ${path}/a`, { unset: ['nmae'] }),
    await request(`PUT ${path}/a`, { by: { kind: 'transfer', last4: '1234', iban: 'X' } }),
  ];
  expect(replies.map((reply) => [reply.status, ...refused(reply)])).toEqual([
    [400, '/by/iban'],
    [201],
    [400, '/set/by/iban'],
    [400, '/unset/0'],
    [200],
  ]);
  expect(await newer('paid').get('a')).toEqual({ id: 'a', by: { kind: 'transfer', iban: 'X' } });
});

test.each([
  ['POST /v1/collections/items/query', { limt: 1 }, 'limit'],
  [`PATCH ${ITEMS}/a`, { name: 'a' }, 'unset'],
  ['POST /v1/collections/item/documents', {}, 'items'],
])('the error for an unknown name lists the accepted ones: %s', async (what, body, name) => {
  expect((await request(what, body)).text).toMatch(new RegExp(`\\(accepted: [^)]*${name}`));
});
