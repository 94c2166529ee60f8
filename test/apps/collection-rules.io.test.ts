/** The rules of a collection's writes and of a job's fields hold alike on every path that has the operation. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { z } from 'zod';
import { Definitions } from '../../src/apps/api/definitions.ts';
import type { CollectionsData, ShownDocument } from '../../src/apps/dashboard/sources/collections-data.ts';
import { followCollections } from '../../src/apps/dashboard/sources/collections-source.ts';
import { type Client, connect } from '../../src/client/client.ts';
import { defineCollection } from '../../src/client/collection/define-collection.ts';
import { defineJob } from '../../src/client/jobs/define-job.ts';
import { StoreError } from '../../src/lib/base/errors.ts';
import { run } from '../cli/run-cli.ts';
import { InProcessCluster } from '../node/in-process-cluster.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import type { Untyped } from '../support/untyped.ts';
import { startApi, type TestApi } from './api/api-fixture.ts';
import { send, serve } from './dashboard/dashboard-fixture.ts';
import { firstData } from './dashboard/source-data.ts';

const item = z.object({
  id: z.int(),
  email: z.string().toLowerCase(),
  stock: z.int().min(0),
  status: z.enum(['open', 'done']),
  line: z
    .object({ count: z.int(), total: z.int().optional() })
    .transform((each) => ({ ...each, total: 10 * each.count })),
});
const mail = z.object({ to: z.string() });
const APP: Untyped = {
  items: defineCollection('items', { schema: item, key: 'id' }),
  derived: defineCollection('derived', {
    schema: item,
    key: 'id',
    derive: ({ stock }) => ({ twice: 2 * stock }),
    derived: ['twice'],
  }),
  plain: defineJob('plain', { fields: mail }),
  picked: defineJob('picked', { fields: mail.loose().transform(({ to }) => ({ to })) }),
  preprocessed: defineJob('preprocessed', { fields: z.preprocess((given) => given, mail) }),
};
const FIRST = { id: 1, email: 'ann@example.org', stock: 3, status: 'open', line: { count: 1 } };

let cluster: InProcessCluster;
let client: Client;
let api: TestApi;

beforeAll(async () => {
  cluster = await InProcessCluster.start(1);
  client = connect(cluster.address(1));
  api = await startApi(cluster.address(1), { definitions: new Definitions(Object.values(APP)) });
});

afterAll(async () => {
  await api[Symbol.asyncDispose]();
  await client.close();
  await cluster[Symbol.asyncDispose]();
});

type Paths = Readonly<Record<string, () => Promise<boolean>>>;

function succeeds(call: () => Promise<unknown>): Promise<boolean> {
  return Promise.try(call).then(
    () => true,
    (error) =>
      error instanceof StoreError && /BAD_REQUEST|KEY_INVALID/.test(error.code)
        ? false
        : Promise.reject(error),
  );
}

async function command(...words: string[]): Promise<boolean> {
  const { status } = await run(['collection', ...words], { endpoints: cluster.endpoints });
  expect([0, 2]).toContain(status);
  return status === 0;
}

async function request(what: string, body?: unknown): Promise<boolean> {
  const { status } = await api.request(what, body);
  expect(status < 300 || status === 400).toBe(true);
  return status < 300;
}

/** The paths without the definition that can change some fields of the document 1. */
async function toolsFor(name: string, whole: object, changes: object): Promise<Paths> {
  const opened = await client.collections.open(name);
  const { url } = await serve(cluster);
  const file = join(temporaryDirectory(), 'documents.jsonl');
  writeFileSync(file, JSON.stringify(whole));
  return {
    update: () => succeeds(() => opened.update(1, changes)),
    function: () => succeeds(() => opened.update(1, (stored) => ({ ...stored, ...changes }))),
    upsert: () => succeeds(() => opened.upsert({ id: 1, ...changes })),
    replace: () => succeeds(() => opened.upsert({ ...whole }, { replace: true })),
    insertMany: () =>
      succeeds(async () => {
        const [result] = await opened.insertMany([{ ...whole }], { replace: true });
        if (result?.error) throw result.error;
      }),
    updateMany: () => succeeds(() => opened.updateMany('id', {}, changes)),
    'collection put': () => command('put', name, JSON.stringify(whole)),
    'collection update': () => command('update', name, '1', JSON.stringify(changes)),
    'collection update-many': () =>
      command('update-many', name, 'id', '--set', JSON.stringify(changes), '--yes'),
    'collection import': () => command('import', name, file, '--yes'),
    async dashboard() {
      const { document } = await firstData<CollectionsData>(
        followCollections,
        client,
        `collection=${name}&key=1`,
      );
      const { key, version } = document as ShownDocument;
      const set = Object.entries(changes).map(
        ([field, value]) => ({ name: field, type: 'json', text: JSON.stringify(value) }) as const,
      );
      const [, reply] = await send(url, {
        kind: 'edit-document',
        collection: name,
        key,
        version,
        set,
        unset: [],
      });
      return JSON.parse(reply).isDone;
    },
  };
}

