/** No value passes from one list item to another, whatever a schema does with a list. */

import { hash } from 'node:crypto';
import { type } from 'arktype';
import fc from 'fast-check';
import * as v from 'valibot';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';
import { findOrigins } from '../../../src/client/collection/frozen/find-origins.ts';
import { defineMigration } from '../../../src/client/collection/migrations/define-migration.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { cases } from '../../support/cases.ts';
import type { Untyped } from '../../support/untyped.ts';
import { open } from './fixture.ts';

const define = (schema: unknown): Untyped => defineCollection('teams', { key: 'id', schema } as never);
const RAW = define(z.looseObject({ id: z.number() }));

const CHANGES = {
  sort: (list: Untyped[]) => list.toSorted((one, other) => one.name.localeCompare(other.name)),
  reverse: (list: Untyped[]) => list.toReversed(),
  filter: (list: Untyped[]) => list.filter(({ name }) => name !== 'c'),
  deduplicate: (list: Untyped[]) =>
    list.filter(({ room }, at) => list.findIndex((each) => each.room === room) === at),
  label: (list: Untyped[]) => list.map((item) => ({ ...item, label: `label of ${item.name}` })),
};

/** Each optional value names its owner. Only another deployment knows `secret`. */
const member = fc
  .record({
    name: fc.constantFrom('a', 'b', 'c', 'd', 'e'),
    room: fc.nat(3),
    fields: fc.subarray(['admin', 'secret', 'pin']),
  })
  .map(({ fields, ...item }): Untyped => ({
    ...item,
    ...Object.fromEntries(fields.map((each) => [each, `${each} of ${item.name}`])),
  }));

const programs = fc.record({
  members: fc.uniqueArray(member, { selector: ({ name }) => name, maxLength: 5 }),
  changes: fc.shuffledSubarray(Object.keys(CHANGES) as (keyof typeof CHANGES)[]),
  isAbove: fc.boolean(),
  hashes: fc.boolean(),
  fits: fc.boolean(),
  edit: fc.constantFrom('none', 'add', 'remove', 'replace', 'rotate'),
  call: fc.constantFrom('patch', 'function', 'upsert', 'rewrite'),
});

const names = (items: Untyped[]) => items.map(({ name }) => name).join();

test('through reads, updates and rewrites, each item has its own values, and all of them', async () => {
  captureWarnings();
  const property = fc.asyncProperty(
    programs,
    async ({ members, changes, isAbove, hashes, fits, edit, call }) => {
      await using store = memoryStore({ time: 'virtual' });
      const change = (list: Untyped[]) => changes.reduce((each, name) => CHANGES[name](each), list);
      const pin = hashes ? z.string().transform((text) => `#${text}`) : z.string();
      const list = z.array(
        z.object({
          name: z.string(),
          room: z.number(),
          admin: z.string().optional(),
          pin: pin.optional(),
          level: z.number().default(1),
        }),
      );
      const team = z.object({
        id: z.number(),
        title: z.string(),
        members: isAbove ? list : list.transform(change),
      });
      const collection = define(
        isAbove ? team.transform((each) => ({ ...each, members: change(each.members) })) : team,
      );
      const [raw, teams]: Untyped[] = [store.collection(RAW), store.collection(collection)];
      await raw.insert({ id: 1, members, ...(fits && { title: 'old' }) });
      const added = { name: 'bb', room: 9 };
      const expectOwnValues = (items: Untyped[]) => {
        for (const { label, level: _, ...item } of items) {
          expect(item).toEqual([...members, added].find(({ name }) => name === item.name));
          expect([undefined, `label of ${item.name}`]).toContain(label);
        }
      };
      const read = (await teams.get(1)).members;
      expectOwnValues(read);
      const rest = read.slice(1);
      const next = {
        none: read,
        add: [...read, added],
        remove: rest,
        replace: [added, ...rest],
        rotate: [...rest, ...read.slice(0, 1)],
      }[edit];
      const patch = { id: 1, title: 'new', members: next };
      if (call === 'patch') await teams.update(1, edit === 'none' ? { title: 'new' } : patch);
      else if (call === 'function') await teams.update(1, () => patch);
      else if (call === 'upsert') await teams.upsert(patch);
      else await store.migrate([defineMigration('001', { collection, rewrite: () => patch })]);
      const stored = (await raw.get(1)).members;
      expectOwnValues(stored);
      expect([names(change(next)), names(next) === names(members) && names(members)]).toContain(
        names(stored),
      );
    },
  );
  await fc.assert(property, { numRuns: cases(150) });
});

const double = (cents: number) => 2 * cents;

test.each([
  ['zod', z.object({ id: z.number(), cents: z.array(z.number().transform(double)).min(1) })],
  [
    'valibot',
    v.object({
      id: v.number(),
      cents: v.pipe(v.array(v.pipe(v.number(), v.transform(double))), v.minLength(1)),
    }),
  ],
  ['arktype', type({ id: 'number', cents: type('number').pipe(double).array() })],
])(
  "position counts without a function on the list, although a result equals another item's value: %s",
  async (_, schema) => {
    captureWarnings();
    const prices: Untyped = open().collection(define(schema));
    await prices.insert({ id: 1, cents: [1, 2] });
    expect(await prices.update(1, ({ id, cents }: Untyped) => ({ id, cents: [...cents, 5] }))).toEqual({
      id: 1,
      cents: [2, 4, 10],
    });
  },
);

const escape = (text: string) => text.replaceAll('&', '&amp;');
const digest = (text: string) => hash('sha256', text);

