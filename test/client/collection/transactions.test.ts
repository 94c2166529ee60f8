import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import { op } from '../../../src/client/txn/operations.ts';
import type { Transaction } from '../../../src/client/txn/transaction.ts';
import { fill, idsOf, open, ticket, tickets } from './fixture.ts';

const notes = defineCollection('notes', {
  schema: z.object({ id: z.number(), text: z.string() }),
  key: 'id',
});
const mail = defineJob('mail', {});

test.each(['txn', 'transact'])(
  'a %s writes two collections, a key, a job and the shop, or nothing',
  async (kind) => {
    const store = open();
    const [t, n] = [store.collection(tickets), store.collection(notes)];
    const added = await store.shop.products.add({ name: 'tea', priceMinor: 250, stock: 2 });
    if (added.kind === 'refused') throw new Error(added.message);
    const { productId } = added.product;
    const sell = async (id: number, email: string): Promise<unknown> => {
      const others = [
        op.put(`sale/${id}`, 'tea'),
        store.job(mail).op.send({}),
        op.command('shop', { kind: 'update-product', productId, restock: -1 }),
      ];
      const [note, sold] = [{ id, text: 'tea' }, ticket(id, { email })];
      if (kind === 'txn')
        return (
          await store
            .txn()
            .do(n.op.insert(note), ...others, t.op.insert(sold))
            .commit()
        ).kind;
      const body = async (tx: Transaction): Promise<string> => {
        await tx.collection(notes).insert(note);
        for (const operation of others) tx.do(operation);
        await tx.collection(tickets).insert(sold);
        return 'success';
      };
      return store.transact(body).catch(() => 'refused');
    };
    // The second is a duplicate, and the fourth finds no stock.
    const outcomes = [await sell(1, 'a'), await sell(2, 'a'), await sell(3, 'b'), await sell(4, 'c')];
    expect(outcomes).toEqual(['success', 'refused', 'success', 'refused']);
    expect(idsOf(await t.query('byEmail'))).toEqual(['t1', 't3']);
    expect([await n.count(), await store.kv.count({ prefix: 'sale/' })]).toEqual([2, 2]);
    expect(await store.queues()).toMatchObject([{ counts: { ready: 2 } }]);
  },
);

test('write skew is impossible: of two that each close a ticket if another stays open, one does', async () => {
  const store = open();
  const t = store.collection(tickets);
  await fill(t, 2);
  const close = (mine: string, other: string) =>
    store.transact(async (tx) => {
      if ((await tx.collection(tickets).get(other))?.status === 'open')
        await tx.collection(tickets).update(mine, { status: 'done' });
    });
  await Promise.all([close('t0', 't1'), close('t1', 't0')]);
  expect(await t.count('byStatus', { equal: ['open'] })).toBe(1);
});

test.each(['count', 'query'])(
  'phantoms are detected: racing inserts respect a maximum read by %s',
  async (read) => {
    const store = open();
    const add = (_: unknown, number: number) =>
      store.transact(async (tx) => {
        const t = tx.collection(tickets);
        const range = { equal: ['open'] } as const;
        const count =
          read === 'count'
            ? await t.count('byStatus', range)
            : idsOf(await t.query('byStatus', range)).length;
        if (count < 3) await t.insert(ticket(number));
      });
    await Promise.all(Array.from({ length: 8 }, add));
    expect(await store.collection(tickets).count()).toBe(3);
  },
);

test('a transaction is not retried for writes outside the page and the documents that it has read', async () => {
  const store = open();
  const t = store.collection(tickets);
  await fill(t, 4);
  const body = async (tx: Transaction): Promise<unknown> => {
    const [oldest = ''] = idsOf(
      await tx.collection(tickets).query('byStatus', { equal: ['open'], limit: 1 }),
    );
    await Promise.all([t.insert(ticket(9)), t.delete('t1'), t.update('t2', { email: 'new' })]);
    return tx.collection(tickets).update(oldest, { status: 'done' });
  };
  expect(await store.transact(body, { attemptsMax: 1 })).toMatchObject({ id: 't0', status: 'done' });
});

test.each(['deleted', 'expired', 'dropped'])(
  'an update does not restore a document that was %s meanwhile',
  async (how) => {
    const store = open();
    const t = store.collection(tickets);
    await t.insert(ticket(0), { ttlMs: 1_000 });
    const updated = await store.transact(async (tx) => {
      const result = await tx.collection(tickets).update('t0', { status: 'done' });
      if (how === 'expired') store.advance(1_000);
      else await (how === 'deleted' ? t.delete('t0') : store.collections.drop('tickets'));
      return result;
    });
    expect([updated, await t.count()]).toEqual([undefined, 0]);
  },
);

test('a query and a scan continue past the documents that the transaction has deleted', async () => {
  const store = open();
  await fill(store.collection(tickets), 1_200);
  const kept = await store.transact(async (tx) => {
    const t = tx.collection(tickets);
    for await (const { id, createdAt } of t.scan('byStatus'))
      if (Number(createdAt) < 1_190_000) await t.delete(id);
    return idsOf(await t.query('byStatus', { limit: 2 }));
  });
  expect([kept, await store.collection(tickets).count()]).toEqual([['t1190', 't1191'], 10]);
});

test('a failed write fails the transaction, unless the callback has caught its error', async () => {
  const store = open();
  const invalid = ticket(1, { status: 'lost' });
  const unawaited = store.transact(async (tx) => {
    void tx.collection(tickets).insert(invalid);
    await tx.get('other');
    tx.put('key', 'unawaited');
  });
  await expect(unawaited).rejects.toMatchObject({ code: 'BAD_REQUEST' });
  expect(await store.kv.get('key')).toBeUndefined();
  await store.transact(async (tx) => {
    try {
      await tx.collection(tickets).insert(invalid);
    } catch {
      tx.put('key', 'caught');
    }
  });
  expect((await store.kv.get('key'))?.text()).toBe('caught');
});

test('a callback that throws a StoreError after inconsistent reads runs again', async () => {
  const store = open();
  await fill(store.collection(tickets), 1);
  await store.kv.put('current', 't0');
  let attempts = 0;
  await store.transact(async (tx) => {
    const id = (await tx.get('current'))?.text() ?? '';
    const { op: write } = store.collection(tickets);
    if (++attempts === 1)
      await store
        .txn()
        .do(write.delete('t0'), write.insert(ticket(1)), op.put('current', 't1'))
        .commit();
    await tx
      .collection(tickets)
      .insert({ ...(await tx.collection(tickets).get(id)), id: 'copy', email: 'copy' } as never);
  });
  expect(attempts).toBe(2);
});

test.each(['TIMEOUT', 'ABORTED'])(
  'a transaction whose callback hangs fails with %s, and never commits',
  async (code) => {
    const store = open();
    const stop = new AbortController();
    let resume: (() => void) | undefined;
    const call = store.transact(
      async (tx) => {
        tx.put('a', '');
        await new Promise<void>((resolve) => (resume = resolve));
      },
      code === 'TIMEOUT' ? { timeoutMs: 1 } : { signal: stop.signal },
    );
    stop.abort();
    await expect(call).rejects.toMatchObject({ code, outcome: 'not-applied' });
    resume?.();
    await store.kv.put('b', '');
    expect(await store.kv.get('a')).toBeUndefined();
  },
);