/** Runs each path on the first document. It is refused without a change, or stores what the definition does. */
async function compare(name: string, paths: Paths, expected: object | undefined): Promise<void> {
  const documents = client.collection(APP[name]);
  for (const [path, write] of Object.entries(paths)) {
    await documents.upsert(FIRST, { replace: true });
    const before = await documents.get(1);
    expect([path, await write(), await documents.get(1)]).toEqual([
      path,
      expected !== undefined,
      expected ?? before,
    ]);
  }
}

test.each([
  ['a plain field', 'items', { status: 'done', stock: 0 }, 'all'],
  ['another kind', 'items', { stock: 'many' }, 'none'],
  ['another enum value', 'items', { status: 'opne' }, 'none'],
  ['an unknown field', 'items', { stok: 1 }, 'none'],
  ['a number out of bounds', 'items', { stock: -1 }, 'none'],
  ['a transformed field', 'items', { email: 'Bob@example.org' }, 'definition'],
  ['a transformed object', 'items', { line: { count: 5, total: 10 } }, 'definition'],
  ['a field beside a derived one', 'derived', { stock: 4 }, 'definition'],
])('a write of %s stores what the definition would, or nothing', async (_, name, changes, passing) => {
  const documents = client.collection(APP[name]);
  await documents.upsert(FIRST, { replace: true });
  const whole = { ...((await documents.get(1)) as object), ...changes };
  const isValid = await succeeds(() => documents.update(1, changes));
  expect(isValid).toBe(passing !== 'none');
  const result = isValid ? ((await documents.get(1)) as object) : undefined;
  await compare(name, { api: () => request(`PUT /v1/collections/${name}/documents/1`, whole) }, result);
  await compare(name, await toolsFor(name, whole, changes), passing === 'all' ? result : undefined);
});

test.each([
  [-3, 0],
  [-4, undefined],
  [0.5, undefined],
])('an increment by %s keeps the bounds of its counter', async (by, stock) => {
  await client.collection(APP.items).upsert(FIRST, { replace: true });
  const opened = await client.collections.open('items');
  const paths = {
    definition: () => succeeds(() => client.collection(APP.items).increment(1, 'stock', by)),
    opened: () => succeeds(() => opened.increment(1, 'stock', by)),
    operation: () =>
      succeeds(() => client.transact(async (tx) => tx.do(opened.op.increment(1, 'stock', by)))),
    command: () => command('increment', 'items', '1', 'stock', `--by=${by}`),
    api: async () =>
      (await api.request('PATCH /v1/collections/items/documents/1', { increment: { stock: by } })).status <
      300,
  };
  await compare('items', paths, stock === undefined ? undefined : { ...item.parse(FIRST), stock });
});

test('a counter in a transformed object needs the definition', async () => {
  await client.collection(APP.items).upsert(FIRST, { replace: true });
  const opened = await client.collections.open('items');
  const paths = {
    opened: () => succeeds(() => opened.increment(1, 'line.count')),
    command: () => command('increment', 'items', '1', 'line.count'),
  };
  await compare('items', paths, undefined);
});

test('a key of another kind than the schema stores is refused', async () => {
  const items = client.collection(APP.items);
  const paths = {
    get: () => succeeds(() => items.get('1')),
    getMany: () => succeeds(() => items.getMany(['1'])),
    update: () => succeeds(() => items.update('1', {})),
    increment: () => succeeds(() => items.increment('1', 'stock')),
    delete: () => succeeds(() => items.delete('1')),
    'op.delete': () => succeeds(() => client.txn().do(items.op.delete('1')).commit()),
    transaction: () => succeeds(() => client.transact((tx) => tx.collection(APP.items).get('1'))),
    query: () => succeeds(() => items.query('id' as never, { equal: ['1'] } as never)),
    'api get': () => request('GET /v1/collections/items/documents/1?keyType=text'),
    'api delete': () => request('DELETE /v1/collections/items/documents/1?keyType=text'),
  };
  await compare('items', paths, undefined);
});

test.each([
  ['plain', false],
  ['picked', true],
  ['preprocessed', true],
])('the client and the HTTP API agree on an unknown field of the job %s', async (name, isAccepted) => {
  const input = { to: 'ann', ccc: 'bob' };
  expect(await succeeds(() => client.job(APP[name]).send(input))).toBe(isAccepted);
  expect(await request(`POST /v1/jobs/${name}`, { input })).toBe(isAccepted);
});

test('a cell of CSV is imported into a field of an unknown kind only with its type', async () => {
  const schema = z.object({ id: z.int(), admin: z.custom<boolean>((value) => typeof value === 'boolean') });
  const members = client.collection(defineCollection('members', { schema, key: 'id' }));
  await members.ready();
  const file = join(temporaryDirectory(), 'members.csv');
  writeFileSync(file, 'id,admin\n1,false\n');
  const refused = await run(['collection', 'import', 'members', file], { endpoints: cluster.endpoints });
  expect(refused).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('add --schema, or --type admin=TYPE'),
  });
  expect(await command('import', 'members', file, '--type', 'admin=boolean')).toBe(true);
  expect(await members.get(1)).toEqual({ id: 1, admin: false });
});
