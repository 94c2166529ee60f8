/** Refuses typed flags that would have no effect, or that may be meant for another program. */

import type { Command, Option } from 'commander';
import { badUsage } from '../output/failure.ts';
import { readWords, resolveCommand, type Word } from './argument-aliases.ts';

/**
 * Makes a command exit with 2 if one of these flags is typed in a case in which it has no effect. Defaults and
 * environment variables are never refused.
 *
 * @param when - the case in words, such as `with --count`
 */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- names the flags, as commander's `opts` does
export function refuseIfUnused<Flags extends object>(
  command: Command,
  when: string,
  names: readonly string[],
  isUnused: (flags: Flags, operands: readonly string[]) => boolean,
): void {
  command.hook('preAction', () => {
    if (!isUnused(command.opts<Flags>(), command.args)) return;
    for (const option of command.options)
      if (names.includes(option.long ?? '') && command.getOptionValueSource(option.attributeName()) === 'cli')
        throw badUsage(`${option.long} has no effect ${when}`);
  });
}

/**
 * Refuses a flag that holds one value, but was typed with several. A `--no-` flag exists to override.
 *
 * @throws CommandFailure BAD_USAGE
 */
export function refuseOverridden(command: Command, line: readonly string[]): void {
  const seen = new Map<Option, string>();
  for (const { flag, typed } of readWords(command, line)) {
    const option = command.options.find(({ long }) => flag !== undefined && flag === long);
    if (option === undefined || isRepeatable(option)) continue;
    const text = typed.join('=');
    if ((seen.get(option) ?? text) !== text) throw badUsage(`${flag} takes one value, but was given several`);
    seen.set(option, text);
  }
}

/** Whether a flag collects its values. Its parser then declares a second parameter, without a default, for the earlier ones. */
function isRepeatable({ parseArg, argChoices }: Option): boolean {
  return argChoices === undefined && parseArg !== undefined && parseArg.length > 1;
}

/**
 * Checks the flags between an operand and `--`.
 *
 * @throws CommandFailure BAD_USAGE if a flag follows a program's name, or if the line would only print the version
 */
export function refuseLateFlags(program: Command, line: readonly string[]): void {
  const { command: named, length } = resolveCommand(program, line);
  if (named === program) return;
  const command = named.name() === 'lock' ? resolveCommand(named, ['hold']).command : named;
  const end = line.indexOf('--');
  const words = readWords(command, line.slice(length, end === -1 ? undefined : end));
  const operands = words.filter(({ flag }) => flag === undefined);
  const name = operands[programPosition(command, words, { hasEnd: end !== -1 })];
  const [late] = name === undefined ? [] : words.slice(words.indexOf(name)).flatMap(({ flag }) => flag ?? []);
  if (late !== undefined)
    throw badUsage(
      `${late} follows ${name?.typed[0]}, so nothing was run; to pass flags to that program, write -- before it, and put Kvorum's flags before the --`,
    );
  const version = words.flatMap(({ typed }) => typed).find(isVersionFlag);
  if (version !== undefined && operands.length > 0)
    throw badUsage(
      `${version} would only print the version; write -- before an operand that starts with a dash, or = between a flag and such a value`,
    );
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
