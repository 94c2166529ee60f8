import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { runAtTerminal } from '../../at-terminal.ts';
import { PROGRAM, run } from '../../run-cli.ts';
import { setUpNode } from '../../set-up-node.ts';

test('get and delete take several keys, and name those that are missing', async () => {
  const { cluster, client } = await setUpNode();
  const { endpoints } = cluster;
  const long = 'x'.repeat(100);
  await client.kv.put('a', '1');
  await client.kv.put('b', long);
  expect(await run(['get', 'b', 'a'], { endpoints })).toMatchObject({
    status: 0,
    stdout: `KEY  VALUE${' '.repeat(97)}REVISION\nb    ${long}  3\na    1${' '.repeat(101)}2\n`,
  });
  const json = await run(['get', 'a', 'nope', '--json'], { endpoints });
  expect(json).toMatchObject({ status: 1, stderr: expect.stringContaining('NOT_FOUND') });
  expect(JSON.parse(json.stdout)).toMatchObject({ entries: [{ key: 'a', value: '1', storeRevision: 3 }] });
  const { revision } = await client.kv.put('c', '1');
  const deleted = await run(['delete', 'a', 'nope', 'b', 'a'], { endpoints });
  expect(deleted).toMatchObject({ status: 1, stdout: 'deleted 2\n' });
  expect(deleted.stderr).toBe('error: there is no key "nope" (NOT_FOUND)\n');
  const { entries, revision: last } = await client.kv.range({ prefix: '' });
  expect([entries.map(({ key }) => key), last]).toEqual([['c'], revision + 1]);
});

test("deleting a prefix skips Kvorum's internal keys, unless the prefix names them", async () => {
  const { cluster, client } = await setUpNode();
  const { endpoints } = cluster;
  const fill = async (): Promise<void> => {
    for (const key of ['a', 'kv', 'kvorum', 'kvorum/gateway/keys', 'kvorum0', 'z'])
      await client.kv.put(key, '1');
  };
  const left = async (): Promise<readonly string[]> =>
    (await client.kv.range({ prefix: '' })).entries.map(({ key }) => key);
  await fill();
  const all = await run(['delete', '--all'], { endpoints });
  expect(all).toMatchObject({ status: 0, stdout: 'deleted 5\n' });
  expect(all.stderr).toBe("Kvorum's internal records under kvorum/ were kept: 1\n");
  expect(await left()).toEqual(['kvorum/gateway/keys']);
  expect(await run(['delete', '--prefix', 'kvo'], { endpoints })).toMatchObject({ status: 1, stdout: '' });
  await fill();
  const some = await run(['delete', '--prefix', 'kvorum', '--json'], { endpoints });
  expect(some).toMatchObject({ status: 0, stdout: '{"deleted":2,"left":1}\n', stderr: '' });
  expect(await left()).toEqual(['a', 'kv', 'kvorum/gateway/keys', 'z']);
  const txn = await run(['txn', '-'], { endpoints, input: '\ndelete --all\n' });
  expect(txn).toMatchObject({ status: 0, stdout: 'success\ndeleted 3\n' });
  expect(await left()).toEqual(['kvorum/gateway/keys']);
  const named = await run(['delete', '--prefix', 'kvorum/'], { endpoints });
  expect(named).toMatchObject({ status: 0, stdout: 'deleted 1\n', stderr: '' });
});

test('delete asks for confirmation in a terminal, and changes nothing unless the answer is yes', async () => {
  const { cluster, client } = await setUpNode();
  const { endpoints } = cluster;
  await client.kv.put('a', 'first');
  await client.kv.put('b', '2');
  for (const typed of ['n\n', '', '\n']) {
    const refused = await runAtTerminal(['delete', 'a'], typed, { endpoints });
    expect(refused).toMatchObject({ status: 1, stdout: '' });
    expect(refused.stderr).toMatch(/^ {2}a = first\n.*Delete this key\? \[y\/N\].*nothing was changed/s);
  }
  const shown = await run(['delete', '--all', '--dry-run'], { endpoints });
  expect(shown).toMatchObject({ status: 0, stdout: 'a\nb\n' });
  expect(await client.kv.count({ prefix: '' })).toBe(2);
  const both = await runAtTerminal(['delete', '--all'], 'y\n', { endpoints });
  expect(both).toMatchObject({ status: 0, stdout: 'deleted 2\n' });
  expect(both.stderr).toMatch(/^ {2}a\n {2}b\n.*Delete these 2 keys\? \[y\/N\]/s);
  expect((await runAtTerminal(['delete', 'a'], 'y\n', { endpoints })).stderr).toContain(
    'there is no key "a"',
  );
});

