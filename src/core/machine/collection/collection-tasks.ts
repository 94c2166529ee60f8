/** The background work of collections: expiry of documents, backfills, and removal of dropped records. */

import { present } from '../../../lib/base/assert.ts';
import { prefixEnd, type Records } from '../../records/records.ts';
import { expireRecordsMax } from '../limits.ts';
import type { At, MachineEvent } from '../machine.ts';
import { STEP_RECORDS_MAX } from './collection-limits.ts';
import {
  documentPrefix,
  type DocumentRecord,
  type DueTask,
  firstTask,
  readCollection,
  taskKey,
} from './collection-records.ts';
import { removeDocument } from './documents.ts';
import { decodeKey } from './index-keys.ts';
import { backfillStep, isBuilding, scheduleBackfill, scheduleRemoval } from './indexes.ts';

/** Runs the tasks that are due: a limited number of expirations, and at most one step of longer work. */
export function runDueTasks(records: Records, at: At): readonly MachineEvent[] {
  const events: MachineEvent[] = [];
  for (let left = expireRecordsMax(at); left > 0; left--) {
    const due = firstTask(records);
    if (due === undefined || due.dueMs > at.timeMs) break;
    // Removing a large document costs as much as removing several small ones.
    if (due.task.kind === 'expire')
      left -= (records.get<DocumentRecord>(due.subject)?.[1].length ?? 0) >>> 12;
    records.delete(due.key);
    events.push(...runTask(records, due, at));
    if (due.task.kind !== 'expire') break;
  }
  return events;
}

function runTask(records: Records, { task, subject }: DueTask, at: At): readonly MachineEvent[] {
  if (task.kind === 'remove') {
    removeStep(records, subject.slice(1), at);
    return [];
  }
  const collection = readCollection(records, task.collection);
  // The collection was dropped, and may have been created again.
  if (collection === undefined || !subject.startsWith(documentPrefix(collection))) return [];
  if (task.kind === 'expire') {
    const key = decodeKey(subject.slice(documentPrefix(collection).length));
    return [present(removeDocument(records, collection, key, 'expire', at), 'a task has its document')];
  }
  const step = backfillStep(records, collection, collection.indexes.filter(isBuilding), at);
  if (step.collection.indexes.some(isBuilding)) scheduleBackfill(records, collection, at);
  return step.events;
}

/** Removes the next records with a prefix: index entries, or documents with their expiry tasks. */
function removeStep(records: Records, prefix: string, at: At): void {
  const keys: string[] = [];
  let left = STEP_RECORDS_MAX;
  for (const [key, value] of records.range<DocumentRecord | number>(prefix, prefixEnd(prefix))) {
    const [, text = '', expiresMs] = typeof value === 'number' ? [] : value;
    keys.push(key);
    if (expiresMs !== undefined) keys.push(taskKey(expiresMs, key));
    left -= 1 + (text.length >>> 10);
    if (left <= 0) break;
  }
  for (const key of keys) records.delete(key);
  if (left <= 0) scheduleRemoval(records, prefix, at);
}
