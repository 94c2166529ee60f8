/** Accepts command aliases and flag positions that users know from other tools, besides the documented syntax. */

import { type Command, InvalidArgumentError, Option } from 'commander';
import { jsonHelpOf } from '../output/json-help.ts';

/** Command aliases, mapped to the command that each stands for. */
export const COMMAND_ALIASES: Readonly<Record<string, string>> = {
  set: 'put',
  incr: 'add',
  del: 'delete',
  rm: 'delete',
  remove: 'delete',
  ls: 'get',
};

/** Flags that many commands share, and whether each takes a value. They may appear before the command. */
const COMMON_FLAGS: Readonly<Record<string, { readonly hasValue: boolean }>> = {
  '--endpoints': { hasValue: true },
  '--timeout': { hasValue: true },
  '--ca': { hasValue: true },
  '--cert': { hasValue: true },
  '--key': { hasValue: true },
  '--token-file': { hasValue: true },
  '--dir': { hasValue: true },
  '--output': { hasValue: true },
  '-o': { hasValue: true },
  '--json': { hasValue: false },
  '--quiet': { hasValue: false },
  '-q': { hasValue: false },
  // Flags of etcdctl and redis-cli, which translate-line.ts replaces or explains.
  '--cacert': { hasValue: true },
  '--command-timeout': { hasValue: true },
  '--dial-timeout': { hasValue: true },
  '--order': { hasValue: true },
  '--password': { hasValue: true },
  '--rev': { hasValue: true },
  '--sort-by': { hasValue: true },
  '--user': { hasValue: true },
  '--write-out': { hasValue: true },
  '-w': { hasValue: true },
  '-a': { hasValue: true },
  '--raw': { hasValue: false },
};

/** Command-line arguments, split into the flags before the command and everything from the command on. */
export interface SplitArguments {
  readonly flags: readonly string[];
  readonly rest: readonly string[];
}

/** Splits a command line such as `--endpoints 10.0.0.1:7401 get greeting` before the command. */
export function splitArguments(typed: readonly string[]): SplitArguments {
  const args = withEndpoint(typed);
  let at = 0;
  for (;;) {
    const [flag = '', value] = (args[at] ?? '').split('=', 2);
    const common = Object.hasOwn(COMMON_FLAGS, flag) ? COMMON_FLAGS[flag] : undefined;
    if (common === undefined) break;
    at += common.hasValue && value === undefined ? 2 : 1;
  }
  return { flags: args.slice(0, at), rest: args.slice(at) };
}

/** Turns redis-cli's leading `-h HOST -p PORT`, or `-p PORT`, into `--endpoints`. */
function withEndpoint(args: readonly string[]): readonly string[] {
  const [, host = '127.0.0.1', port] = /^(?:-h\n(.+)\n)?-p\n(\d+)\n/.exec(args.join('\n')) ?? [];
  if (port === undefined) return args;
  return ['--endpoints', `${host}:${port}`, ...args.slice(args.indexOf('-p') + 2)];
}

/** Moves the flags that preceded the command to directly after it, where the command expects them. */
export function joinArguments(program: Command, { flags, rest }: SplitArguments): readonly string[] {
  const { length } = resolveCommand(program, rest);
  return [...rest.slice(0, length), ...flags, ...rest.slice(length)];
}

/** Returns the innermost command that the first words of a line name, and the number of these words. */
export function resolveCommand(
  parent: Command,
  [word = '', ...rest]: readonly string[],
): { readonly command: Command; readonly length: number } {
  const inner = parent.commands.find((each) => each.name() === word || each.aliases().includes(word));
  if (inner === undefined) return { command: parent, length: 0 };
  const { command, length } = resolveCommand(inner, rest);
  return { command, length: length + 1 };
}

/** An operand, or a flag with its value. */
export interface Word {
  /** Name of the flag, or `--` for the end of the flags; undefined for an operand. */
  readonly flag?: string;
  /** The one or two arguments as they were typed. */
  readonly typed: readonly string[];
}

/** Groups the arguments of a command into operands and flags. An unknown flag has a value only after `=`. */
export function readWords(command: Command, line: readonly string[]): readonly Word[] {
  const words: Word[] = [];
  for (let at = 0; at < line.length;) {
    const first = line[at] ?? '';
    if (first === '--')
      return [
        ...words,
        { flag: first, typed: [first] },
        ...line.slice(at + 1).map((word) => ({ typed: [word] })),
      ];
    const [flag] = /^-+[a-z][^=]*/i.exec(first) ?? [];
    const own = command.options.find(({ long, short }) => first === long || first === short);
    // An optional value is the next word, unless that is a flag.
    const hasValue =
      own?.optional === true
        ? line[at + 1]?.startsWith('-') === false
        : (own?.required ?? (Object.hasOwn(COMMON_FLAGS, first) && COMMON_FLAGS[first]?.hasValue === true));
    const typed = line.slice(at, at + (hasValue ? 2 : 1));
    words.push(flag === undefined ? { typed } : { flag, typed });
    at += typed.length;
  }
  return words;
}

/** Gives every command that has `--json` the help for that flag, and also `-o json` and `--quiet`. */
export function addOutputFlags(command: Command, names: readonly string[] = []): void {
  for (const each of command.commands) addOutputFlags(each, [...names, each.name()]);
  const json = command.options.find(({ long }) => long === '--json');
  if (json === undefined) return;
  json.description = jsonHelpOf(names.join(' '));
  command
    .option('-q, --quiet', 'print only data and errors')
    .addOption(new Option('-o, --output <format>').argParser(parseFormat).implies({ json: true }).hideHelp());
}

/** Turns `help queue send` into `queue send --help`. */
export function rewriteHelpCommand(words: SplitArguments): SplitArguments {
  const [first, ...others] = words.rest;
  return first === 'help' ? { ...words, rest: [...others, '--help'] } : words;
}

/** Parses the value of `--output`. Accepts a leading `=`, because Commander leaves it in the value of `-o=json`. */
function parseFormat(text: string): string {
  if (/^=?json$/.test(text)) return 'json';
  throw new InvalidArgumentError('The only other format is json.');
}

/** Whether JSON output was requested. Scans the raw arguments, because a usage error can occur before flags are parsed. */
export function wantsJson(args: readonly string[]): boolean {
  return /(?:^|\n)(?:--json|(?:-o|--output)[\n=]?json)(?:\n|$)/.test(args.join('\n'));
}
