/** Imports and exports of trees as people have them. It needs git. */

import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { run } from '../../run-cli.ts';
import { checkoutOf, directoryOf, git, setUp } from './directory-fixture.ts';

const IMPORT = 'import --prefix config/ --prune';
const EXPORT = 'export --prefix config/ --force --prune';
const NOBODY = 65_534;

const failure = (text: string) => ({ status: 2, stderr: expect.stringContaining(text) });
const listing = (directory: string) =>
  readdirSync(directory, { recursive: true, encoding: 'utf8' }).toSorted();

test('an ignored file stops an import until a flag names it, unless the whole directory is ignored', async () => {
  const { kvorum, stored } = await setUp();
  const repo = checkoutOf({
    '.gitignore': '*.env\nout/\n',
    'app/a': '1',
    'app/local.env': 'secret',
    'out/b.env': '2',
  });
  const app = join(repo, 'app');
  expect(await kvorum(IMPORT, app)).toMatchObject(failure('git ignores "local.env"'));
  expect(await kvorum(IMPORT, app, '--dry-run')).toMatchObject(failure('--exclude'));
  expect(await stored()).toEqual({});
  expect((await kvorum(IMPORT, app, '--exclude', '*.env')).stderr).toContain(
    'skipped by --exclude: local.env',
  );
  expect(await stored()).toEqual({ a: '1' });
  await kvorum(IMPORT, repo, '--include', '{**,.*,.git/**}', '--include', '*.env', '--exclude', 'out/');
  expect(Object.keys(await stored())).toEqual(['.gitignore', 'app/a', 'app/local.env']);
  await kvorum(IMPORT, join(repo, 'out'));
  expect(await stored()).toEqual({ '.gitignore': expect.any(String), 'b.env': '2' });
});

test('a nested checkout has its own rules, and a pattern for all files does not ignore their directory', async () => {
  const { kvorum } = await setUp();
  const repo = directoryOf({ 'lib/.gitignore': '*\n!a\n', 'lib/a': '', 'lib/secret': '' });
  git(repo, 'init');
  expect(await kvorum(IMPORT, join(repo, 'lib'))).toMatchObject(failure('git ignores "secret"'));
  git(join(repo, 'lib'), 'init');
  expect(await kvorum(IMPORT, join(repo, 'lib'))).toMatchObject(failure('git ignores "secret"'));
  expect(await kvorum(IMPORT, repo)).toMatchObject(failure('git ignores "lib/secret"'));
  expect(await kvorum(IMPORT, repo, '--exclude', 'secret')).toMatchObject({ status: 0 });
});

test('a glob that adds a dot directory does not name the ignored files beside its other files', async () => {
  const { kvorum, stored } = await setUp();
  const repo = checkoutOf({
    '.gitignore': '*.key\n.built/\n',
    '.built/a': '',
    '.ci/a': '',
    '.ci/tls/b.key': '',
  });
  for (const glob of ['.ci', '.ci/**', '.c*'])
    expect(await kvorum(IMPORT, repo, '--include', glob)).toMatchObject(failure('ignores ".ci/tls/b.key"'));
  await kvorum(IMPORT, repo, '--include', '.ci', '--exclude', '*.key');
  expect(await kvorum(EXPORT, repo, '--include', '.ci', '--dry-run')).toMatchObject({
    status: 0,
    stdout: '',
  });
  await kvorum(IMPORT, repo, '--include', '.ci', '--include', '.ci/tls', '--include', '.built');
  expect(Object.keys(await stored())).toEqual(['.built/a', '.ci/a', '.ci/tls/b.key']);
});

test('an --exclude that is relative to the working directory is refused instead of ignored', async () => {
  const { client, endpoints, stored } = await setUp();
  const cwd = directoryOf({ 'repo/a': '', 'repo/private/b': '' });
  await client.kv.put('config/a', '');
  const excluding = (line: string, glob: string) =>
    run([...line.split(' '), 'repo', '--exclude', glob], { endpoints, cwd });
  for (const line of [IMPORT, EXPORT]) {
    for (const glob of ['repo/private', './repo/private/', join(cwd, 'repo/private')])
      expect(await excluding(line, glob)).toMatchObject(failure('--exclude /private'));
    expect(await excluding(line, 'repo/*/b')).toMatchObject(failure("--exclude '/*/b'"));
    for (const glob of ['private', './/private', 'private/.'])
      expect(await excluding(line, glob)).toMatchObject({ status: 0 });
  }
  expect([await stored(), existsSync(join(cwd, 'repo/private/b'))]).toEqual([{ a: '' }, true]);
});

