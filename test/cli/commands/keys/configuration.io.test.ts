import { chmodSync, existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readPrefixVariables } from '../../../../cli/commands/apps/prefix-variables.ts';
import { REPLACED_KEYS_MAX } from '../../../../src/client/mvcc/replace-keys.ts';
import { op } from '../../../../src/client/txn/operations.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { run, start } from '../../run-cli.ts';
import { directoryOf, type Files, setUp } from './directory-fixture.ts';

function many(count: number, value: string | Uint8Array): Files {
  return Object.fromEntries(Array.from({ length: count }, (_, at) => [`f${at}`, value]));
}

test('a directory is published in one revision, compared, and rolled back after a compaction', async () => {
  const { client, kvorum, publish, revision, stored } = await setUp();
  expect(await kvorum('history keep --prefix config/ --revisions 9')).toMatchObject({ status: 0 });
  await client.kv.put('config/.own', 'stays');
  const good = (await revision()) + 1;
  const first = { 'env/MODE': 'safe\n', 'old.yaml': 'a: !Ref b\n---\nc: 1\n' };
  await publish({ ...first, '.git/HEAD': '' });
  expect((await publish(first)).stderr).toBe('nothing differs\n');
  const second = { 'env/MODE': 'fast', logo: Uint8Array.of(255) };
  const diff =
    'change config/env/MODE\n- safe\n+ fast\n\\ the final line break is removed\ncreate config/logo\n+ (1 byte of binary data)\ndelete config/old.yaml\n- a: !Ref b\n- ---\n- c: 1\n';
  expect((await publish(second, '--dry-run')).stdout).toBe(diff);
  expect((await publish(second)).stderr).toBe(`3 keys changed at revision ${good + 1}\n`);
  await client.past.compact(good + 1);
  expect((await kvorum(`history diff --prefix config/ ${good}`)).stdout).toBe(diff);
  const log = await kvorum('log --prefix config/ --since 1h');
  expect(log.stdout).toMatch(
    /^REVISION +TIME +BY +CHANGES\n\d+ +\S+ +anonymous +put env\/MODE, put logo, delete old.yaml\n/,
  );
  expect(log.stderr).toContain(`begins after revision ${good - 2}`);
  expect((await kvorum('log config/old.yaml --since 1h')).stdout).toMatch(
    /TIME +BY\n.*delete.*Z +anonymous\n.*put.*Z +anonymous\n$/,
  );
  expect((await kvorum('log config/old.yaml --since 2099-01-01')).stderr).toContain('no change');
  for (const keys of ['config/logo', '--prefix config/'])
    expect((await kvorum(`log ${keys} --since 2099-01-01 --before ${good + 2}`)).stderr).toContain(
      `before revision ${good + 2}`,
    );
  expect((await kvorum(`log config/logo --before ${good}`)).stderr).toContain(`before revision ${good}`);
  expect((await kvorum('history show')).stdout).toMatch(
    /last 10000 revisions[^]*from revision \d+\n[^]*config\/ +3 of 9/,
  );
  expect((await kvorum(`history rollback --prefix config/ ${good} --dry-run`)).stdout).toContain(
    '- fast\n+ safe',
  );
  expect(await kvorum(`history rollback --prefix config/ ${good} --if-rev ${good}`)).toMatchObject({
    status: 1,
  });
  expect(await publish(first, '--if-rev', String(good))).toMatchObject({ status: 1 });
  expect(await kvorum(`history rollback --prefix config/ ${good}`)).toMatchObject({ status: 0 });
  expect([await stored(), await revision()]).toEqual([{ ...first, '.own': 'stays' }, good + 2]);
  expect((await kvorum('erase --dry-run')).stderr).toContain('leaves the kept history of config/');
});

