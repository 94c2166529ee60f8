/** Generates the parts of the reference that come from commander: commands, their variables, and kvorum.yaml's sections. */

import type { EventEmitter } from 'node:events';
import { availableParallelism, hostname } from 'node:os';
import { type Argument, Command, type Option } from 'commander';
import { fieldOf, loadProgram } from '../../../cli/commands/clusters/up/load-site.ts';
import { addConfirmFlags } from '../../../cli/input/confirm.ts';
import { EXIT_MEANINGS, exitStatusHelp } from '../../../cli/output/exit-status.ts';
import { CONNECTION_GROUP } from '../../../cli/output/help-page.ts';
import { createProgram } from '../../../cli/program.ts';
import { PROGRAM_KINDS, type ProgramKind } from '../../../cluster/supervisor/program-kinds.ts';
import { present } from '../../../src/lib/base/assert.ts';
import { withSlashes } from '../../support/posix-paths.ts';
import { anchorOf, code, escapeHtml, fenced, linkTo, paragraphs, type Row, table } from './markdown.ts';

/** A longer note stands once on its page, and later commands link to it. */
const REPEATED_NOTE_LENGTH_MAX = 200;
const GROUP_USAGE = '[options] [command]';
const EXAMPLES = /^Examples:\n((?: .*\n?)+)/m;

/** Top-level commands in the order of the help page, each with all its subcommands. */
const TOP_LEVEL = await Promise.all(
  visibleCommands(await createProgram('')).map(async (each) =>
    visibleCommands(await createProgram(each.name())),
  ),
).then((commands) => commands.flat());
const COMMANDS = TOP_LEVEL.flatMap(withSubcommands);
/** The flags that most commands share, as `ttl` has them. The index describes them once. */
const COMMON_FLAGS = visibleOptions(
  present(
    COMMANDS.find((command) => pathOf(command) === 'ttl'),
    'ttl is a command',
  ),
).filter((option) => isConnectionFlag(option) || ['json', 'quiet'].includes(option.name()));
/** The flags of destructive commands. The index describes them once too. */
const CONFIRM_FLAGS = addConfirmFlags(new Command()).options;

/** The pages of the reference, with the names of their commands and help groups. A command's name comes first. */
export const COMMAND_TOPICS: Readonly<Record<string, readonly string[]>> = {
  keys: ['Keys:'],
  collections: ['Documents:'],
  queues: ['Locks, jobs and workflows:'],
  shop: ['shop'],
  services: ['service', 'exec', 'machine', 'Gateway and APIs:'],
  monitoring: ['Monitoring:'],
  backups: ['backup', 'erase'],
  clusters: ['Clusters:'],
  security: ['Security and quotas:'],
  tools: ['Development and testing:', 'Your shell:'],
};

function topicOf(command: Command): string {
  return present(topicWith(command.name()) ?? topicWith(command.helpGroup()), 'each command has a page');
}

function topicWith(word: string): string | undefined {
  return Object.keys(COMMAND_TOPICS).find((topic) => COMMAND_TOPICS[topic]?.includes(word));
}

export function commandReference(topic: string): string {
  const commands = TOP_LEVEL.filter((command) => topicOf(command) === topic).flatMap(withSubcommands);
  return paragraphs(commands.flatMap((command, at) => commandSection(command, commands.slice(0, at))));
}

/** Renders links to all top-level commands, and the flags that they share. */
export function commandIndex(): string {
  const overview = TOP_LEVEL.map((command) => [
    command.helpGroup().replace(/:$/, ''),
    linkToCommand(pathOf(command)),
    escapeHtml(command.summary() || command.description()),
  ]);
  return paragraphs([
    table(['Group', 'Command', 'Description'], overview),
    '## Output flags',
    'Every command has the output flags and the connection flags, unless its section says otherwise.',
    table(['Flag', 'Description'], COMMON_FLAGS.filter((option) => !isConnectionFlag(option)).map(flagRow)),
    '## Connection flags',
    table(['Flag', 'Description'], COMMON_FLAGS.filter(isConnectionFlag).map(flagRow)),
    '## Confirmation flags',
    'A destructive command has these flags if its section names them.',
    table(['Flag', 'Description'], CONFIRM_FLAGS.map(flagRow)),
  ]);
}

