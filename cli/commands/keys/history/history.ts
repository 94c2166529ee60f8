import type { Command } from 'commander';
import { ifAllowed } from '../../../../src/client/if-allowed.ts';
import { HISTORY_REVISIONS_RETAINED } from '../../../../src/core/machine/framework/limits.ts';
import {
  type HistoryLimits,
  KEPT_REVISIONS_MAX,
  type KeptPrefix,
} from '../../../../src/core/machine/store/history/mvcc-requests.ts';
import { withoutUndefined } from '../../../../src/lib/base/without-undefined.ts';
import { durationText } from '../../../../src/lib/text/duration.ts';
import { plural } from '../../../../src/lib/text/plural.ts';
import { sizeText } from '../../../../src/lib/text/size.ts';
import { type CliContext, dataCommand, type DataFlags, onCluster } from '../../../connection/data-command.ts';
import { runChange } from '../../../connection/run-change.ts';
import { context } from '../../../context.ts';
import { wantsJson } from '../../../input/argument-aliases.ts';
import { addConfirmFlags, type ConfirmFlags, type ConfirmationPrompt } from '../../../input/confirm.ts';
import { parseBytes, parseTime, parseWhole, wholeParser } from '../../../input/parsers.ts';
import { refuseIfUnused } from '../../../input/unused-input.ts';
import { badUsage, notFound } from '../../../output/failure.ts';
import { formatTime, print, printDone, printJson, printResult, printTable } from '../../../output/output.ts';
import { printable } from '../../../output/printable.ts';
import { addDiffCommand, addRollbackCommand } from './rollback.ts';

interface RetentionFlags extends DataFlags, ConfirmFlags {
  readonly age?: number;
  readonly bytes?: number;
  readonly prefix?: string;
  readonly revisions?: number;
}

/** Adds `kvorum history`, the commands that retain, compare, restore and compact the MVCC history. */
export function addHistoryCommand(program: Command): void {
  const history = program.command('history').description('Keep, compare, roll back and compact history');
  addShowCommand(history);
  addKeepCommand(history);
  addDiffCommand(history);
  addRollbackCommand(history);
  addCompactCommand(history);
  // Set last, since a subcommand inherits it when it is added.
  if (!wantsJson(context().args))
    history.showHelpAfterError(
      '`npx kvorum log KEY` lists the changes of a key. Add --help to see the commands of history.',
    );
}

function addShowCommand(parent: Command): void {
  const command = dataCommand(parent, 'show', 'Show how long history is retained', [
    'npx kvorum history show',
  ]);
  onCluster(command, async ({ client: { past }, call }, flags: DataFlags) => {
    const [limits, prefixes, oldestRevision] = await Promise.all([
      past.limits(call),
      past.prefixes(call),
      ifAllowed(past.oldestRevision({ prefix: '' }, call)),
    ]);
    const revisionsMin = HISTORY_REVISIONS_RETAINED;
    if (flags.json === true) return printJson({ ...limits, revisionsMin, oldestRevision, prefixes });
    printLimits(limits, flags);
    print(`within that size, the last ${revisionsMin} revisions stay regardless of their age`);
    if (oldestRevision !== undefined) print(`all keys can be read from revision ${oldestRevision}`);
    if (prefixes.length === 0) return;
    print('');
    printTable(['KEPT PREFIX', 'REVISIONS', 'SIZE', 'FLOOR'], prefixes.map(prefixRow));
  });
}

function prefixRow({
  prefix,
  revisions,
  revisionsMax,
  bytes,
  bytesMax,
  floor,
}: KeptPrefix): readonly string[] {
  return [
    prefix,
    `${revisions} of ${revisionsMax}`,
    `${sizeText(bytes)} of ${sizeText(bytesMax)}`,
    String(floor),
  ];
}

function printLimits(limits: HistoryLimits, flags: DataFlags): void {
  printResult(flags, limits, `keeps ${formatTime(limits.ageMs)}, at most ${sizeText(limits.bytesMax)}`);
}

