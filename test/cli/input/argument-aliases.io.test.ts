import { expect, test } from 'vitest';
import { joinArguments, splitArguments, wantsJson } from '../../../cli/input/argument-aliases.ts';
import { createProgram } from '../../../cli/program.ts';
import { setUp } from '../../client/fixture.ts';
import { run } from '../run-cli.ts';

const program = await createProgram('');

test.each([
  ['--json status', 'status --json'],
  ['--endpoints a:1 get k', 'get --endpoints a:1 k'],
  ['--endpoints=a:1 --json service list api', 'service list --endpoints=a:1 --json api'],
  ['-o json shop product ls', 'shop product ls -o json'],
  ['--timeout 1s run -- node --json', 'run --timeout 1s -- node --json'],
  ['--json nothing', '--json nothing'],
  ['put --json x', 'put --json x'],
])('the flags in "%s" belong to its command', (typed, meant) => {
  expect(joinArguments(program, splitArguments(typed.split(' '))).join(' ')).toBe(meant);
});

test('an error is printed as JSON if the output is JSON', () => {
  const lines = ['get --json', 'get -o json', 'get -ojson', 'get --output=json', 'get -o=json k'];
  expect(lines.map((line) => wantsJson(line.split(' ')))).toEqual(lines.map(() => true));
  expect(wantsJson(['put', 'format', 'json'])).toBe(false);
});

async function outputOf(line: string): Promise<string> {
  const { status, stdout, stderr } = await run(line.split(' '));
  expect([status, stderr]).toEqual([0, '']);
  return stdout;
}

test('familiar commands and flags of other tools also work', async () => {
  const { cluster } = await setUp(1);
  const { endpoints } = cluster;
  const at = `--endpoints ${endpoints.join(',')}`;
  expect(await outputOf(`${at} set a/1 one`)).toMatch(/^revision \d+\n$/);
  expect(JSON.parse(await outputOf(`${at} -o json get a/1`))).toMatchObject({ key: 'a/1', value: 'one' });
  expect(JSON.parse(await outputOf(`get a/1 -o json ${at}`))).toMatchObject({ key: 'a/1' });
  expect(await outputOf(`${at} ls`)).toBe('a/1\n');
  expect(await outputOf(`${at} ls b/`)).toBe('');
  expect(await outputOf(`${at} rm a/1`)).toBe('deleted 1\n');
  expect(await outputOf('version')).toBe(await outputOf('--version'));
});
