/** Reads whole collections at one revision. The nodes keep no old documents, so it corrects the pages by the writes beside them. */

import { PAGE_DOCUMENTS_MAX } from '../../../core/machine/features/collection/collection-limits.ts';
import type { DocumentKey } from '../../../core/machine/features/collection/collection-types.ts';
import { endOfIndex, primaryIndex } from '../../../core/machine/features/collection/index-keys.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { rolledBackError } from '../../calls/seen-revision.ts';
import { withTimeout } from '../../calls/with-timeout.ts';
import type { ClusterChannel } from '../../cluster-channel.ts';
import type { CallOptions } from '../../options.ts';
import { sendQuery } from '../collection-channel.ts';
import { pageAfter, type PageSpan } from '../queries/pager.ts';
import { MergedWrites } from './merged-writes.ts';

/** A part of one collection, in typed JSON. All pages come before all writes. */
export type SnapshotPart = { readonly collection: string } & (
  | { readonly kind: 'page'; readonly keyField: string; readonly documents: string }
  /** The last text of documents that were written meanwhile, which replaces that in the pages; undefined if removed. */
  | { readonly kind: 'writes'; readonly writes: readonly LastWrite[] }
);

/** The collections that a reader has already. It gets only their writes after `revision`. */
export interface HeldSnapshot {
  readonly names: readonly string[];
  readonly revision: number;
}

type LastWrite = readonly [key: DocumentKey, document: string | undefined];

/** Length of text at which a part with writes ends, as a page does. */
const PART_LENGTH = 1_024 * 1_024;

/**
 * Passes the documents of collections to `add`, and returns the revision that they reflect. A document without a write was
 * read exactly once, and for any other the last write counts. `timeoutMs` applies to each request.
 *
 * @throws StoreError COLLECTION_UNKNOWN if a collection is dropped meanwhile
 */
export async function readSnapshot(
  channel: ClusterChannel,
  names: readonly string[],
  add: (part: SnapshotPart) => void | Promise<void>,
  call: CallOptions,
  heldSnapshot?: HeldSnapshot,
): Promise<number> {
  const described = await Promise.all(
    Array.from(names.values(), (collection) => sendQuery(channel, { kind: 'describe', collection }, call)),
  );
  const revisions = described.map(({ revision }) => revision);
  const now = Math.min(...revisions);
  if (heldSnapshot !== undefined && heldSnapshot.revision > now)
    throw rolledBackError(heldSnapshot.revision, now, 'not-applied');
  await using merged = new MergedWrites(channel, names, heldSnapshot?.revision ?? now, call.signal);
  const written = new Map(names.map((name) => [name, new Map<DocumentKey, string | undefined>()]));
  const catchUp = async (until: number): Promise<void> => {
    while (merged.revision < until) {
      const writes = await withTimeout(merged.take(), call.timeoutMs ?? channel.timeoutMs);
      for (const { collection, key, document } of writes) {
        if (key === undefined) throw droppedError(collection);
        written.get(collection)?.set(key, document);
      }
    }
  };
  await catchUp(Math.max(...revisions));
  for (const { status } of described) {
    if (status === undefined || heldSnapshot?.names.includes(status.name) === true) continue;
    const index = primaryIndex(status.key);
    const span = { collection: status.name, index, from: '', to: endOfIndex(index) };
    const read = (page: PageSpan) => sendQuery(channel, { kind: 'page', ...page }, call);
    const first = { ...span, limit: PAGE_DOCUMENTS_MAX, reverse: false };
    for (let page: Awaited<ReturnType<typeof read>> | undefined = await read(first); page !== undefined;)
      // Catching up with each page keeps a long read independent of the history's retention.
      [page] = await Promise.all([
        page.last === undefined ? undefined : read(pageAfter(first, page.last)),
        add({ kind: 'page', collection: status.name, keyField: status.key, documents: page.documents }),
        catchUp(page.revision),
      ]);
  }
  for (const [collection, documents] of written)
    for (const writes of inParts(documents)) await add({ kind: 'writes', collection, writes });
  return merged.revision;
}

function* inParts(writes: Iterable<LastWrite>): Generator<readonly LastWrite[]> {
  let part: LastWrite[] = [];
  let length = 0;
  for (const write of writes) {
    part.push(write);
    length += (write[1] ?? String(write[0])).length;
    if (length < PART_LENGTH) continue;
    yield part;
    part = [];
    length = 0;
  }
  if (part.length > 0) yield part;
}

function droppedError(collection: string): StoreError {
  return new StoreError('COLLECTION_UNKNOWN', `${JSON.stringify(collection)} was dropped while it was read`);
}
