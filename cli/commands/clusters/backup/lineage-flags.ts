import { InvalidArgumentError, Option } from 'commander';
import { ifAllowed } from '../../../../src/client/if-allowed.ts';
import type { ClusterIdentity } from '../../../../src/core/machine/features/backup/backup-requests.ts';
import { BackupsClient } from '../../../../src/operations/backup/backups-client.ts';
import { describeCluster } from '../../../../src/operations/backup/describe-cluster.ts';
import {
  type ClusterLineage,
  lineageOf,
  parseIdentity,
} from '../../../../src/operations/backup/lineage/lineage.ts';
import type { CliContext } from '../../../connection/data-command.ts';

export interface AdoptFlags {
  readonly adopt?: readonly ClusterIdentity[];
}

/** Returns `--adopt`. `scope` says for how long it applies. */
export function adoptOption(scope: string): Option {
  const help = `include this cluster's own older backups that \`backup list\` shows under another cluster number (never another cluster's), ${scope}; repeatable`;
  return new Option('--adopt <cluster>', help).argParser((text, before: AdoptFlags['adopt']) => {
    const identity = parseIdentity(text);
    if (identity !== undefined) return [...(before ?? []), identity];
    throw new InvalidArgumentError(
      'It must be a cluster as `backup list DESTINATION` shows it, such as prod/5f3a9c01.',
    );
  });
}

/** Returns the running cluster's lineage, as far as the caller may read it. */
export async function readLineage({ client, call }: CliContext): Promise<ClusterLineage | undefined> {
  await client.ready(call);
  const cluster = await ifAllowed(describeCluster(client));
  const list = await ifAllowed(new BackupsClient(client).list(call));
  return cluster && list ? lineageOf(cluster, list) : cluster;
}
