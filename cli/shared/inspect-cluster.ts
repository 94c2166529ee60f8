import type { ClusterState, EvaluatedNode } from '../../src/client/cluster/cluster-state.ts';
import { evaluateCluster } from '../../src/client/cluster/evaluate-cluster.ts';
import type { MemberList } from '../../src/client/members-client.ts';
import type { CliContext } from '../connection/data-command.ts';
import { nodesNamed } from '../input/node-name.ts';

const MEMBERS_TIMEOUT_MS = 1_000;

/** Fetches the status of all nodes, and the member list from the leader. If it does not respond, any node supplies the list. */
export async function inspectCluster({
  client,
  call,
}: Pick<CliContext, 'client' | 'call'>): Promise<ClusterState> {
  const reports = await client.statusAll(call);
  const state = evaluateCluster({ reports });
  if (state.respondingCount === 0) return state;
  const timeoutMs = Math.min(call.timeoutMs, MEMBERS_TIMEOUT_MS);
  const read = (consistency: 'linearizable' | 'stale'): Promise<MemberList | undefined> =>
    client.members.list({ ...call, timeoutMs, consistency }).catch(() => undefined);
  const list = (state.leader && (await read('linearizable'))) ?? (await read('stale'));
  return evaluateCluster({ reports, members: list?.members });
}

/** @throws StoreError if no node reports its status, and at least one rejects the request */
export function requireAccess({ respondingCount, fault }: ClusterState): void {
  if (respondingCount === 0 && fault !== undefined && fault.code !== 'UNREACHABLE') throw fault;
}

/** Finds a node by `n2`, `2`, its address or its host. Returns undefined if there is no match, or more than one. */
export function findNodeByName(word: string, { nodes }: ClusterState): EvaluatedNode | undefined {
  const known = nodes.map((node) => ({
    id: node.name && Number(node.name.slice(1)),
    address: node.endpoint,
    node,
  }));
  const [found, ...others] = nodesNamed(word, known);
  return others.length > 0 ? undefined : found?.node;
}