test('an --exclude that matches nothing is named, and refused if it begins with the prefix', async () => {
  const { client, kvorum, stored } = await setUp();
  const tree = directoryOf({ a: '' });
  await client.kv.put('config/runtime/leader', '');
  for (const line of [IMPORT, EXPORT]) {
    const { stderr } = await kvorum(line, tree, '--exclude', 'runtme', '--exclude', 'runtime', '--dry-run');
    expect(stderr.match(/^warning: .*/gm)).toEqual(['warning: --exclude runtme excludes no file and no key']);
    expect(await kvorum(line, tree, '--exclude', 'config/runtime')).toMatchObject(
      failure('--exclude /runtime'),
    );
  }
  expect(await stored()).toEqual({ 'runtime/leader': '' });
});

test("an ignored directory's own .gitignore counts, however the directory is named", async () => {
  const { kvorum, stored } = await setUp();
  const files = { 'local/.gitignore': '*.key\n', 'local/tls/a.env': '', 'local/tls/b.key': '' };
  const repo = checkoutOf({ '.gitignore': 'local/\n*.env\n', ...files });
  expect(await kvorum(IMPORT, join(repo, 'local'))).toMatchObject(failure('git ignores "tls/b.key";'));
  expect(await kvorum(IMPORT, join(repo, 'local/tls'))).toMatchObject(failure('git ignores "b.key";'));
  expect(await kvorum(IMPORT, repo, '--include', 'local')).toMatchObject(
    failure('git ignores "local/tls/b.key";'),
  );
  await kvorum(IMPORT, repo, '--include', 'local', '--include', '*.key');
  expect(Object.keys(await stored())).toEqual(['local/tls/a.env', 'local/tls/b.key']);
});

test('a file that git overlooks counts as changed only if git would call it so', async () => {
  const { kvorum } = await setUp();
  const repo = checkoutOf({ '.gitattributes': '* text eol=crlf\n', 'app/db': 'a\r\n' });
  git(repo, 'update-index', '--skip-worktree', 'app/db');
  expect(await kvorum(IMPORT, join(repo, 'app'))).toMatchObject({ status: 0 });
  writeFileSync(join(repo, 'app/db'), 'b\r\n');
  expect(await kvorum(IMPORT, join(repo, 'app'))).toMatchObject(failure('overlooks the changes of "db"'));
});

test.each(['--skip-worktree', '--assume-unchanged'])('a deletion behind %s prunes no key', async (flag) => {
  const { kvorum, stored } = await setUp();
  const repo = checkoutOf({ a: '', db: '' });
  await kvorum(IMPORT, repo);
  git(repo, 'update-index', flag, 'db');
  rmSync(join(repo, 'db'));
  expect(await kvorum(IMPORT, repo)).toMatchObject(failure('"db"'));
  expect(await stored()).toEqual({ a: '', db: '' });
});

test('a mounted ConfigMap is imported without flags', async () => {
  const { kvorum, stored } = await setUp();
  const tree = directoryOf({ '..2027_01_10/app.yaml': 'a: 1', '..2027_01_10/nginx/site': '' });
  symlinkSync('..2027_01_10', join(tree, '..data'));
  for (const name of ['app.yaml', 'nginx']) symlinkSync(`..data/${name}`, join(tree, name));
  await kvorum(IMPORT, tree);
  expect(await stored()).toEqual({ 'app.yaml': 'a: 1', 'nginx/site': '' });
});

test("a link that --include names is read outside the directory, with that place's state in git", async () => {
  const { client, kvorum, stored } = await setUp();
  await client.past.keepPrefix('config/', { revisionsMax: 9 });
  const repo = checkoutOf({ 'common/timeout': '1', 'other/a': '', 'staging/name': '' });
  const staging = join(repo, 'staging');
  symlinkSync('../common', join(staging, 'common'));
  git(repo, 'add', '.');
  git(repo, 'commit', '--message', 'Link');
  const publish = () => kvorum(IMPORT, staging, '--include', 'common');
  await publish();
  writeFileSync(join(repo, 'common/timeout'), '2');
  await publish();
  const revisions = await Array.fromAsync(client.past.revisions('config/'));
  expect(revisions.map(({ message }) => message?.includes('uncommitted'))).toEqual([true, false]);
  for (const [target, problem] of [
    ['../other', 'no selected file'],
    ['../staging', 'a cycle'],
    ['..', 'a cycle'],
  ] as const) {
    symlinkSync(target, join(repo, 'common/link'));
    expect(await publish()).toMatchObject(failure(`${problem}: "common/link"`));
    rmSync(join(repo, 'common/link'));
  }
  git(repo, 'rm', '-rf', 'common');
  git(repo, 'update-index', '--add', '--cacheinfo', `160000,${git(repo, 'rev-parse', 'HEAD').trim()},common`);
  mkdirSync(join(repo, 'common'));
  expect(await publish()).toMatchObject(failure('not checked out "common/timeout"'));
  symlinkSync('../.git', join(staging, 'data'));
  expect(await kvorum(IMPORT, staging, '--include', '{common,data}')).toMatchObject(failure('file: "data"'));
  expect(await stored()).toEqual({ 'common/timeout': '2', name: '' });
});

