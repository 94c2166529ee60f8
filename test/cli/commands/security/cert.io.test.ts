import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { run } from '../../run-cli.ts';

test('a CA signs certificates for a node, a user and a server', async () => {
  const cwd = temporaryDirectory();
  const cert = (...args: readonly string[]): ReturnType<typeof run> => run(['cert', ...args], { cwd });
  expect(await cert('ca')).toMatchObject({ status: 0, stdout: 'ca.pem\nca-key.pem\n' });
  const [node, user, server] = await Promise.all([
    cert('node', '1', '--cluster-id', 'demo', '--host', '127.0.0.1', '--host', 'a.example'),
    cert('client', '../ann'),
    cert('server', '*.example.org', '::1', '--json'),
  ]);
  expect(node.stderr).toBe(
    'Next: npx kvorum node … --tls-ca ca.pem --tls-cert node-1.pem --tls-key node-1-key.pem\n',
  );
  expect(user).toMatchObject({ status: 0, stdout: '_._ann.pem\n_._ann-key.pem\n' });
  expect(server.stderr).toBe('');
  expect(JSON.parse(server.stdout)).toEqual({ cert: '_.example.org.pem', key: '_.example.org-key.pem' });
  expect(readFileSync(join(cwd, '.gitignore'), 'utf8').match(/^\/.*/gm)?.toSorted()).toEqual([
    '/.*.journal',
    ...['_._ann', '_.example.org', 'ca', 'node-1'].map((name) => `/${name}-key.pem`),
  ]);
  for (const name of readdirSync(cwd))
    expect([name, statSync(join(cwd, name)).mode & 0o777]).toEqual([
      name,
      name.endsWith('-key.pem') ? 0o600 : 0o644,
    ]);

  const result = await cert(
    'show',
    'node-1.pem',
    '--ca',
    'ca.pem',
    '--key',
    'node-1-key.pem',
    '--host',
    'a.example',
  );
  expect(result.status).toBe(0);
  expect(result.stdout).toMatch(/^holder     node 1 of cluster demo\nhosts      127.0.0.1, a.example\n/);
  expect(result.stdout).toMatch(/\nverdict    good\n$/);
  const refusals = [
    [['_._ann.pem', '--as', 'server'], 'is valid for a client, not for a server'],
    [['node-1.pem', '--key', 'ca-key.pem'], 'does not fit the key in ca-key.pem'],
    [
      ['node-1.pem', '--ca', 'node-1.pem', '--host', 'b.example'],
      'is not for b.example, but for 127.0.0.1, a.example',
    ],
    [['ca.pem', '--ca', 'node-1.pem'], 'is self-signed, not signed by "node 1"'],
  ] as const;
  await Promise.all(
    refusals.map(async ([args, problem]) => {
      const { status, stdout } = await cert('show', ...args, '--json');
      expect([status, JSON.parse(stdout).problem]).toEqual([1, problem]);
    }),
  );
});

test('`kvorum cert` never overwrites a file', async () => {
  const cwd = temporaryDirectory();
  writeFileSync(join(cwd, 'ca.pem'), 'mine');
  const { status, stderr } = await run(['cert', 'ca'], { cwd });
  expect([status, stderr]).toEqual([
    2,
    'error: ca.pem already exists, and is never overwritten (CONFIG_INVALID)\nChoose another name, or move the file away first.\n',
  ]);
  expect(readdirSync(cwd)).toEqual(['ca.pem']);
  expect(readFileSync(join(cwd, 'ca.pem'), 'utf8')).toBe('mine');
});

test('invalid arguments are rejected with a clear message, and create no file', async () => {
  const cwd = temporaryDirectory();
  const failures = [
    [['client', 'ann'], 'A CA file cannot be read: ENOENT'],
    [['client', 'ann', '--days', '0'], 'from 1d to 36500d'],
    [['node', '1'], "required option '--cluster-id <name>' not specified"],
    [['show', 'missing.pem'], 'no such file'],
    [['show', '.'], 'EISDIR'],
  ] as const;
  await Promise.all(
    failures.map(async ([args, message]) => {
      const { status, stdout, stderr } = await run(['cert', ...args], { cwd });
      expect(stderr).toContain(message);
      expect(stderr).not.toContain('    at ');
      expect([status, stdout]).toEqual([2, '']);
    }),
  );
  expect(readdirSync(cwd)).toEqual([]);
});
