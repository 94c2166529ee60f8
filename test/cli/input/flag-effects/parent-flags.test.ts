/** A flag reaches the command that it follows, also if a parent command has a flag of that name. */

import type { Command, Option } from 'commander';
import { expect, test } from 'vitest';
import { createProgram } from '../../../../cli/program.ts';
import { tryOr } from '../../../../src/lib/base/try-or.ts';
import { typed } from '../../all-options.ts';
import { VALUES } from './command-lines.ts';

const SHARED = (
  await Promise.all(
    (await createProgram('')).commands.map(async (listed) => {
      const { commands } = await createProgram(listed.name());
      return sharedFlagsOf(commands.find((each) => each.name() === listed.name()) ?? listed, [], []);
    }),
  )
).flat();

test('the commands below `up` and `status` share flags with them', () => {
  expect(SHARED.map(([line]) => line)).toEqual(
    expect.arrayContaining(['up config check --config', 'status upgrade check --endpoints']),
  );
});

test.each(SHARED)('%s reaches that command, also before its name', async (line, option) => {
  const [first = '', ...others] = line.split(' ').slice(0, -1);
  const value = VALUES.find((each) => tryOr(() => (typed(option, each), true), false)) ?? 'json';
  const flag = option.required ? [option.long!, value] : [option.long!];
  for (const words of [
    [first, ...others, ...flag],
    [first, ...flag, ...others],
  ]) {
    const command = await commandThatRuns(words);
    expect(command.getOptionValueSource(option.attributeName())).toBe('cli');
    expect(command.getOptionValue(option.attributeName())).toEqual(
      option.required ? typed(option, value) : true,
    );
  }
});

/** Parses a line, and stops before the action. */
async function commandThatRuns(line: readonly string[]): Promise<Command> {
  const program = await createProgram(line[0]!, line[1]);
  return new Promise((resolve, reject) => {
    program.hook('preAction', (_, command) => {
      resolve(command);
      throw new Error('stopped');
    });
    program.parseAsync(line, { from: 'user' }).catch(reject);
  });
}

function sharedFlagsOf(
  command: Command,
  parents: readonly string[],
  inherited: readonly Option[],
): readonly (readonly [string, Option])[] {
  const names = [...parents, command.name()];
  if (command.commands.length > 0)
    return command.commands.flatMap((each) => sharedFlagsOf(each, names, [...inherited, ...command.options]));
  const shared = command.options.filter(({ long }) => inherited.some((each) => each.long === long));
  return shared.map((option) => [[...names, option.long].join(' '), option]);
}
