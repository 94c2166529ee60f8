/** Reports typed flags that have no effect, or that Kvorum takes although they may be meant for something else. */

import type { Command } from 'commander';
import { badUsage } from '../output/failure.ts';
import { printWarning } from '../output/output.ts';
import { readWords, resolveCommand, type Word } from './argument-aliases.ts';

/**
 * Makes a command warn if one of these flags is typed in a case in which it has no effect. Defaults and environment
 * variables never warn.
 *
 * @param when - the case in words, such as `with --count`
 */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- names the flags, as commander's `opts` does
export function warnIfIgnored<Flags extends object>(
  command: Command,
  when: string,
  names: readonly string[],
  isIgnored: (flags: Flags, operands: readonly string[]) => boolean,
): void {
  command.hook('preAction', () => {
    if (!isIgnored(command.opts<Flags>(), command.args)) return;
    for (const option of command.options)
      if (names.includes(option.long ?? '') && command.getOptionValueSource(option.attributeName()) === 'cli')
        printWarning(`${option.long} has no effect ${when}`);
  });
}

/** Warns of a flag that holds one value, but was typed with several. A `--no-` flag exists to override. */
export function warnOfOverridden(command: Command, line: readonly string[]): void {
  const seen = new Map<string, string>();
  for (const { flag, typed } of readWords(command, line)) {
    const option = command.options.find(({ long }) => flag !== undefined && flag === long);
    if (option === undefined) continue;
    const name = option.attributeName();
    const text = typed.join('=');
    const isCollected = ['object', 'undefined'].includes(typeof command.getOptionValue(name));
    if (!isCollected && !option.negate && (seen.get(name) ?? text) !== text)
      printWarning(`the last ${flag} overrides an earlier value`);
    seen.set(name, text);
  }
}

/**
 * Checks the flags between an operand and `--`. Returns a warning if Kvorum takes flags that follow a program's name.
 *
 * @throws CommandFailure BAD_USAGE if the line would only print the help or the version, and exit with 0
 */
export function checkLateFlags(program: Command, line: readonly string[]): string | undefined {
  const { command: named, length } = resolveCommand(program, line);
  if (named === program) return undefined;
  const command = named.name() === 'lock' ? resolveCommand(named, ['hold']).command : named;
  const end = line.indexOf('--');
  const words = readWords(command, line.slice(length, end === -1 ? undefined : end));
  const operands = words.filter(({ flag }) => flag === undefined);
  const name = operands[programPosition(command, words, { hasEnd: end !== -1 })];
  const late = name === undefined ? [] : words.slice(words.indexOf(name)).flatMap(({ flag }) => flag ?? []);
  const advice = `to pass flags to ${name?.typed[0]}, write -- before it`;
  const stopper = late.find((flag) => flag === '-h' || flag === '--help' || isVersionFlag(flag));
  if (stopper !== undefined) throw badUsage(`${stopper} is a flag of Kvorum, so nothing was run; ${advice}`);
  const version = words.flatMap(({ typed }) => typed).find(isVersionFlag);
  if (version !== undefined && operands.length > 0)
    throw badUsage(
      `${version} would only print the version; write -- before an operand that starts with a dash, or = between a flag and such a value`,
    );
  return late.length === 0 ? undefined : `Kvorum takes ${late.join(', ')} as its own; ${advice}`;
}

/** Returns which operand names the program that a command runs; -1 if none does. */
function programPosition(
  command: Command,
  words: readonly Word[],
  { hasEnd }: { readonly hasEnd: boolean },
): number {
  if (command.name() !== 'schedule')
    return command.registeredArguments.findIndex((each) => each.variadic && each.name() === 'command');
  if (hasEnd) return -1;
  return words.some(({ flag }) => flag === '--every') ? 1 : 2;
}

function isVersionFlag(word: string): boolean {
  return word.startsWith('-V') || word === '--version';
}
