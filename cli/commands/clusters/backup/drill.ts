import { dirname } from 'node:path';
import { type Command, Option } from 'commander';
import type { DrillCluster } from '../../../../cluster/drill-cluster.ts';
import type { Identities } from '../../../../src/lib/age/age-stream.ts';
import { requireNodeJs } from '../../../../src/lib/process/require-node-js.ts';
import { plural } from '../../../../src/lib/text/plural.ts';
import type { ClusterLineage } from '../../../../src/operations/backup/lineage/lineage.ts';
import { dataCommand, withClient } from '../../../connection/data-command.ts';
import { context } from '../../../context.ts';
import { refuseIfUnused } from '../../../input/unused-input.ts';
import { EXIT } from '../../../output/exit-status.ts';
import { badUsage } from '../../../output/failure.ts';
import { formatTime, note, print, printJson, printTable } from '../../../output/output.ts';
import { describeRestoredAccess } from '../restored-access.ts';
import {
  addPointFlags,
  FROM_CLUSTER_USAGE,
  hasPoint,
  type PointFlags,
  readingOf,
  RestoreSource,
} from './backup-source.ts';
import { addIdentityFlag, identitiesOf, type IdentityFlags } from './key-flags.ts';
import { readLineage } from './lineage-flags.ts';

interface DrillFlags extends PointFlags, IdentityFlags {
  readonly to?: string;
  readonly check?: boolean;
}

const HELP = `
Without a file, it uses the newest backup in the --to directory, or the newest good backup that the cluster has recorded
and that is on this host. The new cluster runs in a temporary directory, on a free loopback port.
It is isolated from the nodes, services and clients of the original cluster.`;

/** Adds `kvorum backup drill`, a disaster recovery test that restores a backup into a separate cluster. */
export function addDrillCommand(parent: Command): void {
  const summary = 'Test a backup by restoring it to a temporary cluster';
  const command = dataCommand(parent, 'drill', summary, [
    'npx kvorum backup drill                       # runs until Ctrl-C, to look around',
    'npx kvorum backup drill monday.backup --check # exits at once',
    'npx kvorum backup drill --time 10m            # the state of 10 minutes ago',
  ]);
  refuseIfUnused(command, 'with a file', ['--to'], (_, operands) => operands.length > 0);
  addPointFlags(addIdentityFlag(command))
    .argument('[file]', 'the backup, or a backup directory or S3 address (default: the newest good backup)')
    .addOption(
      new Option('--to <dir>', 'backup directory or S3 address, as given to `backup run`').env(
        'KVORUM_BACKUP_TO',
      ),
    )
    .option('--check', 'exit after the check')
    .addHelpText('after', HELP)
    .action(async (sourcePath: string | undefined, flags: DrillFlags) => {
      const identities = await identitiesOf(flags);
      const found = await findSource(sourcePath ?? flags.to, flags, identities);
      await drill(found, flags, identities);
    });
}

interface DrillSource {
  /** A backup, or a directory to replay. */
  readonly file: string;
  /** The lineage of the cluster that has named the directory. */
  readonly lineage?: ClusterLineage | undefined;
}

/** Finds the named or else the newest backup, or its directory. */
async function findSource(
  sourcePath: string | undefined,
  flags: DrillFlags,
  identities: Identities,
): Promise<DrillSource> {
  const { findNewestInDirectory, findNewestKnownToCluster } =
    await import('../../../../src/operations/backup/find-backup.ts');
  const fromCluster = flags.fromCluster?.trim();
  if (sourcePath !== undefined && hasPoint(flags)) return { file: sourcePath };
  const reading = sourcePath === undefined ? undefined : await readingOf(sourcePath, flags, identities);
  if (
    sourcePath !== undefined &&
    reading !== undefined &&
    (sourcePath === flags.to || (await reading.storage.isDirectory(sourcePath)))
  )
    return { file: await findNewestInDirectory(sourcePath, reading, fromCluster) };
  if (fromCluster !== undefined && !hasPoint(flags)) throw badUsage(FROM_CLUSTER_USAGE);
  if (sourcePath !== undefined) return { file: sourcePath };
  return withClient(flags, async (cli) => {
    const file = await findNewestKnownToCluster(cli.client, cli.call);
    return hasPoint(flags) ? { file: dirname(file), lineage: await readLineage(cli) } : { file };
  });
}

async function drill(
  { file, lineage }: DrillSource,
  flags: DrillFlags,
  identities: Identities,
): Promise<void> {
  const { json = false, check, machine } = flags;
  process.umask(0o077);
  // The new cluster must not inherit production credentials.
  for (const name of Object.keys(context().env))
    if (/^KVORUM_(?!S3_)/.test(name)) Reflect.deleteProperty(context().env, name);
  const stopped = new Promise<void>((resolve) => {
    context().onStopSignal((_, isAgain) => (isAgain ? context().exit(EXIT.interrupted) : resolve()));
  });
  requireNodeJs();
  const { DrillCluster } = await import('../../../../cluster/drill-cluster.ts');
  const beganMs = performance.now();
  const source = new RestoreSource(
    file,
    hasPoint(flags) ? flags : { ...flags, fromCluster: undefined },
    identities,
    lineage,
  );
  await using cluster = await DrillCluster.start(source.bytes(), machine);
  await source.checkErasure(cluster.header, { restoreErased: true });
  source.noteUnaskedCluster();
  const keys = await cluster.check();
  printDrillResult(file, cluster, {
    keys,
    durationMs: performance.now() - beganMs,
    json,
    stays: check !== true,
  });
  if (check !== true) await stopped;
}

interface DrillResult {
  readonly keys: number;
  readonly durationMs: number;
  readonly json: boolean;
  /** Whether the cluster continues to run after the check. */
  readonly stays: boolean;
}

function printDrillResult(
  file: string,
  { header, counts, address, tokenFile, authMode }: DrillCluster,
  { keys, durationMs, json, stays }: DrillResult,
): void {
  const { collections, documents, services, users, products, orders } = counts;
  const { revision, takenMs } = header;
  const taken = new Date(takenMs).toISOString();
  const ageMs = Math.max(0, Date.now() - takenMs);
  const access = stays ? { endpoint: address, ...(tokenFile !== undefined && { tokenFile }) } : {};
  if (json) {
    const found = { keys, collections, documents, services, users, products, orders, authMode };
    printJson({ file, revision, taken, ageSeconds: Math.round(ageMs / 1_000), ...found, ...access });
    return;
  }
  printTable(
    ['KEYS', 'SERVICES', 'USERS', 'PRODUCTS', 'ORDERS', 'REVISION', 'AGE'],
    [[...[keys, services, users, products, orders, revision].map(String), formatTime(ageMs)]],
  );
  if (collections > 0)
    note(`It has ${plural(collections, 'collection')} with ${plural(documents, 'document')}.`);
  note(`${file} works: a new cluster started from it in ${formatTime(durationMs)}`);
  for (const line of describeRestoredAccess(authMode)) note(line);
  if (!stays) return;
  const token = tokenFile === undefined ? '' : ` --token-file ${tokenFile}`;
  note('It runs until Ctrl-C, and is then deleted. Inspect it in another terminal, in this directory:');
  print(`npx kvorum get --prefix '' --endpoints ${address}${token}`);
}
