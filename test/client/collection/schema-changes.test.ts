import { type } from 'arktype';
import * as v from 'valibot';
import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import type { Collection } from '../../../src/client/collection/collection.ts';
import type { UntypedCollection } from '../../../src/client/collection/collections-client.ts';
import {
  type CollectionSchema,
  type DefinedCollection,
  defineCollection,
} from '../../../src/client/collection/define-collection.ts';
import type { TransactionCollection } from '../../../src/client/collection/transaction-collection.ts';
import { field } from '../../../src/core/machine/framework/field.ts';
import { open } from './fixture.ts';

interface Line {
  sku: string;
  count: number;
}

interface Order {
  id: string;
  title: string;
  note?: string | undefined;
  address: { city: string };
  lines: Line[];
}

type OrderTypes = { document: Order; input: Order; key: string; indexes: object };
type Orders = Collection<OrderTypes> | TransactionCollection<OrderTypes>;

const text = field.text({ max: 99 });
const OLD_SCHEMAS: Readonly<Record<string, CollectionSchema>> = {
  zod: z.object({
    id: z.string(),
    title: z.string(),
    note: z.string().optional(),
    address: z.object({ city: z.string() }),
    lines: z.array(z.object({ sku: z.string(), count: z.number() })),
  }),
  valibot: v.object({
    id: v.string(),
    title: v.string(),
    note: v.optional(v.string()),
    address: v.object({ city: v.string() }),
    lines: v.array(v.object({ sku: v.string(), count: v.number() })),
  }),
  arktype: type({
    id: 'string',
    title: 'string',
    'note?': 'string | undefined',
    address: { city: 'string' },
    lines: type({ sku: 'string', count: 'number' }).array(),
  }),
  field: {
    id: text,
    title: text,
    note: field.optional(text),
    address: field.object({ city: text }),
    lines: field.list(field.object({ sku: text, count: field.integer() }), { max: 9 }),
  },
};

const [a, b, c] = [
  { sku: 'a', count: 1 },
  { sku: 'b', count: 2 },
  { sku: 'c', count: 3 },
];
const KNOWN: Order = { id: 'o', title: 'old', note: 'note', address: { city: 'Oslo' }, lines: [a, b] };
const [newA, newB] = [
  { ...a, tax: 7 },
  { ...b, gift: { to: 'Ada' } },
];
/** The order as a new deployment has stored it. */
const STORED = { ...KNOWN, due: new Date(5), address: { city: 'Oslo', zip: '0150' }, lines: [newA, newB] };

const CHANGES: Readonly<
  Record<string, readonly [change: (orders: Orders) => Promise<unknown>, changed: object]>
> = {
  'a patch': [(t) => t.update('o', { title: 'new' }), { title: 'new' }],
  'a nested patch': [
    (t) => t.update('o', { address: { city: 'Bern' } }),
    { address: { city: 'Bern', zip: '0150' } },
  ],
  'a patch of a list': [(t) => t.update('o', { lines: [c, b] }), { lines: [c, newB] }],
  'a function that copies': [(t) => t.update('o', (old) => ({ ...old, title: 'new' })), { title: 'new' }],
  'a function that omits a field': [
    (t) => t.update('o', ({ note: _, ...rest }) => rest),
    { note: undefined },
  ],
  'a function that builds a new document': [
    (t) => t.update('o', () => ({ ...KNOWN, title: 'new' })),
    { title: 'new' },
  ],
  'a function that moves and changes items': [
    (t) =>
      t.update('o', (old) => ({
        ...old,
        lines: [c, ...old.lines.map((line) => ({ ...line, count: 9 })).reverse()],
      })),
    { lines: [c, { ...newB, count: 9 }, { ...newA, count: 9 }] },
  ],
  'an upsert': [(t) => t.upsert({ ...KNOWN, title: 'new' }), { title: 'new' }],
  'an upsert that moves items': [(t) => t.upsert({ ...KNOWN, lines: [b, c, a] }), { lines: [newB, c, newA] }],
  'an upsert of what was read': [
    async (t) => {
      const read = (await t.get('o')) as Order;
      return t.upsert({ ...read, lines: read.lines.map((line) => ({ ...line, count: 9 })) });
    },
    {
      lines: [
        { ...newA, count: 9 },
        { ...newB, count: 9 },
      ],
    },
  ],
};

function define<Types extends UntypedCollection | OrderTypes = UntypedCollection>(
  schema: CollectionSchema,
): DefinedCollection<Types> {
  return defineCollection('orders', { schema, key: 'id' as never }) as never;
}

