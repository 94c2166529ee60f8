/** Defines collections and their indexes, and backfills new indexes in steps. */

import { type CountedRecords, prefixEnd, type Records } from '../../../records/records.ts';
import { AppliedAt } from '../../framework/applied-at.ts';
import type { At, MachineEvent } from '../../framework/machine.ts';
import { SINCE } from '../../framework/since.ts';
import {
  COLLECTIONS_MAX,
  INDEXES_MAX,
  STEP_PAUSE_MS,
  STEP_RECORDS_MAX,
  VIOLATIONS_NAMED_MAX,
} from './collection-limits.ts';
import {
  COLLECTION_PREFIX,
  type CollectionRecord,
  documentPrefix,
  type DocumentRecord,
  indexPrefix,
  type IndexRecord,
  nextId,
  readCollection,
  Refusal,
  type Task,
  taskKey,
  withIndex,
  writeCollection,
  writeIdOf,
} from './collection-records.ts';
import type {
  CollectionDefinition,
  DefineCollection,
  DocumentKey,
  IndexDefinition,
  IndexStatus,
  IndexViolation,
} from './collection-types.ts';
import type { JsonObject } from './document-json.ts';
import {
  decodeKey,
  definitionOf,
  encodeKey,
  heldEntries,
  INDEX_END,
  type IndexEntries,
  indexEntries,
} from './index-keys.ts';

/** A collection after a change of its indexes, and the events of that change. */
export interface Defined {
  readonly collection: CollectionRecord;
  readonly events: readonly MachineEvent[];
}

/** Creates a collection and the indexes that it lacks. The indexes of a small collection are ready at once. */
export function define(
  records: Records & CountedRecords,
  { collection: name, definition, retry = false }: Omit<DefineCollection, 'kind'>,
  at: At,
): Defined {
  const stored = readCollection(records, name);
  const before = stored ?? create(records, name, definition);
  if (before.key !== definition.key) throw new Refusal({ reason: 'key-conflict', stored: before.key });
  const missing = definition.indexes.filter((index) => {
    const known = findIndex(before, index);
    return known === undefined || (retry && known.state === 'failed');
  });
  if (stored !== undefined && missing.length === 0) return { collection: stored, events: [] };
  const kept = before.indexes.filter((index) => !missing.some((each) => each.name === index.name));
  if (kept.length + missing.length > INDEXES_MAX) throw new Refusal({ reason: 'too-many-indexes' });
  for (const index of before.indexes)
    if (!kept.includes(index) && isComplete(index)) scheduleRemoval(records, indexPrefix(index), at);
  const added = missing.map((index): IndexRecord => {
    return { ...index, id: nextId(records), state: 'building', next: '', violations: [], violationCount: 0 };
  });
  const collection = { ...before, indexes: [...kept, ...added] };
  writeCollection(records, collection);
  const built = backfillStep(records, collection, added, at).collection;
  if (built.indexes.some(isBuilding) && !kept.some(isBuilding)) scheduleBackfill(records, built, at);
  const names = stored === undefined ? [null] : added.map((index) => index.name);
  return { collection: built, events: names.map((index) => definitionEvent('define', name, index)) };
}

/** Returns the stored index of the same name; undefined if there is none. Refuses one that is defined differently. */
export function findIndex(
  collection: CollectionRecord,
  definition: IndexDefinition,
): IndexRecord | undefined {
  const index = collection.indexes.find(({ name }) => name === definition.name);
  if (index === undefined) return undefined;
  const { on, unique, collation, each, missing, where } = index;
  const hasSameFields =
    on.length === definition.on.length && on.every((field, at) => field === definition.on[at]);
  const hasSameOptions =
    unique === definition.unique && collation === definition.collation && missing === definition.missing;
  const hasSameDocuments =
    each === definition.each &&
    (where === definition.where || JSON.stringify(where) === JSON.stringify(definition.where));
  if (hasSameFields && hasSameOptions && hasSameDocuments) return index;
  throw new Refusal({ reason: 'index-conflict', stored: definitionOf(index) });
}

export function failedIndexesOf({ indexes }: CollectionRecord): readonly string[] {
  return indexes.filter(({ state }) => state === 'failed').map(({ name }) => name);
}

export function isBuilding({ state }: IndexRecord): boolean {
  return state === 'building';
}

/** Returns the number of documents that the backfill of an index has passed. */
export function backfilledCount(
  records: CountedRecords,
  collection: CollectionRecord,
  { next }: IndexRecord,
): number {
  const prefix = documentPrefix(collection);
  return records.count(prefix, prefix + next);
}

export function indexStatusOf(
  records: CountedRecords,
  collection: CollectionRecord,
  index: IndexRecord,
): IndexStatus {
  const { state, violations, violationCount, lackedSpace } = index;
  const status = {
    ...definitionOf(index),
    state,
    violations,
    violationCount,
    ...(lackedSpace && { lackedSpace }),
  };
  return state === 'building'
    ? { ...status, backfilled: backfilledCount(records, collection, index) }
    : status;
}

/** Whether an index has the entries of all documents. A failed unique index keeps them, so that it can refuse duplicates. */
export function isComplete({ state, next }: IndexRecord): boolean {
  return state === 'ready' || (state === 'failed' && next === INDEX_END);
}

/**
 * Notes which unique indexes a definition declares, for the writes of this command. Returns the collection's id, which
 * later writes may send in place of the definition once all those indexes are ready.
 */
