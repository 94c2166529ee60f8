import { PAGE_DOCUMENTS_MAX } from '../../core/machine/features/collection/collection-limits.ts';
import { COLLECTIONS } from '../../core/machine/features/collection/collection-requests.ts';
import type {
  DocumentChange,
  DocumentKey,
  IndexSpan,
} from '../../core/machine/features/collection/collection-types.ts';
import type { JsonObject } from '../../core/machine/features/collection/document-json.ts';
import { LiveQueryFilter } from '../../core/machine/features/collection/live-query-filter.ts';
import type { StoreEvent } from '../../core/machine/framework/command.ts';
import { present } from '../../lib/base/assert.ts';
import { byteOrder } from '../../lib/base/binary-string.ts';
import { StoreError } from '../../lib/base/errors.ts';
import type { WatchTarget } from '../../lib/base/key-selection.ts';
import { eitherSignal } from '../../lib/process/either-signal.ts';
import type { Watch } from '../watch.ts';
import type { CollectionChannel } from './collection-channel.ts';
import { pageAfter, type PageSpan, positionOf } from './index-range.ts';

/** One step of a live query. All changes of one transaction have the same revision. */
export type LiveChange<Document, Key = DocumentKey> =
  /** The document is in the initial result or has entered it (`enter`), or was written and stays in it (`change`). */
  | {
      readonly kind: 'enter' | 'change';
      readonly key: Key;
      readonly document: Document;
      readonly revision: number;
    }
  /** The document was deleted, has expired, or no longer matches. */
  | { readonly kind: 'leave'; readonly key: Key; readonly document?: undefined; readonly revision: number }
  /** The initial result is complete. */
  | {
      readonly kind: 'ready';
      readonly key?: undefined;
      readonly document?: undefined;
      readonly revision: number;
    };

/** Options of a live query. */
export interface LiveQueryOptions {
  /** Whether the initial result is in descending order. */
  readonly reverse?: boolean | undefined;
  /** Signal that ends the live query with ABORTED. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * The current result of a query, and then each change of it, exactly once and in order, across failovers. It fails as a
 * `Watch` does, and with INDEX_UNKNOWN or COLLECTION_UNKNOWN after a drop.
 */
export interface LiveQuery<Document, Key = DocumentKey>
  extends AsyncIterableIterator<LiveChange<Document, Key>>, AsyncDisposable {}

/** Starts a live query. It reads nothing until its first change is requested. */
export function liveQuery(
  channel: CollectionChannel,
  span: IndexSpan,
  { reverse = false, signal }: LiveQueryOptions,
): LiveQuery<unknown> {
  const stop = new AbortController();
  const reader = new LiveReader(
    channel,
    { ...span, reverse, limit: PAGE_DOCUMENTS_MAX },
    stop.signal,
    signal,
  );
  const changes = reader.changes();
  const close = (): Promise<IteratorResult<LiveChange<unknown>>> => {
    // A generator would only return after its pending `next`, which may never complete.
    stop.abort();
    return changes.return();
  };
  return {
    next: () => changes.next(),
    return: close,
    [Symbol.asyncIterator]() {
      return this;
    },
    [Symbol.asyncDispose]: async () => void (await close()),
  };
}

class LiveReader {
  readonly #channel: CollectionChannel;
  readonly #first: PageSpan;
  readonly #target: WatchTarget;
  readonly #filter: LiveQueryFilter;
  readonly #stopped: AbortSignal;
  readonly #signal: AbortSignal;

  constructor(
    channel: CollectionChannel,
    first: PageSpan,
    stopped: AbortSignal,
    signal: AbortSignal | undefined,
  ) {
    const start = `${first.collection}#${first.index.name}#`;
    this.#channel = channel;
    this.#first = first;
    this.#target = { machine: COLLECTIONS, key: start + first.from, to: start + first.to, prefix: false };
    this.#filter = present(LiveQueryFilter.of(this.#target), 'the target is a live query');
    this.#stopped = stopped;
    this.#signal = signal === undefined ? stopped : eitherSignal([stopped, signal]);
  }