test('delete asks in the terminal even if standard error is redirected', async () => {
  const { cluster, client } = await setUpNode();
  await client.kv.put('user/ann', '1');
  const env = { ...process.env, NODE: process.execPath, PROGRAM, KVORUM_ENDPOINTS: cluster.endpoints.join() };
  const line = 'exec "$NODE" "$PROGRAM" delete --prefix user/ 2>/dev/null';
  const terminal = spawn('script', ['-qefc', line, '/dev/null'], { env });
  onTestFinished(() => void terminal.kill('SIGKILL'));
  const closed = once(terminal, 'close');
  let screen = '';
  terminal.stdout.on('data', (data: Buffer) => (screen += data.toString()));
  await until('the question', () => /user\/ann.*Delete this key\? \[y\/N\]/s.test(screen));
  terminal.stdin.write('n\n');
  expect(await closed).toEqual([1, null]);
  expect(await client.kv.count({ prefix: 'user/' })).toBe(1);
});

test('a transaction that deletes a prefix asks for confirmation in a terminal', async () => {
  const { cluster, client } = await setUpNode();
  const { endpoints } = cluster;
  await client.kv.put('user/ann', '1');
  const file = join(temporaryDirectory(), 'change.txt');
  await writeFile(file, '\ndelete user/ --prefix\n');
  const refused = await runAtTerminal(['txn', file], 'n\n', { endpoints });
  expect(refused).toMatchObject({ status: 1, stdout: '' });
  expect(refused.stderr).toMatch(/^ {2}user\/ann\n.*may delete these keys\?.*nothing was changed/s);
  const confirmed = await runAtTerminal(['txn', file], 'y\n', { endpoints });
  expect(confirmed).toMatchObject({ status: 0, stdout: 'success\ndeleted 1\n' });
});

test('delete --to removes a range without its upper bound', async () => {
  const { cluster, client } = await setUpNode();
  for (const key of ['a', 'b', 'c', 'd']) await client.kv.put(key, '1');
  const deleted = await run(['delete', 'b', '--to', 'd'], { endpoints: cluster.endpoints });
  expect(deleted).toMatchObject({ status: 0, stdout: 'deleted 2\n' });
  expect((await client.kv.range({ prefix: '' })).entries.map(({ key }) => key)).toEqual(['a', 'd']);
});

test('every command that writes one key supports compare-and-swap with --if-rev', async () => {
  const { cluster, client } = await setUpNode();
  const { endpoints } = cluster;
  const { revision } = await client.kv.put('a', '1');
  const touch = ['touch', 'a', '--ttl', '1h', '--if-rev'];
  expect(await run([...touch, `${revision}`], { endpoints })).toMatchObject({
    status: 0,
    stderr: 'a expires in 1h\n',
  });
  expect(await run([...touch, '1'], { endpoints })).toMatchObject({ status: 1 });
  expect(await run(['add', 'a', '--if-rev', `${revision}`], { endpoints })).toMatchObject({ stdout: '2\n' });
  const late = await run(['add', 'a', '--if-rev', `${revision}`], { endpoints });
  expect(late.stderr).toContain(`"a" was last changed at revision ${revision + 1}; nothing was changed`);
  await client.kv.put('text', 'x');
  const text = await run(['add', 'text', '--if-rev', `${revision + 2}`], { endpoints });
  expect(text).toMatchObject({ status: 2, stderr: expect.stringContaining('not an integer') });
});
