import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { loadSite } from '../../../../../cli/commands/clusters/up/load-site.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { runAtTerminal } from '../../../at-terminal.ts';
import { run } from '../../../run-cli.ts';

test('`kvorum init` creates one directory for all hosts, and only its owner can read the secrets', async () => {
  const cwd = temporaryDirectory();
  const args = [
    'init',
    '--hosts',
    '10.0.0.1 kv2',
    '--names',
    'shop.example.org',
    '--backups',
    '/mnt/backups',
    '--json',
  ];
  const { status, stdout } = await run(args, { cwd });
  expect(status).toBe(0);
  const { files } = JSON.parse(stdout) as { readonly files: readonly string[] };
  const open = files.filter((file) => (statSync(join(cwd, file)).mode & 0o077) !== 0);
  expect(open.map((file) => file.split('/')[1])).toEqual([
    'kvorum.yaml',
    'ca.pem',
    'clusters.json',
    'kvorum.service',
    'install.sh',
  ]);
  const { programs, certificates } = await loadSite(join(cwd, 'kvorum-site/kvorum.yaml'), { host: 'kv2' });
  expect(programs.map(({ name }) => name)).toEqual(['node', 'gateway', 'shop', 'backups', 'alerts']);
  expect(programs.at(-2)?.words).toContain('--to=/mnt/backups');
  expect(certificates?.hosts).toEqual(['shop.example.org', 'kv2', 'localhost', '127.0.0.1']);
  // `install.sh` does not replace a good file with one that fails this check.
  const check = ['config', 'check', '--all-hosts', '--config', 'kvorum-site/kvorum.yaml'];
  expect(await run(check, { cwd })).toMatchObject({ status: 0, stdout: expect.stringContaining('kv2') });
  // Uncommenting these lines is enough to enable the Consul-compatible agent and the etcd API.
  const settings = join(cwd, 'kvorum-site/kvorum.yaml');
  writeFileSync(settings, readFileSync(settings, 'utf8').replaceAll(/^# (?=consul:$|etcd:$|  )/gm, ''));
  const { programs: enabled } = await loadSite(settings, { host: 'kv2' });
  const etcd = enabled.find(({ name }) => name === 'etcd');
  expect(etcd?.words).toEqual(
    expect.arrayContaining([
      expect.stringMatching(/^--tls-client-ca=/),
      expect.stringMatching(/^--tls-cert=/),
    ]),
  );
  const agent = enabled.find(({ name }) => name === 'consul');
  expect(agent?.words).toEqual(
    expect.arrayContaining(['consul', '--http=127.0.0.1:8500', '--dns=127.0.0.1:8600']),
  );
  // Every command on the host finds the cluster through this file.
  const known = JSON.parse(readFileSync(join(cwd, 'kvorum-site/clusters.json'), 'utf8'));
  expect(known.logins[0].endpoints).toEqual(['10.0.0.1:7401', 'kv2:7401']);
  expect(await run(args, { cwd })).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('already exists, and is never overwritten'),
  });
});

test('`kvorum init` generates a site with a service of its own user, and without the shop', async () => {
  const cwd = temporaryDirectory();
  const args = ['init', '--hosts', 'kv1', '--names', '', '--backups', '', '--no-shop', '--service'];
  for (const name of ['admin', 'operator', 'site', 'node', 'kvorum', 'a.b', "a'b"])
    expect({ name, ...(await run([...args, name], { cwd })) }).toMatchObject({ name, status: 2 });
  expect(await run([...args, 'tasks'], { cwd })).toMatchObject({ status: 0 });
  const { programs, certificates, authentication } = await loadSite(join(cwd, 'kvorum-site/kvorum.yaml'), {
    host: 'kv1',
  });
  expect(programs.map(({ name }) => name)).toEqual(['node', 'gateway', 'alerts', 'tasks']);
  expect(programs.at(-1)?.words).toContain('--cert=/var/lib/kvorum/certificates/user-tasks.pem');
  expect(programs.at(-1)?.words).toContain('--health=/');
  expect(await run([...args, 'tasks', '--health', '/a: b'], { cwd })).toMatchObject({ status: 2 });
  const other = await run([...args, 'tasks', '--health', 'healthz', '--out', 'other'], { cwd });
  expect(other.stderr).toContain('only while /healthz responds with 2xx');
  expect(authentication).toEqual({
    adminPassword: expect.stringMatching(/^[\w-]{32}$/),
    loginUsers: [],
    needsEtcdUser: false,
    services: new Map([['tasks', ['tasks']]]),
  });
  expect(certificates?.users).toEqual(['tasks']);
  expect(readFileSync(join(cwd, 'kvorum-site/secrets.env'), 'utf8')).toBe('');
});

test('`kvorum init` accepts only an absolute path for backups, which is the same on all hosts', async () => {
  const words = ['init', '--hosts', 'this', '--names', '', '--backups', '~/backups'];
  expect(await run(words, { cwd: temporaryDirectory() })).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('--backups ~/backups: give an absolute path, such as /mnt/backups'),
  });
});

test('`kvorum init` reports that a file exists where its directory should be', async () => {
  const cwd = temporaryDirectory();
  writeFileSync(join(cwd, 'site'), 'mine');
  const words = ['init', '--hosts', 'this', '--names', '', '--backups', '', '--out', 'site'];
  expect(await run(words, { cwd })).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('--out site: this is a file'),
  });
});

test('without a terminal, kvorum init names the flag that is missing', async () => {
  expect(
    await run(['init', '--hosts', 'this', '--backups', ''], { cwd: temporaryDirectory() }),
  ).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('without a terminal, --names is required'),
  });
});

test('a user who aborts `kvorum init` at a prompt gets no files', async () => {
  const cwd = temporaryDirectory();
  expect(await runAtTerminal(['init'], '', { cwd })).toMatchObject({ status: 130, stdout: '' });
  expect(readdirSync(cwd)).toEqual([]);
});

test('without a terminal, `kvorum init` names all missing flags at once', async () => {
  const cwd = temporaryDirectory();
  expect((await run(['init'], { cwd })).stderr).toContain('--hosts, --names and --backups are required');
  expect((await run(['init', '--no-gateway'], { cwd })).stderr).toContain(
    '--hosts and --backups are required',
  );
  expect(readdirSync(cwd)).toEqual([]);
});

test.each([
  [[], ['node', 'backups', 'alerts']],
  [
    ['--service', 'tasks'],
    ['node', 'backups', 'alerts', 'tasks'],
  ],
])('`kvorum init --no-gateway` with %j generates neither a gateway nor the shop', async (more, names) => {
  const cwd = temporaryDirectory();
  const words = ['init', '--hosts', 'kv1,kv2,kv3', '--no-gateway', '--backups', '/mnt/backups', ...more];
  const { status, stdout, stderr } = await run(words, { cwd });
  expect(status).toBe(0);
  expect(stdout + stderr).not.toContain('gateway');
  const { programs, authentication } = await loadSite(join(cwd, 'kvorum-site/kvorum.yaml'), { host: 'kv2' });
  expect(programs.map(({ name }) => name)).toEqual(names);
  expect(authentication).toBeDefined();
  expect(readFileSync(join(cwd, 'kvorum-site/secrets.env'), 'utf8')).toBe('');
});
