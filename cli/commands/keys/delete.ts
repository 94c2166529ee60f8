import { type Command, Option } from 'commander';
import { ifAllowed } from '../../../src/client/if-allowed.ts';
import { op } from '../../../src/client/txn/operations.ts';
import { INTERNAL_KEY_PREFIX, RESERVED_PREFIXES } from '../../../src/core/machine/store/keys/kv-limits.ts';
import { dataCommand, type DataFlags, onCluster, type CliContext } from '../../connection/data-command.ts';
import { checkDryRun, runChange } from '../../connection/run-change.ts';
import {
  addConfirmFlags,
  type ConfirmFlags,
  isConfirmed,
  type ConfirmationPrompt,
} from '../../input/confirm.ts';
import { rangeAdvice, type RangeFlags, rangeOf } from '../../input/key-range.ts';
import { parseWhole } from '../../input/parsers.ts';
import { badUsage, conditionFalse, noKey, notFound } from '../../output/failure.ts';
import { note, printResult, shorten, toLine } from '../../output/output.ts';
import { printPrevious } from '../../output/print-value.ts';
import { countSparedKeys, type TextRange, toDeletedRange } from '../../shared/internal-keys.ts';
import { readMask } from '../../shared/mask-secrets.ts';
import { addIfLockedFlag, enclosingLockFence, type IfLockedFlag } from '../apps/lock/enclosing-lock.ts';
import { type Deletion, describeRange, findDeletions, keyDeletion } from './find-deletions.ts';

interface DeleteFlags extends DataFlags, IfLockedFlag, ConfirmFlags, RangeFlags {
  readonly all?: boolean;
  readonly toEnd?: boolean;
  readonly previous?: boolean;
  readonly ifRev?: number;
}

type Look = () => Promise<ConfirmationPrompt>;

const HELP = `
Kvorum stores internal records under ${RESERVED_PREFIXES.join(' and ')}, such as gateway keys. They are deleted only if you name
them, or a prefix that starts there.`;

/** Adds `kvorum delete`, which deletes the named keys, or all keys with a prefix. */
export function addDeleteCommand(parent: Command): void {
  const command = dataCommand(parent, 'delete [key...]', 'Delete keys, or all keys with a prefix', [
    'npx kvorum delete greeting',
    'npx kvorum delete user/ann user/bob',
    'npx kvorum delete --prefix user/',
    'npx kvorum delete greeting --if-rev 17',
  ]);
  command
    .option('--prefix <prefix>', 'all keys with this prefix')
    .option('--to <key>', 'all keys from the given one up to, but excluding, this one')
    .addOption(new Option('--to-end', 'all keys from the given one on').conflicts(['to', 'prefix']))
    .addOption(new Option('--all', 'all keys').conflicts(['to', 'toEnd', 'prefix']))
    .aliases(['del', 'rm', 'remove'])
    .option('--previous', 'print the value that the key had, instead of the count')
    .option('--if-rev <revision>', 'only if the key was last changed at this revision', parseWhole)
    .addHelpText('after', HELP);
  addConfirmFlags(addIfLockedFlag(command));
  onCluster(command, async (cli, keys: readonly string[], flags: DeleteFlags) => {
    const [key = ''] = keys;
    const range = deletedRange(keys, flags);
    const isSingle = range === undefined && keys.length === 1;
    if (!isSingle && (flags.ifRev ?? flags.ifLocked ?? flags.previous) !== undefined)
      throw badUsage('--if-rev, --if-locked and --previous work with a single key');
    if (range !== undefined) return deleteRange(cli, range, flags);
    const look = (): Promise<ConfirmationPrompt> => lossOf(cli, keys);
    await (isSingle ? deleteKey(cli, key, flags, look) : deleteKeys(cli, [...new Set(keys)], flags, look));
  });
}

/** Returns the range that the flags select; undefined if the command names single keys. */
function deletedRange(keys: readonly string[], flags: DeleteFlags): TextRange | undefined {
  const [from, ...others] = keys;
  if (flags.all === true) {
    if (from !== undefined) throw badUsage('give either a key or --all');
    return { prefix: '' };
  }
  if (flags.toEnd !== true) return rangeOf(keys, flags);
  if (from === undefined || others.length > 0) throw badUsage('--to-end needs a key, and only one');
  return { from };
}

