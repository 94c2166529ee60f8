import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { z } from 'zod';
import type { Client } from '../../../../../src/client/client.ts';
import { defineCollection, each } from '../../../../../src/client/collection/define-collection.ts';
import { toTypedJson } from '../../../../../src/lib/codec/typed-json.ts';
import { fill, plainTickets, ticket, tickets } from '../../../../client/collection/fixture.ts';
import { clientOf } from '../../../../client/fixture.ts';
import { GuardedCluster, tokenOf } from '../../../../node/guarded-cluster.ts';
import { InProcessCluster } from '../../../../node/in-process-cluster.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { runAtTerminal } from '../../../at-terminal.ts';
import { type Ended, run } from '../../../run-cli.ts';

const ENV = { KVORUM_TIMEOUT: '30s' };

interface Shell {
  readonly client: Client;
  readonly cwd: string;
  /** Runs a command line, as in a script. */
  readonly kvorum: (line: string, input?: string) => Promise<Ended>;
  readonly atTerminal: (line: string, typed?: string) => Promise<Ended>;
}

function shellOf(cluster: InProcessCluster): Shell {
  const options = { endpoints: [cluster.address(1)], cwd: temporaryDirectory(), env: ENV };
  return {
    client: clientOf(options.endpoints),
    cwd: options.cwd,
    kvorum: (line, input = '') => run(line.split(' '), { ...options, input }),
    atTerminal: (line, typed = '') => runAtTerminal(line.split(' '), typed, options),
  };
}

const linesOf = (documents: readonly object[]): string =>
  documents.map((each) => `${toTypedJson(each)}\n`).join('');
const endedWith = (status: number, text: string): object => ({
  status,
  stderr: expect.stringContaining(text),
});

test('`query` selects by typed values, counts, and continues with a cursor', async () => {
  await using cluster = await InProcessCluster.start(1);
  const { client, kvorum } = shellOf(cluster);
  await fill(client.collection(tickets), 5);
  const query = 'collection query tickets byStatus --equal open --gte 1970-01-01T00:00:02Z';
  const [page, count, prefixed, ...wrong] = await Promise.all([
    kvorum(`${query} --reverse --limit 2`),
    kvorum(`${query} --count`),
    kvorum('collection query tickets --starts-with t3 --json'),
    kvorum('collection query tickets byStatus --equal open --gte 31.01.1970'),
    kvorum('collection query tickets byMail'),
    kvorum('collection query tickets byEmail --equal a --gt b'),
  ]);
  expect(page.stdout.split('\n')).toEqual([
    'id  status  createdAt                 OTHER FIELDS',
    't4  open    1970-01-01T00:00:04.000Z  {"email":"4@example.com"}',
    't3  open    1970-01-01T00:00:03.000Z  {"email":"3@example.com"}',
    '',
  ]);
  expect(count.stdout).toBe('3\n');
  expect(JSON.parse(prefixed.stdout).documents).toEqual([JSON.parse(toTypedJson(ticket(3)))]);
  expect(wrong).toMatchObject([
    endedWith(0, '31.01.1970 has another type than the stored values'),
    endedWith(1, 'Its indexes are id, byEmail, byStatus.'),
    endedWith(2, 'more conditions than the index has fields (email)'),
  ]);
  const next = await kvorum(`${query} --reverse ${/--cursor \S+/.exec(page.stderr)?.[0]}`);
  expect(next).toMatchObject({
    stdout: expect.stringMatching(/^id .*\nt2 .*\n$/),
    stderr: expect.not.stringContaining('--cursor'),
  });
});

