/** Reads the events retained in the history. */

import { assert, present } from '../../../../lib/base/assert.ts';
import { fromOrderedKey, orderedKey } from '../../../../lib/base/binary-string.ts';
import type { Revision } from '../../../../lib/base/flavor.ts';
import { RecordSpace } from '../../../records/record-space.ts';
import type { ReadRecords } from '../../../records/records.ts';
import { sizeOf } from '../../../records/size-of.ts';
import type { ReadSpaces } from '../../../records/spaces.ts';
import type { StoreEvent } from '../../framework/command.ts';
import { readRootState } from '../../framework/root-records.ts';
import { absentBytes } from '../keys/kv-events.ts';
import { importedRevision } from './epochs.ts';
import { EventValues } from './event-values.ts';
import { HISTORY, OpenRecord, recentChangesOf } from './open-record.ts';
import type { WantsKey } from './recent-changes.ts';
import type { EventRecord, HistoryRecord, RevisionRecord } from './revision-record.ts';

export interface EventsRead {
  readonly events: readonly StoreEvent[];
  /** The last revision that was read. */
  readonly reached: Revision;
}

/** Size in bytes that a revision without wanted events counts towards `bytesMax`, so that skipping is bounded too. */
const SKIPPED_REVISION_BYTES = 256;

/**
 * Reads events in order, starting at `fromRevision`, which must not be compacted. Returns whole revisions, up to about
 * `bytesMax` bytes in total. The first revision is returned even if it is larger.
 */
export function readEvents(
  spaces: ReadSpaces,
  fromRevision: Revision,
  bytesMax: number,
  wants: WantsKey = () => true,
): EventsRead {
  const { revision: last, compactedRevision } = readRootState(spaces);
  assert(fromRevision > compactedRevision, 'the events asked for are kept');
  const recent = recentChangesOf(spaces.space(HISTORY));
  if (fromRevision > last || recent?.hasNone(fromRevision, last, wants) === true)
    return { events: [], reached: last };
  const found: StoreEvent[] = [];
  let reached = fromRevision - 1;
  let bytes = 0;
  // An import replaces keys without events, so the values of earlier puts are lost.
  const imported = importedRevision(spaces);
  const wantsEarlier: WantsKey = (machine, key) => machine !== 'kv' && wants(machine, key);
  for (const { first, record } of recordsFrom(spaces.space(HISTORY), fromRevision)) {
    for (let at = Math.max(0, fromRevision - first); at < record.length; at++) {
      const each = present(record[at], 'the index is within the record');
      const events = eventsOf(first + at, each, first + at > imported ? wants : wantsEarlier);
      bytes += events.length > 0 ? sizeToSend(each) : SKIPPED_REVISION_BYTES;
      if (reached >= fromRevision && bytes > bytesMax) return { events: withValues(spaces, found), reached };
      found.push(...events);
      reached = first + at;
    }
  }
  return { events: withValues(spaces, found), reached };
}

/** Reads the events of all state machines, like `readEvents`. */
export function eventsFrom(
  spaces: ReadSpaces,
  fromRevision: Revision,
  bytesMax: number,
): readonly StoreEvent[] {
  return readEvents(spaces, fromRevision, bytesMax).events;
}

/** Fills in the values of key-value events. Iterates backwards, because a put's value may be stored in a later event. */
function withValues(spaces: ReadSpaces, found: StoreEvent[]): readonly StoreEvent[] {
  const values = new EventValues(spaces, found.at(-1)?.revision ?? 0, (revision) =>
    recordsFrom(spaces.space(HISTORY), revision),
  );
  for (let at = found.length - 1; at >= 0; at--) {
    const event = present(found[at], 'the index is within the list');
    if (event.machine === 'kv' && Array.isArray(event.value)) found[at] = values.complete(event);
  }
  return found;
}

function sizeToSend(record: RevisionRecord): number {
  const at = record.indexOf('kv');
  if (at < 0) return sizeOf(record);
  return (record[at + 1] as readonly EventRecord[]).reduce(
    (bytes, event) => bytes + absentBytes(event),
    sizeOf(record),
  );
}

/** Consecutive revisions stored in one history record. */
export interface RevisionBatch {
  readonly first: Revision;
  readonly record: HistoryRecord;
}

/** Returns the history record that contains this revision, which must not be compacted. */
export function batchContaining(spaces: ReadSpaces, revision: Revision): RevisionBatch {
  const [batch] = recordsFrom(spaces.space(HISTORY), revision);
  return present(batch, 'every kept revision has its record');
}

/** Returns a state machine's events at one of these revisions, with their values in stored form. */
export function storedEventsOf(
  { first, record }: RevisionBatch,
  machine: string,
  revision: Revision,
): readonly EventRecord[] {
  const names = record[revision - first] ?? [];
  const at = names.indexOf(machine);
  return at < 0 ? [] : (names[at + 1] as readonly EventRecord[]);
}

function eventsOf(revision: Revision, record: RevisionRecord, wants: WantsKey): readonly StoreEvent[] {
  const found: StoreEvent[] = [];
  for (let at = 0; at < record.length; at += 2) {
    const machine = record[at] as string;
    for (const [kind, key, value] of record[at + 1] as readonly EventRecord[])
      if (wants(machine, key)) found.push({ revision, machine, kind, key, value });
  }
  return found;
}

/** Yields the record that contains `revision` and all later records, each with its first revision. */
function* recordsFrom(records: ReadRecords, revision: Revision): Generator<RevisionBatch> {
  // Most watches read the newest events, which the open record still has in memory.
  const draft = records instanceof RecordSpace ? records.draft : undefined;
  if (draft instanceof OpenRecord && revision >= draft.first) {
    yield { first: draft.first, record: draft.revisions };
    return;
  }
  const behind = orderedKey(revision + 1);
  const [start] = records.range<HistoryRecord>('', behind, { limit: 1, reverse: true });
  const [startKey, startRecord] = present(start, 'every kept revision has its record');
  yield { first: fromOrderedKey(startKey), record: startRecord };
  for (const [key, record] of records.range<HistoryRecord>(`${startKey}\0`, undefined))
    yield { first: fromOrderedKey(key), record };
}
