/** No value passes from one list item to another, whatever a schema does with a list. */

import { type } from 'arktype';
import * as fc from 'fast-check';
import * as v from 'valibot';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';
import { defineMigration } from '../../../src/client/collection/migrations/define-migration.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { cases } from '../../support/cases.ts';
import type { Untyped } from '../../support/untyped.ts';
import { defineThings, open } from './fixture.ts';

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

test('through reads, updates and rewrites, each item keeps all its own values, or the write is refused', async () => {
  const property = fc.property(programs, async ({ members, changes, isAbove, hashes, fits, edit, call }) => {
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
    const write = {
      patch: () => teams.update(1, edit === 'none' ? { title: 'new' } : patch),
      function: () => teams.update(1, () => patch),
      upsert: () => teams.upsert(patch),
      rewrite: () => store.migrate([defineMigration('001', { collection, rewrite: () => patch })]),
    }[call];
    const refusal = await write().then(
      () => undefined,
      ({ code }: Untyped) => code,
    );
    if (refusal !== undefined) {
      expect(['BAD_REQUEST', 'MIGRATION_FAILED']).toContain(refusal);
      expect(hashes || changes.some((name) => name !== 'label')).toBe(true);
      expect((await raw.get(1)).members).toEqual(members);
      return;
    }
    const stored = (await raw.get(1)).members;
    expectOwnValues(stored);
    expect([names(change(next)), names(next) === names(members) && names(members)]).toContain(names(stored));
  });
  await fc.assert(property, { numRuns: cases(150) });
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
  const store = open();
  const document = { id: 1, list: [{ admin: true }, { name: 'bob' }] };
  await store.collection(RAW).insert(document);
  expect(await store.collection(define(schema)).get(1)).toEqual(document);
});

const guests = z.array(z.object({ table: z.number() }));

test('rebuilt items keep their unknown fields only where their values show which is which', async () => {
  const store = open();
  const [ann, bob, cy] = [
    { table: 1, name: 'Ann' },
    { table: 1, name: 'Bob' },
    { table: 2, name: 'Cy' },
  ];
  await store.collection(RAW).insert({ id: 1, guests: [ann, bob, cy] });
  const t = store.collection(define(z.object({ id: z.number(), guests })));
  const seat = async (...tables: number[]): Promise<unknown> =>
    ((await t.update(1, { guests: tables.map((table) => ({ table })) })) as Untyped).guests;
  for (const tables of [[1], [2, 1, 1], [2, 2]])
    await expect(seat(...tables)).rejects.toThrow('equals several');
  expect(await seat(1, 1, 2)).toEqual([ann, bob, cy]);
  expect(await seat(3, 2)).toEqual([{ table: 3 }, cy]);
});

test.each([
  [
    'a sorted list',
    guests.transform((list) => list.toSorted((one, other) => one.table - other.table)),
    Array.from,
  ],
  ['a set', z.set(guests.element), (items: unknown[]) => new Set(items)],
])('a misspelt field of an item is refused in %s', async (_, list, make) => {
  const t = open().collection(define(z.object({ id: z.number(), list })));
  const items = (make as (items: unknown[]) => unknown)([{ table: 2, vip: true }, { table: 1 }]);
  await expect(t.insert({ id: 1, list: items })).rejects.toThrow('list.0.vip is not a field');
});

const upsert = (item: z.ZodType, options = {}) =>
  open()
    .collection(defineThings(z.object({ id: z.number(), lines: z.array(item) })))
    .op.upsert({ id: 1, lines: [{ sku: 'a' }] }, options);

test('op.upsert needs `replace` only for a list whose items would lose unknown fields', () => {
  const line = z.object({ sku: z.string() });
  for (const item of [line, line.and(line)]) expect(() => upsert(item)).toThrow('inside a list');
  for (const item of [line.loose(), z.unknown()]) expect(() => upsert(item)).not.toThrow();
  expect(() => upsert(line, { replace: true })).not.toThrow();
});