  async *changes(): AsyncGenerator<LiveChange<unknown>, void, undefined> {
    try {
      const revision = yield* this.#initial();
      yield { kind: 'ready', revision };
      for await (const event of this.#watch(this.#target, revision)) yield this.#changeOf(event);
    } catch (error) {
      const isClosed = error instanceof StoreError && error.code === 'CLOSED';
      if (!isClosed && !this.#stopped.aborted) throw error;
    }
  }

  /** Yields the result as it was at one revision, and returns that revision. */
  async *#initial(): AsyncGenerator<LiveChange<unknown>, number, undefined> {
    const { defined } = this.#channel;
    const options = { timeoutMs: Infinity, signal: this.#signal };
    let page = await this.#channel.page(this.#first, options);
    const firstRevision = page.revision;
    const found = new Map<DocumentKey, JsonObject>();
    for (;;) {
      for (const json of page.documents) found.set(json[defined.key] as DocumentKey, json);
      if (page.last === undefined) break;
      page = await this.#channel.page(pageAfter(this.#first, page.last), options);
    }
    const isCurrent = page.revision === firstRevision;
    const revision = isCurrent ? firstRevision : await this.#catchUp(found, firstRevision, page.revision);
    for (const [key, json] of isCurrent ? found : this.#sorted(found))
      yield { kind: 'enter', key, document: defined.shape.read(json), revision };
    return revision;
  }

  /**
   * Applies the changes that happened while the pages were read. A document without such a change was read exactly
   * once, and for any other the last change counts. Returns the revision reached.
   */
  async #catchUp(found: Map<DocumentKey, JsonObject>, after: number, until: number): Promise<number> {
    const watch = this.#watch({ ...this.#target, progress: true }, after);
    try {
      for (;;) {
        const taken = await watch.take();
        if (taken === undefined) throw new StoreError('CLOSED', 'the client was closed');
        for (const event of taken.events) {
          const { key, document } = this.#inResult(event);
          if (document === undefined) found.delete(key);
          else found.set(key, document);
        }
        if (taken.revision >= until) return taken.revision;
      }
    } finally {
      await watch.return();
    }
  }

  #sorted(found: ReadonlyMap<DocumentKey, JsonObject>): readonly (readonly [DocumentKey, JsonObject])[] {
    const { index, reverse } = this.#first;
    return Array.from(found, (entry) => ({ entry, position: positionOf(index, ...entry) ?? '' }))
      .sort((one, other) => (reverse ? -1 : 1) * byteOrder(one.position, other.position))
      .map(({ entry }) => entry);
  }

  #watch(target: WatchTarget, after: number): Watch<StoreEvent> {
    return this.#channel.cluster.watch(target, { fromRevision: after + 1, signal: this.#signal }, sameEvent);
  }

  #changeOf(event: StoreEvent): LiveChange<unknown> {
    const { key, document } = this.#inResult(event);
    const { revision } = event;
    if (document === undefined) return { kind: 'leave', key, revision };
    const kind = this.#filter.contains((event.value as DocumentChange).before) ? 'change' : 'enter';
    return { kind, key, document: this.#channel.defined.shape.read(document), revision };
  }

  /** Returns the key of an event, and its document if that is in the result afterwards. */
  #inResult({ kind, value }: StoreEvent): { readonly key: DocumentKey; readonly document?: JsonObject } {
    const { collection, index } = this.#first;
    if (kind === 'drop')
      throw new StoreError('COLLECTION_UNKNOWN', `${JSON.stringify(collection)} was dropped`);
    if (kind === 'drop-index')
      throw new StoreError(
        'INDEX_UNKNOWN',
        `the index ${index.name} of ${JSON.stringify(collection)} was dropped`,
      );
    const { key, document, after } = value as DocumentChange;
    if (document === undefined || !this.#filter.contains(after)) return { key };
    return { key, document: JSON.parse(document) as JsonObject };
  }
}

function sameEvent(event: StoreEvent): StoreEvent {
  return event;
}