/** Renders the environment variables that are bound to flags. */
export function flagVariables(): string {
  const uses = new Map<string, { readonly option: Option; readonly commands: readonly string[] }>();
  for (const command of COMMANDS) {
    for (const option of visibleOptions(command).filter(({ envVar }) => envVar !== undefined)) {
      const key = `${option.envVar} ${option.long}`;
      const known = uses.get(key) ?? { option, commands: [] };
      uses.set(key, { ...known, commands: [...known.commands, pathOf(command)] });
    }
  }
  const rows = [...uses]
    .toSorted(([one], [other]) => (one < other ? -1 : 1))
    .map(([, { option, commands }]) => [
      code(option.envVar),
      code(option.long),
      isConnectionFlag(option) && commands.length > 10
        ? 'all that connect'
        : commands.map(linkToCommand).join(', '),
    ]);
  return table(['Variable', 'Flag', 'Commands'], rows);
}

/** Renders the sections of kvorum.yaml, whose fields are the flags of a command. */
export async function clusterSections(): Promise<string> {
  const programs = await Promise.all((Object.keys(PROGRAM_KINDS) as ProgramKind[]).map(loadProgram));
  return paragraphs(
    programs.flatMap(({ kind, words, argument, options }) => [
      `### ${kind === 'service' ? 'services.NAME' : kind}`,
      `Runs ${linkToCommand(words.join(' '))}.` +
        (argument === undefined ? '' : ` The field ${code(argument)} holds the command's arguments.`),
      `Fields: ${options.map((option) => code(fieldOf(option))).join(', ')}.`,
    ]),
  );
}

/** @param earlier - the commands above this one on its page */
function commandSection(command: Command, earlier: readonly Command[]): readonly string[] {
  const options = visibleOptions(command);
  const confirms = CONFIRM_FLAGS.every((option) => isAmong(option, options));
  const shared = confirms ? [...COMMON_FLAGS, ...CONFIRM_FLAGS] : COMMON_FLAGS;
  const own = options.filter(
    (option) => option.description !== 'print one JSON value' && !isAmong(option, shared),
  );
  const rows = [
    ...command.registeredArguments
      .filter(({ description }) => description !== '')
      .map((argument) => [code(argument.name()), describe(argument)]),
    ...own.map(flagRow),
  ];
  const subcommands = visibleCommands(command).map((each) => `[${each.name()}](#${anchorOf(pathOf(each))})`);
  const hasArguments = command.registeredArguments.some(({ description }) => description !== '');
  const aliases = command.aliases().map(code);
  return [
    `${TOP_LEVEL.includes(command) ? '##' : '###'} ${pathOf(command)}`,
    command.usage() === GROUP_USAGE ? '' : code(`npx kvorum ${pathOf(command)} ${command.usage()}`),
    escapeHtml(command.description()),
    aliases.length === 0 ? '' : `Aliases: ${aliases.join(', ')}.`,
    subcommands.length === 0 ? '' : `Subcommands: ${subcommands.join(', ')}.`,
    rows.length === 0 ? '' : table([hasArguments ? 'Argument or flag' : 'Flag', 'Description'], rows),
    confirms ? '`--dry-run` previews; `--yes` [confirms](../commands.md#confirmation-flags).' : '',
    subcommands.length === 0 ? missingFlags(options) : '',
    // Each subcommand has its own examples.
    subcommands.length === 0 ? formatExamples(command) : '',
    ...formatNotes(command, earlier),
  ];
}

/** Omits an example that only repeats the usage line, or adds `--json` to that line or to another example. */
function formatExamples(command: Command): string {
  const all = (EXAMPLES.exec(helpTextAfter(command))?.[1] ?? '').replaceAll(/^ {2}/gm, '').trim().split('\n');
  const bare = `$ npx kvorum ${pathOf(command)}`;
  const repeated = new Set(['', bare, ...[bare, ...all].map((line) => `${line} --json`)]);
  const lines = all.filter((line) => !repeated.has(line));
  return lines.length === 0 ? '' : fenced('text', lines.join('\n'));
}

