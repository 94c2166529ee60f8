/** What a definition or a call declares is done exactly, and the rest is refused. */

import { expect, test } from 'vitest';
import { z } from 'zod';
import { z as z3 } from 'zod/v3';
import { op } from '../../../src/client/client.ts';
import { defineCollection, each } from '../../../src/client/collection/define-collection.ts';
import { anyOf } from '../../../src/client/collection/queries/index-range.ts';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import { defineThings, fill, open, plainTickets, ticket, tickets } from './fixture.ts';

const id = z.string();

test('a schema that only adds and drops fields never sees an invented value', async () => {
  const seen = new Set<unknown>();
  const title = z.unknown().refine((value) => seen.add(value));
  const schema = z.object({ id, title, views: z.number().default(0) });
  const store = open();
  const t = store.collection(defineCollection('posts', { schema, key: 'id' }));
  await t.ready();
  await (await store.collections.open('posts', { force: true })).insert({ id: 'a', title: 'old', newer: 1 });
  await t.update('a', { title: 'new' });
  await t.increment('a', 'views', 0.5);
  expect(await t.get('a')).toEqual({ id: 'a', title: 'new', views: 0.5, newer: 1 });
  expect([...seen]).toEqual(['old', 'new']);
});

test('derive may return only what is declared, and needs that declaration', async () => {
  const store = open();
  const options = {
    schema: z.object({ id, meta: z.object({ note: id }) }),
    key: 'id',
    derive: () => ({ meta: { at: 1 } }),
  } as const;
  const note = { id: 'a', meta: { note: 'mine' } };
  const insert = (more: object) =>
    store.collection(defineCollection('notes', { ...options, ...more })).insert(note);
  await expect(insert({ derived: ['meta.on'] })).rejects.toThrow('returns meta.at, which is not listed');
  for (const more of [{}, { derived: ['id'] }, { derived: 'meta' }, { derived: [], derive: undefined }])
    expect(() => insert(more)).toThrow('must list the paths');
  expect(await insert({ derived: ['meta.at'] })).toEqual({ id: 'a', meta: { note: 'mine', at: 1 } });
});

const define = (lines: unknown, index: object = { on: [each('lines.sku')] }) =>
  defineThings(z.object({ id, lines }), { indexes: { by: index } });

test('an index that can never match is refused: by its shape, or else by a write', async () => {
  expect(() => define(z.array(z.object({ sku: id })))).toThrow('since lines is a list');
  expect(() => define(z.object({ skus: id }))).toThrow('has no field "lines.sku"');
  expect(() => define(z.boolean(), { on: ['id'], where: { lines: 'true' } })).toThrow(
    'needs boolean for lines',
  );
  expect(() => defineThings(z3.object({ id: z3.string() }), { indexes: { by: { on: ['mail'] } } })).toThrow(
    '"mail"',
  );
  const t = open().collection(define(z.unknown()));
  await expect(t.insert({ id: 'a', lines: [{ sku: 'pen' }] })).rejects.toThrow('since lines is a list');
});

test('a parsed object does not select several values', async () => {
  const t = open().collection(tickets);
  await fill(t, 2);
  const both = anyOf('0@example.com', '1@example.com');
  const equal = [JSON.parse(JSON.stringify(both))] as const;
  for (const call of [
    () => t.query('byEmail', { equal }),
    () => t.getBy('byEmail', equal),
    () => t.deleteMany('byEmail', { equal }),
  ])
    await expect(call()).rejects.toMatchObject({
      code: 'BAD_REQUEST',
      advice: expect.stringContaining('anyOf('),
    });
  expect(await t.deleteMany('byEmail', { equal: [both] })).toBe(2);
});

/** Returns the key of the first change after a revision before or after the first use of the index. */
async function first(isIndexedLater: boolean, when: 'before' | 'after') {
  const store = open();
  const before = (await store.kv.put('a', '')).revision;
  await store.collection(isIndexedLater ? plainTickets : tickets).insert(ticket(0));
  const after = (await store.collection(tickets).upsert(ticket(1))).revision;
  await store.collection(tickets).insert(ticket(2));
  await using live = store.collection(tickets).watch('byEmail', { afterRevision: { before, after }[when] });
  await live.next();
  return (await live.next()).value.key;
}

