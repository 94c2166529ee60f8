/** Each write method of a collection does the same inside and outside `transact`, on a node and on the in-memory store. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { z } from 'zod';
import { type Client, connect } from '../../../src/client/client.ts';
import { Collection } from '../../../src/client/collection/collection.ts';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';
import { TransactionCollection } from '../../../src/client/collection/transaction-collection.ts';
import type { StoreError } from '../../../src/lib/base/errors.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { open } from './fixture.ts';

const READS = new Set(['constructor', 'ready', 'get', 'getMany', 'getBy', 'query', 'scan', 'count', 'watch']);
const WRITES = Object.getOwnPropertyNames(Collection.prototype).filter((name) => !READS.has(name));

const schema = z.object({
  id: z.string(),
  email: z.string().toLowerCase(),
  stock: z.number().min(0).default(10),
  meta: z.object({ views: z.number(), note: z.string().optional() }).optional(),
  lines: z.array(z.object({ count: z.number() })).optional(),
});
const indexes = { byEmail: { on: ['email'], unique: true } } as const;
const DEFINITIONS = {
  plain: (name: string) => defineCollection(name, { schema, key: 'id', indexes }),
  derived: (name: string) =>
    defineCollection(name, {
      schema,
      key: 'id',
      indexes,
      derive: ({ stock }) => (stock < 5 ? { isLow: true } : {}),
      derived: ['isLow'],
    }),
};
const STORED = [
  { id: 'a', email: 'a', stock: 7, meta: { views: 1, note: 'n' }, lines: [{ count: 1, tax: 7 }], newer: 1 },
  { id: 'b', email: 'b', stock: 1, isLow: true },
  { id: 'c', email: 'c' },
];

const sell = (item: { stock: number }) => ({ ...item, stock: item.stock - 3 });

/** The arguments of a call, and the error that it must end with. `differs` quotes the guide. */
interface Case {
  readonly given: readonly unknown[];
  readonly fails?: { readonly code: string; readonly key: string | undefined };
  readonly differs?: string;
}

const invalid = (key: string) => ({ code: 'BAD_REQUEST', key });
const duplicate = (key: string) => ({ code: 'DUPLICATE', key });

const CASES: Readonly<Record<string, readonly Case[]>> = {
  insert: [
    { given: [{ id: 'd', email: 'D' }] },
    { given: [{ id: 'a', email: 'd' }], fails: duplicate('a') },
    { given: [{ id: 'd', email: 'A' }], fails: duplicate('d') },
    { given: [{ id: 'd', email: 1 }], fails: invalid('d') },
  ],
  insertMany: [
    { given: [[{ id: 'd', email: 'D' }, { id: 'a', email: 'x' }, { id: 'e' }, { id: 'd', email: 'y' }]] },
    {
      given: [
        [
          { id: 'a', email: 'x', stock: 1 },
          { id: 'd', email: 'a' },
        ],
        { replace: true },
      ],
    },
    {
      given: [
        [
          { id: 'd', email: 'd' },
          { id: 'e', email: 'a' },
        ],
      ],
      differs: 'A duplicate shows only at the commit',
    },
  ],
  upsert: [
    { given: [{ id: 'a', email: 'X' }] },
    { given: [{ id: 'd', email: 'd', stock: 1 }] },
    { given: [{ id: 'a', email: 'a' }, { replace: true }] },
    { given: [{ id: 'a', email: 'b' }], fails: duplicate('a') },
    { given: [{ id: 'a', email: 'a', stock: -1 }], fails: invalid('a') },
  ],
  upsertBy: [
    { given: ['byEmail', { id: 'x', email: 'A', stock: 2 }] },
    { given: ['byEmail', { id: 'd', email: 'd' }] },
    { given: ['byEmail', { id: 'a', email: 'd' }], fails: duplicate('a') },
  ],
  update: [
    { given: ['a', { meta: { note: 'new' }, stock: 2 }] },
    { given: ['b', { stock: undefined }], fails: { code: 'BAD_REQUEST', key: undefined } },
    { given: ['a', { stokc: 1 }], fails: invalid('a') },
    { given: ['a', sell] },
    { given: ['x', sell] },
    { given: ['b', sell], fails: invalid('b') },
    { given: ['b', { email: 'A' }], fails: duplicate('b') },
  ],
  delete: [{ given: ['a'] }, { given: ['x'] }],
  increment: [
    { given: ['a', 'stock', -4] },
    { given: ['a', 'meta.views'] },
    { given: ['c', 'stock', 1] },
    { given: ['c', 'stock', 1, { initial: 100 }] },
    { given: ['x', 'stock'] },
    { given: ['b', 'stock', -2, { min: 0 }], fails: invalid('b') },
    { given: ['a', 'lines.0.count'], fails: invalid('a') },
    { given: ['a', 'lines.count', 1, { initial: 0 }], fails: invalid('a') },
    { given: ['a', 'email'], fails: invalid('a') },
    { given: ['b', 'stock', -2], fails: invalid('b') },
    { given: ['b', 'meta.views'] },
  ],
  deleteMany: [
    { given: ['byEmail', { gte: 'b' }] },
    { given: ['id', { filter: ({ stock }: { stock: number }) => stock > 5 }] },
  ],
  updateMany: [
    { given: ['byEmail', { gte: 'b' }, { stock: 6 }] },
    { given: ['id', { lt: 'b' }, sell] },
    { given: ['id', {}, sell], fails: invalid('b') },
    { given: ['id', {}, { email: 'same' }], fails: duplicate('b') },
  ],
};

