import type { Command } from 'commander';
import { expect, test } from 'vitest';
import { createProgram } from '../../../../cli/program.ts';
import { CLI_ENTRY_POINTS } from './cli-entry-points.ts';

test('every command is in the list of entry points', async () => {
  expect(Object.keys(CLI_ENTRY_POINTS).toSorted()).toEqual(leavesOf(await createProgram(''), '').toSorted());
});

/** Returns the names of the commands that have no subcommands. */
function leavesOf(command: Command, path: string): readonly string[] {
  return command.commands.flatMap((each) => {
    const name = `${path} ${each.name()}`.trim();
    return each.commands.length === 0 ? [name] : leavesOf(each, name);
  });
}