test('--prune stops at the keys of files that git has not checked out', async () => {
  const { kvorum, publish, stored } = await setUp();
  const files = { a: '', 'lib/b': '', 'sparse/c': '' };
  await publish(files);
  const repo = checkoutOf({ a: '', 'sparse/c': '' });
  git(repo, 'sparse-checkout', 'set', 'lib');
  git(repo, 'update-index', '--add', '--cacheinfo', `160000,${git(repo, 'rev-parse', 'HEAD').trim()},lib`);
  mkdirSync(join(repo, 'lib'));
  expect(await kvorum(IMPORT, repo)).toMatchObject(failure('not checked out "lib/b", "sparse/c"'));
  expect(await kvorum(IMPORT, repo, '--exclude', '{lib,sparse}')).toMatchObject({ status: 0 });
  expect(await stored()).toEqual(files);
  git(join(repo, 'lib'), 'init');
  await kvorum(IMPORT, repo, '--exclude', 'sparse');
  expect(Object.keys(await stored())).toEqual(['a', 'sparse/c']);
});

test('--prune spares the key of a file that is excluded behind a link', async () => {
  const { kvorum, stored } = await setUp();
  const tree = directoryOf({ 'real/a': '', 'real/b': '' });
  symlinkSync('real', join(tree, 'link'));
  await kvorum(IMPORT, tree);
  expect((await kvorum(IMPORT, tree, '--exclude', 'real/b')).stderr).toContain('link/b, real/b');
  expect(Object.keys(await stored())).toEqual(['link/a', 'link/b', 'real/a', 'real/b']);
});

test('an export removes only the directories that it empties, or that a key replaces', async () => {
  const { kvorum, publish } = await setUp();
  await publish({ file: '' });
  const tree = directoryOf({ 'old/deep/a': '' });
  for (const path of ['logs', 'file/inner']) mkdirSync(join(tree, path), { recursive: true });
  await kvorum(EXPORT, tree);
  expect(listing(tree)).toEqual(['file', 'logs']);
});

test('if git fails or is missing in a checkout, both commands stop and name --no-git', async () => {
  const { endpoints, kvorum, stored } = await setUp();
  const broken = directoryOf({ '.git': 'gitdir: missing\n', a: '1' });
  expect(await kvorum(IMPORT, broken)).toMatchObject(failure('--no-git'));
  const withoutGit = (directory: string) =>
    run([...IMPORT.split(' '), directory], { endpoints, env: { PATH: broken } });
  expect(await withoutGit(checkoutOf({ a: '1' }))).toMatchObject(failure('--no-git'));
  expect(await withoutGit(directoryOf({ b: '2' }))).toMatchObject({ status: 0 });
  expect(await kvorum(EXPORT, broken)).toMatchObject(failure('--no-git'));
  expect(await kvorum(IMPORT, broken, '--no-git')).toMatchObject({ status: 0 });
  expect(await stored()).toEqual({ a: '1' });
});

