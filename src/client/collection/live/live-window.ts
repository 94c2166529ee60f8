/**
 * A live query with a limit. It knows the start of the result, with some documents to spare, and follows the writes
 * there. If too few are left, it reads the start again; that one batch may then combine several transactions.
 */

import { textOf } from '../plain-objects.ts';
import type { LiveBatch, LiveChange } from './live-change.ts';
import type { LiveRevision, LiveRow, LiveSnapshot, LiveSource } from './live-source.ts';

/** Number of documents that are read beyond twice the limit. */
const SPARE_DOCUMENTS = 10;

export async function* windowBatches(
  source: LiveSource,
  limit: number,
): AsyncGenerator<LiveBatch<unknown>, void, undefined> {
  const capacity = 2 * limit + SPARE_DOCUMENTS;
  const isShort = ({ rows, last }: LiveSnapshot): boolean => rows.length < limit && last !== undefined;
  let emitted: readonly LiveRow[] | undefined;
  /** Returns the batch that leads from the documents that were emitted last to these, if they differ. */
  const emit = (
    { rows, revision }: LiveSnapshot,
    isSame: (one: LiveRow, other: LiveRow) => boolean,
  ): readonly LiveBatch<unknown>[] => {
    const before = emitted;
    const after = rows.slice(0, limit);
    emitted = after;
    const changes = differences(before ?? [], after, revision, isSame);
    if (before === undefined) changes.push({ kind: 'ready', revision });
    return changes.length === 0
      ? []
      : [{ revision, changes, documents: after.map(({ document }) => document) }];
  };
  for (;;) {
    let snapshot = await source.snapshot(capacity);
    if (isShort(snapshot)) continue;
    for await (const revision of source.revisionsFrom(snapshot.revision)) {
      if (revision.revision === snapshot.revision) {
        yield* emit(snapshot, (one, other) => textOf(one.document) === textOf(other.document));
        continue;
      }
      snapshot = applied(source, snapshot, revision, capacity);
      if (isShort(snapshot)) break;
      yield* emit(snapshot, (one, other) => one === other);
    }
  }
}

/** Returns the start of the result after a revision, with at most `capacity` documents. */
function applied(
  source: LiveSource,
  { rows, last }: LiveSnapshot,
  { revision, writes }: LiveRevision,
  capacity: number,
): LiveSnapshot {
  const written = new Map(writes.map(({ key, row }) => [key, row]));
  const next = rows.filter(({ key }) => !written.has(key));
  for (const row of written.values())
    if (row !== undefined && (last === undefined || source.compare(row.position, last) <= 0)) next.push(row);
  next.sort((one, other) => source.compare(one.position, other.position));
  return next.length > capacity
    ? { rows: next.slice(0, capacity), last: next[capacity - 1]?.position, revision }
    : { rows: next, last, revision };
}

/** Lists the documents that leave first, so that a copy of the result never exceeds the limit. */
function differences(
  before: readonly LiveRow[],
  after: readonly LiveRow[],
  revision: number,
  isSame: (one: LiveRow, other: LiveRow) => boolean,
): LiveChange<unknown>[] {
  const left = new Map(before.map((row) => [row.key, row]));
  const changes = after.flatMap((row): readonly LiveChange<unknown>[] => {
    const { key, document } = row;
    const old = left.get(key);
    left.delete(key);
    if (old !== undefined && isSame(old, row)) return [];
    return [{ kind: old === undefined ? 'enter' : 'change', key, document, revision }];
  });
  return [...Array.from(left.keys(), (key) => ({ kind: 'leave', key, revision }) as const), ...changes];
}