/** Stores a document as another deployment would, and returns a client with the schema and one without. */
async function deploy(schema: CollectionSchema, stored?: Readonly<Record<string, unknown>>) {
  const store = open();
  const raw = store.collection(define(z.looseObject({})));
  if (stored !== undefined) await raw.insert(stored);
  return { store, raw, t: store.collection(define(schema)) };
}

describe.each(Object.entries(OLD_SCHEMAS))('an old deployment with %s', (_, schema) => {
  test.each(Object.entries(CHANGES))('keeps unknown fields through %s', async (__, [change, changed]) => {
    const { store, raw } = await deploy(schema, STORED);
    const old = define<OrderTypes>(schema);
    await change(store.collection(old));
    expect(await raw.get('o')).toEqual({ ...STORED, ...changed });
    await raw.upsert(STORED, { replace: true });
    await store.transact((tx) => change(tx.collection(old)));
    expect(await raw.get('o')).toEqual({ ...STORED, ...changed });
  });

  test('keeps unknown fields in an operation of a txn, and removes them only with replace', async () => {
    const { store, raw, t } = await deploy(schema, STORED);
    await store
      .txn()
      .do(t.op.upsert({ ...KNOWN, lines: [] }))
      .commit();
    expect(await raw.get('o')).toEqual({ ...STORED, lines: [] });
    await t.upsert({ ...KNOWN }, { replace: true });
    expect(await raw.get('o')).toEqual(KNOWN);
  });

  test('keeps the unknown fields that a replacement passes back, and refuses them for another key', async () => {
    const { raw, t } = await deploy(schema, STORED);
    const { due: _due, ...rest } = STORED;
    await t.upsert({ ...rest, title: 'new' }, { replace: true });
    expect(await raw.get('o')).toEqual({ ...rest, title: 'new' });
    const copy = await t.upsert({ ...rest, id: 'p' }, { replace: true }).catch(() => undefined);
    expect(await raw.get('p')).toEqual(copy && { ...rest, id: 'p' });
  });

  test('keeps unknown fields of a document that fits only after the update', async () => {
    const { raw, t } = await deploy(schema, { ...STORED, title: undefined });
    await t.update('o', () => ({ ...KNOWN }));
    expect(await raw.get('o')).toEqual(STORED);
  });
});

const PRICED = {
  zod: z.object({
    id: z.string(),
    title: z.string().default('none'),
    cents: z.number().transform((dollars) => dollars * 100),
    parts: z
      .array(z.object({ name: z.string(), cents: z.number().transform((dollars) => dollars * 100) }))
      .optional(),
  }),
  valibot: v.object({
    id: v.string(),
    title: v.optional(v.string(), 'none'),
    cents: v.pipe(
      v.number(),
      v.transform((dollars) => dollars * 100),
    ),
    parts: v.optional(
      v.array(
        v.object({
          name: v.string(),
          cents: v.pipe(
            v.number(),
            v.transform((dollars) => dollars * 100),
          ),
        }),
      ),
    ),
  }),
  arktype: type({
    id: 'string',
    title: 'string = "none"',
    cents: type('number').pipe((dollars) => dollars * 100),
    'parts?': type({ name: 'string', cents: type('number').pipe((dollars) => dollars * 100) }).array(),
  }),
};

describe.each(Object.entries(PRICED))('with %s', (_, schema) => {
  test('a conversion is refused at the first write, and its stored documents stay readable', async () => {
    const { raw, t } = await deploy(schema, { id: 'o', cents: 100 });
    const refusal = {
      code: 'BAD_REQUEST',
      advice: expect.stringContaining('To convert a value, use z.coerce'),
    };
    for (const write of [
      () => t.insert({ id: 'p', cents: 1 }),
      () => t.insert({ id: 'p', cents: 0, parts: [{ name: 'a', cents: 2 }] }),
      () => t.upsert({ id: 'p', title: 'new', cents: 1 }),
      () => t.update('o', { title: 'patched' }),
    ])
      await expect(write()).rejects.toMatchObject(refusal);
    expect(await t.get('o')).toEqual({ id: 'o', title: 'none', cents: 100 });
    expect((await raw.query('id')).documents).toEqual([{ id: 'o', cents: 100 }]);
  });
});

