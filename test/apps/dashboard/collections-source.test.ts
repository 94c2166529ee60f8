import { expect, test } from 'vitest';
import { z } from 'zod';
import type { CollectionsData, DocumentsPage } from '../../../src/apps/dashboard/sources/collections-data.ts';
import { followCollections } from '../../../src/apps/dashboard/sources/collections-source.ts';
import type { Client } from '../../../src/client/client.ts';
import { defineCollection, each } from '../../../src/client/collection/define-collection.ts';
import { fill, open, plainTickets, ticket, tickets } from '../../client/collection/fixture.ts';
import { dataWhen, firstData } from './source-data.ts';

const read = (client: Client, query: string): Promise<CollectionsData> =>
  firstData(followCollections, client, query);

async function pageOf(client: Client, query: string): Promise<DocumentsPage> {
  return (await read(client, query)).page as DocumentsPage;
}

function keysOf({ documents }: DocumentsPage): readonly unknown[] {
  return documents.map(({ key }) => JSON.parse(key));
}

test('documents are browsed by an index, page by page', async () => {
  const store = open();
  await fill(store.collection(tickets), 30);
  const query = 'collection=tickets&index=byStatus&order=descending';
  const first = (await read(store, query)).page as DocumentsPage;
  const second = (await read(store, `${query}&cursor=${first.next}`)).page as DocumentsPage;
  expect([first.fields, first.documents.length, second.next]).toEqual([
    ['id', 'status', 'createdAt', 'email'],
    25,
    '',
  ]);
  expect([first, second].flatMap(keysOf)).toEqual(Array.from({ length: 30 }, (_, at) => `t${29 - at}`));
  expect(await read(store, `collection=tickets&cursor=${first.next}`)).toMatchObject({
    collections: [{ documents: 30 }],
    page: { problem: expect.stringContaining('the cursor is not from this query') },
  });
  expect(await read(store, 'collection=other')).toMatchObject({ collections: [], page: false });
});

test('an index shows the progress of its backfill, and then its violations', async () => {
  const store = open();
  await fill(store.collection(plainTickets), 2_000);
  await store.collection(plainTickets).upsert(ticket(0, { id: 't999' }));
  await store.collection(tickets).upsert(ticket(1));
  expect(await read(store, 'collection=tickets&index=byStatus')).toMatchObject({
    collections: [{ indexes: [{}, { state: expect.stringMatching(/^building \d\d % \(\d+ of 2000\)$/) }] }],
    page: { problem: expect.stringContaining('still being built') },
  });
  await expect(store.collection(tickets).ready()).rejects.toMatchObject({ code: 'INDEX_FAILED' });
  expect((await read(store, 'collection=tickets')).collections).toMatchObject([
    {
      health: 'warning',
      indexes: [{ state: 'failed, 1 violation', violations: ['"t999" has the same values as "t0"'] }, {}],
    },
  ]);
});

test('an index on a list needs an item, and takes the types of its values from the stored ones', async () => {
  const store = open();
  const schema = z.object({ id: z.number(), team: z.string(), tags: z.array(z.number()) });
  const indexes = { byTag: { on: ['team', each('tags'), 'id'] } } as const;
  const posts = store.collection(defineCollection('posts', { schema, key: 'id', indexes }));
  await posts.insertMany([1, 2, 3].map((id) => ({ id, team: '7', tags: [id % 2, 5] })));
  const query = 'collection=posts&index=byTag&eq0=7';
  expect((await pageOf(store, query)).problem).toBe('enter a value for tags');
  expect(keysOf(await pageOf(store, `${query}&eq1=1`))).toEqual([1, 3]);
  expect(await pageOf(store, `${query}&eq1=5&from=2`)).toMatchObject({ total: 2 });
  expect((await read(store, 'collection=posts&find=2')).found).toEqual({ key: '2' });
});

