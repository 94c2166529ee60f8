import type { Command } from 'commander';
import { SUBCOMMANDS } from '../../../cli/commands.ts';
import { joinArguments, splitArguments } from '../../../cli/input/argument-aliases.ts';
import { codeBlocks, handwritten, prose, readPage } from './pages.ts';

const { scripts }: { readonly scripts: Readonly<Record<string, string>> } = JSON.parse(
  readPage('package.json'),
);
const PROGRAMS: Readonly<Record<string, object>> = JSON.parse(readPage('cluster/build/programs.json'));

/** Returns the commands that a page tells its reader to type: the lines of shell blocks, and inline code. */
export function typedCommands(page: string): readonly string[] {
  const blocks = codeBlocks(page)
    .filter(({ language }) => language === 'sh' || language === 'console')
    .flatMap((block) => block.text.replaceAll('\\\n', ' ').split('\n'));
  // The generated reference quotes help texts and doc comments, which name commands without `npx`.
  const text = page.startsWith('src/docs/reference/') ? handwritten(page) : prose(page);
  // The word alone names the package.
  const inline = Array.from(text.matchAll(/`([^`\n]+)`/g), ([, code = '']) => code).filter(
    (code) => code !== 'kvorum',
  );
  return [...blocks, ...inline]
    .map((line) => line.replaceAll(/^\$ |\s+#.*$/g, '').trim())
    .filter((line) => /^(\w+=\S+ )*((npx )?kvorum(?= |$)|npm (start|test|run)\b)/.test(line));
}

/** Returns whether a page has its readers install the package globally, so that they need no `npx`. */
export function installsGlobally(page: string): boolean {
  return /npm install (?:-g|--global) /.test(readPage(page));
}

/** Returns undefined if a command and its flags exist, or else a description of the error. */
export function commandLineError(line: string, program: Command, isInstalled = false): string | undefined {
  const words = wordsOf(line.replace(/^(\w+=\S+ )*/, ''));
  if (words[0] === 'npm') return npmError(words);
  const command = withoutGroup(words.slice(words.indexOf('kvorum') + 1));
  if (words[0] === 'kvorum' && !isInstalled) return `${line}: a reader needs npx before kvorum`;
  return kvorumError(joinArguments(program, splitArguments(command)), program);
}

/** Strips a leading group or `help`, so that `service run` and `help run` both become `run`. */
function withoutGroup(words: readonly string[]): readonly string[] {
  const [group = '', name = ''] = words;
  const isInner = group === 'help' || Object.hasOwn(SUBCOMMANDS[group] ?? {}, name);
  return isInner ? words.slice(1) : words;
}

function npmError([, verb = '', ...rest]: readonly string[]): string | undefined {
  const script = verb === 'run' ? (rest[0] ?? '') : verb;
  if (!Object.hasOwn(scripts, script)) return `package.json has no script ${script}`;
  const [programs, name = ''] = [PROGRAMS[script], rest[2]];
  if (programs === undefined || !/^[a-z]/.test(name) || Object.hasOwn(programs, name)) return undefined;
  return `${script} has no program ${name}`;
}

/** Resolves the arguments to a subcommand, and checks its flags. */
function kvorumError(args: readonly string[], program: Command): string | undefined {
  let command = program;
  let isNamed = false;
  for (const [at, word] of args.entries()) {
    if (word === '|' || word === '>' || word === '&&') break;
    if (word === '--') break;
    if (word.startsWith('-') && word !== '-' && !/^-\d/.test(word)) {
      const flag = word.split('=', 1)[0] ?? '';
      if (!hasFlag(command, flag)) return `${command.name()} has no flag ${flag}`;
      continue;
    }
    const next = command.commands.find((each) => each.name() === word || each.aliases().includes(word));
    if (next !== undefined && !isNamed) command = next;
    else if (command.commands.length > 0 && !isNamed) {
      if (!/^[A-Z…]/.test(word) && args[at - 1]?.startsWith('-') !== true)
        return `there is no command ${word}`;
    } else isNamed = true;
  }
  return undefined;
}

function hasFlag(command: Command, flag: string): boolean {
  const known = ['--help', '-h', '--version', '-V'];
  // `npx kvorum consul` is short for its subcommand `start`, and `lock` for `hold`.
  const start = command.commands.find((each) => ['start', 'hold'].includes(each.name()));
  if (start !== undefined && hasFlag(start, flag)) return true;
  return known.includes(flag) || command.options.some(({ long, short }) => long === flag || short === flag);
}

function wordsOf(line: string): readonly string[] {
  return Array.from(line.matchAll(/"[^"]*"|'[^']*'|\S+/g), ([word]) => word.replaceAll(/^["']|["']$/g, ''));
}
