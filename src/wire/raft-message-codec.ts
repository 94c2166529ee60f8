/**
 * Converts Raft messages to rows (arrays of field values) and back. The kind numbers and the field order are part
 * of the protocol.
 */

import { decodeConfiguration } from '../core/raft/configuration-codec.ts';
import type { Entry, EntryKind, Position } from '../core/raft/entry.ts';
import type { AppendRequest, Envelope, Message, ModuleReport } from '../core/raft/message.ts';
import { assert, unreachable } from '../lib/base/assert.ts';
import type { Term } from '../lib/base/flavor.ts';
import { LARGE_BYTES_MIN } from '../lib/base/large-bytes.ts';
import { type FieldReader, readRow } from './field-reader.ts';
import { type FrameFields, violation } from './message-bytes.ts';
import { ENTRIES_PER_APPEND_MAX, MACHINE_NAME_LENGTH_MAX, MACHINES_MAX } from './wire-limits.ts';

export const MESSAGE_KINDS: Readonly<Record<Message['kind'], number>> = {
  'pre-vote-request': 1,
  'pre-vote-response': 2,
  'vote-request': 3,
  'vote-response': 4,
  'append-request': 5,
  'append-accepted': 6,
  'append-rejected': 7,
  'heartbeat-request': 8,
  'heartbeat-response': 9,
  'snapshot-request': 10,
  'snapshot-response': 11,
  'read-index-request': 12,
  'read-index-response': 13,
  'timeout-now': 14,
  'repair-request': 15,
  'repair-response': 16,
  'state-hash': 17,
  machines: 18,
  memory: 19,
  overrun: 24,
  'space-request': 20,
  'wall-clock': 21,
  'applied-request': 25,
  'applied-report': 26,
};

const MESSAGE_KIND_OF: ReadonlyMap<unknown, Message['kind']> = new Map(
  Object.entries(MESSAGE_KINDS).map(([kind, number]) => [number, kind as Message['kind']]),
);

/** Messages with dedicated encoders and decoders: those that contain lists or optional fields, and the frequent `append-accepted`. */
type ListMessage = Extract<
  Message,
  {
    readonly kind:
      | 'append-request'
      | 'append-accepted'
      | 'machines'
      | 'memory'
      | 'overrun'
      | 'repair-response';
  }
>;
type PlainMessage = Exclude<Message, ListMessage>;

/** Wire type of a message field. An `index` is an integer ≥ 1, and a `position` is two integers: index and term. */
type PlainField = 'flag' | 'bytes' | 'position' | 'integer' | 'index' | 'optional-integer';
type FieldType<Value> = [Value] extends [boolean]
  ? 'flag'
  : [Value] extends [Uint8Array]
    ? 'bytes'
    : [Value] extends [Position]
      ? 'position'
      : [Value] extends [number]
        ? 'integer' | 'index'
        : 'optional-integer';
type FieldsOf<Of> = {
  readonly [Name in Exclude<keyof Of, keyof Envelope | 'kind'>]: FieldType<Of[Name]>;
};

/** For each `PlainMessage` kind, the fields that follow `from`, `to` and `term`, in protocol order. */
const PLAIN_FIELDS: {
  readonly [Kind in PlainMessage['kind']]: FieldsOf<Extract<PlainMessage, { readonly kind: Kind }>>;
} = {
  'pre-vote-request': { last: 'position' },
  'pre-vote-response': { granted: 'flag' },
  'vote-request': { last: 'position', transfer: 'flag' },
  'vote-response': { granted: 'flag' },
  'append-rejected': { previousIndex: 'integer', hint: 'position', needsSnapshot: 'flag' },
  'heartbeat-request': { commitIndex: 'integer', readRound: 'integer', sentMs: 'integer' },
  'heartbeat-response': { readRound: 'integer', sentMs: 'integer', clockMs: 'integer', promiseMs: 'integer' },
  'read-index-request': { id: 'integer', lease: 'flag' },
  'read-index-response': { id: 'integer', index: 'optional-integer' },
  'timeout-now': {},
  'applied-request': { index: 'integer' },
  'applied-report': { index: 'integer' },
  'repair-request': { first: 'index', last: 'index' },
  'state-hash': { index: 'integer', hash: 'bytes' },
  'space-request': { historyBytesMax: 'integer' },
  'wall-clock': { wallMs: 'integer' },
  'snapshot-request': { snapshot: 'position', chunk: 'integer', last: 'flag', data: 'bytes' },
  'snapshot-response': { snapshot: 'position', nextChunk: 'integer', data: 'bytes' },
};

