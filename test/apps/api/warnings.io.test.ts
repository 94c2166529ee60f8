import fc from 'fast-check';
import * as v from 'valibot';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { z } from 'zod';
import { Definitions } from '../../../src/apps/api/definitions.ts';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { cases } from '../../support/cases.ts';
import type { Reply } from '../shop/shop-fixture.ts';
import { APP, ITEMS, startApi } from './api-fixture.ts';

const STRICT = { prefer: 'wait=5, Handling="strict"' };
const [part, valibotPart] = [z.object({ n: z.int() }), v.object({ n: v.number() })];
const schema = z.object({ id: z.string(), n: z.int(), inner: part, list: z.array(part) });
const flat = z.object({ id: z.string(), n: z.int() });
const derive = ({ n }: { readonly n: number }) => (n > 0 ? { twice: 2 * n } : {});
const STRIPPING = [
  defineCollection('zod', { key: 'id', schema }),
  defineCollection('deriving', { key: 'id', schema, derive: () => ({}) }),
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
  defineCollection('open', { key: 'id', schema: flat, derive }),
  defineCollection('declared', { key: 'id', schema: flat, derive, derived: ['twice'] }),
  defineCollection('hashed', {
    key: 'id',
    schema: flat.extend({ password: z.string() }).transform(({ id, n }) => ({ id, n })),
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
  limits: { loggedWarningsMax: 0 },
});
const { request, client } = api;
afterAll(async () => {
  for (const each of [api, cluster]) await each[Symbol.asyncDispose]();
});

const warned = ({ headers }: Reply): string[] =>
  JSON.parse(`[${headers.get('kvorum-warning') ?? ''}]`).map((text: string) => text.split(' ')[0]);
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

test('an unknown field is kept or reported, and strict handling then changes nothing', async () => {
  captureWarnings();
  const values = fc.array(fc.constantFrom(undefined, 1, 2), { minLength: 3, maxLength: 3 });
  const names = fc.constantFrom(...STRIPPING.map(({ name }) => name));
  const property = fc.asyncProperty(
    names,
    values,
    values,
    fc.boolean(),
    fc.boolean(),
    async (name, old, sent, isPut, isStrict) => {
      const [stored, given] = [documentWith(0, old), documentWith(1, sent)];
      await newer(name).upsert(stored, { replace: true });
      const what = `${isPut ? 'PUT' : 'PATCH'} /v1/collections/${name}/documents/a`;
      const reply = await request(what, isPut ? given : { set: given }, isStrict ? STRICT : {});
      const lost = POINTERS.filter((_, at) => sent[at] !== undefined && sent[at] !== old[at]);
      expect((isStrict ? refused : warned)(reply)).toEqual(
        lost.map((pointer) => (isPut ? pointer : `/set${pointer}`)),
      );
      // A patch merges objects, and replaces lists.
      const kept = old.map((x, at) => (x === sent[at] || (!isPut && at < 2) ? x : undefined));
      expect([reply.status, await newer(name).get('a')]).toEqual(
        isStrict && lost.length > 0 ? [400, stored] : [200, documentWith(1, kept)],
      );
    },
  );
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
  await request('PUT /v1/collections/zod/documents/moved', moved, STRICT);
  expect(await newer('zod').get('moved')).toEqual(moved);
});

test.each([
  [{ group: 'all' }, []],
  [{ user: 'bob', admin: true }, ['/list/1/admin']],
])("a PUT gives no item another's unknown field: %j", async (added, lost) => {
  const ann = { user: 'ann', admin: true };
  await newer('reversing').upsert({ id: 'a', list: [ann] }, { replace: true });
  expect(warned(await request('PUT /v1/collections/reversing/documents/a', { list: [ann, added] }))).toEqual(
    lost,
  );
  expect(await newer('reversing').get('a')).toEqual({ id: 'a', list: [member.parse(added), ann] });
});

test.each(['open', 'declared'])('a field of derive is known, and is not kept (%s)', async (name) => {
  const path = `/v1/collections/${name}/documents/a`;
  expect((await request(`PUT ${path}`, { n: 1, twice: 7 }, STRICT)).status).toBe(201);
  expect((await request(`PATCH ${path}`, { set: { n: 2, twice: 2 } }, STRICT)).status).toBe(200);
  expect(warned(await request(`PUT ${path}`, { n: 0, twice: 4, typo: 1 }))).toEqual(['/typo']);
  expect((await request(`GET ${path}`)).body).toEqual({ id: 'a', n: 0 });
});

test.each(['loose', 'hashed'])('a field that the schema stores or consumes is known (%s)', async (name) => {
  expect(
    (await request(`PUT /v1/collections/${name}/documents/a`, { n: 1, password: 'p' }, STRICT)).status,
  ).toBe(201);
});

test.each<[string, unknown, number, string]>([
  [`POST ${ITEMS}`, { size: { z: 1 } }, 201, '/size/z'],
  [
    'POST /v1/transactions',
    {
      operations: [
        { op: 'deleteKey', key: 'a' },
        { op: 'insert', collection: 'items', document: { x: null } },
      ],
    },
    200,
    '/operations/1/document/x',
  ],
  ['POST /v1/jobs/double', { input: { n: 1, x: 1 } }, 202, '/input/x'],
  ['POST /v1/workflows/approval', { id: 'a', input: { n: 1, x: 1 } }, 202, '/input/x'],
  ['POST /v1/workflows/approval/runs/a/signals/decided', { data: { by: '', x: 1 } }, 202, '/data/x'],
  [`GET ${ITEMS}/7?keyType=number`, undefined, 404, '/key'],
  [`PATCH ${ITEMS}/7?keyType=number`, {}, 404, '/key'],
  [
    'POST /v1/transactions',
    { operations: [{ op: 'delete', collection: 'numbered', key: '7' }] },
    200,
    '/operations/0/key',
  ],
  ['POST /v1/collections/items/count', { index: 'byName', anyOf: [[null, 'a', true]] }, 200, '/anyOf/0/2'],
  ['POST /v1/collections/items/query', { index: 'byStock', startsWith: 'a' }, 200, '/startsWith'],
])('%s reports its field (%#)', async (what, body, status, pointer) => {
  const [strict, lenient] = [await request(what, body, STRICT), await request(what, body)];
  expect([strict.status, refused(strict), lenient.status, warned(lenient)]).toEqual([
    400,
    [pointer],
    status,
    [pointer],
  ]);
});

test('a date as text still finds older documents, and its warning shows the tag', async () => {
  const old = { id: 'old', at: '2030-01-31T12:00:00Z' };
  await newer('dated').insert(old);
  const { body, headers } = await request('POST /v1/collections/dated/count', {
    index: 'byDate',
    gte: old.at,
  });
  expect([body.count, headers.get('kvorum-warning')]).toEqual([1, expect.stringContaining('$date')]);
});

test('the header and the log are escaped and bounded, and the log names a field once', async () => {
  await using own = await startApi(cluster.address(1), { limits: { loggedWarningsMax: 2 } });
  const logged: string[] = [];
  const log = ({ code, message }: NodeJS.ErrnoException) =>
    code === 'KVORUM_API_INPUT' && logged.push(message);
  process.on('warning', log);
  onTestFinished(() => void process.off('warning', log));
  for (const _ of [1, 2]) await own.request(`POST ${ITEMS}`, { 'a\r\n"ä': 1 });
  expect(logged).toEqual(['in a request for "items", /a%0D%0A%22%C3%A4 is not a field of the schema']);
  const many = Object.fromEntries(Array.from({ length: 200 }, (_, at) => [at + '😀'.repeat(200), 1]));
  expect((await own.request(`POST ${ITEMS}`, many)).headers.get('kvorum-warning')).toMatch(
    /^[ -~]{1,2000}"and more"$/,
  );
  expect(logged).toHaveLength(2);
});

test('a PUT keeps no field that the schema has computed, and now removes', async () => {
  await newer('discounted').insert({ id: 'a', n: 10, discount: 20, note: 'newer' });
  const reply = await request(
    'PUT /v1/collections/discounted/documents/a',
    { n: 1, discount: 20, note: 'newer' },
    STRICT,
  );
  expect([reply.status, await newer('discounted').get('a')]).toEqual([200, { id: 'a', n: 1, note: 'newer' }]);
});

test('a field of another union branch and an unknown name in `unset` only warn, also under strict handling', async () => {
  const path = '/v1/collections/paid/documents';
  const replies = [
    await request(`POST ${path}`, { id: 'a', by: { kind: 'card', last4: '1234', iban: 'X' } }, STRICT),
    await request(`PATCH ${path}/a`, { set: { by: { iban: 'X' } }, unset: ['nmae'] }, STRICT),
    await request(`PUT ${path}/a`, { by: { kind: 'transfer', last4: '1234', iban: 'X' } }, STRICT),
  ];
  expect(replies.map((reply) => [reply.status, ...warned(reply)])).toEqual([
    [201, '/by/iban'],
    [200, '/set/by/iban', '/unset/0'],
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
