import { expect, test } from 'vitest';
import { z } from 'zod';
import { GATEWAY_GUIDE } from '../../../cli/commands/apps/gateway/gateway-guide.ts';
import type { CollectionsData, DocumentsPage } from '../../../src/apps/dashboard/sources/collections-data.ts';
import { followCollections } from '../../../src/apps/dashboard/sources/collections-source.ts';
import type { Client } from '../../../src/client/client.ts';
import { defineCollection, each } from '../../../src/client/collection/define-collection.ts';
import { fill, open, plainTickets, ticket, tickets } from '../../client/collection/fixture.ts';

async function read(client: Client, query: string): Promise<CollectionsData> {
  const { signal } = new AbortController();
  for await (const data of followCollections({
    client,
    guide: GATEWAY_GUIDE,
    query: new URLSearchParams(query),
    signal,
  }))
    return data as CollectionsData;
  throw new Error('the source ended');
}

test('documents are browsed by an index, page by page', async () => {
  const store = open();
  await fill(store.collection(tickets), 30);
  const query = 'collection=tickets&index=byStatus&order=descending';
  const first = (await read(store, query)).page as DocumentsPage;
  const second = (await read(store, `${query}&cursor=${first.next}`)).page as DocumentsPage;
  expect([first.fields, first.documents.length, second.next]).toEqual([
    ['id', 'status', 'createdAt'],
    25,
    '',
  ]);
  expect([...first.documents, ...second.documents].map(({ cells }) => cells[0])).toEqual(
    Array.from({ length: 30 }, (_, at) => `t${29 - at}`),
  );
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

test('an index on a list names the command that queries it', async () => {
  const store = open();
  const schema = z.object({ id: z.number(), team: z.string(), tags: z.array(z.string()) });
  const indexes = { byTag: { on: ['team', each('tags'), 'id'] } } as const;
  await store.collection(defineCollection('posts', { schema, key: 'id', indexes })).ready();
  expect((await read(store, 'collection=posts&index=byTag')).page).toMatchObject({
    problem: expect.stringMatching(/kvorum collection query posts byTag --equal <team> --equal <tags>$/),
  });
});
