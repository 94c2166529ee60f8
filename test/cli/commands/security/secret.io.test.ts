import { mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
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
