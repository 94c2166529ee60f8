import { type Command, Option } from 'commander';
import { StoreError } from '../../../../src/lib/base/errors.ts';
import type { Backup, BackupHeader } from '../../../../src/node/backup/backup-file.ts';
import type { RestoredBackup } from '../../../../src/node/backup/restore-backup.ts';
import { checkBackup } from '../../../../src/operations/backup/backup-input.ts';
import { dataCommand, withClient, type CliContext } from '../../../connection/data-command.ts';
import { checkDryRun } from '../../../connection/run-change.ts';
import {
  addConfirmFlags,
  type ConfirmFlags,
  isConfirmed,
  type ConfirmationPrompt,
} from '../../../input/confirm.ts';
import { refuseIfUnused } from '../../../input/unused-input.ts';
import { EXIT } from '../../../output/exit-status.ts';
import { badUsage, CommandFailure } from '../../../output/failure.ts';
import { note, noteWarning, printJson } from '../../../output/output.ts';
import { describeRestoredAccess } from '../restored-access.ts';
import { addPointFlags, hasPoint, type PointFlags, RestoreSource } from './backup-source.ts';
import { addIdentityFlag, identitiesOf, type IdentityFlags } from './key-flags.ts';
import { readLineage } from './lineage-flags.ts';
import { secretRestorer } from './secret-restorer.ts';

const HELP = `
With a directory, the command creates the first node of a new cluster there. Start it with
\`npx kvorum node --dir DIR --address HOST:PORT\`, and add others with \`npx kvorum node --join\`.
For a local cluster, restore into DIR/n1, and run \`npx kvorum cluster start --dir DIR\`.

With --prefix instead, it restores the keys with this prefix into a running cluster. Existing keys are
left unchanged, unless you add --overwrite. Gateway keys (kvorum/gateway/) are skipped, unless the prefix
names them. Keys attached to leases are skipped too, and collections are not keys.

With --exact, the prefix becomes as it was: later keys are removed and changed values are replaced. The command shows
a preview and asks; a script needs --yes. Keys that others write meanwhile are kept, and the exit status is then 6.`;

const COLLECTIONS_NOTE =
  'this restores only keys, not the collections in this backup. To restore one, use ' +
  '`npx kvorum backup undo`, or start `npx kvorum backup drill` and copy it with `npx kvorum collection export`.';

interface RestoreFlags extends PointFlags, ConfirmFlags, IdentityFlags {
  readonly prefix?: string;
  readonly all?: boolean;
  readonly overwrite?: boolean;
  readonly exact?: boolean;
  readonly restoreErased?: boolean;
}

/** Adds `kvorum backup restore`, which creates a new cluster from a backup, or restores deleted keys. */
export function addRestoreBackupCommand(parent: Command): void {
  const command = dataCommand(
    parent,
    'restore',
    'Restore a backup as a new cluster, or restore deleted keys',
    [
      'npx kvorum backup restore monday.backup /var/lib/kvorum',
      'npx kvorum backup restore /mnt/backups /var/lib/kvorum --time 2026-01-31T12:00Z',
      'npx kvorum backup restore s3://backups/shop /var/lib/kvorum --latest',
      'npx kvorum backup restore monday.backup --prefix user/',
      'npx kvorum backup restore monday.backup --prefix user/ --exact --dry-run',
    ],
  );
  addPointFlags(addIdentityFlag(addConfirmFlags(command)))
    .argument('<file>', 'the backup, or a backup directory or S3 address to replay; - reads standard input')
    .argument('[dir]', 'empty directory for the first node of the new cluster')
    .option('--prefix <prefix>', 'restore only the keys with this prefix, into the running cluster')
    .addOption(new Option('--all', 'restore all keys, into the running cluster').conflicts('prefix'))
    .option('--overwrite', 'with --prefix or --all: also overwrite existing keys')
    .option('--exact', 'with --prefix or --all: also overwrite keys, and remove those that the backup lacks')
    .option('--restore-erased', 'allow a state from before an erasure, which may bring erased data back')
    .addHelpText('after', HELP)
    .action(async (file: string, directory: string | undefined, flags: RestoreFlags) => {
      const prefix = flags.all === true ? '' : flags.prefix;
      if (directory !== undefined && prefix === undefined && flags.exact !== true)
        return restoreAll(file, directory, flags);
      return withClient(flags, async (cli) => {
        if (flags.exact === true && prefix === undefined) throw badUsage('--exact needs --prefix or --all');
        if (directory !== undefined || prefix === undefined)
          throw badUsage('give either a directory, --prefix or --all');
        await restorePrefix(file, prefix, flags, cli);
      });
    });
  refuseIfUnused(command, 'with a directory', ['--overwrite'], (_, operands) => operands.length > 1);
}

