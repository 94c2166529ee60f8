/** Bootstraps a node that knows only the hosts of its cluster. The node forms a new cluster or joins the existing one. */

import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '../../client/client.ts';
import { checkEndpoints } from '../../client/options.ts';
import { assert } from '../../lib/base/assert.ts';
import { StoreError } from '../../lib/base/errors.ts';
import type { NodeId } from '../../lib/base/flavor.ts';
import { syncDirectory } from '../../lib/platform/sync-directory.ts';
import { poll } from '../../lib/process/retry.ts';
import { wildcardAddress } from '../../lib/process/wildcard-address.ts';
import { clusterName } from '../../lib/text/cluster-name.ts';
import { formatHostPort } from '../../lib/text/format-host-port.ts';
import type { EventLog } from '../../node/event-log.ts';
import type { RunningNode } from '../../node/running-node.ts';
import { readIdentity } from '../../node/storage/identity.ts';
import { DEFAULT_CLUSTER_ID, hostOf, findLocalHosts, localHostInfo } from './hosts.ts';
import type { LaunchOptions } from './launch-options.ts';
import { addressFrom } from './settings.ts';
import { accessAsNode } from './tls-options.ts';

const RETRY_MS = 1_000;
const REQUEST_TIMEOUT_MS = 2_000;
/**
 * Interval in ms at which a founding member that is still waiting for the other founders checks whether they have
 * formed a cluster without it.
 */
const EXISTING_CLUSTER_CHECK_MS = 5_000;
const POLL_INTERVAL_MS = 200;

/** An existing cluster, as discovered by a new node. */
interface FoundCluster {
  /** The hosts that lead to it. After disaster recovery, another one may still wait to found a cluster with the old id. */
  readonly hosts: readonly string[];
  /** Id of the existing member that has this node's address, if any. The new node replaces that member. */
  readonly replaces: NodeId | undefined;
}

/**
 * Completes the options of a node started with `--hosts`. If the data directory already stores a node identity, only the
 * address is resolved. Otherwise the node bootstraps the cluster with the other hosts, or joins the cluster if it
 * exists. A joining node replaces any member that was at this address and has lost its disk.
 *
 * @param joins - true if the other hosts are known to have a cluster, so this node must join rather than bootstrap
 * @throws StoreError CONFIG_INVALID, CERTIFICATE_REFUSED, DENIED
 */
export async function resolveHosts(
  options: LaunchOptions,
  log: EventLog,
  { joins = false }: { readonly joins?: boolean } = {},
): Promise<LaunchOptions> {
  const { hosts } = options;
  if (hosts === undefined || options.join !== undefined) return options;
  const address = addressFrom(options) ?? (await findLocalAddress(hosts, log));
  const { id: _, members: __, ...others } = options;
  const listen = options.listen ?? listenFor(address);
  const placed: LaunchOptions = { ...others, address, ...(listen !== undefined && { listen }) };
  const identity = await readIdentity(options.dir);
  const members = hosts.map((host, at) => ({ id: at + 1, address: host }));
  if (identity !== undefined) {
    const isFounding = identity.peers === undefined && identity.joined === undefined;
    // A founding member that exited before the cluster was formed still needs the list of the other members.
    return isFounding ? { ...placed, members } : placed;
  }
  const found = await findCluster(options, address);
  if (found !== undefined) return joining(placed, found);
  const id = joins ? undefined : members.find((member) => member.address === address)?.id;
  if (id !== undefined) return { ...placed, id, members, clusterId: options.clusterId ?? DEFAULT_CLUSTER_ID };
  log.info('waiting for the cluster', { hosts: hosts.join(',') });
  return joining(placed, await poll({ delayMs: RETRY_MS }, () => findCluster(options, address)));
}

function joining(options: LaunchOptions, { hosts, replaces }: FoundCluster): LaunchOptions {
  return {
    clusterId: DEFAULT_CLUSTER_ID,
    ...options,
    join: hosts.join(','),
    ...(replaces !== undefined && { replace: replaces }),
  };
}

/**
 * Detects whether the other hosts already have a cluster without this node, which started as a founding member. That
 * happens if the node lost its disk while the others were down, or if they were given a different host list. Resolves
 * to true in that case, and to false once this node has formed a cluster.
 */
export async function isLeftOut(
  node: RunningNode,
  options: LaunchOptions,
  isStopRequested: () => boolean,
): Promise<boolean> {
  const { hosts, address } = options;
  if (hosts === undefined || address === undefined || options.join !== undefined) return false;
  let code: string | undefined;
  const end = node.stopped.then((reason) => {
    if (reason.kind === 'failed') code = reason.code;
    return true;
  });
  for (let nextCheckMs = performance.now() + EXISTING_CLUSTER_CHECK_MS; ;) {
    const isStopped = await Promise.race([end, sleep(POLL_INTERVAL_MS, false)]);
    if (node.status().role !== 'forming' || isStopRequested()) return false;
    if (!isStopped && performance.now() < nextCheckMs) continue;
    const isThere = (await findCluster(options, address)) !== undefined;
    if (isThere && node.status().role === 'forming') return true;
    // AMNESIA means that the other nodes remember this founding member from before it lost its data.
    if (isStopped) return code === 'AMNESIA';
    nextCheckMs = performance.now() + EXISTING_CLUSTER_CHECK_MS;
  }
}

