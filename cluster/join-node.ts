import type { NodeId } from '../src/lib/base/flavor.ts';
import { identityOfJoinedNode } from '../src/node/peers/join-directory.ts';
import { generateIncarnation, writeIdentity } from '../src/node/storage/identity.ts';
import type { LocalNodeAddress } from './cluster-file.ts';
import { connectLocal } from './connect-local.ts';
import type { LocalCluster } from './local-cluster.ts';

export interface JoinOptions {
  /** Whether the node is promoted to voter once it has caught up. */
  readonly wantsVote: boolean;
  /** Member that the node replaces once it has caught up. */
  readonly replaces?: NodeId | undefined;
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  /** Address of the node; by default it uses the next free port. */
  readonly nodeAddress?: Omit<LocalNodeAddress, 'id'>;
  /** A join with the same incarnation as an interrupted one gets the same id. */
  readonly incarnation?: string;
  /** Called with the id of the node before anything is written to the node's directory. */
  readonly prepare?: (id: NodeId) => Promise<void>;
}

/**
 * Starts an additional node of a local cluster, and returns its id. The cluster assigns the id first, because the
 * node's directory is named after the id. The node then catches up and requests its promotion automatically.
 *
 * @throws StoreError with the cluster's error code if the cluster rejects the node
 */
export async function joinNode(cluster: LocalCluster, options: JoinOptions): Promise<NodeId> {
  const { wantsVote, replaces, timeoutMs, signal, incarnation = generateIncarnation() } = options;
  const nodeAddress = options.nodeAddress ?? { address: `127.0.0.1:${await cluster.freePort()}` };
  const { address } = nodeAddress;
  await using client = connectLocal(cluster, timeoutMs);
  const granted = await client.members.join({ address, incarnation, replaces }, signal && { signal });
  const { id } = granted;
  await options.prepare?.(id);
  const identity = identityOfJoinedNode(granted, { address, incarnation, wantsVote, replaces });
  await writeIdentity(cluster.directory.dataPath(id), identity);
  cluster.adopt({ id, ...nodeAddress });
  await cluster.startUnderLock([id]);
  return id;
}