test('log says where its records begin, and history points to log', async () => {
  const { client, kvorum } = await setUp();
  await client.kv.put('gone', '');
  await client.kv.delete('gone');
  const { revision } = await client.kv.put('a', '');
  await client.past.compact(revision);
  expect((await kvorum('log gone')).stderr).toContain(`it begins at revision ${revision}`);
  expect((await kvorum('log a')).stderr).toContain(`begins at revision ${revision}`);
  await kvorum('auth observe');
  expect((await kvorum('log a --since 1h')).stderr).toContain('TIMES_UNKNOWN');
  expect((await kvorum('audit a')).stderr).toMatch(/^The audit log begins at .* Earlier changes are unknown/);
  expect((await kvorum('history a')).stderr).toContain('npx kvorum log KEY');
  expect(await kvorum('history diff a x')).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('is no revision'),
  });
});

test('an import writes nothing if any file is unfit, or the files exceed a transaction', async () => {
  const { client, kvorum, publish, revision } = await setUp();
  await client.kv.put('config/a', '1');
  const before = await revision();
  for (const [files, named] of [
    [{ ok: '', 'a.json': '{' }, 'a.json'],
    [{ 'a.json': '// comment\n{}' }, '--skip-check'],
    [{ 'a.yaml': 'a: 1\nb:\n  c: 1\n  "c": 2\n' }, 'must be unique at line 4, column 3'],
    [{ 'd/a.YML': 'a: [1' }, 'd/a.YML'],
    [{ 'a.yaml': 'a: *missing' }, 'a.yaml'],
    [{ '.git/HEAD': '' }, 'has no files'],
    [{ ok: '', large: new Uint8Array(2_000_000) }, 'config/large'],
    [many(9, new Uint8Array(1_000_000)), 'longer prefixes'],
    [many(REPLACED_KEYS_MAX, ''), `at most ${REPLACED_KEYS_MAX}`],
  ] as const)
    expect(await publish(files)).toMatchObject({ status: 2, stderr: expect.stringContaining(named) });
  for (const line of [
    'import',
    'import --prefix config',
    'import --prefix kvorum/',
    'import --prefix config/ --keep',
  ])
    expect(await kvorum(line, directoryOf({ a: '' }))).toMatchObject({ status: 2 });
  expect(await revision()).toBe(before);
});

test('of concurrent imports, each is applied whole or not at all, and a watch sees no mixture', async () => {
  const { client, publish, revision, stored } = await setUp();
  const versions = ['1', '2', '3', '4'].map((value) => ({ a: value, b: value, [`only-${value}`]: '' }));
  await using mirror = client.mirror('config/', { decode: (entry) => entry.text() });
  await mirror.ready;
  const seen: object[] = [];
  mirror.onChange(() =>
    seen.push(Object.fromEntries([...mirror].map(([key, value]) => [key.slice(7), value]))),
  );
  for (let round = 0; round < 3; round++) {
    const results = await Promise.all(versions.map((files) => publish(files, '--json')));
    for (const [at, { status, stdout, stderr }] of results.entries())
      if (status === 0) expect(await stored({ revision: JSON.parse(stdout).revision })).toEqual(versions[at]);
      else expect([status, stderr]).toEqual([1, expect.stringContaining('CONDITION_FALSE')]);
  }
  const last = await revision();
  await until('the mirror', () => mirror.revision >= last);
  expect(seen.length).toBeGreaterThan(0);
  for (const values of seen) expect(versions).toContainEqual(values);
});