test.each([
  ['escaped', escape, ['P&amp;L'], 'P&L'],
  ['hashed', digest, [digest('one'), digest('two')], 'one'],
  ['escaped beside its unescaped form', escape, ['P&amp;L', 'P&L'], 'R&D'],
])(
  "below a function, a text is converted once although its result is another item's: %s",
  async (_, convert, texts, added) => {
    captureWarnings();
    const store = open();
    const list = texts.map((text, secret) => ({ text, secret }));
    await store.collection(RAW).insert({ id: 1, list });
    const item = z.object({ text: z.string().transform(convert) });
    const schema = z.object({ id: z.number(), list: z.array(item) }).refine(({ id }) => id > 0);
    const teams: Untyped = store.collection(define(schema));
    await teams.update(1, { list: [...list, { text: added }] });
    expect(await store.collection(RAW).get(1)).toEqual({ id: 1, list: [...list, { text: convert(added) }] });
  },
);

test('a list that drops items hashes each of the others once', async () => {
  captureWarnings();
  const recent = z.array(z.string().transform(digest)).transform((list) => list.slice(-2));
  const users: Untyped = open().collection(define(z.object({ id: z.number(), recent })));
  await users.insert({ id: 1, recent: ['one', 'two'] });
  await users.update(1, (user: Untyped) => ({ ...user, recent: [...user.recent, 'three'] }));
  expect((await users.get(1)).recent).toEqual([digest('two'), digest('three')]);
});

test('a text that one field converts still identifies an item in another', async () => {
  captureWarnings();
  const store = open();
  await store.collection(RAW).insert({ id: 1, tags: ['Zoe', 'Bob'], list: [{ name: 'Ann', pin: 'hashed' }] });
  const list = z
    .array(z.object({ name: z.string(), pin: z.string().transform(digest) }))
    .transform(CHANGES.sort);
  const tags = z.array(z.string().toLowerCase());
  const teams: Untyped = store.collection(define(z.object({ id: z.number(), tags, list })));
  await teams.update(1, (team: Untyped) => ({
    ...team,
    list: [
      { ...team.list[0], name: 'Zoe' },
      { name: 'Bob', pin: 'new' },
    ],
  }));
  expect((await teams.get(1)).list).toEqual([
    { name: 'Bob', pin: digest('new') },
    { name: 'Zoe', pin: 'hashed' },
  ]);
});

test.each([
  [
    'a check of zod',
    z.object({ id: z.number(), list: z.array(z.looseObject({})).refine((list) => list.reverse()) }),
  ],
  [
    'valibot',
    v.object({ id: v.number(), list: v.pipe(v.array(v.looseObject({})), v.transform(CHANGES.reverse)) }),
  ],
  ['arktype', type({ id: 'number', list: type('object[]').pipe(CHANGES.reverse) })],
])('a read mixes no items that %s reverses', async (_, schema) => {
  captureWarnings();
  const store = open();
  const document = { id: 1, list: [{ admin: true }, { name: 'bob' }] };
  await store.collection(RAW).insert(document);
  expect(await store.collection(define(schema)).get(1)).toEqual(document);
});

test.each([
  ['only changed values', ['a', 'b'], ['#a', '#b'], undefined],
  [
    'computed numbers beside a key',
    [
      { k: 'a', n: 1 },
      { k: 'b', n: 100 },
    ],
    [
      { k: 'a', n: 100 },
      { k: 'b', n: 1e4 },
    ],
    undefined,
  ],
  ['converted numbers', [100, 2_000, 10_000, 5], [10_000, 200_000, 1_000_000, 500], undefined],
  ['prefixed texts', ['#a', 'a'], ['##a', '#a'], undefined],
  ['sorted texts of which one contains the other', ['anna', 'ann'], ['ann', 'anna'], [1, 0]],
  ['escaped and sorted texts', ['bobby', 'a&'], ['a&amp;', 'bobby'], [-1, 0]],
  ['rounded and sorted numbers', [2.5, 1], [1, 3], [1, -1]],
  [
    'items that are numbered where they are',
    [
      { k: 9, at: 1 },
      { k: 7, at: 0 },
    ],
    [
      { k: 9, at: 0 },
      { k: 7, at: 1 },
    ],
    undefined,
  ],
  [
    'sorted and numbered items',
    [
      { k: 9, at: 10 },
      { k: 7, at: 20 },
    ],
    [
      { k: 7, at: 10 },
      { k: 9, at: 20 },
    ],
    [-1, -1],
  ],
  [
    'optional fields',
    [{ user: 'ann', admin: true }, { group: 'all' }],
    [{ group: 'all' }, { user: 'ann' }],
    [1, 0],
  ],
  ['duplicates', ['b', 'a', 'b'], ['a', 'b', 'b'], [1, 0, 2]],
  ['a changed item that has moved', ['Zoe', 'bob'], ['bob', 'zoe'], [1, -1]],
  [
    'two candidates',
    [
      { k: 'a', x: 1 },
      { k: 'a', x: 2 },
    ],
    [{ k: 'a' }],
    [-1],
  ],
  [
    'renumbered items',
    [
      { k: 'b', at: 0 },
      { k: 'a', at: 1 },
    ],
    [
      { k: 'a', at: 0 },
      { k: 'b', at: 1 },
    ],
    [-1, -1],
  ],
  ['a renamed field', [{ k: 'b' }, { k: 'a' }], [{ key: 'a' }, { key: 'b' }], [-1, -1]],
])('the partners with %s', (_, input, output, origins) => {
  expect(findOrigins(input, output)).toEqual(origins);
});

test('a long list is paired whole', () => {
  const input = Array.from({ length: 10_000 }, (_, id) => ({ id, role: 'user' }));
  expect(findOrigins(input, input.toReversed())).toEqual([...input.keys()].reverse());
});