const OVERRUN_REPLIES = ['asks', 'applied', 'behind', 'restarted', 'agrees'] as const;

export const ENTRY_KINDS: Readonly<Record<EntryKind, number>> = { noop: 0, command: 1, configuration: 2 };

const ENTRY_KIND_OF: ReadonlyMap<number, EntryKind> = new Map(
  Object.entries(ENTRY_KINDS).map(([kind, number]) => [number, kind as EntryKind]),
);

/** Number of fields per entry in an append request. The index is not sent: it follows from the position in the list. */
const ENTRY_FIELDS = 3;

/** Converts a Raft message to its row: the array of its field values, starting with its kind number. */
export function messageRow(message: Message): FrameFields {
  const { from, to, term } = message;
  const kind = MESSAGE_KINDS[message.kind];
  const head = [kind, from, to, term];
  switch (message.kind) {
    // The next two kinds list their fields without `head`, because every write sends them and spreading is slow.
    case 'append-request': {
      const { previous, commitIndex } = message;
      return [kind, from, to, term, previous.index, previous.term, commitIndex, flatEntries(message)];
    }
    case 'append-accepted':
      return [kind, from, to, term, message.matchIndex];
    case 'machines': {
      const modules = message.modules?.map(({ name, version, paths }) => [name, version, paths]);
      return [...head, message.names, message.asks, ...(modules === undefined ? [] : [modules])];
    }
    case 'memory':
      return [
        ...head,
        message.bytes,
        message.asks,
        ...(message.diskBytes === undefined ? [] : [message.diskBytes]),
      ];
    case 'overrun':
      return [...head, message.index, message.step, message.hold, message.answer];
    case 'repair-response': {
      const { entries } = message;
      return [
        ...head,
        entries.flatMap((entry) => [entry.index, entry.term, ENTRY_KINDS[entry.kind], entry.data]),
      ];
    }
    default:
      return [...head, ...plainFields(message)];
  }
}

function plainFields(message: PlainMessage): FrameFields {
  const values = Object.entries(PLAIN_FIELDS[message.kind]).map(([name, type]) => {
    const value: unknown = message[name as keyof PlainMessage];
    return type === 'position' ? [(value as Position).index, (value as Position).term] : [value ?? null];
  });
  return values.flat();
}

/** If the row is an append request, adds its large entry data to `large`. */
export function pushLargeEntries(large: Uint8Array[], row: unknown): void {
  if (!Array.isArray(row) || row[0] !== MESSAGE_KINDS['append-request']) return;
  const flat: unknown = row.at(-1);
  if (!Array.isArray(flat)) return;
  for (const item of flat) {
    if (item instanceof Uint8Array && item.length >= LARGE_BYTES_MIN) large.push(item);
  }
}

/**
 * Reads a message from its row, and validates every field.
 *
 * @throws StoreError PROTOCOL_VIOLATION
 */
export function messageFromRow(row: unknown): Message {
  if (!Array.isArray(row)) throw violation('a message between nodes must be a row');
  return readRow('message', row, 1, (fields) => readMessage(MESSAGE_KIND_OF.get(row[0]), fields));
}

function readMessage(kind: Message['kind'] | undefined, fields: FieldReader): Message {
  const from = fields.integer('from', 1);
  const to = fields.integer('to', 1);
  const term = fields.integer('term');
  switch (kind) {
    case undefined:
      throw violation('Raft has no message of this kind');
    case 'append-request':
      return readAppendRequest({ from, to, term }, fields);
    case 'append-accepted':
      return { kind, from, to, term, matchIndex: fields.integer('matchIndex') };
    case 'machines': {
      const names = fields.texts('names', MACHINES_MAX, MACHINE_NAME_LENGTH_MAX);
      const asks = fields.flag('asks');
      if (fields.isAtEnd) return { kind, from, to, term, names, asks };
      return { kind, from, to, term, names, asks, modules: fields.rows('modules', MACHINES_MAX, readModule) };
    }
    case 'memory': {
      const message = { kind, from, to, term, bytes: fields.integer('bytes'), asks: fields.flag('asks') };
      return fields.isAtEnd ? message : { ...message, diskBytes: fields.integer('diskBytes', 1) };
    }
    case 'overrun': {
      const index = fields.integer('index', 1);
      const step = fields.text('step', MACHINE_NAME_LENGTH_MAX);
      const hold = fields.integer('hold');
      const reply = fields.choice('answer', OVERRUN_REPLIES);
      return { kind, from, to, term, index, step, hold, answer: reply };
    }
    case 'repair-response':
      return { kind, from, to, term, entries: readRepairEntries(fields) };
    default: {
      // Do not spread objects into a message: the resulting object shape deoptimizes the code that handles it.
      const message: Record<string, unknown> = { kind, from, to, term };
      for (const [name, type] of Object.entries(PLAIN_FIELDS[kind]))
        message[name] = readField(name, type, fields);
      return message as unknown as PlainMessage;
    }
  }
}

