import { errorMessage } from '../../lib/base/errors.ts';
import { unlessCode } from '../../lib/base/unless-code.ts';
import type { NodeConfig } from '../config.ts';
import { type EventLog, SILENT_LOG } from '../event-log.ts';
import type { Metrics } from '../metrics/metrics.ts';
import type { Identity } from '../storage/identity.ts';
import type { KnownAddresses } from '../storage/known-addresses.ts';
import type { LogStorage } from '../storage/log-storage.ts';
import type { StateStorage } from '../storage/state-storage.ts';

/** Everything that a node stores, with the lock that protects it. */
export interface NodeStorages {
  readonly identity: Identity;
  /** Addresses that the node learned in earlier runs. */
  readonly addresses: KnownAddresses;
  readonly log: LogStorage;
  readonly state: StateStorage;
  /** Stores the identity; it is durable when the promise resolves. */
  saveIdentity(identity: Identity): Promise<void>;
  /** Stores the learned addresses. Calls are serialized. */
  saveAddresses(addresses: KnownAddresses): Promise<void>;
  /** Unlocks the directory for other processes. The log and the state must be closed first. */
  release(): Promise<void>;
}

/** Locks a node's directory and prepares its storages. */
export type OpenStorages = (config: NodeConfig, metrics: Metrics) => Promise<NodeStorages>;

/**
 * Records in the identity what the first start on a directory has done. A joined node has created its log, so if the
 * log is missing at a later start, it was lost. A directory that `wasOpen` has passed `checkNetworkChoice`.
 *
 * @returns the updated identity
 */
export async function settleIdentity({ identity, saveIdentity }: NodeStorages): Promise<Identity> {
  const { wasOpen, ...rest } = identity;
  const { joined } = rest;
  const settled = { ...rest, joined: joined && { ...joined, isNew: false } };
  if (joined?.isNew === true) await saveIdentity(settled);
  // A node must start even if its disk is full. Its next start then repeats the check.
  else if (wasOpen === true) await unlessCode(saveIdentity(settled), 'DISK_FULL');
  return settled;
}

/** Closes all storages and releases the lock. A storage that fails to close is logged, and the others are still closed. */
export async function closeStorages(storages: NodeStorages, log: EventLog = SILENT_LOG): Promise<void> {
  for (const close of [() => storages.log.close(), () => storages.state.close(), () => storages.release()]) {
    try {
      await close();
    } catch (error) {
      log.warn('close failed', { message: errorMessage(error) });
    }
  }
}