export function declare(
  collection: CollectionRecord,
  { indexes }: CollectionDefinition,
  at: At,
): { readonly id?: number } {
  const names = collection.indexes
    .filter(
      ({ name, unique, state }) => unique && state !== 'ready' && indexes.some((each) => each.name === name),
    )
    .map(({ name }) => name);
  AppliedAt.uniqueIndexes(at).set(collection.name, names);
  return names.length === 0 || at.clusterVersion < SINCE.earlyUniqueness ? { id: writeIdOf(collection) } : {};
}

/** Continues the backfill of these indexes by one step, which they share. */
export function backfillStep(
  records: Records,
  before: CollectionRecord,
  indexes: readonly IndexRecord[],
  at: At,
  recordsMax: number = STEP_RECORDS_MAX,
): Defined {
  let collection = before;
  const events: MachineEvent[] = [];
  for (const index of indexes) {
    const after = backfill(records, before, index, recordsMax / indexes.length, at);
    if (after.state === 'failed' && !isComplete(after)) scheduleRemoval(records, indexPrefix(after), at);
    if (!isBuilding(after)) events.push(definitionEvent('define', before.name, index.name));
    collection = withIndex(collection, after);
  }
  if (collection !== before) writeCollection(records, collection);
  return { collection, events };
}

export function scheduleBackfill(records: Records, collection: CollectionRecord, at: At): void {
  const task: Task = { kind: 'backfill', collection: collection.name };
  records.put(taskKey(at.timeMs + STEP_PAUSE_MS, documentPrefix(collection)), task);
}

/** Schedules the removal of all records with a prefix. */
export function scheduleRemoval(records: Records, prefix: string, at: Pick<At, 'timeMs'>): void {
  // The `-` gives this task a different key from a backfill's task, which may be due at the same time.
  records.put(taskKey(at.timeMs + STEP_PAUSE_MS, `-${prefix}`), { kind: 'remove' } satisfies Task);
}

/** Adds a document's entries to an index. Returns how the document violates the index, if it does. */
export function addEntries(
  records: Records,
  index: IndexRecord,
  entries: IndexEntries,
  encodedKey: string,
): IndexViolation | undefined {
  if ('reason' in entries) return { key: decodeKey(encodedKey), field: entries.field };
  let violation: IndexViolation | undefined;
  for (const { values, hasNull } of entries) {
    const start = indexPrefix(index) + values;
    const [other] = index.unique && !hasNull ? records.range(start, start + INDEX_END, { limit: 1 }) : [];
    records.put(start + encodedKey, encodedKey.length);
    violation ??= other && { key: decodeKey(encodedKey), other: decodeKey(other[0].slice(start.length)) };
  }
  return violation;
}

export function withViolations(index: IndexRecord, added: readonly IndexViolation[]): IndexRecord {
  const violations = [...index.violations, ...added].slice(0, VIOLATIONS_NAMED_MAX);
  return { ...index, violations, violationCount: index.violationCount + added.length };
}

/** Removes a deleted document's key from the indexes that are not ready, so that an erasure leaves nothing of it. */
export function forgetKey(records: Records, before: CollectionRecord, key: DocumentKey): CollectionRecord {
  let collection = before;
  for (const index of before.indexes) {
    if (index.state === 'ready') continue;
    const violations = index.violations.filter(
      (each) => each.key !== key && !('other' in each && each.other === key),
    );
    let { next } = index;
    if (next === encodeKey(key)) {
      const prefix = documentPrefix(before);
      const [following] = records.range(`${prefix}${next}\0`, prefix + INDEX_END, { limit: 1 });
      next = following?.[0].slice(prefix.length) ?? INDEX_END;
    }
    if (next !== index.next || violations.length < index.violations.length)
      collection = withIndex(collection, { ...index, next, violations });
  }
  return collection;
}

/** Returns the event for a change of a collection's indexes or quota. */
export function definitionEvent(kind: string, collection: string, index: string | null): MachineEvent {
  return { kind, key: `${collection}/`, value: index };
}

/** Indexes the next documents. It continues after a violation, so that a failed index reports all of them. */
function backfill(
  records: Records,
  collection: CollectionRecord,
  index: IndexRecord,
  work: number,
  at: At,
): IndexRecord {
  const prefix = documentPrefix(collection);
  // The entries are collected first, since the records must not change during the iteration.
  const batch: [key: string, entries: IndexEntries][] = [];
  let next: string | undefined;
  let left = work;
  for (const [key, [, text]] of records.range<DocumentRecord>(prefix + index.next, prefix + INDEX_END)) {
    if (left <= 0) {
      next = key.slice(prefix.length);
      break;
    }
    const entries = indexEntries(index, JSON.parse(text) as JsonObject);
    batch.push([key.slice(prefix.length), entries]);
    left -= Math.max(1, heldEntries(entries).length) + (text.length >>> 10);
  }
  AppliedAt.addWork(at, 1 + work - left);
  const violations = batch.flatMap(([key, entries]) => addEntries(records, index, entries, key) ?? []);
  const noted = withViolations(index, violations);
  if (next !== undefined) return { ...noted, next };
  if (noted.violationCount === 0) return { ...noted, next: '', state: 'ready' };
  const keepsEntries = index.unique && at.clusterVersion >= SINCE.earlyUniqueness;
  return { ...noted, next: keepsEntries ? INDEX_END : '', state: 'failed' };
}

function create(
  records: Records & CountedRecords,
  name: string,
  { key }: CollectionDefinition,
): CollectionRecord {
  if (records.count(COLLECTION_PREFIX, prefixEnd(COLLECTION_PREFIX)) >= COLLECTIONS_MAX)
    throw new Refusal({ reason: 'too-many-collections' });
  return { name, id: nextId(records), key, indexes: [] };
}
