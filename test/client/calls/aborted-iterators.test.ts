/** The caller's own abort stops the delivery of what the client has already received. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Client } from '../../../src/client/client.ts';
import { op } from '../../../src/client/txn/operations.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { cases } from '../../support/cases.ts';
import { until } from '../../support/until.ts';
import { ticket, tickets } from '../collection/fixture.ts';
import { take } from '../fixture.ts';

const ABORTED = { code: 'ABORTED' };

test('an aborted watch finishes its revision, and a watch from `nextRevision` delivers the rest', async () => {
  const sizes = fc.array(fc.integer({ min: 1, max: 3 }), { minLength: 1, maxLength: 5 });
  await fc.assert(
    fc.property(sizes, fc.nat(), fc.boolean(), fc.boolean(), async (counts, choice, isReplay, isClosed) => {
      await using client = memoryStore({ time: 'virtual' });
      const stop = new AbortController();
      const { revision: start } = await client.kv.put('before', '');
      const open = () => client.watch({ prefix: '', fromRevision: start + 1, signal: stop.signal });
      const live = isReplay ? undefined : open();
      const written = counts.flatMap((count, at) =>
        Array.from({ length: count }, (_, key) => `${start + at + 1}:${key}`),
      );
      for (const count of counts)
        await client
          .txn()
          .do(...Array.from({ length: count }, (_, key) => op.put(`${key}`, '')))
          .commit();
      const watch = live ?? open();
      await until('the backlog', () => watch.nextRevision === start + counts.length + 1);
      const events = await take(watch, choice % written.length);
      const begun = events.at(-1)?.revision ?? start;
      if (isClosed) watch.end(undefined);
      stop.abort();
      expect(watch.nextRevision).toBe(begun + 1);
      const failure = await (async () => {
        for await (const event of watch) events.push(event);
      })().catch((error: unknown) => error);
      expect(events.at(-1)?.revision ?? start).toBe(begun);
      if (!isClosed || events.length < written.length) expect(failure).toMatchObject(ABORTED);
      await using resumed = client.watch({ prefix: '', fromRevision: watch.nextRevision! });
      events.push(...(await take(resumed, written.length - events.length)));
      expect(events.map(({ revision, key }) => `${revision}:${key}`)).toEqual(written);
    }),
    { numRuns: cases(150) },
  );
});

test('`take` returns no backlog after an abort', async () => {
  await using client = memoryStore({ time: 'virtual' });
  const stop = new AbortController();
  const watch = client.watch({ key: 'a', signal: stop.signal });
  const { revision } = await client.kv.put('a', '');
  await until('the backlog', () => watch.nextRevision === revision + 1);
  stop.abort();
  await expect(watch.take()).rejects.toMatchObject(ABORTED);
  expect(watch.nextRevision).toBe(revision);
});

test('`nextRevision` follows the last event if the reader leaves its loop after an abort', async () => {
  await using client = memoryStore({ time: 'virtual' });
  const stop = new AbortController();
  const watch = client.watch({ key: 'a', signal: stop.signal });
  const first = await client.kv.put('a', '1');
  const second = await client.kv.put('a', '2');
  await until('the backlog', () => watch.nextRevision === second.revision + 1);
  expect((await watch.next()).value?.revision).toBe(first.revision);
  stop.abort();
  await watch.return();
  expect(watch.nextRevision).toBe(second.revision);
});

type Open = (client: Client, options: { readonly signal: AbortSignal }) => AsyncIterator<unknown>;

test.each<[string, Open]>([
  ['a scan of keys', ({ kv }, options) => kv.scan({ prefix: 'k' }, options)],
  ['a list of keys', ({ kv }, options) => kv.list('k', options)],
  ["a key's history", ({ past }, options) => past.history('same', options)],
  ['the state of a watch', (client, options) => client.watch({ prefix: 'k', withState: true, ...options })],
  ['a watch of the registry', ({ registry }, options) => registry.watch({ fromRevision: 1, ...options })],
  ['a list of messages', (client, options) => client.queue('q').list(options)],
  ['a list of products', ({ shop }, options) => shop.products.list(options)],
  ['a scan of documents', (client, options) => client.collection(tickets).scan('id', options)],
  ['a snapshot', (client, options) => client.collection(tickets).scan('id', { snapshot: true, ...options })],
  ['a live query', (client, options) => client.collection(tickets).watch('id', options)],
  [
    'its batches',
    (client, options) =>
      client
        .collection(tickets)
        .watch('id', { afterRevision: 1, ...options })
        .batches(),
  ],
  [
    'a change feed',
    ({ collections }, options) => collections.changes(['tickets'], { afterRevision: 1, ...options }),
  ],
])('%s yields nothing after an abort', async (_, open) => {
  await using client = memoryStore({ time: 'virtual' });
  await client.collection(tickets).ready();
  for (let at = 0; at < 4; at++) {
    await client.kv.put(`k${at}`, '');
    await client.kv.put('same', '');
    await client.queue('q').send('');
    await client.shop.products.add({ name: 'Cup', priceMinor: 1, stock: 1 });
    await client.registry.registerOnce({ service: 's', address: 'h', port: 1 });
    await client.collection(tickets).insert(ticket(at));
  }
  const stop = new AbortController();
  const items = open(client, { signal: stop.signal });
  expect(await items.next()).toMatchObject({ done: false });
  stop.abort();
  await expect(items.next()).rejects.toMatchObject(ABORTED);
  expect(await items.next()).toMatchObject({ done: true });
});

test('a bulk write keeps the signal of its range beside an option that is undefined', async () => {
  await using client = memoryStore({ time: 'virtual' });
  const collection = client.collection(tickets);
  await collection.insert(ticket(1));
  const deleted = collection.deleteMany('id', { signal: AbortSignal.abort() }, Object({ signal: undefined }));
  await expect(deleted).rejects.toMatchObject(ABORTED);
  expect(await collection.count()).toBe(1);
});
