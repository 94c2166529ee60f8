import type { MemberList } from '../../../client/members-client.ts';
import type { ReadOptions } from '../../../client/options.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import type { NodeId } from '../../../lib/base/flavor.ts';
import { type CallContext, type EtcdCall, refused, unary } from '../calls/etcd-call.ts';
import { EtcdError } from '../calls/etcd-error.ts';
import type { Draft } from '../messages/messages.ts';
import { listEdges } from '../server/edges.ts';
import { memberIdOf } from '../server/node-view.ts';

type Members = Draft<'MemberListResponse'>;

export const MEMBER_CALLS: readonly EtcdCall[] = [
  unary({
    name: 'etcdserverpb.Cluster/MemberList',
    path: '/v3/cluster/member/list',
    request: 'MemberListRequest',
    response: 'MemberListResponse',
    handle: ({ linearizable }, context) =>
      listMembers(context, { consistency: linearizable ? 'linearizable' : 'stale' }),
  }),
  unary({
    name: 'etcdserverpb.Cluster/MemberRemove',
    path: '/v3/cluster/member/remove',
    request: 'MemberNamed',
    response: 'MemberListResponse',
    handle: ({ ID }, context) => change(ID, context, (id, call) => context.client.members.remove(id, call)),
  }),
  unary({
    name: 'etcdserverpb.Cluster/MemberPromote',
    path: '/v3/cluster/member/promote',
    request: 'MemberNamed',
    response: 'MemberListResponse',
    handle: ({ ID }, context) =>
      change(ID, context, (id, call) => context.client.members.promote(id, call).catch(refusePromotion)),
  }),
  refused({
    name: 'etcdserverpb.Cluster/MemberAdd',
    path: '/v3/cluster/member/add',
    instead: 'a new node requests membership itself: start it with `npx kvorum node --join HOST:PORT`',
  }),
  refused({
    name: 'etcdserverpb.Cluster/MemberUpdate',
    path: '/v3/cluster/member/update',
    instead: 'a node advertises its own address: restart it with another `--address`',
  }),
];

async function change(
  memberId: bigint,
  context: CallContext,
  make: (id: NodeId, options: { readonly timeoutMs: number }) => Promise<void>,
): Promise<Members> {
  const id = await findMember(memberId, context);
  if (id === undefined) throw new EtcdError('not-found', 'member not found');
  await make(id, { timeoutMs: context.timeoutMs });
  return listMembers(context, {});
}

function refusePromotion(error: unknown): never {
  const isVoter = error instanceof StoreError && error.code === 'CHANGE_INVALID';
  throw isVoter ? new EtcdError('failed-precondition', 'can only promote a learner member') : error;
}

/** Finds the node with this etcd member id. The id of a member of a real etcd cluster is too large to match any node. */
export async function findMember(
  memberId: bigint,
  { node, timeoutMs }: CallContext,
): Promise<NodeId | undefined> {
  const { members } = await node.client.members.list({ timeoutMs });
  return members.find(({ id }) => memberIdOf(id) === memberId)?.id;
}

/**
 * Lists the members, each with the URLs of the etcd-compatible servers that run alongside it. Clients sync their
 * endpoints from these URLs. As in etcd, this needs no permission.
 */
async function listMembers({ node, header, timeoutMs }: CallContext, options: ReadOptions): Promise<Members> {
  const [{ members }, registered] = await Promise.all([
    node.client.members.list({ ...options, timeoutMs }),
    listEdges(node.client.registry, { ...options, timeoutMs }),
  ]);
  const edges = new Map(registered);
  const own = node.advertised;
  // This server knows its own URL even if it may not register it.
  if (own !== undefined && edges.get(own.node)?.includes(own.url) !== true)
    edges.set(own.node, [...(edges.get(own.node) ?? []), own.url]);
  const scheme = (node.status?.counts['encryptedPeers'] ?? 0) > 0 ? 'https' : 'http';
  return { header: header(), members: members.map((member) => memberMessage(member, scheme, edges)) };
}

function memberMessage(
  { id, address, role }: MemberList['members'][number],
  scheme: string,
  edges: ReadonlyMap<NodeId, readonly string[]>,
): Draft<'Member'> {
  return {
    ID: memberIdOf(id),
    name: `n${id}`,
    peerURLs: [`${scheme}://${address}`],
    clientURLs: edges.get(id) ?? [],
    isLearner: role === 'learner',
  };
}
