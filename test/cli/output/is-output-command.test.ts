import type { Command } from 'commander';
import { expect, test } from 'vitest';
import { SUBCOMMANDS } from '../../../cli/commands.ts';
import { isOutputCommand } from '../../../cli/output/is-output-command.ts';
import { createProgram } from '../../../cli/program.ts';

function pathsOf({ commands }: Command): readonly string[] {
  return commands.flatMap((command) => [
    ...(Reflect.get(command, '_actionHandler') === null ? [] : [command.name()]),
    ...pathsOf(command).map((path) => `${command.name()} ${path}`),
  ]);
}

// Before you add a command to the list as `finishes`, make sure that it does not just print without end.
test('each command either ends with its reader, or finishes its work', async () => {
  const paths = pathsOf(await createProgram('')).toSorted();
  const lines = paths.map((path) => `${path}: ${isOutputCommand(path, {}) ? 'ends' : 'finishes'}\n`);
  await expect(lines.join('')).toMatchFileSnapshot('closed-pipe-kinds.txt');
  for (const [parent, inner] of Object.entries(SUBCOMMANDS))
    for (const path of paths.filter((each) => Object.hasOwn(inner, each.split(' ')[0]!)))
      expect(isOutputCommand(`${parent} ${path}`, {}), `${parent} ${path}`).toBe(isOutputCommand(path, {}));
});

test('`elect --watch` ends with its reader', () => {
  expect(isOutputCommand('elect lead', { watch: true })).toBe(true);
});
