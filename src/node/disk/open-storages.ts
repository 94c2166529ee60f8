import { join } from 'node:path';
import { memoryForRecords } from '../../core/replica/maintenance/state-limit.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { msgpackCodec } from '../../lib/codec/msgpack-codec.ts';
import { exists } from '../../lib/files/disk-error.ts';
import { freeBuffers } from '../../lib/process/free-buffers.ts';
import type { NodeConfig } from '../config.ts';
import type { Metrics } from '../metrics/metrics.ts';
import { acquireDirectoryLock } from '../storage/directory-lock.ts';
import {
  checkIdentity,
  generateIncarnation,
  type Identity,
  readIdentity,
  RESTORING_FILE,
  writeIdentity,
} from '../storage/identity.ts';
import { type KnownAddresses, readAddresses, writeAddresses } from '../storage/known-addresses.ts';
import { LogStore } from '../storage/log/log-store.ts';
import { LevelState } from '../storage/state/level-state.ts';
import { checkDivergence } from './divergence.ts';
import type { NodeStorages } from './storages.ts';

/**
 * Locks a data directory, which is created if it is missing, and returns its storages: `identity.json`, `log/` and `state/`.
 *
 * @throws StoreError DIRECTORY_LOCKED, DIRECTORY_MISMATCH, MEMBER_REMOVED, STATE_CORRUPT, CONFIG_INVALID, DISK_FULL,
 *   DISK_FAILED
 */
export async function openStorages(config: NodeConfig, metrics: Metrics): Promise<NodeStorages> {
  const { directory } = config;
  const { stages } = metrics;
  const lock = await acquireDirectoryLock(directory);
  try {
    const found = (await readIdentity(directory)) ?? (await makeIdentity(config));
    checkIdentity(directory, found, config.clusterId, config.id);
    checkNotRemoved(found);
    const identity = { ...found, address: config.address };
    if (found.address !== identity.address) await writeIdentity(directory, identity);
    const addresses = withFormer(await readAddresses(directory), found);
    let saving = Promise.resolve();
    const distrust = await checkDivergence(directory, config);
    return {
      identity,
      addresses,
      // Create a missing log only for a new node. Any other node without a log has lost its votes and acknowledged entries.
      log: new LogStore({
        directory: join(directory, 'log'),
        segmentBytes: config.limits.logSegmentBytes,
        usedSegmentsMax: config.limits.logUsedSegmentsMax,
        create: identity.peers === undefined || identity.joined?.isNew === true,
        onWritten: ({ writeMs, syncMs }) => {
          stages.took('log-write', writeMs);
          stages.took('fdatasync', syncMs);
        },
      }),
      state: new LevelState({
        directory: join(directory, 'state'),
        packing: { codec: msgpackCodec, openRecordsMax: config.limits.stateOpenRecordsMax, freeBuffers },
        distrust,
        valuesOnDisk: config.valuesOnDisk === true ? config.limits : undefined,
        memoryBytesMax: memoryForRecords(config.memoryBytes),
        onLoaded: (loaded, all) => {
          metrics.loadedRecords = loaded;
          metrics.storedRecords = all;
        },
      }),
      saveIdentity: (formed) => writeIdentity(directory, formed),
      saveAddresses: (learned) => {
        const saved = saving.then(() => writeAddresses(directory, learned));
        saving = saved.catch(() => undefined);
        return saved;
      },
      release: () => saving.then(() => lock.release()),
    };
  } catch (error) {
    await lock.release();
    throw error;
  }
}

async function makeIdentity({ directory, clusterId, id, address, members }: NodeConfig): Promise<Identity> {
  if (await exists(join(directory, RESTORING_FILE))) {
    const advice = 'Run `npx kvorum backup restore` again.';
    throw new StoreError('DIRECTORY_MISMATCH', `${directory} holds a restore that was interrupted`, {
      advice,
    });
  }
  if (!members.some((member) => member.id === id)) {
    throw new StoreError('CONFIG_INVALID', `members: ${directory} is new: list all nodes of the new cluster`);
  }
  const identity: Identity = {
    clusterId,
    nodeId: id,
    address,
    incarnation: generateIncarnation(),
    peers: undefined,
    joined: undefined,
    removed: false,
  };
  await writeIdentity(directory, identity);
  return identity;
}

/** Adds this node's previous address to the known addresses, since another node may have that address now. */
function withFormer(addresses: KnownAddresses, { nodeId, address }: Identity): KnownAddresses {
  const own = addresses.get(nodeId) ?? [];
  return address === '' || own.includes(address)
    ? addresses
    : new Map([...addresses, [nodeId, [address, ...own]]]);
}

function checkNotRemoved({ clusterId, nodeId, removed }: Identity): void {
  if (!removed) return;
  throw new StoreError(
    'MEMBER_REMOVED',
    `node ${nodeId} was removed from cluster ${JSON.stringify(clusterId)}`,
  );
}
