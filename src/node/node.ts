import { authMode } from '../core/machine/root/auth/authorize.ts';
import { describeOverrun, TimeLimit } from '../core/machine/root/time-limit/time-limit.ts';
import { createTimedRoot } from '../core/machine/root/time-limit/timed-root.ts';
import { NO_CONFIGURATION } from '../core/raft/configuration.ts';
import { ADDRESSABLE_BYTES } from '../core/records/record-arena.ts';
import { requireNodeJs } from '../lib/process/require-node-js.ts';
import { systemLimits } from '../lib/process/system-limits.ts';
import { VmWatchdog } from '../lib/process/vm-watchdog.ts';
import { parseAddress } from './address.ts';
import { AssembledNode } from './assembled-node.ts';
import { builtInMachines } from './built-in-machines.ts';
import { capClientLimits } from './clients/cap-client-limits.ts';
import type { NodeConfig } from './config.ts';
import { forceNewCluster } from './disk/force-new-cluster.ts';
import { openStorages } from './disk/open-storages.ts';
import { adviseRebuild, restore, reportDamage, reviewQuarantine } from './disk/restore.ts';
import { closeStorages, type OpenStorages, settleIdentity } from './disk/storages.ts';
import { type EventLog, SILENT_LOG, withoutRepeats } from './event-log.ts';
import { checkNetworkChoice, checkPeerAccess } from './exposure.ts';
import { Metrics } from './metrics/metrics.ts';
import { ReloadingNode } from './reloading-node.ts';
import type { RunningNode } from './running-node.ts';
import { NodeTls } from './tls/node-tls.ts';

export interface NodeOptions {
  readonly log?: EventLog;
  /**
   * Whether startup logs a warning and waits if the host lacks the listen address. By default, it fails with CONFIG_INVALID.
   */
  readonly waitsForAddress?: boolean;
  /**
   * Replaces the storages in the data directory; for tests.
   *
   * @internal
   */
  readonly openStorages?: OpenStorages;
}

/** Interval between progress lines, in ms. */
const INTERVAL_MS = 1_000;

/**
 * Starts a node: one port, one data directory and one replica.
 *
 * A node first reads its disk. If its cluster is already formed (see `Formation`), the replica starts immediately.
 * Otherwise the replica starts once the node has met every other founding member. From then on the node works in turns
 * (see `TurnLoop`): each turn passes the collected input from sockets, timers and disks to the replica. The output goes
 * to the disk (`DiskWriter`), to the peers (`PeerGroup`) and to the clients (`ClientHub`).
 *
 * An error on a connection affects only that connection. A disk error stops the node, with a reason. A violated
 * invariant terminates the process.
 *
 * @throws StoreError CONFIG_INVALID, PORT_IN_USE, DIRECTORY_LOCKED, DIRECTORY_MISMATCH, LOG_CORRUPT, STATE_CORRUPT,
 *   AMNESIA, MEMBER_REMOVED, DISK_FULL, DISK_FAILED
 */
export async function startNode(settings: NodeConfig, options: NodeOptions = {}): Promise<RunningNode> {
  const node = await assembleNode(settings, options);
  if (settings.machines.length === 0 && settings.valuesOnDisk !== true) return node;
  return new ReloadingNode(node, (address) =>
    assembleNode({ ...settings, rebuild: false, listen: parseAddress('listen', address) }, options),
  );
}

async function assembleNode(settings: NodeConfig, options: NodeOptions): Promise<RunningNode> {
  requireNodeJs();
  checkPeerAccess(settings);
  const system = systemLimits();
  const { memoryBytes = system.memoryBytes } = settings;
  const stateBytesMax = Math.min(settings.limits.stateBytesMax, ADDRESSABLE_BYTES);
  const limits = { ...capClientLimits(settings.limits, system), stateBytesMax };
  const config = { ...settings, memoryBytes, limits };
  const metrics = new Metrics();
  const log = options.log ?? SILENT_LOG;
  const monitor = metrics.machineFailures.monitor(config.machines, log);
  const machines = [...builtInMachines(config.limits), ...config.machines];
  const root = createTimedRoot(machines, () => createTimeLimit(config, withoutRepeats(log)), monitor);
  const { connectionsMax, socketsMax } = config.limits;
  if (connectionsMax < settings.limits.connectionsMax) {
    const isBySystem = socketsMax < settings.limits.socketsMax;
    const reason = isBySystem ? 'the open file limit is low: raise `ulimit -n`' : 'raise socketsMax';
    const message = `${reason} to accept more clients`;
    log.warn('fewer connections', { connectionsMax, message });
  }
  if (stateBytesMax < settings.limits.stateBytesMax)
    log.warn('limit lowered', { stateBytesMax, message: 'a node cannot address more bytes of records' });
  const tls = config.tls && new NodeTls({ ...config, settings: config.tls, log });
  const storages = await (options.openStorages ?? openStorages)(config, metrics);
  try {
    const endLoading = logLoadingProgress(metrics, log);
    const opening = [
      storages.log.open(),
      storages.state.open().catch((error: unknown) => adviseRebuild(error, storages)),
    ] as const;
    // Wait for both storages even if one fails, so that the cleanup never closes a storage that is still opening.
    await Promise.allSettled(opening);
    endLoading();
    const [contents, state] = await Promise.all(opening);
    if (storages.identity.wasOpen === true) checkNetworkChoice(config, authMode(state.tree));
    const identity = await settleIdentity(storages);
    const found = await restore(storages.log, contents, state, NO_CONFIGURATION);
    const restored = await forceNewCluster(storages, identity, config.address, found);
    reportDamage(contents, state, restored, identity, log);
    await reviewQuarantine(storages, restored, log);
    const node = new AssembledNode(config, root, log, metrics, storages, identity, restored, tls);
    await node.start(options.waitsForAddress === true);
    void node.stopped.then(() => tls?.close());
    return node;
  } catch (error) {
    tls?.close();
    await closeStorages(storages);
    throw error;
  }
}

function createTimeLimit({ limits }: NodeConfig, log: EventLog): TimeLimit {
  return new TimeLimit(limits.machineTimeMs, new VmWatchdog(), (overrun) =>
    log.warn('request overran', {
      machine: overrun.machine,
      kind: overrun.kind,
      message: describeOverrun(overrun),
    }),
  );
}

/**
 * Logs the progress of loading the records, if that takes long. `npx kvorum cluster start` keeps waiting as long as
 * there is progress.
 *
 * @returns a function to call when all records are loaded
 */
function logLoadingProgress(metrics: Metrics, log: EventLog): () => void {
  let isSlow = false;
  const timer = setInterval(() => {
    const { loadedRecords: records, storedRecords: of } = metrics;
    if (records === of) return;
    isSlow = true;
    log.info('loading', { records, of });
  }, INTERVAL_MS);
  return () => {
    clearInterval(timer);
    if (isSlow) log.info('loaded', { records: metrics.loadedRecords });
  };
}