/** Returns the entry of `hosts` that refers to this host. Polls until there is one, because DNS records may appear late. */
async function findLocalAddress(hosts: readonly string[], log: EventLog): Promise<string> {
  return poll({ delayMs: RETRY_MS }, async (attempt) => {
    const machine = localHostInfo();
    const localHosts = await findLocalHosts([...new Set(hosts.map(hostOf))], machine);
    const addresses = hosts.filter((address) => localHosts.includes(hostOf(address)));
    const [address] = addresses;
    if (addresses.length > 1) {
      throw new StoreError(
        'CONFIG_INVALID',
        `several of the hosts refer to this host: ${addresses.join(', ')}`,
        {
          advice: "Give this node's address with --address.",
        },
      );
    }
    if (address !== undefined) return address;
    if (attempt === 1) {
      const { name, addresses } = machine;
      log.warn('no host is this machine yet', {
        hosts: hosts.join(','),
        name,
        addresses: addresses.join(','),
      });
    }
    return undefined;
  });
}

/**
 * Returns a wildcard listen address if the node's address is a host name, whose IP address may change. Returns
 * undefined for an IP address.
 */
function listenFor(address: string): string | undefined {
  const host = hostOf(address);
  const port = Number(address.slice(address.lastIndexOf(':') + 1));
  return /^[\d.]+$|:/.test(host) ? undefined : formatHostPort(wildcardAddress(), port);
}

/**
 * Returns the cluster of the other hosts, or undefined if none of them has a working cluster now. Each host is queried
 * separately, because after disaster recovery the recovered node and the new nodes still belong to different clusters.
 */
async function findCluster(options: LaunchOptions, address: string): Promise<FoundCluster | undefined> {
  const others = (options.hosts ?? []).filter((host) => host !== address);
  const found = await Promise.all(others.map((host) => findClusterAt(host, options, address)));
  const first = found.find((each) => each !== undefined);
  return first && { ...first, hosts: found.flatMap((each) => each?.hosts ?? []) };
}

async function findClusterAt(
  host: string,
  options: LaunchOptions,
  address: string,
): Promise<FoundCluster | undefined> {
  const { clusterId = DEFAULT_CLUSTER_ID } = options;
  checkEndpoints('--hosts', host);
  await using client = connect(host, {
    name: 'kvorum node --hosts',
    operator: true,
    timeoutMs: REQUEST_TIMEOUT_MS,
    tls: await accessAsNode({ ...options, clusterId }),
    onConnection: () => undefined,
  });
  const foreign: string[] = [];
  try {
    const { members } = await client.members.list();
    for (const report of await client.statusAll()) {
      if (!('status' in report)) continue;
      const found = clusterName(report.status.clusterId);
      if (found !== clusterName(clusterId))
        foreign.push(`${report.endpoint} belongs to cluster ${JSON.stringify(found)}`);
    }
    if (foreign.length === 0)
      return { hosts: [host], replaces: members.find((member) => member.address === address)?.id };
  } catch (error) {
    if (error instanceof StoreError && isClusterUnavailable(error)) return undefined;
    throw error;
  }
  throw new StoreError('CLUSTER_MISMATCH', foreign.join(', '));
}

/**
 * Error codes meaning that a host has no working cluster. CLUSTER_MISMATCH occurs while the host knows nodes of both a
 * former and a new cluster.
 */
const NO_CLUSTER_CODES: readonly string[] = [
  'UNREACHABLE',
  'NO_LEADER',
  'NOT_LEADER',
  'TIMEOUT',
  'SHUTTING_DOWN',
  'READ_UNCONFIRMED',
  'CLUSTER_MISMATCH',
];

function isClusterUnavailable({ code }: StoreError): boolean {
  return NO_CLUSTER_CODES.includes(code);
}

/**
 * Deletes the files that a founding member wrote before the cluster formed. This is safe, because the node has neither
 * voted nor acknowledged anything.
 */
export async function discardBootstrapState(directory: string): Promise<void> {
  const identity = await readIdentity(directory);
  assert(identity?.peers === undefined && identity?.joined === undefined, 'the node was never formed');
  for (const name of FOUNDER_FILES) {
    await rm(join(directory, name), { recursive: true, force: true });
    await syncDirectory(directory);
  }
}

/**
 * Files that `discardBootstrapState` deletes, in order. The identity is last, because a crash would otherwise leave
 * data without an identity, and no node may use such a directory.
 */
const FOUNDER_FILES = [
  'addresses.json',
  'audit',
  'log',
  'state',
  'ca.pem',
  'node.pem',
  'identity.copy.json',
  'identity.json',
];
