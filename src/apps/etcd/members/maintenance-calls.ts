import type { NodeStatus } from '../../../client/cluster/cluster-state.ts';
import { STORE_FULL_SHARE } from '../../../core/machine/framework/limits.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { type CallContext, type EtcdCall, refused, unary } from '../calls/etcd-call.ts';
import { EtcdError } from '../calls/etcd-error.ts';
import { ETCD_VERSION } from '../etcd-version.ts';
import { CHECK_TIMEOUT_MS } from '../health/member-checks.ts';
import type { Draft, Message } from '../messages/messages.ts';
import { memberIdOf } from '../server/node-view.ts';
import { findMember } from './member-calls.ts';
import { SNAPSHOT_CALLS } from './snapshot-calls.ts';

const HASH = 'the nodes compare their state automatically: `npx kvorum status` reports any that diverges';

/** Time in ms for which `Alarm` waits for a node, if others have responded. */
const PROMPT_RESPONSE_MS = 1_000;

export const MAINTENANCE_CALLS: readonly EtcdCall[] = [
  unary({
    name: 'etcdserverpb.Maintenance/Status',
    path: '/v3/maintenance/status',
    request: 'EmptyRequest',
    response: 'StatusResponse',
    handle: readStatus,
  }),
  unary({
    name: 'etcdserverpb.Maintenance/Alarm',
    path: '/v3/maintenance/alarm',
    request: 'AlarmRequest',
    response: 'AlarmResponse',
    handle: listAlarms,
  }),
  unary({
    name: 'etcdserverpb.Maintenance/Defragment',
    path: '/v3/maintenance/defragment',
    request: 'EmptyRequest',
    response: 'EmptyResponse',
    // A no-op, because the store has no database file that could fragment.
    handle: async (_, { header }) => ({ header: header() }),
  }),
  unary({
    name: 'etcdserverpb.Maintenance/MoveLeader',
    path: '/v3/maintenance/transfer-leadership',
    request: 'MoveLeaderRequest',
    response: 'EmptyResponse',
    handle: moveLeader,
  }),
  refused({ name: 'etcdserverpb.Maintenance/Hash', path: '/v3/maintenance/hash', instead: HASH }),
  ...SNAPSHOT_CALLS,
  refused({
    name: 'etcdserverpb.Maintenance/Downgrade',
    path: '/v3/maintenance/downgrade',
    instead: 'the nodes negotiate the cluster version automatically: `npx kvorum status` shows it',
  }),
];

/** Reports the status of the node that this server runs alongside. */
async function readStatus(
  _: unknown,
  { node, header, timeoutMs }: CallContext,
): Promise<Draft<'StatusResponse'>> {
  const status = await node.readOwnStatus(Math.min(timeoutMs, CHECK_TIMEOUT_MS));
  const { leader } = status;
  const { stateBytesUsed = status.stateBytes, stateBytesMax } = status.counts;
  const { members } = await node.client.members.list({ consistency: 'stale', timeoutMs });
  // This is etcd's exact format for alarms. Alarms without an etcd equivalent are left out.
  const errors = alarmsOf(status).map(({ memberID, alarm }) => `memberID:${memberID} alarm:${alarm} `);
  return {
    header: header(Math.max(status.revision, header().revision)),
    version: ETCD_VERSION,
    dbSize: stateBytesUsed,
    dbSizeInUse: stateBytesUsed,
    dbSizeQuota: stateBytesMax,
    leader: leader === undefined ? 0n : memberIdOf(leader),
    raftTerm: status.term,
    raftIndex: status.commitIndex,
    raftAppliedIndex: status.appliedIndex,
    errors: leader === undefined ? ['etcdserver: no leader', ...errors] : errors,
    isLearner: members.some(({ id, role }) => id === status.nodeId && role === 'learner'),
  };
}

/** Lists the alarms that have an etcd equivalent. Deactivation is a no-op, because alarms clear automatically. */
async function listAlarms(
  { action, memberID: requestedId, alarm: kind }: Message<'AlarmRequest'>,
  { node, header, timeoutMs }: CallContext,
): Promise<Draft<'AlarmResponse'>> {
  if (action === 'ACTIVATE')
    throw new EtcdError('unimplemented', 'alarms are raised and cleared automatically', { prefix: '' });
  if (action === 'DEACTIVATE') return { header: header() };
  const statuses = await readStatuses(node, timeoutMs);
  const alarms = statuses
    .flatMap((status) => alarmsOf(status))
    .filter(({ memberID, alarm }) => [0n, memberID].includes(requestedId) && ['NONE', alarm].includes(kind));
  return { header: header(), alarms };
}

/** Fetches the status of the nodes that respond promptly, so that a hung node cannot make the call time out. */
async function readStatuses(
  { client }: CallContext['node'],
  timeoutMs: number,
): Promise<readonly NodeStatus[]> {
  for (const waitMs of [Math.min(PROMPT_RESPONSE_MS, timeoutMs / 4), timeoutMs / 4]) {
    const reports = await client.statusAll({ timeoutMs: waitMs });
    const statuses = reports.flatMap((report) => ('status' in report ? report.status : []));
    if (statuses.length > 0) return statuses;
  }
  throw new EtcdError('unavailable', 'request timed out');
}

async function moveLeader(
  { targetID }: Message<'MoveLeaderRequest'>,
  context: CallContext,
): Promise<Draft<'EmptyResponse'>> {
  const to = await findMember(targetID, context);
  try {
    if (to === undefined) throw new StoreError('MEMBER_UNKNOWN', `there is no member ${targetID}`);
    await context.client.leader.transfer(to, { timeoutMs: context.timeoutMs });
  } catch (error) {
    const isWrong = error instanceof StoreError && ['MEMBER_UNKNOWN', 'CHANGE_INVALID'].includes(error.code);
    if (isWrong) throw new EtcdError('failed-precondition', 'bad leader transferee', { cause: error });
    throw error;
  }
  return { header: context.header() };
}

/** Returns a node's alarms that have an etcd equivalent: `NOSPACE` (store full) and `CORRUPT` (members' states differ). */
export function alarmsOf({
  nodeId,
  alarms,
  counts,
}: Pick<NodeStatus, 'nodeId' | 'alarms' | 'counts'>): readonly Message<'AlarmMember'>[] {
  const {
    stateBytesUsed = 0,
    stateBytesMax = Infinity,
    diskValueBytes = 0,
    diskValueBytesMax = Infinity,
  } = counts;
  // In etcd, NOSPACE means that writes fail, unlike a store that is getting full.
  const isDiskFull = alarms.some(({ kind }) => kind === 'disk-full');
  const isFull =
    isDiskFull ||
    stateBytesUsed > STORE_FULL_SHARE * stateBytesMax ||
    diskValueBytes > STORE_FULL_SHARE * diskValueBytesMax;
  const memberID = memberIdOf(nodeId);
  return [
    ...(isFull ? [{ memberID, alarm: 'NOSPACE' as const }] : []),
    ...(alarms.some(({ code }) => code === 'STATE_CORRUPT') ? [{ memberID, alarm: 'CORRUPT' as const }] : []),
  ];
}
