import { expect, test } from 'vitest';
import { z } from 'zod';
import type { Collection } from '../../../src/client/collection/collection.ts';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';
import { field } from '../../../src/core/machine/framework/field.ts';
import type { StoreError } from '../../../src/lib/base/errors.ts';
import type { MemoryStore } from '../../../src/testing/memory/memory-store.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { fill, open, plainTickets, ticket, tickets, ticketSchema } from './fixture.ts';

/** A collection as a JavaScript caller sees it. */
type Loose = Record<Exclude<keyof Collection, 'op' | 'name'>, (...given: unknown[]) => Promise<unknown>>;
type Case = readonly [
  what: string,
  call: (t: Loose, store: MemoryStore) => unknown,
  code: string,
  message: string,
];

const define = defineCollection as (...given: unknown[]) => never;
const schema = ticketSchema.extend({ score: z.any().optional(), count: z.number().optional() });
const indexes = {
  byEmail: { on: ['email'], unique: true },
  byStatus: { on: ['status', 'createdAt'] },
  byScore: { on: ['score'] },
  byCount: { on: ['count'] },
};
const scored = define('tickets', { schema, key: 'id', indexes });
const other = (store: MemoryStore, options: object): Loose =>
  store.collection(define('tickets', { schema, key: 'id', ...options })) as unknown as Loose;
const cyclic: Record<string, unknown> = {};
cyclic['self'] = cyclic;
const BAD = 'BAD_REQUEST';

