import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { run } from '../../run-cli.ts';

const directory = temporaryDirectory();

function moduleWith(name: string, text: string): string {
  const file = join(directory, name);
  writeFileSync(file, text);
  return file;
}

test.each([
  ['play', ['play', '--port', '0', '--test']],
  ['sim', ['sim', '--seed', '1', '--test']],
  ['gateway explain', ['gateway', 'explain', 'GET', '/', '--file']],
] as const)('`%s` rejects a module that loops forever while loading', async (_, words) => {
  const ended = await run([...words, moduleWith('loops.mjs', 'while (true) {}')], { cwd: directory });
  expect(ended).toMatchObject({
    status: 2,
    stdout: '',
    stderr: expect.stringMatching(/loops\.mjs.*computed for 5 s without finishing.*\n?.*an infinite loop/),
  });
});

test('a simulation that loops forever when it is created is also rejected', async () => {
  const file = moduleWith('called.mjs', 'export const simulation = () => { for (;;); };');
  const { status, stderr } = await run(['sim', '--test', file]);
  expect([status, stderr]).toEqual([2, expect.stringContaining('computed for 5 s without finishing')]);
});