function formatNotes(command: Command, earlier: readonly Command[]): readonly string[] {
  const notes = notesOf(command);
  const first = earlier.find((other) => notesOf(other) === notes);
  if (first !== undefined && notes.length > REPEATED_NOTE_LENGTH_MAX)
    return [`The rules below the examples of ${linkTo(pathOf(first))} apply here too.`];
  return notes.split(/\n{2,}/).map(formatNote);
}

function notesOf(command: Command): string {
  return helpTextAfter(command).replace(EXAMPLES, '').trim();
}

/** Aligned lists are indented, and stay preformatted. Any other paragraph of a help page is prose. */
function formatNote(paragraph: string): string {
  if (/^ | {2}/m.test(paragraph)) return fenced('text', paragraph);
  return escapeHtml(paragraph).replaceAll(
    /(`[^`]*`)|[*\\$[]/g,
    (sign, inline?: string) => inline ?? `\\${sign}`,
  );
}

function isAmong(option: Option, others: readonly Option[]): boolean {
  return others.some(
    (other) => other.flags === option.flags && flagRow(other).join() === flagRow(option).join(),
  );
}

/** Names the common flags that a command lacks. */
function missingFlags(options: readonly Option[]): string {
  const connects = options.some(isConnectionFlag);
  const names = COMMON_FLAGS.filter(({ long }) => !options.some((option) => option.long === long)).map(
    (option) => (isConnectionFlag(option) && !connects ? 'the connection flags' : code(option.long)),
  );
  return names.length === 0 ? '' : `Without ${[...new Set(names)].join(', ')}.`;
}

/** Links to a command, which may be named without its group, such as `run` for `service run`. */
function linkToCommand(name: string): string {
  const path = COMMANDS.some((command) => pathOf(command) === name) ? name : `service ${name}`;
  const top = TOP_LEVEL.find((command) => command.name() === path.split(' ')[0]);
  return linkTo(path, `commands/${topicOf(present(top, `${path} is a command`))}.md`);
}

/** Returns the examples and notes that follow the flags on a help page. */
function helpTextAfter(command: Command): string {
  const parts: string[] = [];
  const write = (text: string): number => parts.push(text);
  (command as unknown as EventEmitter).emit('afterHelp', { error: false, command, write });
  // The reference lists the common exit statuses once.
  return parts.join('').replace(exitStatusHelp(EXIT_MEANINGS), '');
}

function flagRow(option: Option): Row {
  return [code(option.flags), describe(option, option)];
}

/** Appends the choices, the default and the environment variable in parentheses, as a help page does. */
function describe(input: Option | Argument, { mandatory, envVar }: Partial<Option> = {}): string {
  const value = defaultOf(input);
  const details = [
    input.argChoices && `choices: ${input.argChoices.map(code).join(', ')}`,
    value === '' ? mandatory && 'required' : `default: ${value}`,
    envVar && `env: ${code(envVar)}`,
  ].filter(Boolean);
  const text = escapeHtml(input.description);
  if (details.length === 0) return text;
  return `${text.endsWith(')') ? `${text.slice(0, -1)}; ` : `${text} (`}${details.join('; ')})`;
}

function defaultOf(option: Option | Argument): string {
  const { defaultValue, defaultValueDescription } = option;
  // The reference must not depend on the host that generates it.
  if (option.name() === 'node' && defaultValue === hostname()) return 'the hostname';
  if (option.name() === 'jobs' && defaultValue === availableParallelism()) return 'the number of CPUs';
  return defaultValueDescription ?? code(withSlashes(String(defaultValue ?? '')));
}

function isConnectionFlag({ helpGroupHeading }: Option): boolean {
  return helpGroupHeading === CONNECTION_GROUP;
}

function visibleOptions(command: Command): readonly Option[] {
  return command.options.filter(({ hidden }) => !hidden);
}

function visibleCommands(command: Command): readonly Command[] {
  return command.createHelp().visibleCommands(command);
}

function withSubcommands(command: Command): readonly Command[] {
  return [command, ...visibleCommands(command).flatMap(withSubcommands)];
}

function pathOf(command: Command): string {
  return command.parent?.parent ? `${pathOf(command.parent)} ${command.name()}` : command.name();
}