function readModule(fields: FieldReader): ModuleReport {
  return {
    name: fields.text('name', MACHINE_NAME_LENGTH_MAX),
    version: fields.integer('version'),
    // Only the size of a frame limits the paths, since a module may have any number of fields.
    paths: fields.texts('paths', Infinity, Infinity),
  };
}

function readField(name: string, type: PlainField, fields: FieldReader): unknown {
  switch (type) {
    case 'flag':
      return fields.flag(name);
    case 'bytes':
      return fields.bytes(name);
    case 'position':
      return readPosition(name, fields);
    case 'index':
      return fields.integer(name, 1);
    case 'integer':
      return fields.integer(name);
    case 'optional-integer':
      return fields.optionalInteger(name);
    default:
      return unreachable(type);
  }
}

function readPosition(name: string, fields: FieldReader): Position {
  return { index: fields.integer(`${name} index`), term: fields.integer(`${name} term`) };
}

function flatEntries({ previous, entries }: AppendRequest): FrameFields {
  const flat: unknown[] = [];
  for (const [at, entry] of entries.entries()) {
    assert(entry.index === previous.index + 1 + at, 'the entries of an append request are contiguous');
    flat.push(entry.term, ENTRY_KINDS[entry.kind], entry.data);
  }
  return flat;
}

function readAppendRequest({ from, to, term }: Envelope, fields: FieldReader): AppendRequest {
  const previous = readPosition('previous', fields);
  const commitIndex = fields.integer('commitIndex');
  const flat = fields.list('entries', ENTRIES_PER_APPEND_MAX * ENTRY_FIELDS);
  if (flat.length % ENTRY_FIELDS !== 0) throw violation('append-request: an entry is truncated');
  const count = flat.length / ENTRY_FIELDS;
  const entries = readRow('entry', flat, 0, (row) => readEntries(row, count, previous, term));
  return { kind: 'append-request', from, to, term, previous, entries, commitIndex };
}

/** Reads all entries with one `FieldReader`, because creating one per entry would cost as much as all other decoding. */
function readEntries(
  fields: FieldReader,
  count: number,
  previous: Position,
  termMax: Term,
): readonly Entry[] {
  const entries: Entry[] = [];
  let termMin = previous.term;
  for (let index = previous.index + 1; entries.length < count; index++) {
    const entry = readEntry(fields, index);
    if (entry.term < termMin || entry.term > termMax) {
      throw violation(`append-request: the term of entry ${index} is out of order`);
    }
    termMin = entry.term;
    entries.push(entry);
  }
  return entries;
}

/** Reads the entries of a repair response. Their indexes ascend but may have gaps, so each entry carries its index. */
function readRepairEntries(fields: FieldReader): readonly Entry[] {
  const width = ENTRY_FIELDS + 1;
  const flat = fields.list('entries', ENTRIES_PER_APPEND_MAX * width);
  if (flat.length % width !== 0) throw violation('repair-response: an entry is truncated');
  return readRow('entry', flat, 0, (row) => {
    const entries: Entry[] = [];
    while (entries.length * width < flat.length) {
      entries.push(readEntry(row, row.integer('index', (entries.at(-1)?.index ?? 0) + 1)));
    }
    return entries;
  });
}

function readEntry(fields: FieldReader, index: number): Entry {
  const term = fields.integer('term', 1);
  const kind = ENTRY_KIND_OF.get(fields.integer('kind', 0, ENTRY_KIND_OF.size - 1));
  assert(kind !== undefined, 'the kinds of entries are numbered from 0 on');
  const data = fields.bytes('data');
  if (kind === 'configuration') checkConfiguration(index, data);
  return { index, term, kind, data };
}

/**
 * Rejects a configuration entry that cannot be decoded. It must not enter a log, because nodes decode such an entry
 * as soon as they receive it.
 */
function checkConfiguration(index: number, data: Uint8Array): void {
  try {
    decodeConfiguration(data);
  } catch {
    throw violation(`entry ${index} is not a valid cluster configuration`);
  }
}