test('a link is read if its target is selected, and an export leaves it alone', async () => {
  const { client, kvorum, stored } = await setUp();
  const outside = directoryOf({ file: 'outside' });
  const tree = directoryOf({ 'available/site': '1', 'available/.secret': '', '.git/config': '' });
  symlinkSync(join(tree, 'available/site'), join(tree, 'default'));
  symlinkSync('available', join(tree, 'enabled'));
  for (const target of [join(outside, 'file'), '.git', 'missing', '.', 'available/link']) {
    const link = join(tree, 'available/link');
    symlinkSync(target.startsWith('/') || target === '.' ? target : `../${target}`, link);
    expect(await kvorum(IMPORT, tree)).toMatchObject(failure('"available/link"'));
    expect(await kvorum(IMPORT, tree, '--exclude', 'link')).toMatchObject({ status: 0 });
    rmSync(link);
  }
  expect(await stored()).toEqual({ 'available/site': '1', default: '1', 'enabled/site': '1' });
  symlinkSync(outside, join(tree, 'elsewhere'));
  for (const path of ['default', 'elsewhere/file', 'enabled/new']) await client.kv.put(`config/${path}`, '2');
  expect((await kvorum(EXPORT, tree)).stderr).toContain(
    'symbolic links: default, elsewhere/file, enabled/new',
  );
  expect(readlinkSync(join(tree, 'enabled'))).toBe('available');
  expect([join(tree, 'default'), join(outside, 'file')].map((path) => readFileSync(path, 'utf8'))).toEqual([
    '1',
    'outside',
  ]);
});

test('a pipe stops an import, and survives an export', async () => {
  const { kvorum, publish } = await setUp();
  await publish({ a: '' });
  const tree = directoryOf({ b: '' });
  execFileSync('mkfifo', [join(tree, 'pipe')]);
  expect(await kvorum(IMPORT, tree)).toMatchObject(failure('no regular files: "pipe"'));
  await kvorum(EXPORT, tree);
  expect(listing(tree)).toEqual(['a', 'pipe']);
});

test('a byte order mark passes, and a flag turns the check off for the named files alone', async () => {
  const { client, publish } = await setUp();
  const files = {
    'a.json': '\ufeff{ "pool": 1 }\r\n',
    'a.yaml': '\ufeffa: 1\n',
    'chart/templates/b.yaml': '{{- if x }}\na: [\n',
  };
  expect(await publish(files, '--skip-check', '*.json')).toMatchObject(failure('b.yaml'));
  expect(await publish(files, '--skip-check', 'templates')).toMatchObject({ status: 0 });
  const entry = await client.kv.get('config/a.json');
  expect([entry?.text(), entry?.json()]).toEqual([files['a.json'], { pool: 1 }]);
});

test('a file that is too large to read is refused by name', async () => {
  const { kvorum } = await setUp();
  const tree = directoryOf({ a: '', 'dump.sql': '' });
  truncateSync(join(tree, 'dump.sql'), 3e9);
  expect(await kvorum(IMPORT, tree)).toMatchObject(failure('config/dump.sql'));
});

test('a revision names its commit or its target, unless it has a message', async () => {
  const { client, kvorum, publish } = await setUp();
  expect((await publish({ a: '0' }, '--message', 'why')).stderr).toContain('only under a kept prefix');
  await client.past.keepPrefix('config/', { revisionsMax: 100 });
  const newest = async () => JSON.parse((await kvorum('log --prefix config/ --json')).stdout).revisions[0];
  const repo = checkoutOf({ 'app/a': '1', other: '' }, 'Raise the pool');
  const app = join(repo, 'app');
  const commit = `${git(repo, 'rev-parse', '--short', 'HEAD').trim()} Raise the pool (Ann Li)`;
  for (const path of ['other', 'app/.unselected']) writeFileSync(join(repo, path), 'changed');
  await kvorum(IMPORT, app);
  const { revision, ...first } = await newest();
  expect(first).toMatchObject({ user: 'anonymous', message: commit });
  writeFileSync(join(app, 'a'), '2');
  await kvorum(IMPORT, app);
  expect((await newest()).message).toBe(`${commit}, with uncommitted changes`);
  await kvorum(`history rollback --prefix config/ ${revision}`);
  expect((await kvorum('log config/a')).stdout).toMatch(
    new RegExp(`BY +MESSAGE\\n.* anonymous +Roll back to revision ${revision}\\n`),
  );
  await kvorum(`history rollback config/a ${revision + 1} --message`, 'one\n\u001b[2Jtwo');
  expect((await kvorum('log --prefix config/')).stdout).toContain(
    String.raw`anonymous  one\u000a\u001b[2Jtwo`,
  );
  expect(await publish({ a: '3' }, '--message', 'x'.repeat(501))).toMatchObject(failure('500 characters'));
  await kvorum(IMPORT, checkoutOf({ a: '4' }, '😀'.repeat(600)));
  expect(Array.from((await client.past.revisions('config/').next()).value?.message ?? '')).toHaveLength(500);
  await publish({ a: '5' });
  expect(await newest()).not.toHaveProperty('message');
});

