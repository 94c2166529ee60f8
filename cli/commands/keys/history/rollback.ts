/** `kvorum history diff` and `kvorum history rollback`. */

import type { Command } from 'commander';
import type { KeyDifference, KeyOrPrefix } from '../../../../src/client/mvcc/replace-keys.ts';
import { withoutUndefined } from '../../../../src/lib/base/without-undefined.ts';
import { dataCommand, type DataFlags, onCluster } from '../../../connection/data-command.ts';
import { runChange } from '../../../connection/run-change.ts';
import { addConfirmFlags, type ConfirmFlags } from '../../../input/confirm.ts';
import { wholeParser } from '../../../input/parsers.ts';
import { badUsage } from '../../../output/failure.ts';
import { note, print, printJson } from '../../../output/output.ts';
import { printable } from '../../../output/printable.ts';
import { readMask } from '../../../shared/mask-secrets.ts';
import {
  differenceJson,
  differenceLines,
  differencePrompt,
  printReplaced,
  requireReplaced,
} from '../differences.ts';
import { type MessageFlag, warnUnlessKept } from './message-flag.ts';

interface DiffFlags extends DataFlags {
  readonly prefix?: string;
}

interface RollbackFlags extends DiffFlags, ConfirmFlags, MessageFlag {
  readonly ifRev?: number;
}

const ROLLBACK_HELP = `
Keys that did not exist at that revision are deleted. The rollback is a new revision, so it can be rolled back too. If another
client changes one of the keys meanwhile, nothing is written, and the exit status is 1.`;

const OPPOSITES = { create: 'delete', change: 'change', delete: 'create' } as const;

/** Adds `kvorum history diff`, which compares keys at two revisions. */
export function addDiffCommand(parent: Command): void {
  const command = dataCommand(parent, 'diff <operands...>', 'Show how keys differ between two revisions', [
    'npx kvorum history diff greeting 7             # from revision 7 to now',
    'npx kvorum history diff --prefix config/ 7 9',
  ])
    .usage('[options] [key] <from> [to]')
    .option('--prefix <prefix>', 'compare all keys with this prefix, instead of one key');
  onCluster(command, async ({ client, call }, operands: readonly string[], flags: DiffFlags) => {
    const [keys, from, to] = readOperands(operands, flags, { revisionsMax: 2 });
    const diff = await client.past.diff(keys, from, { ...call, ...withoutUndefined({ to }) });
    const mask = await readMask(client, call);
    if (flags.json === true)
      return printJson({ ...diff, differences: diff.differences.map((each) => differenceJson(each, mask)) });
    for (const line of differenceLines(diff.differences, mask)) print(printable(line));
    if (diff.differences.length === 0) note(`nothing differs between revisions ${from} and ${diff.to}`);
  });
}

/** Adds `kvorum history rollback`, which restores the values of a revision. */
export function addRollbackCommand(parent: Command): void {
  const summary = 'Restore the values of a revision, in one transaction';
  const command = dataCommand(parent, 'rollback <operands...>', summary, [
    'npx kvorum history rollback greeting 7',
    'npx kvorum history rollback --prefix config/ 7 --if-rev 9',
  ])
    .usage('[options] [key] <revision>')
    .option('--prefix <prefix>', 'restore all keys with this prefix, instead of one key')
    .option(
      '--if-rev <revision>',
      'only if none of the keys has changed after this revision',
      wholeParser(1, Number.MAX_SAFE_INTEGER),
    )
    .option('--message <text>', 'why, for the kept history (default: the revision that is restored)')
    .addHelpText('after', ROLLBACK_HELP);
  onCluster(addConfirmFlags(command), async (cli, operands: readonly string[], flags: RollbackFlags) => {
    const [keys, revision] = readOperands(operands, flags, { revisionsMax: 1 });
    const { message } = flags;
    await warnUnlessKept(cli, keys, flags);
    let ifRevision = flags.ifRev;
    await runChange(cli, flags, {
      look: async () => {
        const options = { ...cli.call, ...withoutUndefined({ to: ifRevision }) };
        const { to, differences } = await cli.client.past.diff(keys, revision, options);
        // The user confirms these differences, so a later change must stop the rollback.
        ifRevision = to;
        return differencePrompt(differences.map(reversed), await readMask(cli.client, cli.call));
      },
      change: async ({ client, call }) =>
        requireReplaced(
          await client.past.rollback(keys, revision, {
            ...call,
            ...withoutUndefined({ ifRevision, message }),
          }),
        ),
      report: (replaced) => printReplaced(flags, replaced),
    });
  });
}

function reversed(difference: KeyDifference): KeyDifference {
  const { kind, before, after } = difference;
  return { ...difference, kind: OPPOSITES[kind], before: after, after: before };
}

/** Splits the operands into a key, unless `--prefix` is given, and at least one revision. */
function readOperands(
  operands: readonly string[],
  { prefix }: DiffFlags,
  { revisionsMax }: { readonly revisionsMax: number },
): readonly [keys: KeyOrPrefix, first: number, second: number | undefined] {
  const words = operands.slice(prefix === undefined ? 1 : 0);
  if (words.length === 0 || words.length > revisionsMax)
    throw badUsage(
      `give either a key or --prefix, and then ${revisionsMax === 1 ? 'one revision' : 'one or two revisions'}`,
    );
  const [first = 0, second] = words.map((word) => {
    if (/^[1-9]\d*$/.test(word) && Number.isSafeInteger(Number(word))) return Number(word);
    throw badUsage(`${JSON.stringify(word)} is no revision; \`npx kvorum log\` lists revisions`);
  });
  return [prefix === undefined ? (operands[0] ?? '') : { prefix }, first, second];
}
