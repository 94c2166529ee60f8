import { COLLECTIONS } from '../../../../core/machine/features/collection/collection-requests.ts';
import type {
  CollectionQueryResult,
  DocumentChange,
} from '../../../../core/machine/features/collection/collection-types.ts';
import type { StoreEvent } from '../../../../core/machine/framework/command.ts';
import type { Index } from '../../../../lib/base/flavor.ts';
import { deepEqual } from '../../deep-equal.ts';
import type { Coverage } from '../../reports/coverage.ts';
import { claim, toText } from '../../violation.ts';
import { OPEN_TICKETS, type Ticket, TICKETS, type View } from '../../workloads/collection/tickets.ts';
import { checkWatch, type WatchRecord } from '../watch-events.ts';
import type { ModelHistory } from './collection-history.ts';
import { CollectionModel, compareIn, isIndexed } from './collection-model.ts';

/** A page that a client has read. */
export interface ViewRead {
  readonly view: View;
  readonly limit: number;
  readonly reverse: boolean;
  /** The last document of the previous page, whose cursor this page continues. */
  readonly after?: Ticket | undefined;
  /** Log index of the state that the result reflects. */
  readonly index: Index;
  readonly result: CollectionQueryResult;
}

/**
 * Checks that each page has exactly the documents that follow the previous page in the model. So a cursor neither skips
 * nor repeats a document that has not changed.
 *
 * @throws Violation
 */
export function checkCollectionReads(
  reads: readonly ViewRead[],
  history: ModelHistory,
  coverage: Coverage,
): void {
  for (const read of reads) {
    const { index, result, view, after } = read;
    const model = history.findLast(([at]) => at <= index)?.[1] ?? new CollectionModel();
    const expected = expectedPage(model, read);
    const found =
      result.kind === 'page'
        ? { tickets: JSON.parse(result.documents) as unknown, hasMore: result.last !== undefined }
        : result.kind === 'refused' && result.reason;
    claim(
      deepEqual(found, expected),
      'pages of collections',
      () =>
        `a page of ${view.span.index.name || 'keys'} at ${index} was ${toText(found)}, not ${toText(expected)}`,
    );
    if (after !== undefined) coverage.count('page read by a cursor');
  }
}

function expectedPage(model: CollectionModel, { view, limit, reverse, after }: ViewRead): unknown {
  const selected = model.select(view);
  if (typeof selected === 'string') return selected;
  const tickets = (reverse ? selected.toReversed() : selected)
    .map(({ ticket }) => ticket)
    .filter((ticket) => after === undefined || (reverse ? -1 : 1) * compareIn(view, ticket, after) > 0);
  return { tickets: tickets.slice(0, limit), hasMore: tickets.length > limit };
}

/**
 * Checks that a live query of `OPEN_TICKETS` got each event of a document that was or is in its result, and each drop
 * of the collection, exactly once and in order. It judges by the documents, not by the index values in the events.
 *
 * @throws Violation
 */
export function checkLiveQuery(watch: WatchRecord, expected: readonly StoreEvent[]): void {
  const open = new Set<string>();
  const due = expected.filter(({ machine, kind, key, value }) => {
    if (machine !== COLLECTIONS || !key.startsWith(`${TICKETS}/`)) return false;
    if (kind === 'drop') open.clear();
    if (key === `${TICKETS}/`) return kind === 'drop';
    const was = open.delete(key);
    const { document } = value as DocumentChange;
    const ticket = document === undefined ? undefined : (JSON.parse(document) as Ticket);
    if (ticket && isIndexed(OPEN_TICKETS.span.index, ticket) && OPEN_TICKETS.contains(ticket)) open.add(key);
    return was || open.has(key);
  });
  checkWatch({ ...watch, selection: { machine: COLLECTIONS, key: '', prefix: true } }, due);
}
