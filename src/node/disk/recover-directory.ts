import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { decodeLogged } from '../../core/machine/framework/logged-command.ts';
import { authMode } from '../../core/machine/root/auth/authorize.ts';
import type { AuthMode } from '../../core/machine/store/auth/auth-types.ts';
import { idForNewCluster, NO_CONFIGURATION } from '../../core/raft/configuration.ts';
import type { Position } from '../../core/raft/entry.ts';
import { RecordTree } from '../../core/records/record-tree.ts';
import { requestedAuthModes } from '../../core/replica/apply/requested-auth-modes.ts';
import { inspectEntries } from '../../core/replica/shared/restored.ts';
import { StoreError } from '../../lib/base/errors.ts';
import type { NodeId } from '../../lib/base/flavor.ts';
import { msgpackCodec } from '../../lib/codec/msgpack-codec.ts';
import { clusterName } from '../../lib/text/cluster-name.ts';
import type { MemberAddress } from '../../wire/client-frames.ts';
import { acquireDirectoryLock } from '../storage/directory-lock.ts';
import { generateIncarnation, type Identity, readIdentity, writeIdentity } from '../storage/identity.ts';
import type { LogContents } from '../storage/log-storage.ts';
import { LogStore } from '../storage/log/log-store.ts';
import type { StateContents } from '../storage/state-storage.ts';
import { COLD_VALUE_LIMITS } from '../storage/state/cold/values-on-disk.ts';
import { LevelState } from '../storage/state/level-state.ts';
import { StateDirectory } from '../storage/state/state-directory.ts';
import { DISK_LIMITS } from './disk-limits.ts';
import { latestConfiguration, requireCompleteLog } from './force-new-cluster.ts';
import { restore } from './restore.ts';

/** Contents of a surviving node's directory, after its cluster has lost its quorum. */
export interface Survivor {
  readonly identity: Identity;
  /** The node's id in the new cluster. It differs from the old id only if the old cluster removed the node. */
  readonly nextId: NodeId;
  /** The other members, as far as this node knew. */
  readonly others: readonly MemberAddress[];
  /** The last entry of the node's log. Later entries are lost, unless another directory holds them. */
  readonly last: Position;
  /** When the last command in the log was written, in ms since the Unix epoch; undefined if the log holds none. */
  readonly writtenMs: number | undefined;
  /** The authentication mode of the stored state, and then those that the later log requests. */
  readonly authModes: readonly AuthMode[];
}

/** A new cluster, and its only node. */
export type NewClusterIdentity = Pick<Identity, 'clusterId' | 'nodeId'>;

/**
 * Disaster recovery: creates a new cluster from the data directory of one node, after the old cluster has permanently lost
 * its quorum. The node must not be running. At its next start, the node becomes the only member: see `forceNewCluster`.
 *
 * The directory is read first, and only one file is replaced at the end, so an error leaves the directory unchanged.
 *
 * @param agree - receives what was found, and returns whether to continue
 * @returns undefined if `agree` declined
 * @throws StoreError DIRECTORY_MISMATCH, DIRECTORY_LOCKED, AMNESIA, LOG_CORRUPT, STATE_CORRUPT, DISK_FULL, DISK_FAILED
 */
export async function recoverDirectory(
  directory: string,
  agree: (survivor: Survivor) => boolean | Promise<boolean>,
): Promise<NewClusterIdentity | undefined> {
  const isDirectory = await stat(directory).then(
    (found) => found.isDirectory(),
    () => false,
  );
  if (!isDirectory || (await readIdentity(directory)) === undefined) throw noNode(directory);
  const lock = await acquireDirectoryLock(directory);
  try {
    const identity = await readIdentity(directory);
    if (identity === undefined) throw noNode(directory);
    const survivor = await readSurvivor(directory, identity);
    if (!(await agree(survivor))) return undefined;
    const clusterId = newClusterId(identity.clusterId);
    await writeIdentity(directory, {
      ...identity,
      clusterId,
      nodeId: survivor.nextId,
      incarnation: generateIncarnation(),
      peers: new Map(),
      joined: undefined,
      removed: false,
      beginsAlone: true,
      // A cluster that has never started has no history of its own.
      parent: identity.parent ?? { clusterId: identity.clusterId, wallMs: survivor.writtenMs ?? Date.now() },
    });
    return { clusterId, nodeId: survivor.nextId };
  } finally {
    await lock.release();
  }
}

/** Returns the id for a cluster that starts from the records of another cluster. */
export function newClusterId(old: string): string {
  return `${clusterName(old)}~${generateIncarnation().slice(0, 8)}`;
}

async function readSurvivor(directory: string, identity: Identity): Promise<Survivor> {
  const log = new LogStore({
    directory: join(directory, 'log'),
    segmentBytes: DISK_LIMITS.logSegmentBytes,
    create: identity.peers === undefined || identity.joined?.isNew === true,
  });
  const path = join(directory, 'state');
  const state = new LevelState({
    directory: path,
    valuesOnDisk: (await new StateDirectory(path).hasValuesOnDisk()) ? COLD_VALUE_LIMITS : undefined,
    packing: { codec: msgpackCodec, openRecordsMax: 1 },
    keepsDamaged: true,
  });
  try {
    const contents = await log.open();
    const found = await state.open().catch((error: unknown) => replayable(contents, error));
    const restored = await restore(READ_ONLY_LOG, contents, found, NO_CONFIGURATION);
    requireCompleteLog(restored);
    const { base, entries, tree, applied } = restored;
    const last = entries.at(-1) ?? base;
    const whole = inspectEntries(restored);
    const command = entries.findLast(({ kind }) => kind === 'command');
    const latest = latestConfiguration(restored);
    return {
      identity,
      nextId: idForNewCluster(latest, identity.nodeId),
      others: [...latest.members.values()].filter(({ id }) => id !== identity.nodeId),
      last,
      authModes: [authMode(tree), ...requestedAuthModes(whole, applied.index, tree, msgpackCodec)],
      writtenMs: command && decodeLogged(msgpackCodec, command.data).wallMs,
    };
  } finally {
    await Promise.allSettled([log.close(), state.close()]);
  }
}

/** Returns an empty state in place of a corrupt one, if the log is uncompacted, so that replaying it rebuilds the state. */
function replayable({ base }: LogContents, error: unknown): StateContents {
  const isDamaged = error instanceof StoreError && error.code === 'STATE_CORRUPT';
  if (!isDamaged || base.index > 0) throw error;
  const tree = RecordTree.untracked({ codec: msgpackCodec, openRecordsMax: 1 });
  return { tree, applied: { index: 0, term: 0 }, setAside: undefined };
}

/** A no-op log, used while the directory is only being read. */
const READ_ONLY_LOG = { write: (): Promise<void> => Promise.resolve() };

function noNode(directory: string): StoreError {
  const advice =
    'Specify the directory that `npx kvorum node --dir` used. To restore a backup, use `npx kvorum backup restore`.';
  return new StoreError('DIRECTORY_MISMATCH', `${directory} is not the data directory of a node`, { advice });
}
