import { chmodSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { type Ended, run, runAsProcess } from '../../run-cli.ts';
import { setUpNode } from '../../set-up-node.ts';

/** Protects `c/s/` beside the plain key `c/MODE`, and stores the secret `c/s/PIN`. */
async function setUp() {
  const { cluster, client } = await setUpNode();
  const cwd = temporaryDirectory();
  const runWith =
    (env: Record<string, string>) =>
    (line: string, input = '', ...more: string[]): Promise<Ended> =>
      (more.length > 0 ? runAsProcess : run)([...line.split(' '), ...more], {
        endpoints: cluster.endpoints,
        cwd,
        env,
        input,
      });
  const [writer, reader] = [runWith({}), runWith({ KVORUM_IDENTITY_FILE: join(cwd, 'app.key') })];
  const recipient = (await writer('secret keygen app.key')).stdout.trim();
  await client.kv.put('c/MODE', 'safe');
  const { revision } = await client.kv.put('c/s/PIN', 'hunter1');
  const protectedNow = await writer(`secret protect c/s/ ${recipient} --yes`);
  expect(await writer('put c/s/PIN - --secret', 'hunter2')).toMatchObject({ status: 0 });
  return { client, cwd, writer, reader, recipient, revision, protectedNow };
}

test('keygen writes an X25519 key that only its owner reads, that git ignores, and that it never replaces', async () => {
  const cwd = temporaryDirectory();
  expect((await run(['secret', 'keygen', 'a.key'], { cwd })).stdout).toMatch(/^age1\w{58}\n$/);
  expect(statSync(join(cwd, 'a.key')).mode & 0o777).toBe(0o600);
  expect(readFileSync(join(cwd, '.gitignore'), 'utf8')).toContain('/a.key');
  expect(await run(['secret', 'keygen', 'a.key'], { cwd })).toMatchObject({ status: 2, stdout: '' });
  expect((await run(['secret', 'keygen', 'b.key', '--post-quantum'], { cwd })).stdout).toMatch(/^age1pq1/);
});

test('protect asks before it encrypts plaintext, and names the way to remove that from the history', async () => {
  const { client, writer, recipient, protectedNow } = await setUp();
  expect(protectedNow.stderr).toContain('npx kvorum erase');
  await client.kv.put('t/a', 'plain');
  expect(await writer(`secret protect t/ ${recipient}`)).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('ciphertext'),
  });
  expect(await writer(`secret protect u/ ${recipient}`)).toMatchObject({ status: 0 });
  expect(await writer('secret unprotect c/s/')).toMatchObject({ status: 2 });
  expect(await writer('secret unprotect u/')).toMatchObject({ status: 0 });
  expect(JSON.parse((await writer('secret list --json')).stdout)).toEqual({
    prefixes: [{ prefix: 'c/s/', recipients: [recipient] }],
  });
  for (const line of ['put t/a x --secret', 'secret encrypt t/a out', 'put c/s/PIN x'])
    expect((await writer(line)).status, `for ${line}`).toBe(2);
});

test('each reader gets the plaintext with the identity, and without it fails and names the variable', async () => {
  const { cwd, writer, reader } = await setUp();
  const echo = [
    '--',
    process.execPath,
    '-e',
    'console.log(process.env.PIN ?? require("fs").readFileSync(0, "utf8"))',
  ];
  const lines = [
    ['get c/s/PIN'],
    ['get c/s/PIN --json'],
    ['get --prefix c/ --values'],
    ['exec --env-prefix c/ --env-prefix c/s/', ...echo],
    ['watch c/s/PIN --with-state --limit 1', ...echo],
    ['export out/ --prefix c/ --decrypt'],
  ];
  for (const [line = '', ...more] of lines) {
    const denied = { status: 5, stdout: '', stderr: expect.stringContaining('KVORUM_IDENTITY_FILE') };
    expect(await writer(line, '', ...more), `for ${line}`).toMatchObject(denied);
    const { status, stdout } = await reader(line, '', ...more);
    expect(
      [status, line.startsWith('export') ? readFileSync(join(cwd, 'out/s/PIN'), 'utf8') : stdout],
      `for ${line}`,
    ).toEqual([0, expect.stringContaining('hunter2')]);
  }
  expect(statSync(join(cwd, 'out/s/PIN')).mode & 0o777).toBe(0o600);
  chmodSync(join(cwd, 'out/s/PIN'), 0o644);
  await reader('export out/ --prefix c/ --decrypt --force');
  expect(statSync(join(cwd, 'out/s/PIN')).mode & 0o777).toBe(0o640);
  expect(await reader('export other/ --prefix c/')).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('--decrypt'),
  });
});

test('listings, the log and diffs show "(secret)", also with the identity and for earlier plaintext', async () => {
  const { reader, revision } = await setUp();
  const lines = [
    'get --prefix c/',
    'get c/MODE c/s/PIN',
    'log c/s/PIN',
    'log c/s/PIN --json',
    `watch c/s/PIN --from-rev ${revision} --limit 3 --previous`,
    `history diff --prefix c/ ${revision}`,
    `history diff --prefix c/ ${revision} --json`,
    'delete c/s/PIN --dry-run',
    'txn -',
    'put c/s/PIN hunter3 --secret --previous',
  ];
  for (const line of lines) {
    const { status, stdout } = await reader(line, '\nget c/s/PIN\n');
    expect([status, stdout], `for ${line}`).toEqual([0, expect.stringContaining('(secret)')]);
    expect(stdout, `for ${line}`).not.toMatch(/hunter|base64/);
  }
});

