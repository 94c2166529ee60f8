/** Imports of other databases' exports. The samples of PostgreSQL and SQLite are as psql and sqlite3 write them. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { clientOf } from '../../../../client/fixture.ts';
import { InProcessCluster } from '../../../../node/in-process-cluster.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { type Ended, run } from '../../../run-cli.ts';

type Importer = (
  file: string,
  content: string | Uint8Array,
  flags?: string,
) => Promise<Ended & { readonly documents: unknown }>;

const DEFINITION = `
import { z } from '${import.meta.resolve('zod')}';
import { defineCollection, each } from '${new URL('../../../../../dist/package/index.js', import.meta.url).href}';
const schema = z.object({
  id: z.number(), name: z.string(), price: z.number(), big: z.bigint(), ok: z.boolean(), at: z.date(), tags: z.array(z.string()),
  meta: z.object({ seen: z.date() }).optional(), raw: z.instanceof(Uint8Array).nullable(), zip: z.string(), role: z.string().default('guest'),
});
export const items = defineCollection('items', { schema, key: 'id', indexes: { byZip: { on: ['zip'], unique: true }, byTime: { on: ['at'] }, byTag: { on: [each('tags')] } } });
`;
const POSTGRES_CSV = String.raw`id,name,price,big,ok,at,tags,meta,raw,zip
1,"Zoë, ""Z""${'\r\n'}Jr",19.99,9007199254740993,t,2026-01-02 10:00:00.123+00,"{red,""dark \""blue\""""}","{""seen"": ""2026-01-01""}",\x00ff,01234
2,"",0.5,2,f,1960-04-30 22:00:00+02,{},,,10115
`;
const ROW_TO_JSON = String.raw`{"id":1,"name":"Zoë, \"Z\"\r\nJr","price":19.99,"big":9007199254740993,"ok":true,"at":"2026-01-02T10:00:00.123+00:00","tags":["red","dark \"blue\""],"meta":{"seen": "2026-01-01"},"raw":"\\x00ff","zip":"01234"}
{"id":2,"name":"","price":0.5,"big":2,"ok":false,"at":"1960-04-30T22:00:00+02:00","tags":[],"meta":null,"raw":null,"zip":"10115"}
`;
const ITEMS = [
  {
    id: 1,
    name: 'Zoë, "Z"\r\nJr',
    price: 19.99,
    big: 9_007_199_254_740_993n,
    ok: true,
    at: new Date('2026-01-02T10:00:00.123Z'),
    tags: ['red', 'dark "blue"'],
    meta: { seen: new Date('2026-01-01') },
    raw: new Uint8Array([0, 255]),
    zip: '01234',
    role: 'guest',
  },
  {
    id: 2,
    name: '',
    price: 0.5,
    big: 2n,
    ok: false,
    at: new Date('1960-04-30T20:00Z'),
    tags: [],
    raw: null,
    zip: '10115',
    role: 'guest',
  },
];

async function importer(): Promise<Importer> {
  const cluster = await InProcessCluster.start(1);
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  const [cwd, endpoints] = [temporaryDirectory(), [cluster.address(1)]];
  writeFileSync(join(cwd, 'items.mjs'), DEFINITION);
  const { collections } = clientOf(endpoints);
  return async (file, content, flags = '') => {
    writeFileSync(join(cwd, file), content);
    const given = flags.replace('SCHEMA', join(cwd, 'items.mjs')).split(' ').filter(Boolean);
    const ended = await run(['collection', 'import', 'items', join(cwd, file), ...given], {
      endpoints,
      cwd,
      env: { KVORUM_TIMEOUT: '30s' },
    });
    const status = await collections.describe('items');
    const page = status && (await (await collections.open('items')).query(status.key));
    return { ...ended, documents: page?.documents ?? [] };
  };
}

const AT = new Date('2026-01-31T14:05Z');

test.each([
  ['CSV of psql, by a schema', 'a.csv', POSTGRES_CSV, '--schema SCHEMA', ITEMS],
  ['row_to_json, by a schema', 'a.jsonl', ROW_TO_JSON, '--schema SCHEMA', ITEMS],
  [
    'CSV of a German Excel',
    'a.csv',
    '\ufeffsep=;\r\nid;price;at;note;\r\n;;;;\r\n007;1.234,5;31.01.2026 14:05;;\r\n',
    '--key-field id --type price=number-comma,at=date-dmy',
    [{ id: '007', price: 1_234.5, at: AT, note: null }],
  ],
  [
    'tab-separated text of an American Excel',
    'a.txt',
    'id\tok\tat\r\n1\tTRUE\t1/31/2026 2:05 PM\r\n',
    '--key-field id --format csv --type id=number --type ok=boolean,at=date-mdy',
    [{ id: 1, ok: true, at: AT }],
  ],
  [
    'JSON of sqlite3',
    'a.json',
    '[{"id":1,"price":19.989999999999998436,"ok":1,"at":1769868300,"meta":"{\\"a\\":1}"},\n{"id":2,"at":null}]',
    '--key-field id --type ok=boolean,at=date-seconds,meta=json',
    [
      { id: 1, price: 19.99, ok: true, at: AT, meta: { a: 1 } },
      { id: 2, at: null },
    ],
  ],
  [
    'MongoDB Extended JSON',
    'a.json',
    JSON.stringify({
      _id: { $oid: '65b000000000000000000001' },
      numbers: [
        { $numberInt: '1' },
        { $numberLong: '2' },
        { $numberDouble: '-Infinity' },
        { $numberDecimal: '1.50' },
      ],
      big: { $numberLong: '9007199254740993' },
      times: [{ $date: AT }, { $date: { $numberLong: '-1000' } }],
      raw: { $binary: { base64: 'AP8=', subType: '00' } },
      uuid: { $binary: { base64: 'AAECAwQFBgcICQoLDA0ODw==', subType: '04' } },
    }),
    '--key-field _id --type big=bigint',
    [
      {
        _id: '65b000000000000000000001',
        numbers: [1, 2, -Infinity, 1.5],
        big: 9_007_199_254_740_993n,
        times: [AT, new Date(-1_000)],
        raw: new Uint8Array([0, 255]),
        uuid: '00010203-0405-0607-0809-0a0b0c0d0e0f',
      },
    ],
  ],
])('%s is imported with its types, and without a warning', async (_, file, content, flags, expected) => {
  const { status, stderr, documents } = await (await importer())(file, content, flags);
  expect([status, stderr]).toEqual([0, expect.not.stringContaining('warning')]);
  expect(documents).toEqual(expected);
});

test('another type than in an index, text that looks like a number, and a rounded number cause warnings', async () => {
  const load = await importer();
  await load('a.csv', POSTGRES_CSV, '--schema SCHEMA');
  const { status, stderr } = await load(
    'b.csv',
    'id,at,count,share\n3,2026-01-01,7,0.12345678901234567890123\n',
    '--type at=text,share=number,cuont=number --force',
  );
  expect(status).toBe(0);
  for (const text of [
    'line 2: at has the type text, but its index holds the type date',
    '--type count=number',
    'line 2: share: 0.12345678901234567890123 is rounded',
    '--type names cuont',
  ])
    expect(stderr).toContain(text);
});

test('invalid and refused lines are named, and --continue imports the others', async () => {
  const load = await importer();
  const rows = [
    '3,c,1,1,t,2026-01-01,{},,,10115',
    '4,d,much,1,t,2026-01-01,{},,,4',
    '5,e',
    '6,f,1,1,t,2026-01-01,{},,,6',
  ];
  const file = POSTGRES_CSV + rows.join('\n');
  expect(await load('a.csv', file, '--schema SCHEMA')).toMatchObject({ status: 2, documents: [] });
  const { status, stderr, documents } = await load('a.csv', file, '--schema SCHEMA --continue');
  expect([status, documents]).toMatchObject([2, [{ id: 1 }, { id: 2 }, { id: 6 }]]);
  for (const text of [
    /line 5: .*byZip/,
    /line 6: .*price/,
    /line 7: it has 2 of/,
    /3 lines skipped; 3 documents imported/,
  ])
    expect(stderr).toMatch(text);
  expect(stderr.match(/(?<=^skipped line )\d+/gm)).toEqual(['5', '6', '7']);
});

test('--null names the unquoted cell that means null', async () => {
  const load = await importer();
  const { documents } = await load('a.csv', 'id,a,b,c\nx,\\N,"\\N",\n', '--key-field id --null \\N');
  expect(documents).toEqual([{ id: 'x', a: null, b: '\\N', c: '' }]);
  expect(await load('a.json', '{"id":"y"}', '--null NULL')).toMatchObject({ status: 2, documents });
});

test('--key-from fills the key with the converted fields, before the schema validates', async () => {
  const load = await importer();
  const schema = join(temporaryDirectory(), 'lines.mjs');
  const definition =
    "export const items = defineCollection('items', { schema: z.object({ id: z.string(), a: z.string(), b: z.number() }), key: 'id' });";
  writeFileSync(schema, DEFINITION.replace(/const schema[^]*/, definition));
  const { documents } = await load('a.csv', 'a,b\n"x,1",2\nx,1\n', `--schema ${schema} --key-from a,b`);
  expect(documents).toEqual([
    { id: '["x",1]', a: 'x', b: 1 },
    { id: '["x,1",2]', a: 'x,1', b: 2 },
  ]);
  for (const [csv, parts] of [
    ['a,b\nx,\n', 'a,b'],
    ['id,a,b\nk,x,1\n', 'a,b'],
    ['a,b\nx,1\n', 'a,c'],
    ['a,b\nx,1\n', 'a,id'],
  ] as const)
    expect(await load('a.csv', csv, `--key-from ${parts}`)).toMatchObject({
      status: 2,
      stderr: expect.stringContaining('--key-from'),
      documents,
    });
});

