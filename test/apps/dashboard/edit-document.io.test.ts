import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { z } from 'zod';
import type { DashboardAction } from '../../../src/apps/dashboard/actions/action.ts';
import { type DocumentField } from '../../../src/apps/dashboard/document-field.ts';
import type { CollectionsData, ShownDocument } from '../../../src/apps/dashboard/sources/collections-data.ts';
import { followCollections } from '../../../src/apps/dashboard/sources/collections-source.ts';
import type { CommandResult } from '../../../src/apps/shared/post-command.ts';
import { type Client, connect } from '../../../src/client/client.ts';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { cases } from '../../support/cases.ts';
import { send, serve } from './dashboard-fixture.ts';
import { firstData } from './source-data.ts';

const things = defineCollection('things', { schema: z.looseObject({ id: z.string() }), key: 'id' });

const name = fc.constantFrom<string>('a', 'b', 'c', 'a.b', '', '$date', '$bigint', 'constructor', '<b>');
const { value } = fc.letrec<{ value: unknown }>((tie) => ({
  value: fc.oneof(
    { maxDepth: 2 },
    fc.constantFrom(
      null,
      true,
      '42',
      'true',
      '2030-01-01T00:00:00.000Z',
      '{"$bigint":"1"}',
      'a\r\nb',
      ' a\n',
    ),
    fc.string({ unit: 'binary' }),
    fc.double().map((number) => number + 0),
    fc.bigInt(),
    fc.date({ noInvalidDate: true }),
    fc.date({ min: new Date(0), max: new Date('2100-01-01'), noInvalidDate: true }),
    fc.uint8Array(),
    fc.array(tie('value'), { maxLength: 3 }),
    fc.array(fc.bigInt(), { maxLength: 3 }).map((items) => new Set(items)),
    tie('value').map((item) => new Map([['key', item]])),
    fc.dictionary(name, tie('value'), { maxKeys: 2, noNullPrototype: true }),
  ),
}));
const fields = fc.dictionary(name, value, { noNullPrototype: true });

let cluster: InProcessCluster;
let client: Client;

beforeAll(async () => {
  cluster = await InProcessCluster.start(1);
  client = connect(cluster.address(1));
});

afterAll(async () => {
  await client.close();
  await cluster[Symbol.asyncDispose]();
});

/** Stores a document, and returns it as the page gets it. */
async function storeAndShow(id: string, stored: object): Promise<ShownDocument> {
  await client.collection(things).upsert({ ...stored, id }, { replace: true });
  const { document } = await firstData<CollectionsData>(
    followCollections,
    client,
    `collection=things&key="${id}"`,
  );
  return document as ShownDocument;
}

async function perform(url: string, action: DashboardAction): Promise<CommandResult> {
  return JSON.parse((await send(url, action))[1]) as CommandResult;
}

function edit(
  { key, version }: ShownDocument,
  set: readonly DocumentField[],
  unset: readonly string[] = [],
): DashboardAction {
  return { kind: 'edit-document', collection: 'things', key, version, set, unset };
}

test('an edit stores each value as it was shown, and leaves all other fields with their types', async () => {
  const { url } = await serve(cluster);
  const property = fc.property(
    fields,
    fields,
    fc.uniqueArray(name, { maxLength: 2 }),
    async (before, changes, unset) => {
      const set = (await storeAndShow('source', changes)).fields.filter((field) => field.name !== 'id');
      expect(await perform(url, edit(await storeAndShow('edited', before), set, unset))).toMatchObject({
        isDone: true,
      });
      const kept = Object.entries(before).filter(([each]) => !unset.includes(each));
      const stored = await (await client.collections.open('things')).get('edited');
      expect(stored).toEqual({ ...Object.fromEntries(kept), ...changes, id: 'edited' });
    },
  );
  await fc.assert(property, { numRuns: cases(300) });
});

test('an edit or a deletion changes nothing after a concurrent write, and only one of two concurrent edits wins', async () => {
  const { url } = await serve(cluster);
  const collection = client.collection(things);
  const old = await storeAndShow('raced', { a: 1 });
  const results = await Promise.all(
    ['b', 'c'].map((each) => perform(url, edit(old, [{ name: each, type: 'number', text: '2' }]))),
  );
  expect(results.filter(({ isDone }) => isDone)).toHaveLength(1);
  const deletion = { kind: 'delete-document', collection: 'things', key: 'raced' } as const;
  expect((await perform(url, { ...deletion, version: old.version })).text).toMatch(/in the meantime/);
  expect(Object.keys((await collection.get('raced')) ?? {})).toHaveLength(3);
  const current = await storeAndShow('raced', { a: 2 });
  expect((await perform(url, { ...deletion, version: current.version })).isDone).toBe(true);
  expect((await perform(url, edit(current, []))).isDone).toBe(false);
  expect(await collection.get('raced')).toBeUndefined();
});

test.each<readonly [DocumentField, RegExp]>([
  [{ name: 'a', type: 'number', text: '"1"' }, /a cannot be stored as number/],
  [{ name: 'a', type: 'number', text: '' }, /a cannot be stored as number/],
  [{ name: 'a', type: 'number', text: '9007199254740993' }, /would be rounded/],
  [{ name: 'a', type: 'boolean', text: 'yes' }, /as boolean/],
  [{ name: 'a', type: 'bigint', text: '' }, /as bigint/],
  [{ name: 'a', type: 'date', text: '2030-02-31' }, /write it like/],
  [{ name: 'a', type: 'json', text: '[{"$date":"soon"}]' }, /tagged value/],
  [{ name: 'id', type: 'text', text: 'other' }, /cannot change the key/],
])('an edit refuses %j', async (field, message) => {
  const { url } = await serve(cluster);
  const result = await perform(url, edit(await storeAndShow('refused', { a: 1 }), [field]));
  expect(result).toEqual({ isDone: false, text: expect.stringMatching(message) });
  expect(await client.collection(things).get('refused')).toEqual({ id: 'refused', a: 1 });
});

test('an edit refuses a value that the published shape lacks, unless it is forced', async () => {
  const { url } = await serve(cluster);
  // The earlier tests have published a shape that allows everything.
  await client.collections.drop('things');
  const schema = z.object({ id: z.string(), status: z.enum(['open', 'done']) });
  await client.collection(defineCollection('things', { schema, key: 'id' })).ready();
  const action = edit(await storeAndShow('shaped', { status: 'open' }), [
    { name: 'status', type: 'text', text: 'dnoe' },
  ]);
  expect(await perform(url, action)).toEqual({
    isDone: false,
    text: expect.stringContaining('status must be'),
  });
  expect(await perform(url, { ...action, force: true } as DashboardAction)).toMatchObject({ isDone: true });
  await client.collections.drop('things');
});

test.each([
  ['leave a derived field stale', { derive: () => ({ at: 1 }), derived: ['at'] }, {}, 'would leave stale'],
  ['remove a required field', {}, { set: [], unset: ['day'] }, 'the schema requires day'],
])('an edit that would %s is refused, unless it is forced', async (_, options, changes, message) => {
  const { url } = await serve(cluster);
  const schema = z.object({ id: z.string(), day: z.string() });
  await client.collection(defineCollection('things', { schema, key: 'id', ...options })).ready();
  const document = await storeAndShow('derived', { day: 'monday' });
  const action = { ...edit(document, [{ name: 'day', type: 'text', text: 'friday' }]), ...changes };
  expect(await perform(url, action)).toEqual({ isDone: false, text: expect.stringContaining(message) });
  expect(await perform(url, { ...action, force: true } as DashboardAction)).toMatchObject({ isDone: true });
  await client.collections.drop('things');
});
