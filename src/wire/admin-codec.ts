/** The columns of administrative frames. Their order is part of the protocol. */

import type { MemberChange } from '../core/raft/configuration.ts';
import type {
  AdminFrame,
  ClusterFrame,
  MemberProgress,
  MemberReport,
  MembersFrame,
  PlacedFrame,
} from './admin-frames.ts';
import type { MemberAddress } from './client-frames.ts';
import * as column from './columns.ts';
import type { FieldReader } from './field-reader.ts';
import type { FrameFields } from './message-bytes.ts';
import {
  ADDRESS_LENGTH_MAX,
  CLUSTER_ID_LENGTH_MAX,
  INCARNATION_LENGTH_MAX,
  MEMBERS_MAX,
} from './wire-limits.ts';

const CHANGES = ['add-learner', 'add-voter', 'promote', 'demote', 'remove'] as const;

const request = column.integer();
const nodeId = column.integer(1);
const optionalNode = column.optionalInteger(1);
const address = column.text(ADDRESS_LENGTH_MAX);
const incarnation = column.text(INCARNATION_LENGTH_MAX);
export const voterIds: column.Column<readonly number[]> = {
  read: (fields, name) => fields.integers(name, MEMBERS_MAX),
};
export const memberAddresses: column.Column<readonly MemberAddress[]> = column.rows<MemberAddress>(
  MEMBERS_MAX,
  { id: nodeId, address },
);

const PROGRESS: column.Columns<MemberProgress> = {
  state: column.choice('probe', 'replicate', 'snapshot'),
  matchIndex: column.integer(),
  recentlyActive: column.flag,
  entriesBehind: column.integer(),
  bytesBehind: column.integer(),
  snapshotPercent: column.optionalInteger(0, 100),
  caughtUp: column.trailing(column.flag),
};

const members = column.rows<MemberReport>(MEMBERS_MAX, {
  id: nodeId,
  address,
  incarnation,
  role: column.choice('voter', 'learner', 'incoming', 'outgoing'),
  progress: {
    read: (fields, name) => fields.optionalRow(name, (inner) => column.readColumns(PROGRESS, inner)),
    write: (progress) => column.writeColumns(PROGRESS, progress),
  },
});

const changes: column.Column<readonly MemberChange[]> = {
  read: (fields, name) => fields.rows(name, MEMBERS_MAX, readChange),
  write: (list) => list.map(changeRow),
};

export const ADMIN_REQUESTS: column.FrameTable<AdminFrame> = {
  'member-list': { request },
  'member-change': { request, changes },
  'member-check': { request, changes },
  join: { request, address, incarnation, replaces: optionalNode },
  'leader-transfer': { request, to: optionalNode },
  'skip-entry': { request, index: column.integer(1), force: column.flag },
};

export const ADMIN_RESPONSES: column.FrameTable<MembersFrame | PlacedFrame | ClusterFrame> = {
  members: { request, nodeId, term: column.integer(), leader: optionalNode, settled: column.flag, members },
  placed: { request, clusterId: column.text(CLUSTER_ID_LENGTH_MAX), nodeId, members },
  cluster: {
    members: memberAddresses,
    leader: optionalNode,
    isSlow: column.trailing(column.flag),
    voters: column.trailing(voterIds),
  },
};

function changeRow(change: MemberChange): FrameFields {
  if (!('member' in change)) return [change.kind, change.id];
  const { id, address, incarnation } = change.member;
  return [change.kind, id, address, incarnation];
}

function readChange(fields: FieldReader): MemberChange {
  const kind = fields.choice('kind', CHANGES);
  const id = fields.integer('id', 1);
  if (kind !== 'add-learner' && kind !== 'add-voter') return { kind, id };
  const address = fields.text('address', ADDRESS_LENGTH_MAX);
  return { kind, member: { id, address, incarnation: fields.text('incarnation', INCARNATION_LENGTH_MAX) } };
}