test.each([
  ['Customers, 2026\n\nas of "May"\nid;name\n1;Ann\n', '', 4],
  ['sep=;\r\nCustomers;\r\nno;name\r\n1;Ann', '--rename no=id', 3],
])('a title above the header with the key field is skipped: %j', async (content, flags, line) => {
  const { documents, stderr } = await (await importer())('a.csv', content, `--key-field id ${flags}`);
  expect(documents).toEqual([{ id: '1', name: 'Ann' }]);
  expect(stderr).toContain(`skipping the title above the header on line ${line}`);
});

test('a header that yields the key is no title, although a later cell names the key field', async () => {
  const { documents } = await (await importer())('a.csv', 'name\nid\n', '--key-field id --key-from name');
  expect(documents).toEqual([{ id: '["id"]', name: 'id' }]);
});

test('rows of data are no title, although a later one has the name of the key field', async () => {
  const imported = await (await importer())('a.csv', 'code,lang\nUS,en\nID,id\nDE,de\n', '--key-field id');
  expect(imported).toMatchObject({
    status: 2,
    documents: [],
    stderr: expect.stringContaining('lacks the key field'),
  });
});

test('the refusals of a European spreadsheet name each flag that it needs', async () => {
  const load = await importer();
  const file = Buffer.from(
    'ID;At;price;note\r\nu1;14.03.2026;12,50;Zoë \x80\r\nu2;01.02.2026;-1\xa0234,5;\r\n',
    'latin1',
  );
  expect((await load('a.csv', file, '--key-field id')).stderr).toContain('--encoding windows-1252');
  const attempt = (flags: string) => load('a.csv', file, `--encoding windows-1252 --key-field ${flags}`);
  for (const [flags, advice] of [
    [
      'ID --type At=date',
      /line 2: .* with --type At=date-dmy\n.* with --type At=date-dmy or --type At=date-mdy/,
    ],
    ['ID --type price=number', 'with --type price=number-comma\n'],
  ] as const) {
    const { stderr, documents } = await attempt(flags);
    expect(stderr).toMatch(advice);
    expect(documents).toEqual([]);
  }
  expect((await attempt('ID --type At=date-dmy,price=number-comma')).documents).toEqual([
    { ID: 'u1', At: new Date('2026-03-14'), price: 12.5, note: 'Zoë €' },
    { ID: 'u2', At: new Date('2026-02-01'), price: -1_234.5, note: null },
  ]);
});

