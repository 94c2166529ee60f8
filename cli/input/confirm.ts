import { createInterface } from 'node:readline/promises';
import { WriteStream } from 'node:tty';
import type { Command } from 'commander';
import { tryOr } from '../../src/lib/base/try-or.ts';
import { openTerminalDevice } from '../../src/lib/platform/files.ts';
import { context } from '../context.ts';
import { EXIT } from '../output/exit-status.ts';
import { CommandFailure } from '../output/failure.ts';
import { note, print, printJson } from '../output/output.ts';
import { printable } from '../output/printable.ts';
import { promptUser } from './prompt-user.ts';

/** Maximum number of affected items listed before a confirmation prompt. Further items are only counted. */
const SHOWN_MAX = 20;

/** Flags of a command that deletes, replaces or takes over something. */
export interface ConfirmFlags {
  readonly yes?: boolean;
  readonly dryRun?: boolean;
  readonly json?: boolean;
}

/** What a command is about to destroy, and the question that it asks first. */
export interface ConfirmationPrompt {
  /** A question such as `Delete these 3 keys?`; undefined if nothing needs a confirmation. */
  readonly question: string | undefined;
  /** One line for each thing that will be deleted or changed. These may quote values only if there are `changes`. */
  readonly gone: readonly string[];
  /** The same as data, for a command that writes keys, documents, messages or files. It has no values. */
  readonly changes?: readonly Change[];
}

/** What a command would do to one key, or to a range whose keys the user may not read. */
export type Change = { readonly action: string } & ({ readonly key: unknown } | { readonly range: object });

/** Adds `--yes`, which skips the prompt, and `--dry-run`, which only shows what would be lost. */
export function addConfirmFlags(command: Command): Command {
  return command
    .option('-y, --yes', 'do not ask for confirmation')
    .option('--dry-run', 'only show what would be deleted or replaced');
}

/**
 * Shows what will be lost, and asks the user at a terminal to confirm. Scripts are not prompted, because they cannot
 * answer. Returns false after a dry run. Throws CommandFailure NOT_CONFIRMED if the user declines.
 *
 * @param look - determines what will be lost; called only for a prompt or a dry run. If it returns undefined, nothing
 *   will be lost and there is no prompt.
 */
export async function isConfirmed(
  flags: ConfirmFlags,
  look: () => ConfirmationPrompt | undefined | Promise<ConfirmationPrompt | undefined>,
): Promise<boolean> {
  const { yes = false, dryRun = false } = flags;
  if (!dryRun && (yes || !canAsk())) return true;
  const loss = await look();
  if (dryRun) {
    printDryRun(flags, loss ?? { gone: [] });
    return false;
  }
  if (loss?.question === undefined) return true;
  const { question, gone } = loss;
  const shown =
    gone.length > SHOWN_MAX ? [...gone.slice(0, SHOWN_MAX), `and ${gone.length - SHOWN_MAX} more`] : gone;
  if (await askYes(question, shown)) return true;
  throw new CommandFailure('NOT_CONFIRMED', EXIT.notFoundOrFalse, 'nothing was changed');
}

/** Like `isConfirmed`, but also refuses a script without `--yes`. For commands whose arguments do not name what is lost. */
export async function isExplicitlyConfirmed(
  flags: ConfirmFlags,
  look: Parameters<typeof isConfirmed>[1],
  warning = 'This cannot be undone.',
): Promise<boolean> {
  if (flags.yes === true || flags.dryRun === true || canAsk()) return isConfirmed(flags, look);
  const advice = `${warning} Preview it with --dry-run, and confirm it with --yes.`;
  throw new CommandFailure('NOT_CONFIRMED', EXIT.badUsage, 'nothing was changed', advice);
}

/** Like `isConfirmed`, but also prints what will end if it does not prompt. */
export async function announceAndConfirm(flags: ConfirmFlags, loss: ConfirmationPrompt): Promise<boolean> {
  if (flags.json !== true) note('This ends:');
  if (flags.dryRun === true || (flags.yes !== true && canAsk())) return isConfirmed(flags, () => loss);
  if (flags.json !== true) for (const line of loss.gone) note(`  ${line}`);
  return true;
}

/** Whether a user can answer a prompt. Both outputs may be redirected, as in `kvorum delete a 2>errors | cat`. */
export function canAsk(): boolean {
  return context().stdin.isTTY;
}

/**
 * Asks a yes/no question in the terminal. Anything but yes in English or German means no, including end of input.
 *
 * @param subjects - what the question is about, one line each. `--quiet` does not suppress them.
 */
export async function askYes(question: string, subjects: readonly string[] = []): Promise<boolean> {
  const own = context().stderr.isTTY ? undefined : openTerminal();
  const output = own ?? context().stderr;
  for (const line of subjects) output.write(`  ${printable(line)}\n`);
  const terminal = createInterface({ input: context().stdin, output });
  terminal.on('SIGINT', () => context().exit(EXIT.interrupted));
  const reply = await promptUser(terminal, `${printable(question)} [y/N] `);
  terminal.close();
  // At end of input the cursor is still on the prompt's line.
  if (reply === undefined) output.write('\n');
  own?.destroy();
  return /^\s*(?:y(?:es)?|ja?)\s*$/i.test(reply ?? '');
}

/** Opens the controlling terminal for writing; undefined if the process has none. */
function openTerminal(): WriteStream | undefined {
  return tryOr(() => new WriteStream(openTerminalDevice()), undefined);
}

/**
 * Prints what a command would change.
 *
 * @param details - further fields for `--json`
 */
export function printDryRun(
  { json = false }: ConfirmFlags,
  { gone, changes }: Omit<ConfirmationPrompt, 'question'>,
  details?: object,
): void {
  if (json) {
    const deleted = changes?.flatMap((change) =>
      change.action === 'delete' && 'key' in change ? [change.key] : [],
    );
    return printJson({ dryRun: true, gone: deleted ?? gone, changes, ...details });
  }
  for (const line of gone) print(printable(line));
  note('This was a dry run: nothing was changed.');
}

/** Asks whether an import may overwrite values, given one line for each. */
export function overwritePrompt(
  gone: readonly string[],
  changes: readonly Change[],
): Required<ConfirmationPrompt> {
  const values = gone.length === 1 ? 'this value' : `these ${gone.length} values`;
  const question = `Overwrite ${values}? With --keep, existing keys are left unchanged.`;
  return { question: gone.length === 0 ? undefined : question, gone: gone.toSorted(), changes };
}
