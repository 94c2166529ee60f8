/** Encodes and decodes the frames that nodes send to clients. Kind numbers and field order are part of the protocol. */

import type { StoreEvent } from '../core/machine/framework/command.ts';
import { BATCH_WRITES_MAX, type WriteRefusal } from '../core/machine/root/batch/batch-requests.ts';
import type { MachineStatus } from '../core/machine/root/versions/machines-requests.ts';
import type { KvEntry } from '../core/machine/store/keys/kv-types.ts';
import { unreachable } from '../lib/base/assert.ts';
import type { BufferAllocator } from '../lib/base/buffer-pool.ts';
import { KnownShape } from '../lib/codec/known-shape.ts';
import { MsgpackCodec, msgpackViewCodec } from '../lib/codec/msgpack-codec.ts';
import { adminResponseRow, readCluster, readMemberAddress, readMembers, readPlaced } from './admin-codec.ts';
import type { ErrorFrame, NodeStatus, WatchEventsFrame } from './client-frames.ts';
import { type FieldReader, readRow } from './field-reader.ts';
import type { ServerFrame } from './frames.ts';
import {
  decodeRows,
  encodeBefore,
  type EncodedField,
  encodeField,
  encodeRows,
  type FrameFields,
  violation,
} from './message-bytes.ts';
import {
  ALARMS_MAX,
  COUNTS_MAX,
  CLUSTER_ID_LENGTH_MAX,
  EVENT_KIND_LENGTH_MAX,
  EVENTS_PER_FRAME_MAX,
  KEY_BYTES_MAX,
  MACHINE_NAME_LENGTH_MAX,
  MACHINES_MAX,
  MEMBERS_MAX,
  MESSAGE_LENGTH_MAX,
  WATCHES_PER_FRAME_MAX,
} from './wire-limits.ts';

export const SERVER_KINDS: Readonly<Record<ServerFrame['kind'], number>> = {
  welcome: 16,
  result: 17,
  error: 18,
  'watch-started': 19,
  'watch-events': 20,
  'watch-ended': 21,
  status: 22,
  pong: 23,
  goodbye: 24,
  members: 25,
  placed: 26,
  cluster: 27,
  load: 28,
};

const ROLES = ['forming', 'follower', 'pre-candidate', 'candidate', 'leader'] as const;

/** Field names of a key-value entry in a response, in the order in which nodes encode them. */
const FIELDS = ['key', 'value', 'createRevision', 'modRevision', 'version'] as const;

/** Decoder fast path for a key-value entry without expiry. As in other responses, the field types are not validated. */
const KV_ENTRY: KnownShape = new KnownShape(FIELDS, (values) => ({
  key: values[0] as KvEntry['key'],
  value: values[1] as KvEntry['value'],
  createRevision: values[2] as KvEntry['createRevision'],
  modRevision: values[3] as KvEntry['modRevision'],
  version: values[4] as KvEntry['version'],
}));

/**
 * Codec with a fast path for key-value entries, since a range response has up to 10,000 of them. No other response
 * has long lists of objects.
 */
const responseCodec: MsgpackCodec = new MsgpackCodec({ bytes: 'copied', shapes: [KV_ENTRY] });

/** Encodes the frames as one WebSocket message. */
export function encodeServerFrames(
  frames: readonly ServerFrame[],
  allocate?: BufferAllocator,
): Uint8Array<ArrayBuffer> {
  return encodeRows(msgpackViewCodec, frames.map(toRow), allocate);
}

/** Encodes events once for all connections that receive them. */
export function encodeEvents(events: readonly StoreEvent[]): EncodedField {
  return encodeField(msgpackViewCodec, events.map(eventRow));
}

/** Encodes the start of a message that has one `watch-events` frame. Send the bytes of `events` directly afterwards. */
export function encodeBeforeEvents(
  { requests, after, revision }: Omit<WatchEventsFrame, 'events'>,
  events: EncodedField,
): Uint8Array {
  return encodeBefore(msgpackViewCodec, [SERVER_KINDS['watch-events'], requests, after, revision], events);
}

/**
 * Decodes the frames of one WebSocket message and validates every field. Bytes in results and events are copied, so
 * they may be retained.
 *
 * @throws StoreError PROTOCOL_VERSION, PROTOCOL_VIOLATION
 */
export function decodeServerFrames(message: Uint8Array): readonly ServerFrame[] {
  return decodeRows(responseCodec, message).map(fromRow);
}

