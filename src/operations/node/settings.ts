import { totalmem } from 'node:os';
import { resolve } from 'node:path';
import { StoreError } from '../../lib/base/errors.ts';
import { withoutUndefined } from '../../lib/base/without-undefined.ts';
import { readRelease } from '../../lib/process/release.ts';
import { type NodeConfig, nodeConfig, type NodeLimits, type NodeSettings } from '../../node/config.ts';
import { loadMachines } from '../../node/load-machines.ts';
import type { Identity } from '../../node/storage/identity.ts';
import type { LaunchOptions } from './launch-options.ts';
import { ensureNodeCertificate, tlsFrom } from './tls-options.ts';

/**
 * Builds the configuration of a node from its options. An id, cluster id or address that the options omit is taken from the
 * identity in the node's data directory.
 *
 * @throws StoreError CONFIG_INVALID
 */
export async function settingsFrom(
  options: LaunchOptions,
  identity: Identity | undefined,
): Promise<NodeConfig> {
  const { dir, listen, members, tickMs, valueBytesMax, nodesPerHost, trustedNetwork } = options;
  if (options.heartbeatMs < tickMs)
    throw new StoreError('CONFIG_INVALID', 'heartbeatTicks must be at least tickMs');
  const electionTicksMin = Math.round(options.electionMs / tickMs);
  // The cast is safe because `nodeConfig` rejects unknown limit names.
  const limits = {
    ...options.limit,
    ...(valueBytesMax === undefined ? {} : { valueBytesMax }),
  } as Partial<NodeLimits>;
  const id = options.id ?? identity?.nodeId;
  // With --hosts, the stored cluster id overrides --cluster-id, because disaster recovery appends a suffix to the id.
  const named = options.hosts === undefined ? options.clusterId : undefined;
  const clusterId = named ?? identity?.clusterId ?? options.clusterId;
  if (id === undefined || clusterId === undefined) throw newDirectory(dir);
  const address = addressFrom(options) ?? addressAmong(options, id) ?? (identity?.address || undefined);
  await ensureNodeCertificate(options, { id, clusterId, address });
  const tls = tlsFrom(options);
  const settings: NodeSettings = {
    id,
    clusterId,
    // Resolve the path now, because the node's working directory may be replaced later.
    directory: resolve(dir),
    version: readRelease(),
    ...withoutUndefined({ members, address, listen, trustedNetwork, clockDriftMax: options.clockDriftMax }),
    tickMs,
    heartbeatTicks: Math.round(options.heartbeatMs / tickMs),
    electionTicksMin,
    electionTicksMax: 2 * electionTicksMin,
    allowFaults: options.allowFaults ?? false,
    rebuild: options.rebuild ?? false,
    valuesOnDisk: options.valuesOnDisk ?? false,
    ...(nodesPerHost !== undefined && { hostShareBytes: Math.floor(totalmem() / nodesPerHost) }),
    originsAllowed: options.allowOrigin ?? [],
    machines: await loadMachines(options.machine ?? []),
    limits,
    ...(tls === undefined ? {} : { tls }),
  };
  return nodeConfig(settings);
}

/** Returns the address at which other nodes reach this node, or undefined if neither `--address` nor `--port` is given. */
export function addressFrom({ address, port }: LaunchOptions): string | undefined {
  return address ?? (port === undefined ? undefined : `127.0.0.1:${port}`);
}

function addressAmong({ members }: LaunchOptions, id: number): string | undefined {
  return members?.find((member) => member.id === id)?.address;
}

function newDirectory(dir: string): StoreError {
  return new StoreError(
    'CONFIG_INVALID',
    `${dir} holds no node yet: add --join to join a cluster, or --id, --members and --cluster-id to start one`,
  );
}
