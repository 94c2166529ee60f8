/** Converts administrative frames to rows (arrays of field values) and back. The field order is part of the protocol. */

import type { MemberChange } from '../core/raft/configuration.ts';
import { unreachable } from '../lib/base/assert.ts';
import type {
  AdminFrame,
  ClusterFrame,
  MemberProgress,
  MemberReport,
  MembersFrame,
  PlacedFrame,
} from './admin-frames.ts';
import type { MemberAddress } from './client-frames.ts';
import type { FieldReader } from './field-reader.ts';
import type { FrameFields } from './message-bytes.ts';
import {
  ADDRESS_LENGTH_MAX,
  CLUSTER_ID_LENGTH_MAX,
  INCARNATION_LENGTH_MAX,
  MEMBERS_MAX,
} from './wire-limits.ts';

const CHANGES = ['add-learner', 'add-voter', 'promote', 'demote', 'remove'] as const;
const ROLES = ['voter', 'learner', 'incoming', 'outgoing'] as const;
const STATES = ['probe', 'replicate', 'snapshot'] as const;

/** Returns the field values of a request frame, without the leading number that identifies the frame kind. */
export function adminRow(frame: AdminFrame): FrameFields {
  switch (frame.kind) {
    case 'member-list':
      return [frame.request];
    case 'member-change':
      return [frame.request, frame.changes.map(changeRow)];
    case 'join':
      return [frame.request, frame.address, frame.incarnation, frame.replaces ?? null];
    case 'leader-transfer':
      return [frame.request, frame.to ?? null];
    case 'skip-entry':
      return [frame.request, frame.index, frame.force];
    default:
      return unreachable(frame);
  }
}

/** Decodes a request frame. `fields` must be positioned after the frame kind. */
export function readAdminFrame(kind: AdminFrame['kind'], fields: FieldReader): AdminFrame {
  const request = fields.integer('request');
  switch (kind) {
    case 'member-list':
      return { kind, request };
    case 'member-change':
      return { kind, request, changes: fields.rows('changes', MEMBERS_MAX, readChange) };
    case 'join':
      return {
        kind,
        request,
        address: fields.text('address', ADDRESS_LENGTH_MAX),
        incarnation: fields.text('incarnation', INCARNATION_LENGTH_MAX),
        replaces: fields.optionalInteger('replaces', 1),
      };
    case 'leader-transfer':
      return { kind, request, to: fields.optionalInteger('to', 1) };
    case 'skip-entry':
      return { kind, request, index: fields.integer('index', 1), force: fields.flag('force') };
    default:
      return unreachable(kind);
  }
}

/** Returns the field values of a response frame, without the leading number that identifies the frame kind. */
export function adminResponseRow(frame: MembersFrame | PlacedFrame | ClusterFrame): FrameFields {
  switch (frame.kind) {
    case 'members':
      return [
        frame.request,
        frame.nodeId,
        frame.term,
        frame.leader ?? null,
        frame.settled,
        frame.members.map(reportRow),
      ];
    case 'placed':
      return [frame.request, frame.clusterId, frame.nodeId, frame.members.map(reportRow)];
    case 'cluster':
      return [frame.members.map(({ id, address }) => [id, address]), frame.leader ?? null];
    default:
      return unreachable(frame);
  }
}

/** Decodes a `members` frame. `fields` must be positioned after the frame kind. */
export function readMembers(fields: FieldReader): MembersFrame {
  return {
    kind: 'members',
    request: fields.integer('request'),
    nodeId: fields.integer('nodeId', 1),
    term: fields.integer('term'),
    leader: fields.optionalInteger('leader', 1),
    settled: fields.flag('settled'),
    members: fields.rows('members', MEMBERS_MAX, readReport),
  };
}

/** Decodes a `placed` frame. `fields` must be positioned after the frame kind. */
export function readPlaced(fields: FieldReader): PlacedFrame {
  return {
    kind: 'placed',
    request: fields.integer('request'),
    clusterId: fields.text('clusterId', CLUSTER_ID_LENGTH_MAX),
    nodeId: fields.integer('nodeId', 1),
    members: fields.rows('members', MEMBERS_MAX, readReport),
  };
}

/** Decodes a `cluster` frame. `fields` must be positioned after the frame kind. */
export function readCluster(fields: FieldReader): ClusterFrame {
  return {
    kind: 'cluster',
    members: fields.rows('members', MEMBERS_MAX, readMemberAddress),
    leader: fields.optionalInteger('leader', 1),
  };
}

/** Reads the id and the address of a member. */
export function readMemberAddress(fields: FieldReader): MemberAddress {
  return { id: fields.integer('id', 1), address: fields.text('address', ADDRESS_LENGTH_MAX) };
}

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

function reportRow({ id, address, incarnation, role, progress }: MemberReport): FrameFields {
  return [id, address, incarnation, role, progress === undefined ? null : progressRow(progress)];
}

function readReport(fields: FieldReader): MemberReport {
  return {
    ...readMemberAddress(fields),
    incarnation: fields.text('incarnation', INCARNATION_LENGTH_MAX),
    role: fields.choice('role', ROLES),
    progress: fields.optionalRow('progress', readProgress),
  };
}

function progressRow(progress: MemberProgress): FrameFields {
  const { state, matchIndex, recentlyActive, entriesBehind, bytesBehind, snapshotPercent } = progress;
  const row = [state, matchIndex, recentlyActive, entriesBehind, bytesBehind, snapshotPercent ?? null];
  return progress.caughtUp === undefined ? row : [...row, progress.caughtUp];
}

function readProgress(fields: FieldReader): MemberProgress {
  return {
    state: fields.choice('state', STATES),
    matchIndex: fields.integer('matchIndex'),
    recentlyActive: fields.flag('recentlyActive'),
    entriesBehind: fields.integer('entriesBehind'),
    bytesBehind: fields.integer('bytesBehind'),
    snapshotPercent: fields.optionalInteger('snapshotPercent', 0, 100),
    ...(!fields.isAtEnd && { caughtUp: fields.flag('caughtUp') }),
  };
}
