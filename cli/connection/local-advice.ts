import { relative } from 'node:path';
import { ClusterDirectory } from '../../cluster/cluster-file.ts';
import { dirFlag } from '../../cluster/dir-flag.ts';
import { LocalCluster } from '../../cluster/local-cluster.ts';
import { LocalShop } from '../../cluster/local-shop.ts';
import { describeGroups } from '../../cluster/partition.ts';
import { DEFAULT_ENDPOINTS } from '../../src/client/default-endpoints.ts';
import { findProjectClusters } from '../../src/client/target/project-cluster.ts';
import { addressesIn, type Target } from '../../src/client/target/resolve-target.ts';
import { exportCommand } from '../../src/lib/platform/shell.ts';
import { splitList } from '../../src/lib/text/split-list.ts';

/**
 * Returns advice for a command that reached no node, if the directory holds a local cluster that is stopped or uses
 * other ports. Local nodes move to other ports if the default ports are in use. Otherwise returns undefined.
 *
 * @param start - the command that last started the cluster
 */
export function localAdvice(
  dir: string,
  endpoints: string,
  start: 'cluster start' | 'dev' = 'cluster start',
): string | undefined {
  if (new ClusterDirectory(dir).read() === undefined) return undefined;
  const cluster = LocalCluster.open({ path: dir });
  const tried = splitList(endpoints);
  const isTried = cluster.endpoints.some((endpoint) => tried.includes(endpoint));
  // Give no advice about the local cluster if the user passed the endpoints of another cluster.
  if (!isTried && endpoints !== DEFAULT_ENDPOINTS) return undefined;
  if (cluster.living.length === 0) {
    return `The cluster in ${dir} is not running; \`npx kvorum ${start}${dirFlag({ dir })}\` starts it.`;
  }
  if (isTried) return undefined;
  return `The cluster in ${dir} uses other ports: \`${exportCommand('KVORUM_ENDPOINTS', cluster.endpoints.join(','))}\``;
}

/** Returns the directory of the project's cluster if a command uses it, also by naming its endpoints. */
export function projectDirectoryOf({ project, endpoints }: Target): string | undefined {
  const named = addressesIn(endpoints);
  const used =
    project ??
    findProjectClusters().find((each) => addressesIn(each.endpoints).some((own) => named.includes(own)));
  return used && relative('.', used.directory);
}

/** Names the stored partition of the local cluster in the directory, if it has one, and one of the endpoints is its own. */
export function localPartitionAdvice(dir: string, endpoints: string): string | undefined {
  try {
    const cluster = LocalCluster.open({ path: dir });
    const groups = cluster.network.partitioned;
    if (groups === undefined || !addressesIn(endpoints).some((each) => cluster.endpoints.includes(each)))
      return undefined;
    return `The cluster is partitioned into ${describeGroups(groups)}; \`npx kvorum cluster heal${dirFlag({ dir })}\` heals it.`;
  } catch {
    return undefined; // The directory holds no cluster, or cannot be read.
  }
}

/** Returns advice for an unresponsive node, if it belongs to the local cluster in the directory and has exited. */
export function localNodeAdvice(dir: string, endpoint: string): string | undefined {
  try {
    const cluster = LocalCluster.open({ path: dir });
    const id = cluster.nodes.find(({ address }) => address === endpoint)?.id;
    if (id === undefined || cluster.living.includes(id)) return undefined;
    return `\`npx kvorum cluster restart ${id}${dirFlag({ dir })}\` restarts it. \`npx kvorum logs n${id}${dirFlag({ dir })}\` shows why it exited.`;
  } catch {
    return undefined; // The directory holds no cluster, or cannot be read.
  }
}

/** Returns advice for a command that reached no gateway, if the directory holds a local cluster that has one. */
export function localGatewayAdvice(dir: string, url: string): string | undefined {
  try {
    const { sidecars, gatewayUrl } = new LocalShop(dir);
    const { living } = sidecars;
    if (!living.includes('gateway-1') || gatewayUrl === url) return undefined;
    return `The cluster in ${dir} has one: add \`--url ${gatewayUrl}\`.`;
  } catch {
    return undefined; // The directory cannot be read.
  }
}