test('export writes a prefix to a directory, keeps modes and hidden files, and checks all keys first', async () => {
  const { client, kvorum, publish } = await setUp();
  await publish({ 'a.yaml': 'a: 1\rb: 2\r', 'run.sh': 'new', 'was-file/a': '1', 'was-directory': '2' });
  await client.kv.put('config/../outside', '');
  const directory = directoryOf({ 'run.sh': 'old', 'was-file': '', 'was-directory/a': '', '.git/HEAD': '' });
  chmodSync(join(directory, 'run.sh'), 0o775);
  const exporting = (...more: string[]) => kvorum('export --prefix config/', directory, ...more);
  expect((await exporting()).stderr).toContain('add --force');
  expect((await exporting('--force')).stderr).toContain('add --prune');
  for (const key of ['config/run.sh/a', 'config/a//b', 'config/', 'config/a\nb']) {
    await client.kv.put(key, 'value');
    expect((await exporting('--force', '--prune')).stderr).toContain('cannot be the path of a file');
    await client.kv.delete(key);
  }
  expect(await kvorum('export --prefix typo/ --force --prune', directory)).toMatchObject({ status: 1 });
  expect(readFileSync(join(directory, 'run.sh'), 'utf8')).toBe('old');
  expect(await exporting('--force', '--prune')).toMatchObject({ status: 0 });
  expect(readdirSync(directory).toSorted()).toEqual([
    '.git',
    'a.yaml',
    'run.sh',
    'was-directory',
    'was-file',
  ]);
  expect(statSync(join(directory, 'run.sh')).mode & 0o777).toBe(0o775);
  expect((await kvorum('import --prefix config/ --prune', directory)).stderr).toBe(
    "skipped as git's own data: .git/\nnothing differs\n",
  );
});

test('export prunes nothing if a key would replace a directory with a hidden file', async () => {
  const { kvorum, publish } = await setUp();
  await publish({ a: '1' });
  const directory = directoryOf({ 'a/b/.keep': '', 'a/c': '', old: '' });
  const before = readdirSync(directory, { recursive: true });
  expect(await kvorum('export --prefix config/ --force --prune', directory)).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('a/b/.keep'),
  });
  expect(readdirSync(directory, { recursive: true })).toEqual(before);
});

test('a name with a backslash survives an import and an export', async () => {
  const { kvorum, publish, stored } = await setUp();
  const name = String.raw`srv-my\x2ddata.mount`;
  await publish({ [name]: 'unit' });
  expect(await stored()).toEqual({ [name]: 'unit' });
  const directory = directoryOf({});
  expect(await kvorum('export --prefix config/', directory)).toMatchObject({ status: 0 });
  expect(readdirSync(directory)).toEqual([name]);
});

test('a command runs at the start, once for a burst, and once more for all changes during a run', async () => {
  const { client, endpoints, publish } = await setUp();
  const cwd = temporaryDirectory();
  // A run decides whether to wait before it prints, so the first one never does.
  const script = 'held=$(echo hol*); echo $KVORUM_REVISION; while [ -e "$held" ]; do sleep 0.02; done';
  const watch = start(
    ['watch', '--prefix', 'config/', '--with-state', '--limit', '3', '--', 'sh', '-c', script],
    { endpoints, cwd },
  );
  const runs = (): number[] => watch.stdout().split('\n').slice(0, -1).map(Number);
  await until('the first run', () => runs().length === 1);
  writeFileSync(join(cwd, 'hold'), '');
  const { revision } = JSON.parse((await publish({ a: '', b: '', c: '' }, '--json')).stdout);
  await until('the second run', () => runs().length === 2);
  await Promise.all(['a', 'b', 'c'].map((key) => client.kv.put(`config/${key}`, '2')));
  rmSync(join(cwd, 'hold'));
  expect(await watch.ended).toMatchObject({ status: 0 });
  expect(runs()).toEqual([revision - 1, revision, revision + 3]);
});

test('service watch runs a command at the start, and after a change', async () => {
  const { client, endpoints, kvorum } = await setUp();
  const watch = start(['service', 'watch', 'api', '--with-state', '--', 'sh', '-c', 'echo run'], {
    endpoints,
  });
  await until('the first run', () => watch.stdout() === 'run\n');
  await client.registry.register({ service: 'api', id: 'a', address: '127.0.0.1', port: 1, ttlMs: 600_000 });
  await until('the second run', () => watch.stdout() === 'run\nrun\n');
  for (const line of [
    'service watch api true',
    'service watch api --with-state',
    'service watch api --from-rev 1 -- true',
  ])
    expect(await kvorum(line)).toMatchObject({ status: 2 });
});

