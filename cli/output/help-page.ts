import { type Argument, type Command, Help, type HelpConfiguration, type Option } from 'commander';
import { wrapText } from './wrap-cells.ts';

/** Heading for the connection flags. They are the same for all commands, so they come last. */
export const CONNECTION_GROUP = 'Connection:';

/** Flags that many commands share. They are listed after a command's specific flags. */
const COMMON_FLAGS: ReadonlySet<string | undefined> = new Set(['--json', '--quiet', '--help']);
/** Maximum width of a flag or command name, in columns. The description of a longer name goes on the next line. */
const TERM_MAX = 26;
/** Width of a help page, unless the terminal is narrower. */
const PAGE_COLUMNS = 80;
const GROUP_EXAMPLES_MAX = 4;

const examples = new WeakMap<Command, readonly string[]>();

/** Adds examples to the help page of a command, and `more` below them. */
export function addExamples(command: Command, lines: readonly string[], more = ''): Command {
  examples.set(command, lines);
  const all = `\nExamples:\n${lines.map((line) => `  $ ${line}`).join('\n')}`;
  return command.addHelpText('after', more === '' ? all : `${all}\n\n${more}`);
}

/**
 * Adds examples to commands that have none. A command group gets the first example of each subcommand. A command
 * without required arguments gets its own name as the example.
 */
export function completeExamples(command: Command, commandLine = 'npx kvorum'): void {
  for (const each of command.commands) completeExamples(each, `${commandLine} ${each.name()}`);
  if (command.parent === null || examples.has(command)) return;
  const inner = new Help().visibleCommands(command).flatMap((each) => examples.get(each)?.[0] ?? []);
  if (inner.length > 0) addExamples(command, inner.slice(0, GROUP_EXAMPLES_MAX));
  else if (!command.registeredArguments.some(({ required }) => required)) addExamples(command, [commandLine]);
}

/** Layout of all help pages. */
export const HELP_LAYOUT: HelpConfiguration = {
  subcommandTerm: (command) => {
    // The top-level page has space only for the command names.
    if (command.parent?.parent === null) return command.name();
    return [command.name(), ...command.registeredArguments.map(termOf)].join(' ');
  },
  visibleCommands: (command) =>
    new Help()
      .visibleCommands(command)
      .filter((each) => each.name() !== 'help' && (command.parent !== null || each.helpGroup() !== '')),
  visibleOptions: (command) =>
    new Help().visibleOptions(command).toSorted((one, other) => rankOf(one) - rankOf(other)),
  padWidth: (command, help) => Math.min(TERM_MAX, new Help().padWidth(command, help)),
  formatItem: (term, width, description, help) =>
    term.length <= width
      ? new Help().formatItem(term, width, description, help)
      : `  ${term}\n${new Help().formatItem('', width, description, help)}`,
  groupItems: <Item extends Command | Option>(
    _: Item[],
    visible: Item[],
    groupOf: (item: Item) => string,
  ): Map<string, Item[]> => new Help().groupItems(visible, visible, groupOf),
};

/**
 * Re-wraps the paragraphs of a help page to the terminal width. Indented lines, such as lists and examples, are unchanged.
 */
export function flowPage(page: string, columns: number = PAGE_COLUMNS): string {
  return page.replaceAll(/^\S.*(?:\n\S.*)*/gm, (paragraph) =>
    wrapText(paragraph.replaceAll('\n', ' '), Math.min(PAGE_COLUMNS, columns || PAGE_COLUMNS)).join('\n'),
  );
}

function termOf(argument: Argument): string {
  const name = `${argument.name()}${argument.variadic ? '...' : ''}`;
  return argument.required ? `<${name}>` : `[${name}]`;
}

function rankOf({ long, helpGroupHeading }: Option): number {
  if (helpGroupHeading === CONNECTION_GROUP) return 2;
  return COMMON_FLAGS.has(long) ? 1 : 0;
}