test('neither a schema nor a published shape guesses a decimal mark', async () => {
  const load = await importer();
  await load('a.csv', POSTGRES_CSV, '--schema SCHEMA');
  const file = POSTGRES_CSV.replace('19.99', '"1,234"');
  for (const flags of ['--schema SCHEMA', ''])
    expect((await load('a.csv', file, flags)).stderr).toContain(
      '--type price=number-comma or --type price=number-point',
    );
  const { documents } = await load('a.csv', file, '--schema SCHEMA --type price=number-point');
  expect(documents).toMatchObject([{ price: 1_234 }, { price: 0.5 }]);
});

test('text that fits two date formats causes a warning with both', async () => {
  const { stderr } = await (await importer())('a.csv', 'id;at\na;01/02/2026', '--key-field id');
  expect(stderr).toContain('at fits both date-dmy and date-mdy');
});

test.each([
  ['inside two cells', '1,5" pipe', '4,7" pipe'],
  ['at the start of two cells', '1,"pipe', '4,"pipe'],
  ['that is never closed', '1,"pipe', '4,pipe,5'],
])('a stray quotation mark %s loses no other row', async (_, one, other) => {
  const file = `id,name\r\n${one}\r\n2,valve\r\n3,washer\r\n${other}\r\n5,tap\r\n`;
  const { status, stderr, documents } = await (
    await importer()
  )('a.csv', file, '--key-field id --type id=number --continue');
  expect(documents).toEqual([
    { id: 2, name: 'valve' },
    { id: 3, name: 'washer' },
    { id: 5, name: 'tap' },
  ]);
  expect(stderr).toMatch(/line 2: a quotation mark is .*\n.*line 5: /);
  expect(status).toBe(2);
});

