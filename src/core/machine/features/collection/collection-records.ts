/**
 * The records of collections. Ids are never reused, so a drop takes effect at once, and its records go later.
 *
 * | key                       | value                                                        |
 * | ------------------------- | ------------------------------------------------------------ |
 * | `c` name                  | `CollectionRecord`                                           |
 * | `d` collection id, key    | `DocumentRecord`                                             |
 * | `i` index id, values, key | the length of the encoded key, with which the record key ends |
 * | `n`                       | the last id                                                  |
 * | `q` name                  | `CollectionLimits`                                           |
 * | `s` name                  | the published shapes as JSON, the latest first               |
 * | `t` due time, subject     | `Task`                                                       |
 * | `u` collection id         | `Usage`                                                      |
 */

import { fromOrderedKey, orderedKey } from '../../../../lib/base/binary-string.ts';
import { prefixEnd, type ReadRecords, type RecordEntry, type Records } from '../../../records/records.ts';
import { DOCUMENT_PREFIX } from './collection-requests.ts';
import type { CollectionLimits, CollectionRefusal, IndexStatus } from './collection-types.ts';

export interface CollectionRecord {
  readonly name: string;
  readonly id: number;
  readonly key: string;
  readonly indexes: readonly IndexRecord[];
  /** Takes the place of `id` in writes once a unique index was dropped, so that writers send their definitions again. */
  readonly writeId?: number;
}

export interface IndexRecord extends Omit<IndexStatus, 'backfilled' | 'entries'> {
  readonly id: number;
  /** While the index is building, it has exactly the documents whose encoded key is below this one. Otherwise empty. */
  readonly next: string;
}

/**
 * A document, the revision that wrote it, and the log time at which it expires. After an increment, `baseRevision` is
 * that of the last other write.
 */
export type DocumentRecord = readonly [
  revision: number,
  text: string,
  expiresMs?: number | null,
  baseRevision?: number,
];

export interface Usage {
  readonly documents: number;
  readonly bytes: number;
}

/** Work that is due at a log time. Its subject is a document's record key, or a record prefix. */
export type Task =
  | { readonly kind: 'expire' | 'backfill'; readonly collection: string }
  | { readonly kind: 'remove' };

/** Thrown to refuse a request. The caller rolls its changes back. */
export class Refusal extends Error {
  readonly refusal: CollectionRefusal;

  constructor(refusal: CollectionRefusal) {
    super(refusal.reason);
    this.refusal = refusal;
  }
}

export const COLLECTION_PREFIX = 'c';
export const QUOTA_PREFIX = 'q';
export const SHAPES_PREFIX = 's';
export const USAGE_PREFIX = 'u';
const TASK_PREFIX = 't';
const TASKS_END = 'u';
const TASK_SUBJECT_AT = 8;

export function readCollection(records: ReadRecords, name: string): CollectionRecord | undefined {
  return records.get(COLLECTION_PREFIX + name);
}

/** Returns the first `limit` collections, in the order of their names. */
export function collectionsIn(records: ReadRecords, limit: number = Infinity): readonly CollectionRecord[] {
  const found = records.range<CollectionRecord>(COLLECTION_PREFIX, prefixEnd(COLLECTION_PREFIX), { limit });
  return Array.from(found, ([, collection]) => collection);
}

export function writeCollection(records: Records, collection: CollectionRecord): void {
  records.put(COLLECTION_PREFIX + collection.name, collection);
}

/** Returns the id that a write may send in place of its definition. */
export function writeIdOf({ writeId, id }: CollectionRecord): number {
  return writeId ?? id;
}

/** Returns the collection with one index replaced. */
export function withIndex(collection: CollectionRecord, index: IndexRecord): CollectionRecord {
  return {
    ...collection,
    indexes: collection.indexes.map((each) => (each.name === index.name ? index : each)),
  };
}

export function nextId(records: Records): number {
  const id = (records.get<number>('n') ?? 0) + 1;
  records.put('n', id);
  return id;
}

export function documentPrefix({ id }: CollectionRecord): string {
  return DOCUMENT_PREFIX + idKey(id);
}

export function indexPrefix({ id }: IndexRecord): string {
  return `i${idKey(id)}`;
}

export function usageKey({ id }: CollectionRecord): string {
  return USAGE_PREFIX + idKey(id);
}

export function readUsage(records: ReadRecords, collection: CollectionRecord | undefined): Usage {
  return (collection && records.get<Usage>(usageKey(collection))) ?? { documents: 0, bytes: 0 };
}

export function readQuota(records: ReadRecords, name: string): CollectionLimits | undefined {
  return records.get(QUOTA_PREFIX + name);
}

export function readShapes(records: ReadRecords, name: string): readonly string[] {
  return records.get<readonly string[]>(SHAPES_PREFIX + name) ?? [];
}

export function taskKey(dueMs: number, subject: string): string {
  return TASK_PREFIX + orderedKey(dueMs) + subject;
}

export interface DueTask {
  readonly key: string;
  readonly dueMs: number;
  readonly subject: string;
  readonly task: Task;
}

/** Returns the task that is due first. */
export function firstTask(records: ReadRecords): DueTask | undefined {
  for (const entry of records.range<Task>(TASK_PREFIX, TASKS_END, { limit: 1 })) return dueTaskOf(entry);
  return undefined;
}

/** Returns the first tasks that are due by a log time. */
export function tasksDueBy(records: ReadRecords, dueMs: number, limit: number): readonly DueTask[] {
  return Array.from(records.range<Task>(TASK_PREFIX, taskKey(dueMs + 1, ''), { limit }), dueTaskOf);
}

function dueTaskOf([key, task]: RecordEntry<Task>): DueTask {
  return { key, dueMs: fromOrderedKey(key.slice(1)), subject: key.slice(TASK_SUBJECT_AT), task };
}

/** Five bytes, which last for 30 years of a thousand new indexes a second. */
function idKey(id: number): string {
  return String.fromCharCode(
    Math.floor(id / 2 ** 32),
    id >>> 24,
    (id >>> 16) & 0xff,
    (id >>> 8) & 0xff,
    id & 0xff,
  );
}