test('a range selects by the values of the first fields, and by bounds on the next', async () => {
  const store = open();
  await fill(store.collection(tickets), 10);
  await store.collection(tickets).update('t4', { status: 'done' });
  const query = 'collection=tickets&index=byStatus';
  const page = await pageOf(store, `${query}&eq0=open&from=1970-01-01T00:00:03Z&to=1970-01-01T00:00:06Z`);
  expect([keysOf(page), page.total]).toEqual([['t3', 't5', 't6'], 3]);
  expect(page.documents[0]?.cells[2]).toEqual({ type: 'date', text: '1970-01-01T00:00:03.000Z' });
  expect((await pageOf(store, `${query}&eq1=1970-01-01`)).problem).toBe('enter a value for status');
});

test.each([
  ['t3', { key: '"t3"' }],
  ['3@example.com', { key: '"t3"' }],
  ['open', { index: 'byStatus', eq0: 'open' }],
  ['example', { q: 'example' }],
  ['2030-01-01', { q: '2030-01-01' }],
  ['{"$bigint":"x"}', { q: '{"$bigint":"x"}' }],
  ['x'.repeat(5_000), { q: 'x'.repeat(5_000) }],
])('a lookup tries the key, then the indexes, and then searches all values (%#)', async (find, found) => {
  const store = open();
  await fill(store.collection(tickets), 5);
  expect((await read(store, `collection=tickets&find=${encodeURIComponent(find)}`)).found).toEqual(found);
});

test('the filter searches the documents beyond the first page, and counts them', async () => {
  const store = open();
  await fill(store.collection(tickets), 121);
  const page = await pageOf(store, 'collection=tickets&q=99@EXAMPLE');
  expect([keysOf(page), page.searched, page.total, page.next]).toEqual([['t99'], 121, 121, '']);
  expect(keysOf(await pageOf(store, 'collection=tickets&q=email'))).toEqual([]);
});

test('a document shows its changes since the last compaction, newest first', async () => {
  const store = open();
  const collection = store.collection(tickets);
  await collection.insert(ticket(1));
  const { revision } = await collection.upsert(ticket(2));
  await store.past.compact(revision);
  await collection.update('t1', { email: 'a' });
  await collection.insert(ticket(10));
  await collection.update('t1', { email: 'b' });
  await collection.delete('t1');
  const { document, history } = await dataWhen<CollectionsData>(
    followCollections,
    store,
    'collection=tickets&key="t1"',
    (data) => data.history !== false && data.history.changes.length === 3,
  );
  expect(document).toEqual({
    key: 't1',
    version: '',
    fields: [],
    shape: [expect.objectContaining({ kind: 'object' })],
    hasRules: false,
    derivesFields: false,
  });
  expect(history).toMatchObject({
    problem: '',
    changes: [
      { text: 'deleted or expired' },
      {
        text: 'changed',
        diff: {
          added: 1,
          removed: 1,
          rows: expect.arrayContaining([
            { kind: 'added', after: expect.any(Number), parts: ['email: "b"\n'] },
          ]),
        },
      },
      { text: 'changed from a value that is no longer retained' },
    ],
  });
});

test('a quoted list item that no document has does not match the text with its quotes', async () => {
  const store = open();
  const notes = defineCollection('notes', {
    schema: z.object({ id: z.number(), tags: z.array(z.string()) }),
    key: 'id',
    indexes: { byTag: { on: [each('tags')] } },
  });
  await store.collection(notes).insert({ id: 1, tags: ['"a"'] });
  expect(keysOf(await pageOf(store, 'collection=notes&index=byTag&eq0="a"'))).toEqual([]);
});

test.each(['said "hi"', 'c:\\temp'])('a search finds %s inside a nested value', async (text) => {
  const store = open();
  const notes = defineCollection('notes', { schema: z.looseObject({ id: z.number() }), key: 'id' });
  await store.collection(notes).insertMany([{ id: 1, lines: ['She said "hi" in C:\\Temp'] }, { id: 2 }]);
  expect(keysOf(await pageOf(store, `collection=notes&q=${encodeURIComponent(text)}`))).toEqual([1]);
});