test('exec takes its variables from a prefix, and refuses keys that cannot be variables', async () => {
  const { client, kvorum } = await setUp();
  const exec = () => kvorum('exec --env-prefix env/ -- sh -c', 'printf "[%s]" "$MODE"');
  expect(await exec()).toMatchObject({ status: 1, stdout: '' });
  await client.kv.put('env/MODE', 'a\nb\n');
  expect(await exec()).toMatchObject({ status: 0, stdout: '[a\nb]' });
  for (const [name, value] of [
    ['PATH', ''],
    ['LD_PRELOAD', ''],
    ['a/b', ''],
    ['A', '\0'],
  ] as const) {
    await client.kv.put(`env/${name}`, value);
    expect(await exec()).toMatchObject({
      status: 2,
      stdout: '',
      stderr: expect.stringContaining(`env/${name}`),
    });
    await client.kv.delete(`env/${name}`);
  }
});

test('variables come in layers, without folder keys and byte order marks', async () => {
  const { client, kvorum } = await setUp();
  const keys = { '': '', A: '\ufeffbase\r\n', B: 'base', 'db.host': 'db1', 'prod/': '', 'prod/B': 'prod' };
  for (const [name, value] of Object.entries(keys)) await client.kv.put(`env/${name}`, value);
  const exec = (...prefixes: string[]) =>
    kvorum(`exec ${prefixes.map((prefix) => `--env-prefix ${prefix}`).join(' ')} -- printenv A B db.host`);
  expect((await exec('env/', 'env/prod/')).stdout).toBe('base\nprod\ndb1\n');
  expect((await exec('env/prod/', 'env/')).stdout).toBe('base\nbase\ndb1\n');
  expect(await exec('env/', 'env/prod/', 'typo/')).toMatchObject({ status: 1, stdout: '' });
  expect((await exec('env/prod/', 'none/')).stderr).toContain('add --optional-prefix none/');
  expect((await exec('env/', 'env/prod/', 'none/ --optional-prefix none/')).stdout).toBe('base\nprod\ndb1\n');
  expect(await exec('env/prod/ --optional-prefix none/')).toMatchObject({ status: 2, stdout: '' });
});

test('all layers are read at one revision', async () => {
  const { client } = await setUp();
  const write = (value: string) => client.txn().do(op.put('one/A', value), op.put('two/B', value)).commit();
  await write('0');
  for (const value of ['1', '2', '3']) {
    // The write is sent while the first layer is being read.
    const [{ A, B }] = await Promise.all([
      readPrefixVariables(client, { envPrefix: ['one/', 'two/'] }, {}),
      write(value),
    ]);
    expect(A).toBe(B);
  }
});

test('run reads its variables at every start, and tries again while they are missing', async () => {
  const { client, endpoints } = await setUp();
  const cwd = temporaryDirectory();
  const line = [
    'run',
    '--service',
    'worker',
    '--restart',
    '--env-prefix',
    'env/',
    '--',
    'sh',
    '-c',
    'touch "ran-$MODE"',
  ];
  const running = start(line, { endpoints, cwd });
  await until('the refusal', () => running.stderr().includes('there are no keys'));
  for (const mode of ['safe', 'fast']) {
    await client.kv.put('env/MODE', mode);
    await until(`a start in mode ${mode}`, () => existsSync(join(cwd, `ran-${mode}`)));
  }
  expect(readdirSync(cwd)).not.toContain('ran-');
});

test('errors name what the user has typed, and a replaced role names what it has lost', async () => {
  const { endpoints, kvorum } = await setUp();
  await kvorum('role add web --read kv:a --read kv:b');
  expect((await kvorum('role add web --read kv:c')).stderr).toContain('revokes every permission');
  expect((await kvorum('role add web --read kv:a --replace')).stderr).toContain(
    'has lost these permissions: read kv:b',
  );
  expect((await kvorum('shop order list --user ada')).stderr).toContain('shop order list USER');
  const { stderr } = await run(['txn', '-', '--dry-run'], { endpoints, input: '\nput a 1\nput a 2\n' });
  expect(stderr).toMatch(/^error: a transaction changes/);
});
