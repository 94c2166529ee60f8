import type { Command } from 'commander';
import { formatTimestamp } from '../../../src/lib/text/timestamp.ts';
import type { Survivor } from '../../../src/node/disk/recover-directory.ts';
import { addConfirmFlags, askYes, canAsk, type ConfirmFlags } from '../../input/confirm.ts';
import { EXIT, EXIT_MEANINGS, exitStatusHelp } from '../../output/exit-status.ts';
import { CommandFailure } from '../../output/failure.ts';
import { addExamples } from '../../output/help-page.ts';
import { note, printJson } from '../../output/output.ts';
import { describeRestoredAccess } from './restored-access.ts';

const HELP = `Use this only if quorum is permanently lost. If a majority of the nodes can still start, start them; the
cluster then continues without data loss. Choose the directory with the latest log entry: compare the
term first, then the index. The command shows this entry and what may be missing, and asks before it changes anything.
Without a terminal, it needs --yes.

The directory is left unchanged if anything fails. Afterwards, start the node with \`npx kvorum node --dir\`,
without --members and --cluster-id. Then add more nodes with \`npx kvorum node --join\`. Clients of the old
cluster must be restarted.

${exitStatusHelp(EXIT_MEANINGS)}`;

/** Adds `kvorum recover`, for disaster recovery: it creates a new cluster from the data directory of one surviving node. */
export function addRecoverCommand(program: Command): void {
  addExamples(
    addConfirmFlags(program.command('recover'))
      .description('Start a new cluster from one surviving node, after permanent loss of quorum')
      .argument('<dir>', 'data directory of the node, which must be stopped')
      .option('--json'),
    ['npx kvorum recover /var/lib/kvorum', 'npx kvorum recover /var/lib/kvorum --yes'],
    HELP,
  ).action(recover);
}

async function recover(directory: string, flags: ConfirmFlags): Promise<void> {
  const { yes = false, dryRun = false, json = false } = flags;
  process.umask(0o077);
  const { recoverDirectory } = await import('../../../src/node/disk/recover-directory.ts');
  const begun = await recoverDirectory(directory, (survivor) => {
    if (json) printJson(report(survivor));
    else for (const line of describe(survivor)) note(line);
    if (dryRun || yes || json || !canAsk()) return yes && !dryRun;
    return askYes('Start a new cluster from this node?');
  });
  if (begun === undefined && dryRun) return note('This was a dry run: nothing was changed.');
  if (begun === undefined) throw notAgreed();
  const { clusterId, nodeId } = begun;
  if (json) return printJson({ recovered: true, clusterId, node: nodeId });
  note(`Done: this is now node ${nodeId}, the only member of the new cluster ${clusterId}.`);
  note(`Start it: npx kvorum node --dir ${directory}`);
  note('Then add nodes with npx kvorum node --join, each with an empty directory.');
}

function describe({ identity, nextId, others, last, writtenMs, authModes }: Survivor): readonly string[] {
  const { nodeId, clusterId } = identity;
  const names = others.map(({ id, address }) => `node ${id} (${address})`).join(', ');
  const written = writtenMs === undefined ? '' : `, written at ${formatTimestamp(writtenMs)}`;
  return [
    `This is node ${nodeId} of cluster ${clusterId}. Other members: ${names || 'none'}.`,
    `Its last log entry is ${last.index} of term ${last.term}${written}.`,
    ...(nextId === nodeId
      ? []
      : [`The cluster has removed this node. In the new cluster, its id would be ${nextId}.`]),
    'Later writes are missing, even if they were acknowledged. Its last writes may never have been acknowledged.',
    ...describeRestoredAccess(...authModes),
    'So is a later replacement of the secret or of the signing keys.',
    'The other members cannot rejoin the new cluster. Never start a majority of them again.',
  ];
}

function report({ identity, others, last, writtenMs, authModes }: Survivor): unknown {
  const { nodeId, clusterId } = identity;
  const lastWrite = writtenMs === undefined ? undefined : new Date(writtenMs).toISOString();
  const authMode = new Set(authModes).size === 1 ? authModes[0] : 'unknown';
  return { node: nodeId, clusterId, others, lastIndex: last.index, lastTerm: last.term, lastWrite, authMode };
}

function notAgreed(): CommandFailure {
  const advice = 'Add --yes to start a new cluster from this directory.';
  return new CommandFailure('NOT_CONFIRMED', EXIT.badUsage, 'nothing was changed', advice);
}
