import type { Command } from 'commander';
import { dirFlag } from '../../../../cluster/dir-flag.ts';
import type { LocalCluster } from '../../../../cluster/local-cluster.ts';
import { MemberReports } from '../../../../cluster/member-reports.ts';
import { reportedLeader } from '../../../../cluster/node-report.ts';
import { describeGroups } from '../../../../cluster/partition.ts';
import { SupervisorProcess } from '../../../../cluster/supervisor-process.ts';
import { context } from '../../../context.ts';
import { EXIT } from '../../../output/exit-status.ts';
import { note, print, printJson } from '../../../output/output.ts';
import { useProjectDirectory } from '../../../shared/project-directory.ts';
import { notRunningMessage } from './find-part.ts';
import { formatProcesses, toRow } from './node-table.ts';
import { clusterCommand, type ClusterFlags, openCluster } from './run.ts';
import { printConsulHint, printEtcdHint } from './what-to-try.ts';

/** Adds `kvorum cluster status`, which shows the role, term and progress of every node, and the shop. */
export function addStatusCommand(parent: Command): void {
  clusterCommand(parent, [
    'status',
    'Show the role, term and progress of every node, and the shop',
    'status',
    'status --json',
  ])
    .hook('preAction', useProjectDirectory)
    .aliases(['list', 'ls'])
    .addHelpText(
      'after',
      '\nExit status: 0 if the cluster has a leader with quorum, 3 if not, 1 if the directory has no cluster.',
    )
    .action(async (flags: ClusterFlags) => {
      const cluster = openCluster(flags);
      const [reports, shop] = await Promise.all([new MemberReports(cluster).read(), cluster.shop.report()]);
      const leader = reportedLeader(reports);
      const { clusterId, endpoints } = cluster;
      const partition = cluster.network.partitioned;
      if (flags.json === true) {
        printJson({ clusterId, endpoints, leader, partition, nodes: reports.map(toRow), shop });
      } else {
        for (const line of formatProcesses(reports, shop, context().stdout.columns)) print(line);
        if (cluster.living.length === 0) note(notRunningMessage(cluster));
        printConsulHint(cluster);
        printEtcdHint(cluster);
        for (const line of describeRestarts(cluster)) note(line);
        if (partition !== undefined) {
          const heal = `npx kvorum cluster heal${dirFlag(flags)}`;
          const paused = describeUnhealed(cluster);
          note(
            `partitioned into ${describeGroups(partition)}; ${paused.join('; ') || `\`${heal}\` heals it`}`,
          );
        }
      }
      if (leader === undefined) context().setExitStatus(EXIT.notReachable);
      await new SupervisorProcess(cluster).ensure();
    });
}

/** Describes the nodes that have missed a heal because they are paused. */
export function describeUnhealed(cluster: LocalCluster): readonly string[] {
  const flag = dirFlag({ dir: cluster.directory.path });
  return cluster.network.unhealed
    .filter((id) => cluster.processState(id) === 'paused')
    .map((id) => `node ${id} is paused, and \`npx kvorum cluster resume ${id}${flag}\` heals it`);
}

/** Describes the processes that have exited unexpectedly since a command started them, and why they exited. */
function describeRestarts({ parts }: LocalCluster): readonly string[] {
  return parts.flatMap(({ process: { title, restarts, hasDied, fault, exitReason } }) => {
    if (fault !== undefined) return [`${title} exited, and will not be restarted: ${fault}`];
    if (hasDied) return [`${title} exited unexpectedly${exitReason.text && `: ${exitReason.text}`}`];
    if (restarts === undefined) return [];
    const times = restarts.times === 1 ? 'once' : `${restarts.times} times`;
    return [`${title} exited unexpectedly ${times}, and was restarted: ${restarts.reason}`];
  });
}
