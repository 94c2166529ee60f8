import { generateHybridIdentity, identityToRecipient } from 'age-encryption';
import { expect, test } from 'vitest';
import type { KeysData } from '../../../src/apps/dashboard/sources/keys-data.ts';
import { followKeys } from '../../../src/apps/dashboard/sources/keys-source.ts';
import type { Client } from '../../../src/client/client.ts';
import { op } from '../../../src/client/txn/operations.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { firstData } from './source-data.ts';

async function deletedAt(client: Client, query: string): Promise<readonly string[]> {
  const { keys } = await firstData<KeysData>(followKeys, client, query);
  return keys.flatMap(({ name, isDeleted }) => (isDeleted ? name : []));
}

test('a level lists the deleted keys and folders of kept prefixes, unless they exist again', async () => {
  await using store = memoryStore();
  for (const prefix of ['a/', 'b/', 'c-']) await store.past.keepPrefix(prefix, { revisionsMax: 100 });
  for (const key of ['a/ä', 'a/again', 'a/gone/1', 'a/part/1', 'b/1', 'c-1', 'unkept']) {
    await store.kv.put(key, '');
    await store.kv.delete(key);
  }
  for (const key of ['a/again', 'a/part/2']) await store.kv.put(key, '');
  expect(await deletedAt(store, 'in=a/')).toEqual(['a/gone/', 'a/ä']);
  expect(await deletedAt(store, '')).toEqual(['b/', 'c-1']);
});

test('a search finds a key beyond those that a large deletion lists', async () => {
  await using store = memoryStore();
  await store.past.keepPrefix('a/', { revisionsMax: 100 });
  await store
    .txn()
    .do(Array.from({ length: 1_100 }, (_, at) => op.put(`a/${1_000 + at}`, '')))
    .commit();
  await store.kv.deletePrefix('a/');
  expect(await deletedAt(store, 'in=a/&q=2099')).toContain('a/2099');
});

test('the history of a protected key hides its plaintext from before protect', async () => {
  await using store = memoryStore();
  const { revision } = await store.kv.put('s/a', 'hunter2');
  await store.secrets.protect('s/', [await identityToRecipient(await generateHybridIdentity())]);
  for (const opened of [revision, revision + 1]) {
    const { history } = await firstData<KeysData>(followKeys, store, `key=s/a&revision=${opened}`);
    expect(history).toMatchObject({ changes: { length: 2 }, opened: { value: { form: 'secret' } } });
    expect(JSON.stringify(history)).not.toContain('hunter');
  }
});