function toRow(frame: ServerFrame): FrameFields {
  const kind = SERVER_KINDS[frame.kind];
  switch (frame.kind) {
    case 'welcome':
      return [
        kind,
        frame.clusterId,
        frame.nodeId,
        frame.members.map(({ id, address }) => [id, address]),
        frame.leader ?? null,
      ];
    case 'result':
      return [kind, frame.request, frame.revision, frame.index, frame.staleMs ?? null, frame.result];
    case 'error':
      return [
        kind,
        frame.request,
        frame.code,
        frame.outcome,
        shortened(frame.message),
        frame.leader ?? null,
        ...optionalErrorFields(frame),
      ];
    case 'watch-started':
      return [kind, frame.request, frame.fromRevision];
    case 'watch-events':
      return [kind, frame.requests, frame.after, frame.revision, frame.events.map(eventRow)];
    case 'watch-ended':
      return [
        kind,
        frame.request,
        frame.code,
        shortened(frame.message),
        ...(frame.compactedRevision === undefined ? [] : [frame.compactedRevision]),
      ];
    case 'status':
      return [kind, frame.request, statusRow(frame.status)];
    case 'load':
      return [kind, frame.inFlightMax, ...(frame.batchMax === undefined ? [] : [frame.batchMax])];
    case 'pong':
      return [kind];
    case 'goodbye':
      return [kind, frame.code, shortened(frame.message)];
    case 'members':
    case 'placed':
    case 'cluster':
      return [kind, ...adminResponseRow(frame)];
    default:
      return unreachable(frame);
  }
}

/** Returns only the fields that are set, because clients of earlier releases reject extra fields. */
function optionalErrorFields({ retryAfterMs, writes }: ErrorFrame): FrameFields {
  if (writes === undefined) return retryAfterMs === undefined ? [] : [retryAfterMs];
  const rows = writes.map((write) => [write.code, shortened(write.message), write.retryAfterMs ?? null]);
  return [retryAfterMs ?? null, rows];
}

function readWriteRefusal(fields: FieldReader): WriteRefusal {
  const code = fields.code('code');
  const message = fields.text('message', MESSAGE_LENGTH_MAX);
  const retryAfterMs = fields.optionalInteger('retryAfterMs');
  return { kind: 'refused', code, message, ...(retryAfterMs !== undefined && { retryAfterMs }) };
}

function fromRow(row: FrameFields): ServerFrame {
  switch (row[0]) {
    case SERVER_KINDS.welcome:
      return readRow('welcome', row, 1, (fields) => ({
        kind: 'welcome',
        clusterId: fields.text('clusterId', CLUSTER_ID_LENGTH_MAX),
        nodeId: fields.integer('nodeId', 1),
        members: fields.rows('members', MEMBERS_MAX, readMemberAddress),
        leader: fields.optionalInteger('leader', 1),
      }));
    case SERVER_KINDS.result:
      return readRow('result', row, 1, (fields) => {
        const request = fields.integer('request');
        const revision = fields.integer('revision');
        const index = fields.integer('index');
        const staleMs = fields.optionalInteger('staleMs');
        return { kind: 'result', request, revision, index, staleMs, result: fields.plain('result') };
      });
    case SERVER_KINDS.error:
      return readRow('error', row, 1, (fields) => ({
        kind: 'error',
        request: fields.integer('request'),
        code: fields.code('code'),
        outcome: fields.outcome('outcome'),
        message: fields.text('message', MESSAGE_LENGTH_MAX),
        leader: fields.optionalInteger('leader', 1),
        retryAfterMs: fields.isAtEnd ? undefined : fields.optionalInteger('retryAfterMs'),
        ...(!fields.isAtEnd && { writes: fields.rows('writes', BATCH_WRITES_MAX, readWriteRefusal) }),
      }));
    case SERVER_KINDS.status:
      return readRow('status', row, 1, (fields) => {
        const request = fields.integer('request');
        const status = fields.row('status', readStatus);
        return { kind: 'status', request, status };
      });
    case SERVER_KINDS.load:
      return readRow('load', row, 1, (fields) => ({
        kind: 'load',
        inFlightMax: fields.integer('inFlightMax', 1),
        ...(!fields.isAtEnd && { batchMax: fields.integer('batchMax', 1) }),
      }));
    case SERVER_KINDS.pong:
      return readRow('pong', row, 1, () => ({ kind: 'pong' }));
    case SERVER_KINDS.goodbye:
      return readRow('goodbye', row, 1, (fields) => ({
        kind: 'goodbye',
        code: fields.code('code'),
        message: fields.text('message', MESSAGE_LENGTH_MAX),
      }));
    default:
      return fromOtherRow(row);
  }
}

function fromOtherRow(row: FrameFields): ServerFrame {
  switch (row[0]) {
    case SERVER_KINDS['watch-started']:
      return readRow('watch-started', row, 1, (fields) => ({
        kind: 'watch-started',
        request: fields.integer('request'),
        fromRevision: fields.integer('fromRevision'),
      }));
    case SERVER_KINDS['watch-events']:
      return readRow('watch-events', row, 1, (fields) => ({
        kind: 'watch-events',
        requests: fields.integers('requests', WATCHES_PER_FRAME_MAX),
        after: fields.integer('after'),
        revision: fields.integer('revision'),
        events: fields.rows('events', EVENTS_PER_FRAME_MAX, readEvent),
      }));
    case SERVER_KINDS['watch-ended']:
      return readRow('watch-ended', row, 1, (fields) => ({
        kind: 'watch-ended',
        request: fields.integer('request'),
        code: fields.code('code'),
        message: fields.text('message', MESSAGE_LENGTH_MAX),
        compactedRevision: fields.lastInteger('compactedRevision'),
      }));
    case SERVER_KINDS.members:
      return readRow('members', row, 1, readMembers);
    case SERVER_KINDS.placed:
      return readRow('placed', row, 1, readPlaced);
    case SERVER_KINDS.cluster:
      return readRow('cluster', row, 1, readCluster);
    default:
      throw violation('a node sends no frame of this kind');
  }
}