test('commands select by list items, alternatives and other fields, and write many documents', async () => {
  await using cluster = await InProcessCluster.start(1);
  const { client, kvorum, atTerminal } = shellOf(cluster);
  const posts = client.collection(
    defineCollection('posts', {
      schema: z.object({ id: z.number(), slug: z.string(), tags: z.array(z.number()), views: z.number() }),
      key: 'id',
      indexes: {
        byTag: { on: [each('tags'), 'views'] },
        bySlug: { on: ['slug'], unique: true, collation: 'caseless' },
      },
    }),
  );
  for (const id of [1, 2, 3])
    await posts.insert({ id, slug: `Post${id}`, tags: [id, id + 1], views: 9 - id });
  const idsOf = async (line: string): Promise<readonly number[]> =>
    [...(await kvorum(`collection ${line} --json`)).stdout.matchAll(/"id":(\d)/g)].map(([, id]) =>
      Number(id),
    );
  expect(await idsOf('query posts byTag --equal 2 --or 3')).toEqual([3, 2, 1]);
  expect(await idsOf('query posts byTag --equal 2 --or 3 --gt 6 --where slug=Post1')).toEqual([1]);
  expect(await idsOf('query posts bySlug --starts-with póst')).toEqual([]);
  expect(await idsOf('query posts bySlug --starts-with-ignore-case póst')).toEqual([1, 2, 3]);
  expect(await idsOf('get posts 3 1')).toEqual([3, 1]);
  expect(await idsOf('get posts POST2 --by bySlug')).toEqual([2]);
  expect((await kvorum('collection query posts byTag --equal 2 --or 3 --count')).stdout).toBe('3\n');
  expect((await kvorum('collection increment posts 1 views --by=-3')).stdout).toBe('5\n');
  expect(
    await Promise.all([
      kvorum('collection get posts 1 7'),
      kvorum('collection query posts byTag'),
      kvorum('collection query posts byTag --or 2'),
      kvorum('collection increment posts 1 slug'),
      kvorum('collection delete-many posts id'),
      kvorum('collection delete-many posts id --starts-with-ignore-case post --yes'),
      kvorum('collection delete-many posts id --starts-with-ignore-case post --dry-run'),
      kvorum('collection update-many posts id --set [] --yes'),
    ]),
  ).toMatchObject([
    endedWith(1, 'no document with the key 7'),
    endedWith(2, 'needs an --equal for each of tags'),
    endedWith(2, 'must follow an --equal'),
    endedWith(2, 'slug'),
    endedWith(2, '--yes'),
    endedWith(2, 'cannot ignore case'),
    endedWith(2, 'cannot ignore case'),
    endedWith(2, 'needs an object'),
  ]);
  expect(await kvorum('collection delete-many posts --where id!=null --dry-run')).toMatchObject({
    status: 0,
  });
  expect(await atTerminal('collection delete-many posts byTag --equal 2', 'n\n')).toMatchObject({
    stderr: expect.stringContaining('2 documents of posts'),
  });
  const updated = await kvorum('collection update-many posts byTag --equal 3 --set {"views":0} --yes --json');
  expect(JSON.parse(updated.stdout)).toMatchObject({ count: 2 });
  await kvorum('collection delete-many posts id --where views=0 --yes');
  expect(await idsOf('query posts')).toEqual([1]);
});

test('`show` and `list` report a failed index, and `drop` and `delete` ask first', async () => {
  await using cluster = await InProcessCluster.start(1);
  const { client, kvorum, atTerminal } = shellOf(cluster);
  for (const number of [1, 2]) await client.collection(plainTickets).insert(ticket(number, { email: 'a' }));
  await expect(client.collection(tickets).ready()).rejects.toMatchObject({ code: 'INDEX_FAILED' });
  await client.collections.limit('tickets', { documentsMax: 9 });
  const [show, list, ...refused] = await Promise.all([
    kvorum('collection show tickets'),
    kvorum('collection list'),
    atTerminal('collection drop tickets', 'n\n'),
    atTerminal('collection delete tickets t1', 'n\n'),
    kvorum('collection drop tickets --index='),
  ]);
  expect(show.stdout).toMatch(/^tickets +2 +\d+ B +id +at most 9 documents$/m);
  expect(show.stdout).toMatch(/^byEmail +email +yes +alphabetical +\d+ +failed, 1 violation$/m);
  expect(show.stdout).toMatch(/^byEmail +"t2" has the same values as "t1"$/m);
  expect(list.stdout).toMatch(/^tickets +2 +\d+ B +id +byEmail \(failed\), byStatus$/m);
  expect(refused).toMatchObject([
    endedWith(1, '  2 documents ('),
    endedWith(1, '  {"id":"t1"'),
    { status: 2 },
  ]);
  expect(await atTerminal('collection drop tickets --index byEmail', 'y\n')).toMatchObject({ status: 0 });
  expect(await client.collections.list()).toMatchObject([{ documents: 2, indexes: [{ name: 'byStatus' }] }]);
  expect(await kvorum('collection drop tickets')).toMatchObject({ status: 0 });
  expect(await client.collections.list()).toEqual([]);
});

