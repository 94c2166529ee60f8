/** Reads several ranges of an index in the order of their positions, and skips entries without reading their documents. */

import type { CountedRecords } from '../../../records/records.ts';
import { OFFSET_ENTRIES_MAX } from './collection-limits.ts';
import { type DocumentRecord, Refusal } from './collection-records.ts';
import type { SkippedPart } from './collection-types.ts';

/** The records of one range of a span. A position is a record key without its first `skipped` bytes. */
export interface RecordRange {
  /** The prefix of the collection's documents. */
  readonly documents: string;
  readonly from: string;
  readonly to: string;
  readonly skipped: number;
}

interface RangeEntry {
  readonly position: string;
  /** The document's record key; or the document, in a range of several primary keys. */
  readonly document: DocumentRecord | string;
}

interface Cursor {
  head: RangeEntry;
  readonly rest: Iterator<RangeEntry, undefined>;
}

/** Yields the entries of all ranges in order. A document that is in several has equal positions there. */
export function* mergeRanges(
  records: CountedRecords,
  ranges: readonly RecordRange[],
  reverse: boolean,
): Generator<RangeEntry> {
  const precedes = (one: Cursor, other: Cursor): boolean =>
    one.head.position < other.head.position !== reverse;
  const heap = ranges.flatMap((range) => {
    const rest = entriesOf(records, range, reverse);
    const head = rest.next().value;
    return head === undefined ? [] : { head, rest };
  });
  // Sorting builds the heap, since a sorted array is a valid binary heap.
  heap.sort((one, other) => (precedes(one, other) ? -1 : 1));
  for (let first = heap[0]; first !== undefined; first = heap[0]) {
    yield first.head;
    const next = first.rest.next().value;
    if (next !== undefined) first.head = next;
    const moved = next === undefined ? heap.pop() : first;
    if (moved !== undefined && heap.length > 0) replaceRoot(heap, moved, precedes);
  }
}

/**
 * Finds the first `offset` documents, or all if there are fewer. Returns undefined if that is none.
 *
 * @throws Refusal offset-too-large
 */
export function skipDocuments(
  records: CountedRecords,
  ranges: readonly RecordRange[],
  offset: number,
  reverse: boolean,
): SkippedPart | undefined {
  const [only] = ranges;
  if (only === undefined || offset === 0) return undefined;
  if (ranges.length === 1) {
    const count = records.count(only.from, only.to);
    const entries = Math.min(offset, count);
    if (entries === 0) return undefined;
    const key = records.keyAt(only.from, only.to, reverse ? count - entries : entries - 1);
    return { last: key.slice(only.skipped), documents: entries, entries };
  }
  let documents = 0;
  let entries = 0;
  let last: string | undefined;
  for (const { position } of mergeRanges(records, ranges, reverse)) {
    if (position !== last && documents === offset) break;
    if (++entries > OFFSET_ENTRIES_MAX) throw new Refusal({ reason: 'offset-too-large' });
    if (position !== last) documents++;
    last = position;
  }
  return last === undefined ? undefined : { last, documents, entries };
}

function replaceRoot(heap: Cursor[], moved: Cursor, precedes: (one: Cursor, other: Cursor) => boolean): void {
  let at = 0;
  for (let left = heap[1]; left !== undefined; left = heap[2 * at + 1]) {
    const right = heap[2 * at + 2];
    const child = right !== undefined && precedes(right, left) ? right : left;
    if (!precedes(child, moved)) break;
    heap[at] = child;
    at = 2 * at + (child === left ? 1 : 2);
  }
  heap[at] = moved;
}

function* entriesOf(
  records: CountedRecords,
  { documents, from, to, skipped }: RecordRange,
  reverse: boolean,
): Generator<RangeEntry, undefined> {
  if (from.startsWith(documents) && to === `${from}\0`) {
    // Counts the document instead of reading it: its value may be on disk, and may not be part of the returned page.
    if (records.count(from, to) > 0) yield { position: from.slice(skipped), document: from };
    return;
  }
  for (const [key, value] of records.range<DocumentRecord | number>(from, to, { reverse }))
    yield {
      position: key.slice(skipped),
      document: typeof value === 'number' ? documents + key.slice(-value) : value,
    };
}
