import { ClusterError } from '../../../../cluster/cluster-error.ts';
import { ClusterDirectory } from '../../../../cluster/cluster-file.ts';
import { dirFlag } from '../../../../cluster/dir-flag.ts';
import { LocalCluster } from '../../../../cluster/local-cluster.ts';
import { SupervisorProcess } from '../../../../cluster/supervisor-process.ts';
import { printStderr } from '../../../output/output.ts';
import { DEFAULT_NODES, DEFAULT_PORT, nodeFlags } from './start-options.ts';
import type { StartFlags } from './start-options.ts';

/** Opens the cluster in the directory, or creates one. If its ports are in use, moves the cluster to free ports. */
export async function openOrCreate(flags: StartFlags): Promise<LocalCluster> {
  const isNew = new ClusterDirectory(flags.dir).read() === undefined;
  const cluster = isNew ? await create(flags) : reopen(flags);
  await cluster.forgetRemoved();
  if (cluster.living.length > 0) {
    warnIfPortIgnored(flags, cluster);
    return cluster;
  }
  // Stop the previous supervisor and all nodes, because that supervisor may have just restarted a node.
  await new SupervisorProcess(cluster).endRun();
  await cluster.stop();
  const wanted = flags.port ?? (isNew ? DEFAULT_PORT : cluster.firstPort);
  if (wanted !== cluster.firstPort || !(await cluster.canListen())) await cluster.move(wanted);
  if (cluster.firstPort !== wanted) {
    printStderr(
      `port ${wanted} or one right after it is in use: the nodes use ports starting at ${cluster.firstPort}`,
    );
  }
  // Stop the shop and the other sidecars, which still use the nodes' old ports. Do so only after the nodes have new
  // ports: otherwise a node could take a sidecar's port and receive the requests that the registry routes there.
  const { agent, etcd, shop } = cluster;
  await Promise.all([agent.process.stop(), etcd.sidecars.stop(), shop.sidecars.stop()]);
  return cluster;
}

/** Warns that `--port` is ignored because running nodes keep their ports. */
function warnIfPortIgnored({ port, dir }: StartFlags, { firstPort }: LocalCluster): void {
  if (port === undefined || port === firstPort) return;
  printStderr(
    `--port has no effect, because nodes are running: they use ports starting at ${firstPort}. Run \`npx kvorum ` +
      `cluster stop${dirFlag({ dir })}\` first, then this command again`,
  );
}

function create(flags: StartFlags): Promise<LocalCluster> {
  const size = flags.nodes ?? DEFAULT_NODES;
  const firstPort = flags.port ?? DEFAULT_PORT;
  return LocalCluster.create({ path: flags.dir, size, firstPort, nodeFlags: nodeFlags(flags) });
}

function reopen(flags: StartFlags): LocalCluster {
  const found = LocalCluster.open({ path: flags.dir });
  // Save the node flags only if no node is running. Otherwise only the next node to restart would use them.
  const cluster =
    found.living.length > 0 ? found : LocalCluster.open({ path: flags.dir, nodeFlags: nodeFlags(flags) });
  const size = cluster.nodes.length;
  if (flags.nodes === undefined || flags.nodes === size) return cluster;
  throw new ClusterError(
    'bad-request',
    `${flags.dir} holds a cluster of ${size} nodes, not ${flags.nodes}; omit --nodes, or choose another --dir`,
  );
}