test('a live query resumes only from a revision at which its index was ready', async () => {
  await expect(first(true, 'before')).rejects.toMatchObject({
    code: 'REVISION_COMPACTED',
    indexName: 'byEmail',
  });
  expect([await first(true, 'after'), await first(false, 'before')]).toEqual(['t2', 't0']);
});

test('bulk calls copy their arguments', async () => {
  const store = open();
  const list = Array.from({ length: 1_100 }, (_, at) => ticket(at));
  const inserted = store.collection(tickets).insertMany(list);
  Object.assign(list.pop() ?? {}, { status: 'done' });
  await inserted;
  const updated = await store.transact((tx) => {
    const range = { equal: ['open'] as ['open' | 'done'] };
    const call = tx.collection(tickets).updateMany('byStatus', range, { status: 'done' });
    range.equal[0] = 'done';
    return call;
  });
  expect(updated).toBe(1_100);
});

test('a step of updateMany ends once it has written a MiB', async () => {
  const t = open().collection(
    defineCollection('texts', { schema: z.object({ id: z.number(), text: id }), key: 'id' }),
  );
  await t.insertMany([0, 1, 2, 3].map((at) => ({ id: at, text: '' })));
  const text = 'ж'.repeat(300_000);
  const stop = new Error('stop');
  const grow = (each: { id: number }) => {
    if (each.id === 3) throw stop;
    return { ...each, text };
  };
  await expect(t.updateMany('id', {}, grow)).rejects.toBe(stop);
  expect(stop).toMatchObject({ count: 2, key: 3 });
  await expect(t.updateMany('id', { cursor: 'other' }, grow)).rejects.toThrow('the cursor is not from');
});

test('tx.do takes several operations of keys, jobs and queues', async () => {
  const store = open();
  const [mail, queue] = [store.job(defineJob('mail')), store.queue('plain')];
  await store.transact(async (tx) =>
    tx.do(op.put('a', '1'), mail.op.send({}), queue.op.send('x'), queue.op.send('y')),
  );
  const [one, other] = await queue.receive({ max: 2 });
  await store.transact(async (tx) =>
    [one!.op.acknowledge(), queue.op.acknowledge(other!)].forEach(tx.do.bind(tx) as never),
  );
  expect([
    await store.queue('mail').counts(),
    await one!.acknowledge(),
    await other!.acknowledge(),
  ]).toMatchObject([{ ready: 1 }, false, false]);
  await expect(store.transact(async (tx) => tx.do(op.put as never))).rejects.toThrow('takes operations');
});

test.each([
  ['plain', z.object({ id, value: z.number() })],
  ['coerced', z.object({ id, value: z.coerce.number() })],
  ['caught', z.object({ id, value: z.number().catch(0) })],
  ['below a transformation', z.object({ id, value: z.number() }).transform((same) => same)],
  ['of zod 3', z3.object({ id: z3.string(), value: z3.number() })],
])('a query refuses a value of a kind that the schema never stores: %s', async (_, schema) => {
  const t = open().collection(defineThings(schema, { indexes: { by: { on: ['value'] } } }));
  await t.insert({ id: 'a', value: 42 });
  for (const value of ['42', 'text', true, 42n, new Date(42)])
    await expect(t.count('by', { equal: [value] })).rejects.toMatchObject({ code: 'BAD_REQUEST' });
  expect([await t.count('by', { equal: [42] }), await t.count('by', { equal: [null] })]).toEqual([1, 0]);
});

test('the errors for a changed index and for a list in place of a value give the next step', async () => {
  const store = open();
  const indexed = (unique: boolean) =>
    store.collection(
      defineCollection('posts', {
        schema: z.object({ id }),
        key: 'id',
        indexes: { by: { on: ['id'], unique } },
      }),
    );
  await indexed(false).ready();
  await expect(indexed(true).ready()).rejects.toMatchObject({
    advice: expect.stringContaining('collection drop posts --index by'),
  });
  await expect(indexed(false).count('by', { equal: [['a'] as never] })).rejects.toMatchObject({
    advice: expect.stringContaining('anyOf(...values)'),
  });
});
