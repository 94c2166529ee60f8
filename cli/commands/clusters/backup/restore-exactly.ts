import { formatTimestamp } from '../../../../src/lib/text/timestamp.ts';
import type { Backup, BackupHeader } from '../../../../src/node/backup/backup-file.ts';
import { allKeysOf, type BackedUpKey } from '../../../../src/node/backup/backup-keys.ts';
import { PROGRESS_INTERVAL_MS } from '../../../../src/operations/backup/backup-input.ts';
import {
  type DifferenceCounts,
  ExactRestore,
  type ExactRestoreOptions,
  type KeyChange,
} from '../../../../src/operations/backup/exact-restore.ts';
import type { CliContext } from '../../../connection/data-command.ts';
import { checkDryRun } from '../../../connection/run-change.ts';
import { askYes, canAsk, type ConfirmFlags } from '../../../input/confirm.ts';
import { EXIT } from '../../../output/exit-status.ts';
import { CommandFailure } from '../../../output/failure.ts';
import { note, print, printDone, printJson, toJsonBytes, toWord } from '../../../output/output.ts';
import { printable } from '../../../output/printable.ts';
import { secretRestorer } from './secret-restorer.ts';

/** A backup that has been verified, and that can be read several times. */
export interface VerifiedBackup {
  readonly header: BackupHeader;
  /** The cluster's log time when the backup was taken, in ms. */
  readonly timeMs: number;
  readonly open: () => Promise<Backup>;
}

/** Maximum number of keys listed in a preview or an error. `--dry-run` lists all. */
const SHOWN_MAX = 20;
const VERBS = { added: 'add', changed: 'change', removed: 'remove' } as const;

/**
 * Runs `backup restore --prefix --exact`: shows a preview, asks, and makes the prefix equal to the backup.
 *
 * @throws CommandFailure NOT_CONFIRMED; RESTORE_CONFLICT if others wrote to the prefix meanwhile
 */
export async function restoreExactly(
  backup: VerifiedBackup,
  prefix: string,
  flags: ConfirmFlags,
  { client, call }: Pick<CliContext, 'client' | 'call'>,
): Promise<void> {
  const { dryRun = false, json = false } = flags;
  const forReaders = await secretRestorer({ client, call }, backup.header);
  async function* readKeys(): AsyncGenerator<BackedUpKey, void> {
    for await (const key of allKeysOf(await backup.open(), Buffer.from(prefix), backup.timeMs))
      yield forReaders(key);
  }
  const restore = new ExactRestore({
    kv: client.kv,
    call,
    prefix,
    readKeys,
    ...(!json && { onProgress: progress() }),
  });
  const { revision, clusterId, takenMs } = backup.header;
  const target = `revision ${revision} of cluster ${clusterId}, taken at ${formatTimestamp(takenMs)}`;
  if (dryRun) {
    const planned = await restore.preview((change) =>
      json ? printJson({ action: VERBS[change.kind], key: toJsonBytes(change.key) }) : print(lineOf(change)),
    );
    await checkDryRun({ client, call }, flags, (target) =>
      new ExactRestore({ kv: target.client.kv, call, prefix, readKeys }).apply(),
    );
    const message = `${describePlan(planned)}, to match ${target}\nThis was a dry run: nothing was changed.`;
    return printDone(flags, { dryRun, ...planned }, message);
  }
  const firstChanges = new FirstChanges();
  const planned = await restore.preview((change) => firstChanges.add(change));
  if (firstChanges.count === 0)
    return printDone(flags, { ...planned, conflicts: 0 }, `nothing to do: ${describeResult(planned)}`);
  await confirm(flags, `${describePlan(planned)}, to match ${target}`, firstChanges);
  const done = await restore.apply().catch((error: unknown) => {
    if (!json) note('The prefix may be partly restored. Run the command again to complete it.');
    throw error;
  });
  const left = new FirstChanges();
  await restore.verify((change) => left.add(change));
  printDone(flags, { ...done, conflicts: left.count }, describeResult(done));
  if (left.count === 0) return;
  const keys = left.changes.map(({ key }) => printable(toWord(key))).join(', ');
  const message = `${left.count} keys differ from the backup, because others wrote them during the restore: ${keys}`;
  const advice = 'Stop the applications that write to this prefix, and run the command again.';
  throw new CommandFailure('RESTORE_CONFLICT', EXIT.conflict, message, advice);
}

/** Unlike other commands, this one refuses a script without `--yes`, since its arguments do not show what it removes. */
async function confirm({ yes, json }: ConfirmFlags, plan: string, firstChanges: FirstChanges): Promise<void> {
  const more = firstChanges.count - firstChanges.changes.length;
  const lines = [
    ...firstChanges.changes.map(lineOf),
    ...(more > 0 ? [`and ${more} more; --dry-run lists all`] : []),
  ];
  if (yes !== true && canAsk()) {
    if (await askYes(`${plan}. Continue?`, lines)) return;
    throw new CommandFailure('NOT_CONFIRMED', EXIT.notFoundOrFalse, 'nothing was changed');
  }
  if (json !== true) note([...lines.map((line) => `  ${line}`), plan].join('\n'));
  if (yes === true) return;
  const advice = 'Review the changes with --dry-run, and confirm them with --yes.';
  throw new CommandFailure('NOT_CONFIRMED', EXIT.badUsage, 'nothing was changed', advice);
}

/** Counts changes, and keeps the first ones. */
class FirstChanges {
  readonly changes: KeyChange[] = [];
  count = 0;

  add(change: KeyChange): void {
    if (++this.count <= SHOWN_MAX) this.changes.push(change);
  }
}

function progress(): NonNullable<ExactRestoreOptions['onProgress']> {
  let reportedMs = performance.now();
  return (pass, keys) => {
    if (keys === 1) reportedMs = performance.now();
    if (performance.now() - reportedMs < PROGRESS_INTERVAL_MS) return;
    reportedMs = performance.now();
    note(`${pass} ${keys} keys so far`);
  };
}

function lineOf({ kind, key }: KeyChange): string {
  return `${VERBS[kind].padEnd(6)}  ${printable(toWord(key))}`;
}

function describePlan({ added, changed, removed, leased }: DifferenceCounts): string {
  return `Keys to add: ${added}, to change: ${changed}, to remove: ${removed}${leased > 0 ? `, to skip for their leases: ${leased}` : ''}`;
}

function describeResult({ added, changed, removed, unchanged, leased }: DifferenceCounts): string {
  return `${added} keys added, ${changed} changed, ${removed} removed, ${unchanged} unchanged, ${leased} skipped for their leases`;
}