async function restoreAll(file: string, directory: string, flags: RestoreFlags): Promise<void> {
  const { json = false, dryRun = false } = flags;
  process.umask(0o077);
  const source = new RestoreSource(file, flags, await identitiesOf(flags));
  const { restoreBackup, testRestore } = await import('../../../../src/node/backup/restore-backup.ts');
  const checkHeader = (header: BackupHeader): Promise<void> => source.checkErasure(header, flags);
  if (dryRun) {
    const header = await testRestore(source.bytes(), directory, { checkHeader });
    if (!json)
      note(`revision ${header.revision} of cluster ${header.clusterId} can be restored to ${directory}`);
    // A dry run reports no losses, because a full restore accepts only an empty directory.
    await isConfirmed({ json, dryRun }, () => ({ question: '', gone: [] }));
    return source.noteUnaskedCluster();
  }
  const restored = await restoreBackup(source.bytes(), directory, { checkHeader });
  const { header, clusterId, nodeId, authMode } = restored;
  if (json) printJson({ clusterId, node: nodeId, revision: header.revision, authMode });
  else noteRestored(restored, directory);
  source.noteUnaskedCluster();
}

function noteRestored({ header, clusterId, nodeId, authMode }: RestoredBackup, directory: string): void {
  note(`restored revision ${header.revision} of cluster ${header.clusterId} as the new cluster ${clusterId}`);
  for (const line of describeRestoredAccess(authMode)) note(line);
  note('Later deletions and erasures are undone too. Repeat those that must last.');
  const flag = header.valuesOnDisk === true ? ' --values-on-disk' : '';
  note(
    `Start its first node, which is node ${nodeId}: npx kvorum node --dir ${directory} --address HOST:PORT${flag}`,
  );
}

/** Restores the keys with a prefix. A first pass verifies the file, so that nothing is written from a corrupt backup. */
async function restorePrefix(
  file: string,
  prefix: string,
  flags: RestoreFlags,
  cli: CliContext,
): Promise<void> {
  const { client, call } = cli;
  const { overwrite = false, dryRun = false, json = false } = flags;
  const { readBackup } = await import('../../../../src/node/backup/backup-file.ts');
  if (file === '-') throw badUsage('--prefix needs a file, since the backup is checked first');
  const lineage = hasPoint(flags) ? await readLineage(cli) : undefined;
  const source = new RestoreSource(file, flags, await identitiesOf(flags), lineage);
  const { BackupCounts } = await import('../../../../src/node/backup/backup-counts.ts');
  const counts = new BackupCounts();
  const counting = { add: counts.add.bind(counts), run: () => Promise.resolve() };
  const { header, times } = await checkBackup(source.bytes(), counting);
  if (counts.collections > 0) noteWarning(COLLECTIONS_NOTE);
  await source.checkErasure(header, flags, client);
  const open = async (): Promise<Backup> => {
    const backup = await readBackup(source.bytes());
    if (backup.header.takenMs === header.takenMs) return backup;
    const advice = 'Copy the backup to a file that nothing replaces, and run the command again.';
    throw new CommandFailure('RESTORE_CONFLICT', EXIT.conflict, 'the backup was replaced meanwhile', advice);
  };
  if (flags.exact === true) {
    const { restoreExactly } = await import('./restore-exactly.ts');
    return restoreExactly({ header, timeMs: times.timeMs, open }, prefix, flags, { client, call });
  }
  const look = async (): Promise<ConfirmationPrompt> => {
    const keys = overwrite ? await client.kv.count({ prefix }, call) : 0;
    const gone =
      keys === 0 ? [] : [`current values of keys with the prefix ${JSON.stringify(prefix)}: up to ${keys}`];
    return { question: 'Overwrite them with the values from the backup?', gone };
  };
  const put = async (target: CliContext) =>
    putKeys(target, await open(), { prefix, overwrite, timeMs: times.timeMs });
  await checkDryRun(cli, flags, put);
  if ((overwrite || dryRun) && !(await isConfirmed(flags, look))) return;
  const { restored, kept } = await put(cli);
  if (json) return printJson({ restored, kept });
  note(`restored ${restored} keys; ${kept} already existed and were not changed`);
}

/** @param options - `timeMs`: the log time of the backup, from which the remaining TTLs follow */
async function putKeys(
  { client, call }: CliContext,
  { header, records }: Backup,
  {
    prefix,
    overwrite,
    timeMs,
  }: { readonly prefix: string; readonly overwrite: boolean; readonly timeMs: number },
): Promise<{ readonly restored: number; readonly kept: number }> {
  const { keysAmong } = await import('../../../../src/node/backup/backup-keys.ts');
  const forReaders = await secretRestorer({ client, call }, header);
  let refusal: StoreError | undefined;
  let restored = 0;
  let kept = 0;
  for await (const part of records()) {
    const found = keysAmong(part, Buffer.from(prefix), timeMs);
    const puts = found.map(async (stored) => {
      // A secret that does not open must not keep back the other keys.
      const entry = await forReaders(stored).catch(async (error: unknown) => {
        if (!(error instanceof StoreError) || error.reason !== 'secret') throw error;
        if (!overwrite && (await client.kv.get(stored.key, call)) !== undefined) kept++;
        else refusal ??= error;
      });
      if (entry === undefined) return;
      const { key, value, ...expiry } = entry;
      const options = { ...call, ...expiry };
      const done = overwrite
        ? await client.kv.put(key, value, options)
        : await client.kv.compareAndSet(key, { modRevision: 0 }, value, options);
      if (done.kind === 'condition-failed') kept++;
      else restored++;
    });
    await Promise.all(puts);
  }
  if (refusal !== undefined) throw refusal;
  return { restored, kept };
}
