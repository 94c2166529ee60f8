import type { Command } from 'commander';
import { checkBackup } from '../../../../src/operations/backup/backup-input.ts';
import { BackupsClient } from '../../../../src/operations/backup/backups-client.ts';
import { dataCommand, type DataFlags, onCluster } from '../../../connection/data-command.ts';
import { runChange } from '../../../connection/run-change.ts';
import { addConfirmFlags, type ConfirmationPrompt, type ConfirmFlags } from '../../../input/confirm.ts';
import { notFound } from '../../../output/failure.ts';
import { addExamples } from '../../../output/help-page.ts';
import { printDone } from '../../../output/output.ts';
import { openBackupInput, printBackupSummary } from './backup-source.ts';
import { refuseUnknownVariables } from './backup-variables.ts';
import { addDrillCommand } from './drill.ts';
import { addIdentityFlag, identitiesOf, type IdentityFlags } from './key-flags.ts';
import { addListBackupsCommand } from './list.ts';
import { addPruneBackupsCommand } from './prune.ts';
import { addRestoreBackupCommand } from './restore.ts';
import { addRunBackupsCommand } from './run.ts';
import { addSaveBackupCommand } from './save.ts';
import { addUndoCommand } from './undo.ts';

/** Adds `kvorum backup`, which saves and restores all data of a cluster. */
export function addBackupCommand(program: Command): void {
  const backup = program.command('backup').description('Back up and restore a cluster');
  backup.hook('preAction', refuseUnknownVariables);
  addSaveBackupCommand(backup);
  addVerifyBackupCommand(backup);
  addRestoreBackupCommand(backup);
  addUndoCommand(backup);
  addRunBackupsCommand(backup);
  addListBackupsCommand(backup);
  addPruneBackupsCommand(backup);
  addUnplanBackupsCommand(backup);
  addDrillCommand(backup);
}

/** Adds `kvorum backup verify`, which verifies a backup and starts an in-memory node from it. */
function addVerifyBackupCommand(parent: Command): void {
  const command = parent
    .command('verify')
    .description('Check that a backup is intact, and that a cluster can start from it');
  addExamples(addIdentityFlag(command), [
    'npx kvorum backup verify monday.backup',
    'npx kvorum backup verify monday.backup.age --identity backup.key',
  ])
    .argument('<file>', 'the backup; - reads standard input')
    .option('--json')
    .action(async (file: string, flags: IdentityFlags & { readonly json?: boolean }) => {
      const { json = false } = flags;
      const { TrialNode } = await import('../../../../src/node/backup/trial-node.ts');
      const input = await openBackupInput(file, flags, await identitiesOf(flags));
      printBackupSummary('whole', await checkBackup(input, new TrialNode()), json);
    });
}

/** Adds `kvorum backup unplan`, which deletes a backup plan that is no longer run, so that it raises no alarm. */
function addUnplanBackupsCommand(parent: Command): void {
  const command = dataCommand(parent, 'unplan [plan]', 'Remove a backup plan, so that it raises no alarm', [
    'npx kvorum backup unplan',
    'npx kvorum backup unplan offsite',
  ]).addHelpText(
    'after',
    '\nStop `kvorum backup run` first, or it creates the plan again. The backups are kept.',
  );
  onCluster(addConfirmFlags(command), async (cli, plan: string = 'main', flags: DataFlags & ConfirmFlags) => {
    const look = async (): Promise<ConfirmationPrompt> => {
      const { plans } = await new BackupsClient(cli.client).list(cli.call);
      const found = plans.filter((each) => each.plan === plan);
      const gone = found.map(({ schedule }) => `the alarm for overdue backups: ${schedule}`);
      return { question: `Remove the backup plan ${plan}?`, gone };
    };
    await runChange(cli, flags, {
      look,
      change: async ({ client, call }) => {
        if (!(await new BackupsClient(client).unplan(plan, call)))
          throw notFound(`there is no backup plan ${plan}`);
      },
      report: () =>
        printDone(flags, { unplanned: plan }, `removed the backup plan ${plan}; its backups are kept`),
    });
  });
}