test('a derived field follows an update and an upsert', async () => {
  const schema = z.object({ id: z.string(), title: z.string() });
  const { t } = await deploy(schema.transform((order) => ({ ...order, slug: order.title.toLowerCase() })));
  await t.insert({ id: 'o', title: 'One' });
  expect(await t.update('o', { title: 'Two' })).toMatchObject({ slug: 'two' });
  await t.upsert({ id: 'o', title: 'Three' });
  expect(await t.get('o')).toMatchObject({ slug: 'three' });
});

test('a schema that changes a type reads its documents, and refuses to write them', async () => {
  const tags = v.pipe(
    v.any(),
    v.transform((list: string) => list.split(',')),
  );
  const { t } = await deploy(v.object({ id: v.string(), tags }), { id: 'o', tags: ['a'], extra: 1 });
  expect(await t.get('o')).toMatchObject({ tags: ['a'] });
  await expect(t.update('o', () => ({ id: 'o', tags: 'a,b' }))).rejects.toThrow('its own output');
});

test('an update is refused if a fallback would replace a new value, unless it sets that value', async () => {
  const schema = z.object({ id: z.string(), title: z.string(), status: z.enum(['open']).catch('open') });
  const { t } = await deploy(schema, { id: 'o', title: 'old', status: 'archived' });
  await expect(t.update('o', { title: 'new' })).rejects.toThrow('status has a stored value');
  expect(await t.get('o')).toEqual({ id: 'o', title: 'old', status: 'archived' });
  expect(await t.update('o', { status: 'open' })).toEqual({ id: 'o', title: 'old', status: 'open' });
});

test('a strict schema reads and upserts a newer document, and says why it cannot update it', async () => {
  const { t } = await deploy(z.strictObject({ id: z.string(), title: z.string() }), {
    id: 'o',
    title: 'old',
    due: 1,
  });
  await t.upsert({ id: 'o', title: 'new' });
  await expect(t.update('o', { title: 'newer' })).rejects.toMatchObject({
    message: expect.stringContaining('"due"'),
    advice: expect.stringContaining('The stored document does not fit the schema either'),
  });
  expect(await t.get('o')).toEqual({ id: 'o', title: 'new', due: 1 });
});

test('an update to another variant of a union removes the fields of the old variant', async () => {
  const id = z.string();
  const schema = z.discriminatedUnion('kind', [
    z.object({ id, kind: z.literal('card'), digits: z.string() }),
    z.object({ id, kind: z.literal('cash') }),
  ]);
  const { t } = await deploy(schema, { id: 'o', kind: 'card', digits: '4242', extra: 1 });
  expect(await t.update('o', { kind: 'cash' })).toEqual({ id: 'o', kind: 'cash', extra: 1 });
});

test('a list item does not get the unknown fields of a removed item that looks the same', async () => {
  const { t } = await deploy(OLD_SCHEMAS['zod'] ?? {}, { ...KNOWN, lines: [newA, a] });
  const updated = await t.update('o', (old) => ({ ...old, lines: (old['lines'] as Line[]).slice(1) }));
  expect(updated).toEqual({ ...KNOWN, lines: [a] });
});

test('an update or an upsert refuses a field that neither the schema nor the document has', async () => {
  const { raw, t } = await deploy(OLD_SCHEMAS['zod'] ?? {}, STORED);
  await expect(t.update('o', { isAdmin: true, due: 0 })).rejects.toMatchObject({
    issues: [{ path: ['due'] }, { path: ['isAdmin'] }],
  });
  await expect(t.upsert({ ...KNOWN, lines: [{ ...a, tax: 0 }, b] })).rejects.toThrow(
    'lines.0.tax is not a field',
  );
  expect(await raw.get('o')).toEqual(STORED);
  const strict = await deploy(OLD_SCHEMAS['field'] ?? {}, STORED);
  for (const id of ['o', 'p'])
    await expect(strict.t.upsert({ ...KNOWN, id, isAdmin: true })).rejects.toThrow('isAdmin is not a field');
});

test('a list item that becomes like another keeps its own unknown fields', async () => {
  const { t } = await deploy(OLD_SCHEMAS['zod'] ?? {}, {
    ...KNOWN,
    lines: [
      { ...a, gift: { to: 'Ada' } },
      { ...b, gift: { from: 'Bo' } },
    ],
  });
  const updated = await t.update('o', (old) => ({
    ...old,
    lines: (old['lines'] as Line[]).map((line) => ({ ...line, ...a })),
  }));
  expect(updated?.['lines']).toEqual([
    { ...a, gift: { to: 'Ada' } },
    { ...a, gift: { from: 'Bo' } },
  ]);
});