test('log prints a history of several pages as one table, or one JSON object', async () => {
  const { client, kvorum } = await setUp();
  await client.past.keepPrefix('config/', { revisionsMax: 2_000 });
  await Promise.all(Array.from({ length: 1_001 }, (_, at) => client.kv.put('config/a', String(at))));
  for (const [keys, field] of [
    ['config/a', 'changes'],
    ['--prefix config/', 'revisions'],
  ] as const) {
    expect((await kvorum(`log ${keys}`)).stdout.match(/^REVISION|^\d+/gm)).toHaveLength(1_002);
    expect(JSON.parse((await kvorum(`log ${keys} --json`)).stdout)[field]).toHaveLength(1_001);
    expect(JSON.parse((await kvorum(`log ${keys} --json --limit 0`)).stdout)[field]).toEqual([]);
  }
});

test('an export has a dry run, skips folder keys, checks every path first, and may be empty', async () => {
  const { client, kvorum, publish } = await setUp();
  await publish({ changed: 'new', 'new/a': '', same: '' });
  for (const key of ['config/', 'config/new/']) await client.kv.put(key, '');
  const tree = directoryOf({ changed: 'old', 'old/a': '', same: '' });
  const before = listing(tree);
  expect((await kvorum(EXPORT, tree, '--dry-run')).stdout).toBe(
    'change changed\ncreate new/a\ndelete old/a\n',
  );
  expect(await kvorum(EXPORT, join(tree, 'absent/'), '--dry-run')).toMatchObject({ status: 0 });
  const long = `config/z${'/abcdefghi'.repeat(408)}`;
  await client.kv.put(long, '');
  for (const more of [[], ['--dry-run']])
    expect(await kvorum(EXPORT, tree, ...more)).toMatchObject(failure('is too long'));
  expect([listing(tree), readFileSync(join(tree, 'changed'), 'utf8')]).toEqual([before, 'old']);
  await client.kv.deletePrefix('config/');
  expect(await kvorum(EXPORT, tree)).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('--allow-empty'),
  });
  expect(await kvorum(EXPORT, tree, '--allow-empty')).toMatchObject({ status: 0 });
  expect(listing(tree)).toEqual([]);
});

test('no glob makes an export write into .git, or outside its directory', async () => {
  const { client, kvorum } = await setUp();
  const parent = directoryOf({ 'tree/a': '' });
  for (const path of ['a', '.git/config', '.GIT/config']) await client.kv.put(`config/${path}`, '');
  const exporting = (glob: string) => kvorum(EXPORT, join(parent, 'tree'), '--include', glob);
  expect(await exporting('.*')).toMatchObject({ status: 0 });
  await client.kv.put('config/../outside', '');
  expect(await exporting('../outside')).toMatchObject(failure('cannot be the path'));
  expect(listing(parent)).toEqual(['tree', 'tree/a']);
});

// Only root can give a file to another user.
test.runIf(process.getuid?.() === 0)(
  'a replaced file keeps its owner, group and mode, or nothing changes',
  async () => {
    const { endpoints, kvorum, publish } = await setUp();
    await publish({ added: '', own: 'new' });
    const tree = directoryOf({ old: '', own: 'old' });
    const file = join(tree, 'own');
    chmodSync(tree, 0o777);
    chownSync(file, NOBODY - 1, NOBODY - 2);
    chmodSync(file, 0o664);
    expect(await run([...EXPORT.split(' '), tree], { endpoints, user: NOBODY, cwd: tree })).toMatchObject(
      failure('cannot keep its owner'),
    );
    expect(listing(tree)).toEqual(['old', 'own']);
    await kvorum(EXPORT, tree);
    expect([statSync(file), readFileSync(file, 'utf8'), existsSync(join(tree, 'old'))]).toMatchObject([
      { uid: NOBODY - 1, gid: NOBODY - 2, mode: 0o100_664 },
      'new',
      false,
    ]);
  },
);

test('an export deletes no file at which an import would stop, unless a flag names it', async () => {
  const { kvorum } = await setUp();
  await kvorum(IMPORT, directoryOf({ a: '1' }));
  const directory = directoryOf({ 'draft.json': '{', 'dump.sql': '' });
  truncateSync(join(directory, 'dump.sql'), 50_000_000);
  expect(await kvorum(EXPORT, directory)).toMatchObject(failure('"draft.json", "dump.sql"'));
  expect(listing(directory)).toEqual(['draft.json', 'dump.sql']);
  await kvorum(EXPORT, directory, '--exclude', 'dump.sql', '--skip-check', '*.json');
  expect(listing(directory)).toEqual(['a', 'dump.sql']);
});
