import type { Argument, Command, Option } from 'commander';
import { createProgram } from '../../cli/program.ts';
import { tryOr } from '../../src/lib/base/try-or.ts';

/** A flag or an argument, with the command that it belongs to. */
interface CommandInput<Kind> {
  readonly flag: string;
  readonly option: Kind;
}

/** Returns all flags of all commands. */
export async function allOptions(): Promise<readonly CommandInput<Option>[]> {
  return optionsOf(await createProgram(''), 'kvorum');
}

/** Returns the flags and arguments of all commands whose placeholder is this word, such as `time`. */
export async function inputsOf(word: string): Promise<readonly CommandInput<Option | Argument>[]> {
  const program = await createProgram('');
  const options = optionsOf(program, 'kvorum').filter(({ option }) => option.flags.endsWith(`<${word}>`));
  return [...options, ...argumentsOf(program, 'kvorum').filter(({ option }) => option.name() === word)];
}

function optionsOf(command: Command, path: string): readonly CommandInput<Option>[] {
  const own = command.options.map((option) => ({ flag: `${path} ${option.long}`, option }));
  return [...own, ...command.commands.flatMap((each) => optionsOf(each, `${path} ${each.name()}`))];
}

function argumentsOf(command: Command, path: string): readonly CommandInput<Argument>[] {
  const own = command.registeredArguments.map((option) => ({ flag: `${path} ${option.name()}`, option }));
  return [...own, ...command.commands.flatMap((each) => argumentsOf(each, `${path} ${each.name()}`))];
}

/** Returns the value that a flag parses from this text. */
export function typed(option: Option | Argument, text: string): unknown {
  return option.parseArg === undefined ? text : option.parseArg(text, undefined);
}

/** Returns the commands that have no subcommands, each with its full name. */
export function leavesOf(
  command: Command,
  names: readonly string[] = [],
): readonly (readonly [string, Command])[] {
  if (command.commands.length === 0) return [[names.join(' '), command]];
  return command.commands.flatMap((each) => leavesOf(each, [...names, each.name()]));
}

/** Compares the output of `--json` with the command's help. Returns undefined if they agree. */
export function findJsonError(
  stdout: string,
  { options }: Command,
  args: readonly string[],
): string | undefined {
  const help = options.find(({ long }) => long === '--json')?.description ?? '';
  const [, kind, flag] = /(with|without) (--[a-z-]+)/.exec(help) ?? [];
  const hasLines = /\bline\b/.test(help) && (flag === undefined || args.includes(flag) === (kind === 'with'));
  const texts = hasLines ? stdout.split('\n').slice(0, -1) : [stdout];
  const isValid = texts.every((text) => tryOr(() => (JSON.parse(text), true), false));
  return isValid
    ? undefined
    : `its help says "${help}", but it prints ${JSON.stringify(stdout.slice(0, 80))}`;
}
