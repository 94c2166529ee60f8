import type { DocumentKey } from '../../../core/machine/features/collection/collection-types.ts';
import type { JsonObject } from '../../../core/machine/features/collection/document-json.ts';
import { present } from '../../../lib/base/assert.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { fromTypedJson } from '../../../lib/codec/typed-json.ts';
import type { ClusterChannel } from '../../cluster-channel.ts';
import type { CallOptions } from '../../options.ts';
import { sendQuery } from '../collection-channel.ts';
import { checkAfterRevision, closable, untilClosed } from './live-query.ts';
import { byRevision, MergedWrites, type StoredWrite } from './merged-writes.ts';
import { readSnapshot, type SnapshotPart } from './read-snapshot.ts';

/** Where a change feed starts, and the signal that ends it. */
export interface ChangeFeedOptions {
  /** Omits the first batch with all documents, and starts with the changes after this revision. */
  readonly afterRevision?: number | undefined;
  /** The `clusterId` of the batch with that revision. Without it, the feed cannot detect that the cluster was restored since. */
  readonly clusterId?: string | undefined;
  /**
   * Also yields batches without changes while other data is written, so that a checkpoint stays within the history. Do not store each
   * of them in Kvorum, since that write causes the next.
   */
  readonly progress?: boolean | undefined;
  /** Signal that ends the feed with ABORTED. */
  readonly signal?: AbortSignal | undefined;
}

/** One change of a collection. A document is as it is stored, without a schema's defaults. */
export type CollectionChange = { readonly collection: string } & (
  | { readonly kind: 'put'; readonly key: DocumentKey; readonly document: Readonly<Record<string, unknown>> }
  /** The document was deleted, or has expired. */
  | { readonly kind: 'delete'; readonly key: DocumentKey; readonly document?: undefined }
  /** The collection was dropped with all its documents. */
  | { readonly kind: 'drop'; readonly key?: undefined; readonly document?: undefined }
);

/** What one transaction did to the collections of a feed. */
export interface ChangeBatch {
  /** A feed with this as `afterRevision` continues after the batch. */
  readonly revision: number;
  readonly clusterId: string;
  /** Whether the batch has a `put` for every document, and so replaces the reader's copy. */
  readonly reset: boolean;
  readonly changes: readonly CollectionChange[];
}

/** The changes of several collections, exactly once and in order, across failovers. It fails as a `Watch` does. */
export interface ChangeFeed extends AsyncIterableIterator<ChangeBatch>, AsyncDisposable {}

/**
 * Starts a change feed. It reads nothing until its first batch is requested.
 *
 * @throws StoreError BAD_REQUEST
 */
export function changeFeed(
  channel: ClusterChannel,
  collections: readonly string[],
  options: ChangeFeedOptions,
): ChangeFeed {
  const names = checkedNames(collections);
  const { afterRevision, clusterId: expectedId } = options;
  checkAfterRevision(afterRevision);
  async function* read(signal: AbortSignal): AsyncGenerator<ChangeBatch, void, undefined> {
    const call = { timeoutMs: Infinity, signal };
    // Describing the collections checks their names, and connects the client, so that the cluster's id is known below.
    await Promise.all(
      Array.from(names.values(), (collection) => sendQuery(channel, { kind: 'describe', collection }, call)),
    );
    const { clusterId = '' } = channel;
    const first = afterRevision === undefined ? [await readAll(channel, names, call)] : [];
    let after = first[0]?.revision ?? afterRevision ?? 0;
    if (afterRevision !== undefined && expectedId !== undefined && expectedId !== clusterId) {
      const message = `revision ${after} is from the cluster ${expectedId}, not from ${clusterId}, which may be restored from a backup`;
      throw new StoreError('REVISION_COMPACTED', message, {
        advice: 'Start the feed again without afterRevision.',
      });
    }
    await using merged = new MergedWrites(channel, names, after, signal);
    // The watch is already open while the reader processes the first batch. `pop` drops the last reference to that
    // batch, so that its documents can be garbage-collected.
    if (first.length > 0)
      yield { revision: after, changes: first.pop()?.changes ?? [], clusterId, reset: true };
    for (;;) {
      for (const [revision, writes] of byRevision(await merged.take())) {
        after = revision;
        yield { revision, clusterId, reset: false, changes: writes.map(changeOf) };
      }
      if (options.progress !== true || merged.revision === after) continue;
      after = merged.revision;
      yield { revision: after, clusterId, reset: false, changes: [] };
    }
  }
  return closable(...untilClosed(read, options.signal), options.signal);
}

/**
 * Returns the distinct names of a list.
 *
 * @throws StoreError BAD_REQUEST
 */
export function checkedNames(names: readonly string[]): readonly string[] {
  if (Array.isArray(names) && names.length > 0 && names.every((name) => typeof name === 'string'))
    return [...new Set(names)];
  throw new StoreError('BAD_REQUEST', 'the collections must be a list with at least one name', {
    advice: "Pass a list such as ['bookings', 'payments'].",
  });
}

function changeOf({ collection, key, document }: Omit<StoredWrite, 'revision'>): CollectionChange {
  if (key === undefined) return { collection, kind: 'drop' };
  if (document === undefined) return { collection, kind: 'delete', key };
  return { collection, kind: 'put', key, document: fromTypedJson(document) as JsonObject };
}

/** Reads a `put` for every document, at one revision. */
async function readAll(
  channel: ClusterChannel,
  names: readonly string[],
  call: CallOptions,
): Promise<Pick<ChangeBatch, 'revision' | 'changes'>> {
  const copies = new Map(names.map((name) => [name, new Map<DocumentKey, CollectionChange>()]));
  const add = (part: SnapshotPart): void => {
    const { collection } = part;
    const copy = present(copies.get(collection), 'a part is of a named collection');
    if (part.kind === 'page')
      for (const document of fromTypedJson(part.documents) as JsonObject[]) {
        const key = document[part.keyField] as DocumentKey;
        copy.set(key, { collection, kind: 'put', key, document });
      }
    else
      for (const [key, document] of part.writes)
        if (document === undefined) copy.delete(key);
        else copy.set(key, changeOf({ collection, key, document }));
  };
  const revision = await readSnapshot(channel, names, add, call);
  return { revision, changes: [...copies.values()].flatMap((copy) => [...copy.values()]) };
}