// prettier-ignore
const CASES: readonly Case[] = [
  ['a field of the wrong type', (t) => t.insert(ticket(5, { createdAt: 'today' })), BAD, 'createdAt: '],
  ['a missing field', (t) => t.upsert({ id: 't0' }), BAD, 'email: '],
  ['an invalid patch', (t) => t.update('t0', { status: 'lost' }), BAD, 'status: '],
  ['no document', (t) => t.insert(), BAD, 'the document of "tickets" is invalid'],
  ['a list of documents', (t) => t.upsert([ticket(5)]), BAD, 'the document of "tickets" is invalid'],
  ['a large document', (t) => t.insert(ticket(5, { score: 'é'.repeat(2 ** 19) })), 'VALUE_TOO_LARGE', 'largest field is score'],
  ['a long indexed value', (t) => t.insert(ticket(5, { email: 'x'.repeat(5_000) })), 'VALUE_TOO_LARGE', 'email is too long for the index byEmail'],
  ['NaN in an index', (t) => t.insert(ticket(5, { score: Number.NaN })), BAD, 'byScore of "tickets" cannot hold the value of score'],
  ['an invalid date in an index', (t) => t.update('t0', { score: new Date('never') }), BAD, 'byScore of "tickets" cannot hold the value of score'],
  ['a list in an index', (t) => t.upsert(ticket(0, { score: [1] })), BAD, 'byScore of "tickets" cannot hold the value of score'],
  ['an instance of a class', (t) => t.insert(ticket(5, { score: { at: /x/ } })), BAD, 'score.at: an instance of a class'],
  ['a function', (t) => t.insert(ticket(5, { score: { toJSON: () => 1 } })), BAD, 'score.toJSON: a function'],
  ['a cycle', (t) => t.insert(ticket(5, { score: cyclic })), BAD, 'it contains itself'],
  ['a cycle in an upsert', (t) => t.upsert(ticket(0, { score: cyclic })), BAD, 'it contains itself'],
  ['a cycle in an update', (t) => t.update('t0', { score: cyclic }), BAD, 'it contains itself'],
  ['a duplicate key', (t) => t.insert(ticket(0, { email: 'new' })), 'DUPLICATE', 'the same id (the key)'],
  ['a duplicate by upsert', (t) => t.upsert(ticket(1, { id: 't0' })), 'DUPLICATE', 'the same email (the unique index byEmail)'],
  ['a duplicate by update', (t) => t.update('t0', { email: ticket(1).email }), 'DUPLICATE', 'the unique index byEmail'],
  ['an empty key', (t) => t.insert(ticket(5, { id: '' })), 'KEY_INVALID', 'the key id of a document of "tickets" cannot be ""'],
  ['no key', (t) => t.get(), 'KEY_INVALID', 'cannot be undefined'],
  ['NaN as a key', (t) => t.delete(Number.NaN), 'KEY_INVALID', 'cannot be NaN'],
  ['a document as a key', (t) => t.update(ticket(0), {}), 'KEY_INVALID', 'cannot be of type object'],
  ['a change of the key', (t) => t.update('t0', { id: 't9' }), BAD, 'cannot change the key id'],
  ['no patch', (t) => t.update('t0'), BAD, 'needs a patch'],
  ['null as a patch', (t) => t.update('t0', null), BAD, 'needs a patch'],
  ['a function that returns nothing', (t) => t.update('t0', () => undefined), BAD, 'returns the document'],
  ['an asynchronous function', (t) => t.update('t0', async (old: unknown) => old), BAD, 'synchronous function'],
  ['a TTL of 0', (t) => t.insert(ticket(5), { ttlMs: 0 }), BAD, 'ttlMs must be a positive number'],
  ['a misspelled option', (t) => t.upsert(ticket(5), { ttl: 5 }), BAD, 'did you mean "ttlMs"'],
  ['an unknown index', (t) => t.query('byName'), 'INDEX_UNKNOWN', 'has no index "byName"'],
  ['options in place of an index', (t) => t.count({ equal: ['open'] }), 'INDEX_UNKNOWN', 'has no index {"equal"'],
  ['a value in place of options', (t) => t.query('byStatus', 'open'), BAD, 'must be a plain object'],
  ['a list in place of options', (t) => t.query('byStatus', []), BAD, 'must be a plain object'],
  ['a filter', (t) => t.query('byStatus', { status: 'open' }), BAD, 'has no option "status"'],
  ['a value in place of a list', (t) => t.query('byStatus', { equal: 'open' }), BAD, 'needs a list for equal'],
  ['undefined in equal', (t) => t.query('byStatus', { equal: [undefined] }), BAD, 'byStatus has an invalid value of status'],
  ['too many values', (t) => t.count('byEmail', { equal: ['a'], gt: 'b' }), BAD, 'more values than the index has fields (email)'],
  ['a long value', (t) => t.query('byEmail', { equal: ['x'.repeat(20_000)] }), BAD, 'a value of email of more than 4096 bytes'],
  ['NaN as a bound', (t) => t.query('byCount', { gt: Number.NaN }), BAD, 'invalid value of count'],
  ['null as a bound', (t) => t.query('byCount', { gt: null }), BAD, 'byCount has null for gt'],
  ['a string for a date', (t) => t.query('byStatus', { equal: ['open'], gte: '1970-01-01' }), BAD, 'needs date for createdAt, not text'],
  ['a number for a date', (t) => t.watch('byStatus', { equal: ['open'], lt: 5 }), BAD, 'needs date for createdAt, not number'],
  ['a string for a number', (t) => t.count('byCount', { equal: ['5'] }), BAD, 'needs number for count, not text'],
  ['a limit of 0', (t) => t.query('byEmail', { limit: 0 }), BAD, 'limit must be a whole number from 1 to 1000, not 0'],
  ['a limit from a URL', (t) => t.query('byEmail', { limit: '5' }), BAD, 'must be a number, not a string'],
  ['a direction as text', (t) => t.query('byEmail', { reverse: 'desc' }), BAD, 'reverse'],
  ['a cursor that is no cursor', (t) => t.query('byEmail', { cursor: 'abc' }), BAD, 'not from this query of byEmail'],
  ['a name in place of a definition', (_, store) => store.collection('tickets' as never), BAD, 'defineCollection()'],
  ['a name in a transaction', (_, store) => store.transact(async (tx) => tx.collection('tickets' as never)), BAD, 'defineCollection()'],
  ['an unknown collection', (_, store) => store.collections.open('nothing'), 'COLLECTION_UNKNOWN', '"nothing"'],
  ['a write with another key', (_, store) => other(store, { key: 'email' }).insert(ticket(5)), 'DEFINITION_CONFLICT', 'is the field id'],
  ['a read with another key', (_, store) => other(store, { key: 'email' }).get('a'), 'DEFINITION_CONFLICT', 'is the field id'],
  ['a write with another index', (_, store) => other(store, { indexes: { more: { on: ['count'] }, byEmail: { on: ['email'] } } }).insert(ticket(5)), 'DEFINITION_CONFLICT', 'byEmail of "tickets" is already defined as unique on email'],
  ['a query with another index', (_, store) => other(store, { indexes: { byStatus: { on: ['status'] } } }).query('byStatus'), 'DEFINITION_CONFLICT', 'byStatus of "tickets" is already defined as on status, createdAt'],
  ['a definition without options', () => define('x'), BAD, 'the collection "x" needs options'],
  ['a definition without a schema', () => define('x', { key: 'id' }), BAD, 'the schema of "x" is invalid'],
  ['a definition without a key', () => define('x', { schema }), BAD, 'key'],
  ['a definition with a bad name', () => define('a/b', { schema, key: 'id' }), BAD, 'letters, digits'],
  ['an index that is a list', () => define('x', { schema, key: 'id', indexes: { byA: ['a'] } }), BAD, 'the index byA of "x" needs options'],
  ['an index on text', () => define('x', { schema, key: 'id', indexes: { byA: { on: 'a' } } }), BAD, 'the index byA of "x"'],
  ['an index on nothing', () => define('x', { schema, key: 'id', indexes: { byA: { on: [] } } }), BAD, 'the index byA must be on'],
  ['an index on an unknown field', () => define('x', { schema: { id: field.integer() }, key: 'id', indexes }), BAD, 'has no field "email"'],
];