test('a cell with line breaks stays whole after a stray quotation mark', async () => {
  const file = 'id,name\na,"pipe\nb,"one\n""two""\nc,three"\nd,5" tap\n';
  const { stderr, documents } = await (await importer())('a.csv', file, '--key-field id --continue');
  expect(documents).toEqual([{ id: 'b', name: 'one\n"two"\nc,three' }]);
  expect(stderr).toMatch(/line 2: a quotation mark is not closed.*\n.*line 6: a quotation mark is misplaced/);
});

test.each([',', ';', '\t'])(
  'a space after the separator %j is not stored, if the header has it too',
  async (separator) => {
    const rows = [
      ['id', 'name', 'city'],
      ['a', 'Anna Miller', 'Berlin'],
      ['b', '" Stone, Bob"', ''],
      ['c', '', '"Rome"'],
    ];
    const file = rows.map((cells) => cells.join(`${separator} `)).join('\n');
    expect((await (await importer())('a.csv', file, '--key-field id')).documents).toEqual([
      { id: 'a', name: 'Anna Miller', city: 'Berlin' },
      { id: 'b', name: ' Stone, Bob', city: null },
      { id: 'c', name: null, city: 'Rome' },
    ]);
  },
);

test('a value that starts with a space is kept as PostgreSQL exports it', async () => {
  const { documents } = await (await importer())('a.csv', 'id,code\na,  indented\n', '--key-field id');
  expect(documents).toEqual([{ id: 'a', code: '  indented' }]);
});

test('headings match the fields of a schema, and then of its published shape, in any letter case', async () => {
  const load = await importer();
  const file = POSTGRES_CSV.replace(/.*/, (header) => header.toUpperCase());
  expect(await load('a.csv', file, '--schema SCHEMA')).toMatchObject({ status: 0, documents: ITEMS });
  const { documents } = await load(
    'a.csv',
    file.replace('ZIP', 'Zip,Role').replaceAll(/,(\d{5})$/gm, ',$1,admin'),
  );
  expect(documents).toMatchObject(ITEMS.map(({ id, zip }) => ({ id, zip, role: 'admin' })));
});

test('headings match the flags, and then the stored documents, in any letter case', async () => {
  const load = await importer();
  const flags = '--key-field id --type age=number --rename town=city --ignore note';
  expect((await load('a.csv', 'Title\nID,AGE,TOWN,NOTE,Zip\na,7,Rome,x,1', flags)).documents).toEqual([
    { id: 'a', age: 7, city: 'Rome', Zip: '1' },
  ]);
  expect((await load('a.csv', 'Id,CITY,ZIP\na,Oslo,2')).documents).toEqual([
    { id: 'a', city: 'Oslo', Zip: '2' },
  ]);
  expect((await load('a.csv', 'id,City,CITY\na,b,c')).documents).toEqual([{ id: 'a', City: 'b', CITY: 'c' }]);
});

test('a field of JSON in another letter case is refused with the flag that it needs', async () => {
  const load = await importer();
  const attempt = async (flags: string) =>
    (await load('a.json', '{"ID":"a","At":"2026-01-01"}', flags)).stderr;
  expect(await attempt('--key-field id')).toContain('use --key-field ID, or --rename ID=id');
  expect(await attempt('--key-field ID --type at=date')).toContain('use --type At=date');
});

test.each([
  [['Name,\nfirst', 'id']],
  [['Full\nname', 'Home\ntown', 'id']],
  [['id', 'Name, first, last']],
  [['id', 'Name, first\nand last']],
])('the separator is found beside the quoted headings %j', async (headings) => {
  const rows = [headings.map((name) => (name === 'id' ? name : `"${name}"`)), headings.map(() => 'a')];
  const file = rows.map((cells) => cells.join(';')).join('\n');
  expect((await (await importer())('a.csv', file, '--key-field id')).documents).toEqual([
    Object.fromEntries(headings.map((name) => [name, 'a'])),
  ]);
});

test('a failure that --continue cannot skip does not advise that flag again', async () => {
  const file = Buffer.from('id,name\n1,Zoë\n', 'latin1');
  const { status, stderr } = await (await importer())('a.csv', file, '--key-field id --continue');
  expect(status).toBe(2);
  expect(stderr).toContain('--encoding');
  expect(stderr).not.toContain('--continue');
});