function addKeepCommand(parent: Command): void {
  const command = dataCommand(parent, 'keep', 'Set how long history is retained; without flags, print it', [
    'npx kvorum history keep',
    'npx kvorum history keep --age 2h --bytes 512MiB',
    'npx kvorum history keep --prefix config/ --revisions 100',
  ])
    .option('--age <time>', 'retain changes for this long, such as 30m or 2h', parseTime)
    .option('--bytes <size>', 'but retain at most this size, such as 512MiB (a prefix: 16MiB)', parseBytes)
    .option('--prefix <prefix>', 'keep the revisions of this prefix from now on, whatever else is compacted')
    .option(
      '--revisions <count>',
      'with --prefix: how many to keep; 0 removes the rule and its history',
      wholeParser(0, KEPT_REVISIONS_MAX),
    );
  refuseIfUnused<RetentionFlags>(command, 'with --prefix', ['--age'], ({ prefix }) => prefix !== undefined);
  refuseIfUnused<RetentionFlags>(
    command,
    'without --prefix',
    ['--revisions'],
    ({ prefix }) => prefix === undefined,
  );
  refuseIfUnused<RetentionFlags>(
    command,
    'with --revisions 0',
    ['--bytes'],
    ({ revisions }) => revisions === 0,
  );
  addConfirmFlags(command);
  onCluster(command, async (cli, flags: RetentionFlags) => {
    if (flags.prefix !== undefined) return keepPrefix(cli, flags.prefix, flags);
    const { age: ageMs, bytes: bytesMax } = flags;
    const wanted = { ...(ageMs !== undefined && { ageMs }), ...(bytesMax !== undefined && { bytesMax }) };
    const limits = (): Promise<HistoryLimits> => cli.client.past.limits(cli.call);
    if (ageMs === undefined && bytesMax === undefined) return printLimits(await limits(), flags);
    await runChange(cli, flags, {
      look: async () => discardedBy(wanted, await limits()),
      change: ({ client, call }) => client.past.keep(wanted, call),
      report: (kept) => printLimits(kept, flags),
    });
  });
}

async function keepPrefix(cli: CliContext, prefix: string, flags: RetentionFlags): Promise<void> {
  const { revisions: revisionsMax, bytes: bytesMax } = flags;
  if (revisionsMax === undefined) throw badUsage('--prefix needs --revisions, such as --revisions 100');
  const prefixes = await ifAllowed(cli.client.past.prefixes(cli.call));
  const kept = prefixes?.find((each) => each.prefix === prefix);
  const name = printable(prefix);
  if (revisionsMax === 0 && prefixes !== undefined && kept === undefined)
    throw notFound(
      `there is no rule for the prefix ${JSON.stringify(prefix)}`,
      '`npx kvorum history show` lists the rules.',
    );
  await runChange(cli, flags, {
    look: () => {
      const loses =
        kept !== undefined && (kept.revisions > revisionsMax || kept.bytes > (bytesMax ?? Infinity));
      const gone = [`${revisionsMax === 0 ? 'all' : 'the oldest'} kept revisions of ${name}`];
      return loses ? { question: 'Remove them?', gone } : undefined;
    },
    change: ({ client, call }) =>
      client.past.keepPrefix(prefix, { revisionsMax, ...withoutUndefined({ bytesMax }) }, call),
    report: (limits) => {
      const keeps = `keeps the last ${plural(revisionsMax, 'revision')} of ${name}, at most ${sizeText(limits.bytesMax)}`;
      printDone(
        flags,
        { prefix, ...limits },
        revisionsMax === 0 ? `no longer keeps the history of ${name}` : keeps,
      );
    },
  });
}

/** Builds the confirmation prompt that describes which history the new retention limits would discard, if any. */
function discardedBy(
  { ageMs, bytesMax }: Partial<HistoryLimits>,
  before: HistoryLimits,
): ConfirmationPrompt | undefined {
  const gone: string[] = [];
  if (ageMs !== undefined && ageMs < before.ageMs) gone.push(`changes older than ${durationText(ageMs)}`);
  if (bytesMax !== undefined && bytesMax < before.bytesMax)
    gone.push(`the oldest changes, once the history exceeds ${sizeText(bytesMax)}`);
  if (gone.length === 0) return undefined;
  return { question: 'Compact these changes? They can then no longer be read or watched.', gone };
}

function addCompactCommand(parent: Command): void {
  const command = dataCommand(parent, 'compact', 'Compact the history up to a revision', [
    'npx kvorum history compact 1700',
  ]).argument(
    '<revision>',
    'last revision whose changes are removed; keys can still be read as of it',
    parseWhole,
  );
  addConfirmFlags(command);
  onCluster(command, async (cli, revision: number, flags: DataFlags & ConfirmFlags) => {
    const extent = `up to revision ${revision}; reads can start at ${revision}, and watches at ${revision + 1}`;
    const gone = [`all changes ${extent}`];
    await runChange(cli, flags, {
      look: () => ({ question: 'Compact them?', gone }),
      change: ({ client, call }) => client.past.compact(revision, call),
      report: (compacted) => printDone(flags, compacted, `compacted the history ${extent}`),
    });
  });
}