let cluster: InProcessCluster;
let node: Client;
let collections = 0;

beforeAll(async () => {
  cluster = await InProcessCluster.start(1);
  node = connect(cluster.address(1));
});

afterAll(async () => {
  await node.close();
  await cluster[Symbol.asyncDispose]();
});

async function outcomeOf(
  client: Client,
  define: (typeof DEFINITIONS)['plain'],
  isInside: boolean,
  method: string,
  given: readonly unknown[],
) {
  const defined = define(`items${collections++}`);
  await client.collection(defined).ready();
  const raw = await client.collections.open(defined.name, { defaults: false, force: true });
  await raw.insertMany(STORED);
  const call = (on: object): Promise<unknown> => Reflect.apply(Reflect.get(on, method), on, given);
  const called = isInside
    ? client.transact((tx) => call(tx.collection(defined)))
    : call(client.collection(defined));
  const ended = await called.then(
    (result) => ({
      result: JSON.stringify(result, (name, value) => (name === 'revision' ? undefined : value)),
    }),
    ({ code, key }: StoreError) => ({ fails: { code, key } }),
  );
  return { ...ended, stored: (await raw.query('id')).documents };
}

test('every write method has cases, and exists in a transaction', () => {
  expect(Object.keys(CASES).sort()).toEqual([...WRITES].sort());
  expect(Object.getOwnPropertyNames(TransactionCollection.prototype)).toEqual(expect.arrayContaining(WRITES));
});

test.each(WRITES.flatMap((method) => (CASES[method] ?? []).map((each, at) => [method, at, each] as const)))(
  '%s, case %i',
  async (method, _, { given, fails, differs }) => {
    const memory = open();
    for (const define of Object.values(DEFINITIONS)) {
      const [outside, inside, ...inMemory] = await Promise.all(
        [node, memory].flatMap((client) =>
          [false, true].map((isInside) => outcomeOf(client, define as never, isInside, method, given)),
        ),
      );
      expect(inMemory).toEqual([outside, inside]);
      if (differs !== undefined) expect(inside).not.toEqual(outside);
      else expect(inside).toEqual(outside);
      if (fails !== undefined) expect(outside).toEqual({ fails, stored: STORED });
      else if (differs === undefined) expect(outside).toHaveProperty('result');
    }
  },
);
