/** An update is right, or warns once for its path. */

import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';
import { defineMigration } from '../../../src/client/collection/migrations/define-migration.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import type { Untyped } from '../../support/untyped.ts';
import { open } from './fixture.ts';

const define = (schema: unknown): Untyped => defineCollection('items', { key: 'id', schema } as never);
const RAW = define(z.looseObject({ id: z.number() }));
const withId = (fields: object) => z.object({ id: z.number(), ...fields }) as Untyped;
const cards = z.array(z.object({ n: z.number() }));

/** Updates two equal documents that a newer deployment has stored. */
async function update(schema: unknown, stored: object, change: (document: Untyped) => object) {
  const [warnings, store] = [captureWarnings(), open()];
  const [raw, items]: Untyped = [store.collection(RAW), store.collection(define(schema))];
  for (const id of [1, 2]) {
    await raw.insert({ id, ...stored });
    await items.update(id, (document: object) => ({ ...document, ...change(document) }));
  }
  await nextTurn();
  const uncertain = warnings.filter(({ code }: Untyped) => code === 'KVORUM_UNCERTAIN_UPDATE');
  return { result: await raw.get(1), messages: uncertain.map(({ message }) => message) };
}

test('a new item gets no unknown field of an equal one that is passed back', async () => {
  const list = [{ n: 1, refunded: true }];
  expect(
    await update(withId({ list: cards }), { list }, (old) => ({ list: [...old.list, { n: 1 }] })),
  ).toEqual({
    result: { id: 1, list: [...list, { n: 1 }] },
    messages: [],
  });
});

test('a form that sends distinct items without their unknown fields keeps them, without a warning', async () => {
  const list = [1, 2].map((n) => ({ n, owner: `user ${n}` }));
  expect(await update(withId({ list: cards }), { list }, () => ({ list: [{ n: 2 }, { n: 1 }] }))).toEqual({
    result: { id: 1, list: list.toReversed() },
    messages: [],
  });
});

const labelled = (list: object[]) => list.map((item, at) => ({ ...item, label: `Step ${at}` }));

test('a label that the schema computes from the position identifies no item', async () => {
  const list = [7, 8].map((n) => ({ n, photo: `photo ${n}` }));
  const { result } = await update(
    withId({ list: cards.transform(labelled) }),
    { list: labelled(list) },
    (old) => ({
      list: [{ n: 9 }, ...old.list],
    }),
  );
  expect(result.list).toEqual(labelled([{ n: 9 }, ...list]));
});

const owned = [{ n: 2, owner: 'secret' }];
const sorted = cards.transform((list) => list.toSorted((one, other) => one.n - other.n));
const converting = withId({ euros: z.number().optional(), cents: z.number().optional() }).transform(
  ({ euros, ...item }: Untyped) => (euros === undefined ? item : { ...item, cents: 100 * euros }),
);

test.each<[string, string, unknown, object, (document: Untyped) => object]>([
  [
    'list[].owner',
    'derive()',
    withId({ list: sorted }),
    { list: owned },
    (old) => ({ list: [...old.list, { n: 1 }] }),
  ],
  ['euros', 'a rewrite', converting, { euros: 10 }, () => ({ cents: 500 })],
  [
    'lists.*[].owner',
    'an ID',
    withId({ lists: z.record(z.string(), cards) }),
    { lists: { secret: owned, other: owned } },
    () => ({ lists: { secret: [{ n: 2 }, { n: 2 }], other: [{ n: 2 }, { n: 2 }] } }),
  ],
  [
    'done[].owner',
    'declare it',
    withId({ todo: cards, done: cards }),
    { todo: owned, done: [] },
    (old) => ({ todo: [], done: old.todo }),
  ],
])(
  'a guess about %s warns once, advises %s, and names no value',
  async (path, cure, schema, stored, change) => {
    const { messages } = await update(schema, stored, change);
    expect(messages).toEqual([expect.stringContaining(`with the key 1, ${path} `)]);
    expect(messages[0]).toContain(cure);
    expect(messages[0]).not.toContain('secret');
  },
);

test('a schema that changes stored values warns for each path, however many reads came before', async () => {
  const warnings = captureWarnings();
  const escaped = z.string().transform((text) => text.replaceAll('&', '&amp;'));
  const items: Untyped = open().collection(define(withId({ title: escaped, text: escaped })));
  await items.insertMany(['', '&'].map((text, id) => ({ id, title: text, text })));
  for (let read = 0; read < 1_100; read++) await items.get(read < 1_050 ? 0 : 1);
  await nextTurn();
  expect(warnings.map(({ message }) => /stored value at (\w+)/.exec(message)?.[1])).toEqual([
    'title',
    'text',
  ]);
});

const withPlan = (plan: string) => define(withId({ plan: z.string().default(plan) }));

test('a migration that is skipped for an equal shape warns', async () => {
  const [warnings, store] = [captureWarnings(), open()];
  await store.collection(RAW).insert({ id: 1 });
  await store.migrate([
    defineMigration('001', { collection: withPlan('free') }),
    defineMigration('002', { collection: withPlan('trial'), rewrite: (user: Untyped) => user }),
  ]);
  await nextTurn();
  expect(warnings).toMatchObject([
    { code: 'KVORUM_MIGRATION_MAY_LOSE_DATA', message: expect.stringContaining('001') },
  ]);
});
