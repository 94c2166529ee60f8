import { expect, test } from 'vitest';
import type { KeyValue } from '../../../src/client/kv/key-value.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';

test('a snapshot scan reads all pages at one revision, or fails', async () => {
  await using store = memoryStore();
  for (const key of ['a', 'b', 'c', 'd', 'e']) await store.kv.put(key, 'old');
  const scan = store.kv.scan({ prefix: '' }, { snapshot: true, pageSize: 2 });
  const seen: KeyValue[] = [];
  for await (const entry of scan) {
    seen.push(entry);
    if (seen.length !== 1) continue;
    await store.kv.put('c', 'new');
    await store.kv.delete('d');
    await store.kv.put('f', 'new');
  }
  expect(seen.map((entry) => `${entry.key} ${entry.text()}`)).toEqual([
    'a old',
    'b old',
    'c old',
    'd old',
    'e old',
  ]);
  const forgotten = store.kv.scan({ prefix: '' }, { snapshot: true, pageSize: 2 });
  await forgotten.next();
  await forgotten.next();
  const { revision } = await store.kv.put('g', '');
  await store.past.compact(revision);
  await expect(forgotten.next()).rejects.toMatchObject({
    code: 'REVISION_COMPACTED',
    compactedRevision: revision,
  });
});

test('a client can list levels in pages, count keys, and read sorted pages', async () => {
  await using store = memoryStore();
  for (const key of ['a/x', 'a/y/1', 'a/y/2', 'a/z', 'b']) await store.kv.put(key, key);
  const { revision } = await store.kv.delete('a/x');
  const items: (readonly [string, string | undefined])[] = [];
  for await (const { key, entry } of store.kv.list('a/', { pageSize: 1, revision: revision - 1 }))
    items.push([key, entry?.text()]);
  expect(items).toEqual([
    ['a/x', 'a/x'],
    ['a/y/', undefined],
    ['a/z', 'a/z'],
  ]);
  expect(await store.kv.count({ prefix: 'a/' }, { modRevisionMin: 4 })).toBe(2);
  const page = await store.kv.range({ prefix: '' }, { sortBy: 'modRevision', reverse: true, limit: 2 });
  expect([page.entries.map(({ key }) => key), page.more, page.next]).toEqual([['b', 'a/z'], true, undefined]);
});

test('more than 10,000 keys are deleted only if the caller allows several revisions', async () => {
  await using store = memoryStore();
  await Promise.all(Array.from({ length: 10_001 }, (_, at) => store.kv.put(`k${at}`, '')));
  await expect(store.kv.deleteRange({ prefix: 'k' })).rejects.toMatchObject({ code: 'BAD_REQUEST' });
  expect(await store.kv.deleteRange({ from: 'k', to: 'l' }, { inParts: true })).toEqual({ deleted: 10_001 });
});