test('an export imports into an equal collection, and control characters never reach a terminal', async () => {
  await using cluster = await InProcessCluster.start(1);
  const { client, cwd, kvorum, atTerminal } = shellOf(cluster);
  const odd = {
    id: -1,
    text: '\u001b[2J\u009b2J',
    at: new Date(-1),
    bytes: Uint8Array.of(0, 255),
    big: 2n ** 70n,
  };
  const documents = [
    odd,
    ...Array.from({ length: 1_100 }, (_, id) => ({ id, nested: { $date: 'text', a: [0.1] } })),
  ];
  const source = client.collection(
    defineCollection('source', { schema: z.looseObject({ id: z.number() }), key: 'id' }),
  );
  await Promise.all(documents.map((document) => source.insert(document)));
  const [exported, missing, ...printed] = await Promise.all([
    kvorum('collection export source all.jsonl'),
    kvorum('collection export nothing nothing.jsonl'),
    atTerminal('collection get source -1'),
    atTerminal('collection query source --limit 1'),
  ]);
  expect([exported, missing]).toMatchObject([
    endedWith(0, '1101 documents written to all.jsonl'),
    { status: 1 },
  ]);
  expect(existsSync(join(cwd, 'nothing.jsonl'))).toBe(false);
  for (const text of [...printed.map(({ stdout }) => stdout), readFileSync(join(cwd, 'all.jsonl'), 'utf8')])
    expect(text).toContain(String.raw`\u001b[2J\u009b2J`);
  const imported = await kvorum('collection import copy all.jsonl --key-field id --json');
  expect(JSON.parse(imported.stdout)).toEqual({ collection: 'copy', imported: 1_101, replaced: 0, kept: 0 });
  const copy = await client.collections.open('copy');
  const copied: unknown[] = [];
  for await (const document of copy.scan()) copied.push(document);
  expect(copied).toEqual(documents);
  expect(await kvorum('collection delete copy 7')).toMatchObject({ status: 0 });
  expect([await copy.get(7), await copy.count()]).toEqual([undefined, 1_100]);
});