test.each(CASES)('%s gets an error that says so, and changes nothing', async (_, call, code, message) => {
  // The general check of the arguments may warn before the collection refuses them.
  captureWarnings();
  const store = open();
  const t = store.collection(scored) as unknown as Loose;
  await fill(t, 2);
  const state = () => Promise.all([t.query('byEmail'), store.collections.list()]);
  const before = await state();
  await expect((async () => call(t, store))()).rejects.toMatchObject({
    code,
    message: expect.stringContaining(message),
    outcome: 'not-applied',
  });
  expect(await state()).toEqual(before);
});

test('a cursor fits only the collection, index, values and direction of its query', async () => {
  const store = open();
  const t = store.collection(tickets);
  await fill(t, 3);
  const query = { equal: ['open'], limit: 1 } as const;
  const { cursor = '' } = await t.query('byStatus', query);
  const copy = store.collection(define('copy', { schema, key: 'id', indexes })) as unknown as Loose;
  const calls = [
    copy.query('byStatus', { ...query, cursor }),
    t.query('byStatus', { cursor }),
    t.query('byStatus', { ...query, cursor, reverse: true }),
    t.query('byStatus', { ...query, cursor, equal: ['done'] }),
    t.query('byStatus', { ...query, cursor: cursor.slice(0, -2) }),
    t.query('id', { cursor }),
  ];
  const messages = await Promise.all(calls.map((call) => call.catch((error: StoreError) => error.message)));
  expect(messages).toEqual(calls.map(() => expect.stringContaining('the cursor is not from this query')));
  expect((await t.query('byStatus', { ...query, cursor, limit: 5 })).documents).toHaveLength(2);
});

test('every kind of read names an index that is still being built', async () => {
  const store = open();
  await fill(store.collection(plainTickets), 600);
  const t = store.collection(tickets);
  const error = { code: 'INDEX_NOT_READY', indexName: 'byEmail' };
  await expect(t.count('byEmail')).rejects.toMatchObject(error);
  await expect(t.scan('byEmail').next()).rejects.toMatchObject(error);
  await expect(t.watch('byEmail').next()).rejects.toMatchObject(error);
  await expect(store.transact((tx) => tx.collection(tickets).query('byEmail'))).rejects.toMatchObject(error);
});

test('a bound on a field that the schema coerces is not mistaken for a date or a number', async () => {
  const fields = z.object({ id: z.coerce.string().min(5), age: z.coerce.number().int() });
  const t = open().collection(
    defineCollection('people', { schema: fields, key: 'id', indexes: { byAge: { on: ['age'] } } }),
  );
  await t.insert({ id: 30_000, age: '2' });
  expect([await t.count('id', { gt: '2' }), await t.count('byAge', { gt: 1.5 })]).toEqual([1, 1]);
});

test('a bound need not be a valid value of its field', async () => {
  const fields = z.object({ id: z.uuid(), age: z.number().min(18), day: z.union([z.date(), z.iso.date()]) });
  const on = { byAge: { on: ['age'] }, byDay: { on: ['day'] } } as const;
  const t = open().collection(defineCollection('people', { schema: fields, key: 'id', indexes: on }));
  await t.insert({ id: '30000000-0000-4000-8000-000000000000', age: 20, day: '2030-01-02' });
  const counts = [
    t.count('id', { gt: '2' }),
    t.count('byAge', { gt: 0 }),
    t.count('byDay', { gt: '2030-01-01' }),
  ];
  expect(await Promise.all(counts)).toEqual([1, 1, 1]);
});
