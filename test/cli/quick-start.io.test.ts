import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, readdirSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { GROUPS } from '../../cli/commands.ts';
import { COMMAND_ALIASES } from '../../cli/input/argument-aliases.ts';
import { QUICK_COMMANDS } from '../../cli/run-quickly.ts';
import { setUp } from '../client/fixture.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { run, runAsProcess } from './run-cli.ts';

const LOADER = new URL('../../cli/load-compiled.ts', import.meta.url).href;

test('the quick-start bundle contains exactly the key commands and their aliases', () => {
  const keys = Object.keys(GROUPS['Keys'] ?? {});
  const others = Object.keys(COMMAND_ALIASES).filter((name) => keys.includes(COMMAND_ALIASES[name] ?? ''));
  expect(QUICK_COMMANDS.toSorted()).toEqual([...keys, ...others].toSorted());
});

test('every key command loads from the quick-start bundle', async () => {
  for (const name of Object.keys(GROUPS['Keys'] ?? {})) {
    const ended = await run([name, '--no-such-flag', '--endpoints', '127.0.0.1:1']);
    expect(ended).toMatchObject({ stderr: expect.stringContaining('BAD_USAGE'), status: 2 });
  }
});

test('a key command reads an encoding whose tables the quick-start bundle lacks', async () => {
  const { cluster, client } = await setUp(1);
  const file = join(temporaryDirectory(), 'keys.jsonl');
  writeFileSync(file, Buffer.from('{"key":"a","value":"\u0082\u00A0"}\n', 'latin1'));
  await runAsProcess(['import', file, '--encoding=shift_jis'], { endpoints: cluster.endpoints });
  expect((await client.kv.get('a'))?.text()).toBe('あ');
});

test('compiled code is cached for the next start, until its file changes', () => {
  const { directory, load } = prepare('exports.answer = () => 41;');
  expect(load()).toBe('41');
  const [name = ''] = readdirSync(join(directory, 'kvorum'));
  expect(name).toContain(process.version);
  expect(load()).toBe('41');
  // npm gives all files the same timestamp, and V8 compares only lengths.
  writeFileSync(join(directory, 'program.cjs'), 'exports.answer = () => 42;');
  expect(load()).toBe('42');
  expect(load()).toBe('42');
});

test('code that is installed while a process runs is not hidden by the cache that it writes at exit', () => {
  const upgrade = `require('node:fs').writeFileSync(__filename, 'exports.answer = () => 42;'.padEnd(200));`;
  const { load } = prepare(`exports.answer = () => 41; ${upgrade}`.padEnd(200));
  expect([load(), load()]).toEqual(['41', '42']);
});

test('compiled code of packages that are no longer used is removed', () => {
  const { directory, load } = prepare('exports.answer = () => 41;');
  mkdirSync(join(directory, 'kvorum'));
  const [old, recent] = ['old.code', 'recent.code'].map((name) => join(directory, 'kvorum', name));
  writeFileSync(old ?? '', '');
  writeFileSync(recent ?? '', '');
  utimesSync(old ?? '', 0, 0);
  load();
  const names = readdirSync(join(directory, 'kvorum'));
  expect(names).toHaveLength(2);
  expect(names).toContain('recent.code');
});

test('a program starts even if its code cache is corrupt, writable by others, or cannot be saved', () => {
  const { directory, load } = prepare('exports.answer = () => 41;');
  load();
  const cached = join(directory, 'kvorum', readdirSync(join(directory, 'kvorum'))[0] ?? '');
  writeFileSync(cached, 'not code');
  expect(load()).toBe('41');
  chmodSync(cached, 0o666);
  expect(load()).toBe('41');
  rmSync(join(directory, 'kvorum'), { recursive: true });
  writeFileSync(join(directory, 'kvorum'), 'a file where the folder should be');
  expect(load()).toBe('41');
});

test('cached code with one changed byte is not run', () => {
  const { directory, load } = prepare("exports.answer = () => 'the original text';");
  load();
  const cached = join(directory, 'kvorum', readdirSync(join(directory, 'kvorum'))[0] ?? '');
  const bytes = readFileSync(cached);
  bytes.write('O', bytes.indexOf('original'));
  writeFileSync(cached, bytes);
  expect(load()).toBe('the original text');
});

test('cached code imports an ES module without a warning', () => {
  const { directory, load } = prepare(`exports.answer = () => '';
    process.on('warning', ({ message }) => process.stdout.write(message));
    void __import(require('node:url').pathToFileURL(__dirname + '/module.mjs'));`);
  writeFileSync(join(directory, 'module.mjs'), "process.stdout.write(await 'imported');");
  expect([load(), load()]).toEqual(['imported', 'imported']);
});

/** Creates a single-file program, and a function that runs it in a separate process and returns its output. */
function prepare(source: string): { readonly directory: string; readonly load: () => string } {
  const directory = temporaryDirectory();
  const file = join(directory, 'program.cjs');
  writeFileSync(file, source);
  const script = `import { loadCompiled } from ${JSON.stringify(LOADER)};
    process.stdout.write(String(loadCompiled(${JSON.stringify(file)}).answer()));`;
  const env = { ...process.env, XDG_CACHE_HOME: directory };
  const load = (): string =>
    execFileSync(process.execPath, ['--input-type=module', '-e', script], { env, encoding: 'utf8' });
  return { directory, load };
}
