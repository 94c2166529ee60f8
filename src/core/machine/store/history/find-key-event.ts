/** Finds one event in the history without decoding its record, which may hold tens of thousands of others. */

import { present } from '../../../../lib/base/assert.ts';
import { fromOrderedKey, orderedKey } from '../../../../lib/base/binary-string.ts';
import type { Revision } from '../../../../lib/base/flavor.ts';
import { hashOf } from '../../../../lib/base/hash.ts';
import { MsgpackCursor } from '../../../../lib/base/msgpack-cursor.ts';
import { PACKED_BYTES_MAX } from '../../../records/record-arena.ts';
import { PackedValue } from '../../../records/record-packer.ts';
import type { RecordSpace } from '../../../records/record-space.ts';
import type { ReadSpaces } from '../../../records/spaces.ts';
import { HISTORY, OpenRecord } from './open-record.ts';
import { type EventRecord, type HistoryRecord, keyEventsOf } from './revision-record.ts';

/** The history's space, or a view of it. */
type History = Pick<RecordSpace, 'peekBefore' | 'countReads'> & Partial<Pick<RecordSpace, 'draft'>>;

/** A revision with at most this many events is searched without an index. */
const SCANNED_EVENTS_MAX = 32;

/**
 * Hash tables of the events of large revisions, built at the first search and freed with their record. A large revision
 * fills its record, so it is the last one there.
 */
const OFFSETS = new WeakMap<PackedValue, Uint32Array>();
const BY_KEY = new WeakMap<readonly EventRecord[], ReadonlyMap<string, EventRecord>>();

/** Returns the stored event of a key at a retained revision; undefined if the key did not change then. */
export function findKeyEvent(spaces: ReadSpaces, key: string, revision: Revision): EventRecord | undefined {
  const history = spaces.space(HISTORY) as unknown as History;
  const { draft } = history;
  if (draft instanceof OpenRecord && revision >= draft.first)
    return findDecoded(history, keyEventsOf(draft.revisions[revision - draft.first]), key);
  const [first, record] = present(
    history.peekBefore(orderedKey(revision + 1)),
    'every kept revision has its record',
  );
  const position = revision - fromOrderedKey(first);
  if (record instanceof PackedValue) return findEncoded(history, record, position, key);
  return findDecoded(history, keyEventsOf((record as HistoryRecord)[position]), key);
}

function findDecoded(history: History, events: readonly EventRecord[], key: string): EventRecord | undefined {
  if (events.length <= SCANNED_EVENTS_MAX) return events.find(([, changed]) => changed === key);
  if (!BY_KEY.has(events)) {
    history.countReads(events.length);
    BY_KEY.set(events, new Map(events.map((event) => [event[1], event])));
  }
  return BY_KEY.get(events)?.get(key);
}

function findEncoded(
  history: History,
  record: PackedValue,
  position: number,
  key: string,
): EventRecord | undefined {
  const cursor = new MsgpackCursor(record.bytes);
  const revisions = cursor.readArrayLength();
  if (position >= revisions) return undefined;
  const isLarge = record.bytes.length > PACKED_BYTES_MAX && position === revisions - 1;
  const offset = isLarge ? lookUp(history, record, position, key) : scan(history, cursor, position, key);
  if (offset === undefined) return undefined;
  cursor.at = offset;
  cursor.skip(1);
  history.countReads((cursor.at - offset) >>> 10);
  return record.openPart(offset, cursor.at) as EventRecord;
}

/** Returns the offset of a key's event, by a linear search. */
function scan(history: History, cursor: MsgpackCursor, position: number, key: string): number | undefined {
  const count = seekKeyEvents(cursor, position);
  history.countReads((position + count) >>> 3);
  for (let left = count; left > 0; left--) {
    const offset = cursor.at;
    if (readEventKey(cursor) === key) return offset;
  }
  return undefined;
}

/** Returns the offset of a key's event, from the record's hash table. */
function lookUp(history: History, record: PackedValue, position: number, key: string): number | undefined {
  const cursor = new MsgpackCursor(record.bytes);
  let offsets = OFFSETS.get(record);
  if (offsets === undefined) {
    offsets = indexEvents(cursor, position);
    history.countReads(cursor.at >>> 7);
    OFFSETS.set(record, offsets);
  }
  for (let slot = hashOf(key) >>> 2; ; slot++) {
    const offset = offsets[slot % offsets.length] ?? 0;
    if (offset === 0) return undefined;
    cursor.at = offset;
    if (readEventKey(cursor) === key) return offset;
  }
}

/** Builds a hash table with linear probing, in which 0 marks a free slot. */
function indexEvents(cursor: MsgpackCursor, position: number): Uint32Array {
  const count = seekKeyEvents(cursor, position);
  const offsets = new Uint32Array(2 * count + 1);
  for (let left = count; left > 0; left--) {
    const offset = cursor.at;
    let slot = hashOf(readEventKey(cursor)) >>> 2;
    while (offsets[slot % offsets.length] !== 0) slot++;
    offsets[slot % offsets.length] = offset;
  }
  return offsets;
}

/** Moves to the first key event of the revision at a position of the record, and returns the number of them. */
function seekKeyEvents(cursor: MsgpackCursor, position: number): number {
  cursor.at = 0;
  cursor.readArrayLength();
  cursor.skip(position);
  for (let left = cursor.readArrayLength(); left > 0; left -= 2) {
    if (cursor.readBinaryText() === 'kv') return cursor.readArrayLength();
    cursor.skip(1);
  }
  return 0;
}

/** Moves past an event, and returns its key. */
function readEventKey(cursor: MsgpackCursor): string {
  cursor.readArrayLength();
  cursor.skip(1);
  const key = cursor.readBinaryText();
  cursor.skip(1);
  return key;
}
