/** A unique index refuses duplicates from the definitions that declare it, also before it is ready. */

import { expect, test } from 'vitest';
import { type Client, defineCollection, field } from '../../../src/index.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';

const schema = { id: field.integer(), email: field.text() };
const old = defineCollection('users', { schema, key: 'id' });
const users = defineCollection('users', {
  schema,
  key: 'id',
  indexes: { byEmail: { on: ['email'], unique: true } },
});
/** More than the first step of a backfill indexes. */
const COUNT = 3_000;
const LAST = `user${COUNT - 1}`;
const fresh = { id: -2, email: 'fresh' };

/** Each write stores a user with this address. */
const WRITES: Readonly<Record<string, (client: Client, email: string) => Promise<unknown>>> = {
  insert: (client, email) => client.collection(users).insert({ id: -1, email }),
  update: (client, email) => client.collection(users).update(0, { email }),
  async insertMany(client, email) {
    const [, result] = await client.collection(users).insertMany([fresh, { id: -1, email }]);
    if (result?.error !== undefined) throw result.error;
  },
  'a second write in transact': (client, email) =>
    client.transact(async (tx) => {
      await tx.collection(users).update(1, {});
      await tx.collection(users).insert({ id: -1, email });
    }),
  "a write in transact after another definition's operation": (client, email) =>
    client.transact(async (tx) => {
      await tx.collection(users).update(1, {});
      tx.do(client.collection(old).op.upsert({ id: 2, email: 'user2' }, { replace: true }));
      await tx.collection(users).insert({ id: -1, email });
    }),
  async 'a second operation of txn'(client, email) {
    const { op } = client.collection(users);
    const outcome = await client
      .txn()
      .do(op.upsert({ id: 1, email: 'user1' }, { replace: true }), op.insert({ id: -1, email }))
      .commit();
    if (outcome.kind === 'refused') throw { code: Object(outcome.result).reason.toUpperCase() };
  },
};

async function openWithUsers({ hasDuplicate }: { readonly hasDuplicate: boolean }): Promise<Client> {
  const client = memoryStore({ time: 'virtual' });
  await client
    .collection(old)
    .insertMany(Array.from({ length: COUNT }, (_, id) => ({ id, email: `user${id}` })));
  if (hasDuplicate) await client.collection(old).insert({ id: COUNT, email: 'user7' });
  return client;
}

test.each(Object.keys(WRITES).flatMap((name) => [false, true].map((fails) => [name, fails] as const)))(
  '%s waits for the index that it creates, and adds no duplicate (the backfill fails: %s)',
  async (name, hasDuplicate) => {
    await using client = await openWithUsers({ hasDuplicate });
    await expect(WRITES[name]!(client, LAST)).rejects.toMatchObject({ code: 'DUPLICATE' });
    await WRITES[name]!(client, 'new');
    await expect(client.collection(users).insert({ id: -3, email: 'new' })).rejects.toMatchObject({
      code: 'DUPLICATE',
    });
  },
);

test('a running writer enforces its index after the index was dropped', async () => {
  await using client = await openWithUsers({ hasDuplicate: false });
  const writer = client.collection(users);
  await writer.ready();
  await writer.insert(fresh);
  await client.collections.dropIndex('users', 'byEmail');
  await expect(writer.insert({ id: -1, email: LAST })).rejects.toMatchObject({ code: 'DUPLICATE' });
});

test('the documents of a failed index can be corrected through its definition', async () => {
  await using client = await openWithUsers({ hasDuplicate: true });
  const collection = client.collection(users);
  await expect(collection.ready()).rejects.toMatchObject({ code: 'INDEX_FAILED' });
  await expect(collection.update(COUNT, { email: LAST })).rejects.toMatchObject({ code: 'DUPLICATE' });
  await collection.update(COUNT, { email: 'corrected' });
  await collection.ready();
  expect(await collection.count('byEmail')).toBe(COUNT + 1);
});

test('a write that waits keeps its turn, and one whose time is up names the index', async () => {
  await using client = await openWithUsers({ hasDuplicate: false });
  const collection = client.collection(users);
  await expect(collection.insert(fresh, { timeoutMs: 0 })).rejects.toMatchObject({
    code: 'INDEX_NOT_READY',
    outcome: 'not-applied',
  });
  expect(await Promise.all([collection.insert(fresh), collection.delete(fresh.id)])).toEqual([fresh, true]);
});