test('an encrypted file is imported as it is, and a plaintext file is refused without being quoted', async () => {
  const { cwd, writer, reader } = await setUp();
  mkdirSync(join(cwd, 'repo/s'), { recursive: true });
  expect(await writer('secret encrypt c/s/db.json repo/s/db.json', '{"pin":"hunter4"}')).toMatchObject({
    status: 0,
  });
  expect((await writer('import repo --prefix c/ --dry-run')).stdout).toMatch(
    /create c\/s\/db.json\n.*\(secret\)\n$/,
  );
  await writer('import repo --prefix c/');
  expect((await reader('get c/s/db.json')).stdout).toBe('{"pin":"hunter4"}');
  await writer('export repo/ --prefix c/ --encrypted --force');
  expect(await writer('import repo --prefix c/ --prune --dry-run --exit-code')).toMatchObject({ status: 0 });
  writeFileSync(join(cwd, 'repo/s/db.json'), '{hunter5');
  writeFileSync(join(cwd, 'keys.jsonl'), '{"key":"c/s/PIN","value":"hunter5"}\n');
  for (const line of ['repo --prefix c/', 'keys.jsonl'].flatMap((each) => [each, `${each} --dry-run`])) {
    const { status, stdout, stderr } = await writer(`import ${line}`);
    expect([status, stderr], `for ${line}`).toEqual([2, expect.stringContaining('is secret')]);
    expect(stdout + stderr, `for ${line}`).not.toContain('hunter');
  }
});

test('backups and exports of JSON lines keep the bytes of a secret, and restore them', async () => {
  const { client, writer, reader } = await setUp();
  for (const [save, restore] of [
    ['export keys.jsonl', 'import keys.jsonl'],
    ['backup save saved.backup', 'backup restore saved.backup --prefix c/'],
  ] as const) {
    expect(await writer(save)).toMatchObject({ status: 0 });
    await client.kv.deletePrefix('c/');
    expect(await writer(restore)).toMatchObject({ status: 0 });
    expect((await reader('get c/s/PIN')).stdout).toBe('hunter2');
  }
});

test('a table of an earlier revision shows "(secret)" for the plaintext from before protect', async () => {
  const { reader, revision } = await setUp();
  for (const keys of ['--prefix c/', 'c/MODE c/s/PIN'])
    expect((await reader(`get ${keys} --rev ${revision}`)).stdout).toMatch(/safe[^]*\(secret\)/);
});

test('a folder marker that protect has encrypted is still no file and no variable', async () => {
  const { client, cwd, writer } = await setUp();
  await client.secrets.put('c/s/', '');
  expect(await writer('export repo/ --prefix c/ --encrypted')).toMatchObject({ status: 0 });
  expect(statSync(join(cwd, 'repo/s/PIN')).isFile()).toBe(true);
  await client.secrets.put('c/s/', 'x');
  expect(await writer('export other/ --prefix c/ --encrypted')).toMatchObject({ status: 2 });
});

test('the dry run of a change of readers lists the secrets that it would encrypt again', async () => {
  const { reader, recipient } = await setUp();
  const other = (await reader('secret keygen ops.key')).stdout.trim();
  const changesFor = async (recipients: string): Promise<unknown> =>
    JSON.parse((await reader(`secret protect c/s/ ${recipients} --dry-run --json`)).stdout).changes;
  expect(await changesFor(other)).toEqual([{ key: 'c/s/PIN', action: 'encrypt' }]);
  expect(await changesFor(recipient)).toEqual([]);
  expect((await reader(`secret protect c/s/ ${other} --dry-run`)).stdout).toBe(
    `remove the reader ${recipient}\nencrypt c/s/PIN\n`,
  );
});

test('a backup from before a change of readers restores keys, and its secrets for the current readers', async () => {
  const { client, writer, reader, recipient } = await setUp();
  const late = Array.from({ length: 1_500 }, (_, at) => `c/t/${at}`);
  await Promise.all(late.map((key) => client.kv.put(key, 'x')));
  await writer('backup save saved.backup');
  const other = (await writer('secret keygen ops.key')).stdout.trim();
  await reader(`secret protect c/s/ ${recipient} ${other}`);
  const restore = 'backup restore saved.backup --prefix c/ --yes';
  const denied = { status: 5, stderr: expect.stringContaining('KVORUM_IDENTITY_FILE') };
  // A secret that exists needs no identity, and one that is missing does not keep back the other keys.
  expect(await writer(restore)).toMatchObject({ status: 0 });
  await client.kv.deletePrefix('c/');
  expect(await writer(`${restore} --exact`)).toMatchObject(denied);
  expect(await client.kv.count({ prefix: 'c/' })).toBe(0);
  expect(await writer(restore)).toMatchObject(denied);
  expect(await client.kv.count({ prefix: 'c/t/' })).toBe(late.length);
  for (const flag of ['', ' --overwrite', ' --exact']) {
    await (flag === '' ? client.kv.delete('c/s/PIN') : client.secrets.put('c/s/PIN', 'other'));
    expect(await reader(restore + flag), `for ${flag}`).toMatchObject({ status: 0 });
    expect((await reader('get c/s/PIN')).stdout, `for ${flag}`).toBe('hunter2');
  }
  expect(JSON.parse((await reader(`${restore} --exact --json`)).stdout)).toMatchObject({ changed: 0 });
});

test('a backup from before protect restores its plaintext as secrets', async () => {
  const { client, writer, reader, recipient } = await setUp();
  await client.kv.put('t/PIN', 'hunter6');
  await writer('backup save saved.backup');
  await writer(`secret protect t/ ${recipient} --yes`);
  for (const flag of ['', ' --exact']) {
    await client.kv.delete('t/PIN');
    expect(await writer(`backup restore saved.backup --prefix t/ --yes${flag}`)).toMatchObject({ status: 0 });
    expect([(await writer('get t/PIN')).status, (await reader('get t/PIN')).stdout]).toEqual([5, 'hunter6']);
  }
});