test('`import` replaces existing documents after asking, or keeps them', async () => {
  await using cluster = await InProcessCluster.start(1);
  const { client, cwd, kvorum, atTerminal } = shellOf(cluster);
  const t = client.collection(tickets);
  await fill(t, 2);
  const changed = ticket(1, { email: 'new' });
  writeFileSync(join(cwd, 'new.jsonl'), linesOf([ticket(0), changed, ticket(2)]));
  expect(
    await Promise.all([
      atTerminal('collection import tickets new.jsonl', 'n\n'),
      kvorum('collection import tickets - --dry-run', linesOf([changed])),
      kvorum('collection import tickets new.jsonl --key-field email'),
      kvorum('collection import other new.jsonl'),
      kvorum('collection import other new.jsonl --key id'),
    ]),
  ).toMatchObject([
    endedWith(1, 'Replace 1 document?'),
    { status: 0, stdout: expect.stringMatching(/^\{"id":"t1".*\n$/) },
    endedWith(6, 'the key of "tickets" is the field id'),
    endedWith(1, '--key-field'),
    endedWith(2, '--key-field'),
  ]);
  expect((await kvorum('collection import tickets new.jsonl --keep')).stderr).toContain(
    '1 document imported, 2 existed\n',
  );
  expect(await t.get('t1')).toEqual(ticket(1));
  expect((await kvorum('collection import tickets new.jsonl')).stderr).toContain('3 of them replaced');
  expect(await t.get('t1')).toEqual(changed);
});

test('a failed import names the line, and says what it has imported', async () => {
  await using cluster = await InProcessCluster.start(1);
  const { client, cwd, kvorum } = shellOf(cluster);
  await fill(client.collection(tickets), 1);
  const broken = `${linesOf(Array.from({ length: 600 }, (_, id) => ({ id })))}{"id":\n`;
  writeFileSync(join(cwd, 'broken.jsonl'), broken);
  expect(
    await Promise.all([
      kvorum('collection import file broken.jsonl --key-field id'),
      kvorum('collection import pipe - --key-field id', broken),
      kvorum('collection import tickets - --keep', linesOf([ticket(1), ticket(0, { id: 'twin' })])),
    ]),
  ).toMatchObject([
    endedWith(2, 'nothing was imported:\n  line 601: it is incomplete JSON'),
    endedWith(2, 'stopped after line 500, with 500 documents imported:\n  line 601: '),
    endedWith(
      6,
      'with 1 document imported:\n  line 2 (key "twin"): another document of "tickets" has the same email',
    ),
  ]);
  expect(await client.collections.list()).toMatchObject([
    { name: 'pipe', documents: 500 },
    { name: 'tickets', documents: 2 },
  ]);
});

test('operators can set, show and remove the quota of a collection', async () => {
  await using cluster = await InProcessCluster.start(1);
  const { client, kvorum, atTerminal } = shellOf(cluster);
  expect(await kvorum('quota set --collection tickets --documents 2 --bytes 1MiB')).toMatchObject({
    status: 0,
  });
  await fill(client.collection(tickets), 2);
  expect(
    await Promise.all([
      kvorum('quota list'),
      kvorum('quota show --collection tickets --json'),
      kvorum('collection import tickets -', linesOf([ticket(5), ticket(6)])),
      kvorum('quota set --collection tickets --keys 1'),
      kvorum('quota set app/ --collection tickets --bytes 1'),
      atTerminal('quota delete --collection tickets', 'n\n'),
    ]),
  ).toMatchObject([
    { stdout: expect.stringMatching(/^COLLECTION +DOCUMENTS.*\ntickets +2 +2 +\d+ B +1.0 MiB +100 %\n$/) },
    { stdout: expect.stringContaining('"documentsMax":2') },
    endedWith(5, 'lines 1-2: the quota of the collection "tickets" is full'),
    endedWith(2, '--documents'),
    endedWith(2, 'either a prefix or --collection'),
    endedWith(1, 'collection tickets: at most 2 documents and 1.0 MiB'),
  ]);
  expect(await kvorum('quota delete --collection tickets')).toMatchObject({ status: 0 });
  expect(await client.collections.quotas()).toEqual([]);
});

test('a role grants permissions by collection, and only an owner may drop one', async () => {
  await using guarded = await GuardedCluster.start(1, { ann: [] });
  const endpoints = [guarded.cluster.address(1)];
  const as = (user: string, line: string): Promise<Ended> =>
    run(line.split(' '), { endpoints, env: { ...ENV, KVORUM_TOKEN: tokenOf(user) } });
  const root = clientOf(endpoints, { token: tokenOf('root') });
  await fill(root.collection(tickets), 2);
  await as('root', 'role add ann --replace --read collection:tick* --write collection:tickets');
  expect(await root.auth.roles()).toContainEqual(
    expect.objectContaining({ name: 'ann', read: ['collection:tick*'], write: ['collection:tickets'] }),
  );
  const lines = ['list --prefix tick', 'delete tickets t0', 'list', 'show other', 'drop tickets'];
  const ended = await Promise.all(lines.map((line) => as('ann', `collection ${line}`)));
  expect(ended.map(({ status }) => status)).toEqual([0, 0, 0, 5, 5]);
  await root.auth.setRole('ann', { own: ['collection:tickets'] });
  expect(await as('ann', 'collection drop tickets')).toMatchObject({ status: 0 });
});

test('`put` adds or replaces a document, `update` merges fields into it, and `count` counts', async () => {
  await using cluster = await InProcessCluster.start(1);
  const { client, kvorum } = shellOf(cluster);
  expect(await kvorum('collection put notes {"id":1}')).toMatchObject(endedWith(1, '--key-field'));
  const dated = '{"id":1,"old":true,"at":{"$date":"2026-01-31T00:00:00.000Z"}}';
  expect(await kvorum(`collection put notes ${dated} --key-field id`)).toMatchObject({ status: 0 });
  expect((await kvorum('collection update notes 1 {"tags":["a"]}')).stdout).toContain('"tags":["a"]');
  const notes = await client.collections.open('notes');
  expect(await notes.get(1)).toEqual({ id: 1, old: true, at: new Date('2026-01-31'), tags: ['a'] });
  const replaced = await kvorum('collection put notes - --json', '{"id":1,"text":"hi"}');
  expect(JSON.parse(replaced.stdout)).toMatchObject({ key: 1, created: false });
  await kvorum('collection put notes {"id":2}');
  expect(await kvorum('collection put notes {"text":"hi"}')).toMatchObject(endedWith(2, 'field "id"'));
  expect(await kvorum('collection put notes [1]')).toMatchObject(endedWith(2, 'needs an object'));
  expect(await kvorum('collection put notes {"a":1} --key-field a')).toMatchObject(
    endedWith(6, 'DEFINITION_CONFLICT'),
  );
  expect(await kvorum('collection update notes 3 {}')).toMatchObject(endedWith(1, 'no document'));
  expect(await notes.getMany([1, 2, 3])).toEqual([{ id: 1, text: 'hi' }, { id: 2 }, undefined]);
  expect((await kvorum('collection count notes')).stdout).toBe('2\n');
  expect((await kvorum('collections count notes --where text=hi --json')).stdout).toBe('{"count":1}\n');
});
