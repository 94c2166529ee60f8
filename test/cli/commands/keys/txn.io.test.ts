import { expect, test } from 'vitest';
import { setUp } from '../../../client/fixture.ts';
import { run } from '../../run-cli.ts';

const CHANGE = `# a seat for ann
value("seats left") = 3
missing(ann)

put "seats left" 2
put ann "row 1, \\"left\\"" --ttl 1h
get --prefix seats
delete nobody

get ann
`;

test('a transaction from a file runs one of its branches, and prints the results', async () => {
  const { cluster, client } = await setUp();
  const { endpoints } = cluster;
  await client.kv.put('seats left', '3');
  const first = await run(['txn', '-'], { endpoints, input: CHANGE });
  expect(first).toEqual({
    status: 0,
    stdout: 'success\nrevision 3\nrevision 3\n"seats left" 2\ndeleted 0\n',
    stderr: '',
  });
  const second = await run(['txn', '--json'], { endpoints, input: CHANGE });
  expect(second.status).toBe(1);
  expect(JSON.parse(second.stdout)).toMatchObject({
    outcome: 'failure',
    revision: 3,
    results: [{ key: 'ann', value: 'row 1, "left"', version: 1 }],
  });
});

test('operations accept ranges and leases in the notation of etcdctl', async () => {
  const { cluster, client } = await setUp();
  const { endpoints } = cluster;
  for (const key of ['a', 'b', 'c', 'd']) await client.kv.put(key, '1');
  await client.leases.grant({ id: 0x2f1an, ttlMs: 60_000 });
  const input =
    '\nget a c\nget a ""\nget --limit=1 a c\ndel b d\nput --lease=2f1a e 1\nput f 1 --lease 2f1a\n';
  const { stdout, stderr } = await run(['txn', '--json'], { endpoints, input });
  expect(stderr).toBe('');
  expect(JSON.parse(stdout)).toMatchObject({
    outcome: 'success',
    results: [
      { entries: [{ key: 'a' }, { key: 'b' }], more: false },
      { key: 'a' },
      { entries: [{ key: 'a' }], more: true },
      { deleted: 2 },
      { version: 1 },
      { version: 1 },
    ],
  });
  expect((await client.kv.timeToLive('e'))?.lease).toBe(0x2f1an);
  expect((await client.kv.timeToLive('f'))?.lease).toBe(0x2f1an);
});

test('a transaction reports which of its ranges were truncated', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  await client.kv.put('a/1', '');
  for (const key of ['a/2', 'a/3']) await client.kv.put(key, 'x'.repeat(1_200_000));
  const input = '\nget a/ --prefix\nget a/ --prefix --limit 1\nget a/ a/2\n';
  const { stdout, stderr, status } = await run(['txn', '--quiet'], { endpoints, input });
  expect([status, stdout.match(/^a\/\d/gm)]).toEqual([0, ['a/1', 'a/2', 'a/1', 'a/1']]);
  expect(stderr).toMatch(/^get "a\/" returned only its first 2 keys.*\nRead the rest .*\n$/);
  const { stderr: nothing } = await run(['txn', '--json'], { endpoints, input });
  expect(nothing).toBe('');
});

test('text in single quotes is taken literally, as in a shell', async () => {
  const { cluster, client } = await setUp();
  await client.kv.put('a b', '1 2');
  const input = `value('a b') = '1 2'\n\nput 'a b' 'say "hi" \\n'\nput c it's\n`;
  expect(await run(['txn', '-'], { endpoints: cluster.endpoints, input })).toMatchObject({ stderr: '' });
  expect((await client.kv.get('a b'))?.text()).toBe(String.raw`say "hi" \n`);
  expect((await client.kv.get('c'))?.text()).toBe("it's");
});

test('a transaction file may have Windows line endings and empty lines at its end', async () => {
  const { cluster, client } = await setUp();
  const { endpoints } = cluster;
  const text = 'exists(grün)\r\n\r\nput a "ü"\r\n\r\nput b 1\r\n\r\n\r\n  \r\n';
  const marked = `\uFEFF${text}`;
  for (const input of [text, marked, Buffer.from(marked, 'utf16le')]) {
    await client.kv.put('grün', '1');
    expect(await run(['txn', '-'], { endpoints, input })).toMatchObject({ status: 0, stderr: '' });
    expect((await client.kv.get('a'))?.text()).toBe('ü');
    await client.kv.delete('a');
  }
});

test('a transaction or an import in another encoding is refused with its line, until --encoding names it', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  for (const [command, text] of [
    ['txn', '\nput grün 1'],
    ['import', '\n{"key":"grün","value":"1"}'],
    ['consul import', '[\n{"key":"grün","flags":0,"value":"MQ=="}]'],
  ] as const) {
    const words = [...command.split(' '), '-'];
    const input = Buffer.from(text, 'latin1');
    expect(await run(words, { endpoints, input })).toMatchObject({
      status: 2,
      stderr: expect.stringMatching(/line 2: the file is not UTF-8.*--encoding/),
    });
    expect(await run([...words, '--encoding', 'windows-1252'], { endpoints, input })).toMatchObject({
      status: 0,
    });
    expect((await client.kv.get('grün'))?.text()).toBe('1');
    await client.kv.delete('grün');
  }
});

test('an invalid line in a transaction is reported, and nothing is changed', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  for (const [input, message] of [
    ['\uFEFF\n', 'the transaction is empty'],
    ['mod(a) 3\n', 'line 1: a comparison looks like mod("key") = 17'],
    ['mod(a) = b\n', 'line 1: It must be a whole number'],
    ['\nput a 1\nput b\n', 'line 3: it must be put KEY VALUE'],
    ['\nput a 1 --tll 3s\n', 'line 2: there is no flag --tll here'],
    ['\nput a "1\n', 'line 2: the quote at character 7 is not closed'],
    ["\nput a '1\n", 'line 2: the quote at character 7 is not closed'],
    ['\nset a 1\n', 'line 2: an operation must start with get, put, delete or command'],
    ['\nput a 1\n\n\n\nput b 1\n', 'line 6: nothing can follow the third part'],
    ['\nput a 1\nput a 2\n', 'a transaction changes a key only once'],
    ['\nput a 1\ncommand nothing {"kind":"x"}\n', 'no state machine named "nothing"'],
  ] as const) {
    const result = await run(['txn', '-'], { endpoints, input });
    expect([result.status, result.stderr]).toEqual([2, expect.stringContaining(message)]);
  }
  const order = '{"kind":"create-order","userId":1,"productId":1,"quantity":1}';
  const refused = await run(['txn', '-'], { endpoints, input: `\nput a 1\ncommand shop ${order}\n` });
  expect([refused.status, refused.stderr]).toEqual([6, expect.stringContaining('unknown-user')]);
  expect(await client.kv.count({ prefix: '' })).toBe(0);
});
