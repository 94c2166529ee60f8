/** The commands check writes and filters against the published shape. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { z } from 'zod';
import { parseCondition } from '../../../../../cli/commands/apps/collection/where-conditions.ts';
import { toType } from '../../../../../src/apps/importer/field-types.ts';
import { sendCommand } from '../../../../../src/client/collection/collection-channel.ts';
import { defineCollection, each } from '../../../../../src/client/collection/define-collection.ts';
import { defineThings } from '../../../../client/collection/fixture.ts';
import { clientOf } from '../../../../client/fixture.ts';
import { InProcessCluster } from '../../../../node/in-process-cluster.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { run } from '../../../run-cli.ts';

const SCHEMA = `z.object({ id: z.number(), admin: z.coerce.boolean().default(false), credits: z.number().catch(0), data: z.unknown().optional() })`;
const users = defineCollection('users', {
  schema: z.object({
    id: z.number(),
    status: z.enum(['open', 'done']),
    logins: z.int().default(0),
    deletedAt: z.date().nullish(),
  }),
  key: 'id',
});

async function shell() {
  const cluster = await InProcessCluster.start(1);
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  const client = clientOf([cluster.address(1)]);
  const cwd = temporaryDirectory();
  const file = (name: string, text: string): string => (
    writeFileSync(join(cwd, name), text),
    join(cwd, name)
  );
  const kvorum = (line: string) =>
    run(['collection', ...line.split(' ')], {
      endpoints: [cluster.address(1)],
      cwd,
      env: { KVORUM_TIMEOUT: '30s' },
    });
  const all = async (name = 'users') => (await (await client.collections.open(name)).query('id')).documents;
  await client.collection(users).ready();
  await client.collection(users).insertMany([
    { id: 1, status: 'open' },
    { id: 2, status: 'done', deletedAt: new Date(0) },
  ]);
  return { client, kvorum, file, all };
}

const ended = (status: number, text: string) => ({ status, stderr: expect.stringContaining(text) });

test('a write of a wrong kind or enum value is refused unless it is forced, and an unchanged one may stay', async () => {
  const { kvorum, file, all } = await shell();
  const before = await all();
  const csv = file('a.csv', 'id,status,logins\n1,opne,3\n');
  for (const line of [
    'put users {"id":1,"status":"opne"}',
    'update users 1 {"status":"opne"}',
    'update-many users id --set {"status":"opne"} --yes',
    `import users ${csv}`,
  ])
    expect(await kvorum(line)).toMatchObject(ended(2, 'status must be "open" or "done", not "opne"'));
  expect(await kvorum('increment users 1 logins --by 0.5')).toMatchObject(ended(2, 'logins must be integer'));
  expect(await all()).toEqual(before);
  expect(await kvorum('update users 1 {"status":"opne"} --force')).toMatchObject(
    ended(0, 'warning: status must'),
  );
  expect(await kvorum('put users {"id":1,"status":"opne","logns":1}')).toMatchObject(
    ended(2, 'no field logns; the schema requires logins'),
  );
  expect(await kvorum('update users 1 {"staus":"done"}')).toMatchObject(ended(2, 'no field staus'));
  expect(await kvorum(`import users ${csv}`)).toMatchObject({ status: 0 });
  expect((await all())[0]).toEqual({ id: 1, status: 'opne', logins: 3 });
  expect((await kvorum('show users')).stdout).toMatch(/status +yes +"open" or "done"/);
});

test('delete-many refuses other operators, and a mistyped condition that every document satisfies', async () => {
  const { kvorum, all } = await shell();
  const purge = (where: string) => kvorum(`delete-many users id --yes --where ${where}`);
  for (const where of [
    'status==open',
    'status<>open',
    'status=~o',
    'status^=o',
    'status',
    'deletedAt!=NULL',
    'deleted=null',
    'statsu!=open',
    'status!=opne',
  ])
    expect([where, (await purge(where)).status]).toEqual([where, 2]);
  expect(await purge('statsu=open')).toMatchObject(
    ended(0, 'no schema, index or document has the field statsu'),
  );
  expect(await kvorum('count users --where deleted=null')).toMatchObject({
    ...ended(0, 'warning'),
    stdout: '2\n',
  });
  expect(await purge('deletedAt!=null')).toMatchObject({ status: 0 });
  expect(await all()).toMatchObject([{ id: 1 }]);
  expect(await purge('deleted=null --force')).toMatchObject(ended(0, 'warning'));
  expect(await all()).toEqual([]);
});

test('without a shape, delete-many refuses a != that no stored value can fail', async () => {
  const { client, kvorum, all } = await shell();
  const indexes = { byTag: { on: [each('tags')] } } as const;
  const orders = client.collection(defineCollection('orders', { schema: z.any(), key: 'id', indexes }));
  await orders.insert({ id: 1, tags: ['keep'], lines: [{ sku: 'A' }], paid: true, total: 5, state: 'open' });
  await orders.insert({ id: 2, tags: [], lines: [], paid: false, total: 6, state: 'done' });
  const purge = (where: string) => kvorum(`delete-many orders id --yes --where ${where}`);
  const mistakes = [
    'tags!=keep',
    'lines.sku!=A',
    'lines.sku=null',
    'paid!=True',
    'total!=5,6',
    "state!='open'",
    'state!=open&&total!=5',
    'state!="open"&&total!=5',
    'state!="open","done',
  ];
  const statuses = [];
  for (const where of mistakes) statuses.push([where, (await purge(`${where} --dry-run`)).status]);
  expect(statuses).toEqual(mistakes.map((where) => [where, 2]));
  expect(await purge('state!=open')).toMatchObject({ status: 0 });
  expect(await all('orders')).toMatchObject([{ id: 1 }]);
});

test('without a shape, a bound of another type than the stored values causes a warning', async () => {
  const { client, kvorum } = await shell();
  await client
    .collection(defineCollection('days', { schema: z.any(), key: 'id' }))
    .insert({ id: '2026-01-01' });
  expect(await kvorum('count days --where id<2026-02-01')).toMatchObject(
    ended(0, 'no document has a value of that type in id'),
  );
  expect(await kvorum('count days --where id<"2026-02-01"')).toMatchObject({ stdout: '1\n', stderr: '' });
});

test('a condition compares values of one type, and null only by equality', async () => {
  const types: readonly (readonly [text: string, value: unknown][])[] = [
    [
      ['-1.5', -1.5],
      ['9', 9],
      ['10', 10],
    ],
    [
      ['1999-12-31', new Date('1999-12-31')],
      ['2026-01-31T12:00Z', new Date('2026-01-31T12:00Z')],
    ],
    [
      ['""', ''],
      ['"100"', '100'],
      ['B', 'B'],
      ['a', 'a'],
    ],
    [['null', null]],
  ];
  const all = types.flatMap((values, type) =>
    values.map(([text, value], rank) => ({ text, value, type, rank })),
  );
  const [one, operators] = [fc.constantFrom(...all), fc.constantFrom('=', '!=', '<', '<=', '>', '>=')];
  const property = fc.property(
    one,
    operators,
    one,
    fc.constantFrom('', ' '),
    (stored, operator, given, space) => {
      const order =
        stored.type === given.type && stored.value !== null ? stored.rank - given.rank : Number.NaN;
      const expected = {
        '=': stored === given,
        '!=': stored !== given,
        '<': order < 0,
        '<=': order <= 0,
        '>': order > 0,
        '>=': order >= 0,
      };
      const { holds } = parseCondition(['a.b', operator, given.text].join(space));
      expect([holds({ a: { b: stored.value } }), holds({ a: { b: stored.value ?? undefined } })]).toEqual([
        expected[operator],
        expected[operator],
      ]);
    },
  );
  await fc.assert(property, { numRuns: 500 });
});

test('an import converts before the schema runs, and names what it would lose', async () => {
  const { kvorum, file, all } = await shell();
  const library = new URL('../../../../../dist/package/index.js', import.meta.url).href;
  const schema = file(
    'schema.mjs',
    `import { z } from '${import.meta.resolve('zod')}'; import { defineCollection } from '${library}';
    export const people = defineCollection('people', { key: 'id', schema: ${SCHEMA} });`,
  );
  const load = (name: string, text: string, flags = '') =>
    kvorum(`import people ${file(name, text)} --schema ${schema}${flags}`);
  const csv = 'id,is_admin,credits,data,old\n1,f,500,"{""a"":1}",x\n';
  expect(await load('a.csv', csv)).toMatchObject(ended(2, '--ignore is_admin'));
  expect(await load('a.csv', csv, ' --ignore is_admin,old,odl')).toMatchObject(ended(2, 'names odl'));
  const { stderr } = await load('a.csv', csv, ' --dry-run --ignore odl --force');
  for (const text of ['drops is_admin', 'drops old', 'data has JSON that stays text', 'names odl'])
    expect(stderr).toContain(text);
  const flags = ' --rename is_admin=admin --ignore old --type data=json';
  expect(await load('a.csv', csv, flags)).toMatchObject({
    status: 0,
    stderr: expect.not.stringContaining('warning'),
  });
  expect(await all('people')).toEqual([{ id: 1, admin: false, credits: 500, data: { a: 1 } }]);
  expect(await load('a.csv', 'id,admin\n2,nein\n')).toMatchObject(ended(2, 'admin must be boolean'));
  expect(await load('a.csv', 'id,credits\n2,many\n')).toMatchObject(ended(2, 'credits must be number'));
  expect(await load('a.csv', 'Nr\n2\n')).toMatchObject(ended(2, '--rename Nr=FIELD'));
  expect(await load('a.csv', 'id,a\n2,3\n', ' --rename a=id')).toMatchObject(ended(2, 'two fields id'));
  expect(await load('a.json', '{"id":2,"data":[{"$oid":"65b0"}]}')).toMatchObject(
    ended(0, 'data.0 has $oid'),
  );
});

test.each([
  ...['2026/01/03', '2026.1.3', '2026-1-3', '2026. 01. 03.', '20260103', '2026-Jan-03', '2026年1月3日'].map(
    (text) => [text, '2026-01-03T00:00Z'],
  ),
  ...[
    '2026/01/03 14:05:00',
    '2026/1/3 2:05 PM',
    '20260103T140500Z',
    '2026-01-03 16:05+02',
    '2026-01-03 14:05 GMT',
    '2026-01-03T08:35:00-0530',
  ].map((text) => [text, '2026-01-03T14:05Z']),
  ...[
    '2026/02/30',
    '2026/31/01',
    '03/01/2026',
    '26/01/03',
    '2026-01-03 14:05 EST',
    '2026-01-03 14:05 PM',
    '2026-01-03 BC',
  ].map((text) => [text, undefined]),
])('the date %s is %s', (text = '', expected) => {
  expect(toType(text, 'date')).toEqual(expected && new Date(expected));
});

test('an older shape permits writes, but counts for imports and filters only while a stored value needs it', async () => {
  const { client, kvorum, file, all } = await shell();
  const shaped = (price: z.ZodType, name: string) =>
    client.collection(
      defineThings(z.object({ id: z.number(), price, pay: z.object({ [name]: z.number() }).optional() }), {
        indexes: { [name]: { on: [`pay.${name}`] } },
      }),
    );
  await shaped(z.string(), 'paidAt').ready();
  await shaped(z.number(), 'settledAt').ready();
  await kvorum(`import things ${file('a.csv', 'id,price\n1,12\n')} --yes`);
  const cleanup = 'delete-many things id --where pay.paidAt=null --yes';
  expect(await kvorum(cleanup)).toMatchObject(ended(2, 'has the field pay.paidAt'));
  expect(await kvorum('count things id --where price=low')).toMatchObject(ended(0, 'the schema has number'));
  expect(await all('things')).toEqual([{ id: 1, price: 12 }]);
  expect(await kvorum('put things {"id":2,"price":"low","pay":{"paidAt":1}}')).toMatchObject({ status: 0 });
  expect(await kvorum('count things id --where price=low')).toMatchObject({ stdout: '1\n', stderr: '' });
  expect(await kvorum(cleanup)).toMatchObject({ status: 0 });
  await kvorum(`import things ${file('b.csv', 'id,price\n3,high\n')} --yes`);
  expect(await all('things')).toMatchObject([{ price: 'low' }, { price: 'high' }]);
});

const derive = ({ id }: { id: number }) => (id === 200 ? { day: 'never' } : {});

test('under the shape of a derive without derived from 0.22, writes are refused, and --where goes by the stored kinds', async () => {
  const { client, kvorum, file } = await shell();
  const defined = defineThings(z.object({ id: z.number(), day: z.date() }));
  await client.collection(defined).ready();
  const shape = JSON.stringify([
    { ...defined.shape.stored[0], items: [{ kind: 'any' }], derivesAnyField: true },
  ]);
  await sendCommand(client.channel, { kind: 'publish', collection: 'things', shape }, {});
  const things = await client.collections.open('things', { force: true });
  const fill = (length: number) =>
    things.insertMany(Array.from({ length }, (_, id) => ({ id, day: new Date(0), ...derive({ id }) })));
  const lines = [
    'put things {"id":150,"day":"a"}',
    'update things 151 {"day":"b"}',
    'increment things 151 visits',
    'update-many things id --equal 152 --set {"day":"c"} --yes',
    `import things ${file('a.jsonl', '{"id":153,"day":"d"}')} --yes`,
    `import things ${file('a.csv', 'id,day\n154,e\n')} --yes`,
  ];
  const purge = 'delete-many things id --where day!=never --yes';
  await fill(200);
  for (const line of lines) expect(await kvorum(line)).toMatchObject(ended(2, 'would leave stale'));
  expect(await kvorum(purge)).toMatchObject(ended(2, 'day'));
  await fill(201);
  expect(await kvorum(purge)).toMatchObject({ status: 0 });
});

test('an import accepts the enum values of an older shape with a warning, and no others', async () => {
  const { client, kvorum, file, all } = await shell();
  for (const [status, level] of [
    ['paused', 2],
    ['gone', 3],
  ] as const) {
    const schema = z.object({
      id: z.number(),
      status: z.enum(['active', status]),
      level: z.literal([1, level]),
    });
    await client.collection(defineThings(schema)).ready();
  }
  const load = (row: string) => kvorum(`import things ${file('a.csv', `id,status,level\n${row}\n`)} --yes`);
  expect(await load('1,paused,2')).toMatchObject(ended(0, 'by the newest schema, status must be'));
  expect(await load('2,pasued,1')).toMatchObject(ended(2, 'not "pasued"'));
  expect(await all('things')).toEqual([{ id: 1, status: 'paused', level: 2 }]);
  const rows = file('a.jsonl', '{"id":3,"level":1}\n{"id":4,"status":"paused","level":1}\n');
  expect((await kvorum(`import things ${rows} --yes --force`)).stderr).toMatch(
    /newest schema, status.*requires status/s,
  );
});