/** Builds the confirmation prompt, including the values so that the user sees what will be lost. */
async function lossOf({ client, call }: CliContext, keys: readonly string[]): Promise<ConfirmationPrompt> {
  const mask = await readMask(client, call);
  const found = await Promise.all(
    keys.map(async (key) => {
      const read = await ifAllowed(client.kv.read(key, call));
      const deletion = keyDeletion(Buffer.from(key));
      if (read === undefined) return [deletion];
      const { entry } = read;
      return entry === undefined
        ? []
        : [{ ...deletion, line: `${deletion.line} = ${shorten(toLine(mask(entry)))}` }];
    }),
  );
  const deletions = found.flat();
  if (deletions.length === 0) throw notFound(noKey(...keys).message, rangeAdvice(keys));
  return deletionPrompt(deletions);
}

function deletionPrompt(deletions: readonly Deletion[]): ConfirmationPrompt {
  const gone = deletions.map(({ line }) => line);
  return { question: confirmationQuestion(gone), gone, changes: deletions.map(({ change }) => change) };
}

function confirmationQuestion(keys: readonly string[]): string {
  const question = keys.length === 1 ? 'Delete this key?' : `Delete these ${keys.length} keys?`;
  const isOwn = keys.some((line) => line.startsWith(INTERNAL_KEY_PREFIX));
  return isOwn ? `Gateways and alerts need the keys under ${INTERNAL_KEY_PREFIX}. ${question}` : question;
}

async function deleteKey(cli: CliContext, key: string, flags: DeleteFlags, look: Look): Promise<void> {
  const mask = flags.previous === true ? await readMask(cli.client, cli.call) : undefined;
  const options = {
    ...cli.call,
    ...enclosingLockFence(flags),
    ...(flags.previous === true && { previous: true }),
  };
  return runChange(cli, flags, {
    look,
    change: async ({ client }) => {
      const result =
        flags.ifRev === undefined
          ? await client.kv.delete(key, options)
          : await client.kv.compareAndDelete(key, { modRevision: flags.ifRev }, options);
      if (result.kind === 'condition-failed') throw conditionFalse(key, result.current?.modRevision);
      if (!result.existed) throw noKey(key);
      return result;
    },
    report: ({ revision, previous }) => {
      const deleted = { deleted: 1, revision };
      if (mask !== undefined) printPrevious(flags, deleted, previous && mask(previous));
      else printResult(flags, deleted, 'deleted 1');
    },
  });
}

/** Deletes keys atomically, in one revision. */
async function deleteKeys(
  cli: CliContext,
  keys: readonly string[],
  flags: DeleteFlags,
  look: Look,
): Promise<void> {
  const remove = async ({ client, call }: CliContext) => {
    const outcome = await client
      .txn()
      .do(...keys.map((key) => op.delete(key)))
      .commit(call);
    if (outcome.kind !== 'success') throw badUsage('these keys cannot be deleted together');
    return {
      revision: outcome.revision,
      missing: keys.filter((_, at) => outcome.results[at]?.existed !== true),
    };
  };
  // The other keys are deleted although some are missing, so a dry run lists them before it fails.
  let outcome = await checkDryRun(cli, flags, remove);
  if (await isConfirmed(flags, look)) {
    outcome = await remove(cli);
    const deleted = keys.length - outcome.missing.length;
    if (deleted > 0) printResult(flags, { deleted, revision: outcome.revision }, `deleted ${deleted}`);
  }
  const missing = outcome?.missing ?? [];
  if (missing.length > 0) throw notFound(noKey(...missing).message, rangeAdvice(keys));
}

async function deleteRange(cli: CliContext, range: TextRange, flags: DeleteFlags): Promise<void> {
  const { client, call } = cli;
  const { left, prefixes } = await countSparedKeys(client, range, call);
  const others = left === 0 ? '' : `, except Kvorum's internal keys under ${prefixes}`;
  const nothing = notFound(`there is no key ${describeRange(range)}${others}`);
  const findLoss = async (): Promise<ConfirmationPrompt> => {
    const deletions = await findDeletions(cli, range);
    if (deletions.length === 0) throw nothing;
    return deletionPrompt(deletions);
  };
  if (!(await isConfirmed(flags, findLoss))) return;
  const { deleted } = await client.kv.deleteRange(toDeletedRange(range), {
    signal: call.signal,
    inParts: true,
  });
  if (deleted === 0) throw nothing;
  printResult(flags, { deleted, ...(left !== 0 && { left }) }, `deleted ${deleted}`);
  if (left === 0 || flags.json === true) return;
  note(`Kvorum's internal records under ${prefixes} were kept${left === undefined ? '' : `: ${left}`}`);
}