function eventRow(event: StoreEvent): FrameFields {
  return [event.revision, event.machine, event.kind, event.key, event.value];
}

function readEvent(fields: FieldReader): StoreEvent {
  return {
    revision: fields.integer('revision'),
    machine: fields.text('machine', MACHINE_NAME_LENGTH_MAX),
    kind: fields.text('kind', EVENT_KIND_LENGTH_MAX),
    key: fields.binaryText('key', KEY_BYTES_MAX),
    value: fields.plain('value'),
  };
}

/**
 * Converts a status to its field values. Omits `counts` if it is empty, as it is for clients of earlier releases,
 * which reject that field.
 */
function statusRow(status: NodeStatus): FrameFields {
  const counts = Object.entries(status.counts);
  return [
    status.nodeId,
    status.clusterId,
    status.version,
    status.protocol,
    status.clusterVersion,
    status.pid,
    status.role,
    status.term,
    status.leader ?? null,
    status.commitIndex,
    status.appliedIndex,
    status.firstIndex,
    status.lastIndex,
    status.revision,
    status.compactedRevision,
    status.sessions,
    status.watches,
    status.connections,
    status.stateBytes,
    status.uptimeMs,
    status.alarms.slice(0, ALARMS_MAX).map(({ code, message }) => [code, shortened(message)]),
    ...(status.machines !== undefined ? [counts, status.machines.map(machineRow)] : []),
    ...(status.machines === undefined && counts.length > 0 ? [counts] : []),
  ];
}

function readStatus(fields: FieldReader): NodeStatus {
  return {
    nodeId: fields.integer('nodeId', 1),
    clusterId: fields.text('clusterId', CLUSTER_ID_LENGTH_MAX),
    version: fields.text('version', MACHINE_NAME_LENGTH_MAX),
    protocol: fields.integer('protocol'),
    clusterVersion: fields.integer('clusterVersion'),
    pid: fields.integer('pid'),
    role: fields.choice('role', ROLES),
    term: fields.integer('term'),
    leader: fields.optionalInteger('leader', 1),
    commitIndex: fields.integer('commitIndex'),
    appliedIndex: fields.integer('appliedIndex'),
    firstIndex: fields.integer('firstIndex'),
    lastIndex: fields.integer('lastIndex'),
    revision: fields.integer('revision'),
    compactedRevision: fields.integer('compactedRevision'),
    sessions: fields.integer('sessions'),
    watches: fields.integer('watches'),
    connections: fields.integer('connections'),
    stateBytes: fields.integer('stateBytes'),
    uptimeMs: fields.integer('uptimeMs'),
    alarms: fields.rows('alarms', ALARMS_MAX, (row) => ({
      code: row.code('code'),
      message: row.text('message', MESSAGE_LENGTH_MAX),
    })),
    counts: fields.isAtEnd ? {} : readCounts(fields),
    ...(!fields.isAtEnd && { machines: fields.rows('machines', MACHINES_MAX, readMachine) }),
  };
}

function machineRow(machine: MachineStatus): FrameFields {
  const { name, version, activeVersion, isRolledOut, records, bytes, recordsToMigrate } = machine;
  return [name, version, activeVersion, isRolledOut, records, bytes, recordsToMigrate];
}

function readMachine(fields: FieldReader): MachineStatus {
  return {
    name: fields.text('name', MACHINE_NAME_LENGTH_MAX),
    version: fields.integer('version'),
    activeVersion: fields.integer('activeVersion'),
    isRolledOut: fields.flag('isRolledOut'),
    records: fields.integer('records'),
    bytes: fields.integer('bytes'),
    recordsToMigrate: fields.integer('recordsToMigrate'),
  };
}

function readCounts(fields: FieldReader): Readonly<Record<string, number>> {
  const counts = fields.rows('counts', COUNTS_MAX, (row): [string, number] => [
    row.text('name', MACHINE_NAME_LENGTH_MAX),
    row.integer('count'),
  ]);
  return Object.fromEntries(counts);
}

/** Truncates an overlong error message, so that the receiver does not reject the whole frame. */
function shortened(message: string): string {
  return message.length <= MESSAGE_LENGTH_MAX ? message : `${message.slice(0, MESSAGE_LENGTH_MAX - 1)}…`;
}
