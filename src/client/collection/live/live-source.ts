import { PAGE_DOCUMENTS_MAX } from '../../../core/machine/features/collection/collection-limits.ts';
import { COLLECTIONS } from '../../../core/machine/features/collection/collection-requests.ts';
import type {
  DocumentChange,
  DocumentKey,
} from '../../../core/machine/features/collection/collection-types.ts';
import type { JsonObject } from '../../../core/machine/features/collection/document-json.ts';
import {
  type IndexKeyRange,
  positionsIn,
  rangesOf,
} from '../../../core/machine/features/collection/index-keys.ts';
import type { StoreEvent } from '../../../core/machine/framework/command.ts';
import { byteOrder } from '../../../lib/base/binary-string.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { withTimeout } from '../../calls/with-timeout.ts';
import type { CallOptions } from '../../options.ts';
import type { CollectionChannel } from '../collection-channel.ts';
import type { PlainObject } from '../plain-objects.ts';
import { type FilterOptions, pageAfter, type PageSpan, selector } from '../queries/pager.ts';
import type { PrefixFilter } from '../queries/prefix-filter.ts';
import { byRevision, sameEvent } from './merged-writes.ts';

/** The documents that a `LiveSource` reads. */
export interface LiveSelection extends FilterOptions<never> {
  readonly span: Omit<PageSpan, 'limit'>;
  readonly hasPrefix: PrefixFilter | undefined;
  /** Whether rows have an empty document, so that a count holds little in memory. */
  readonly keysOnly?: boolean;
}

/** Returns the options of the next request. */
type NextCall = () => CallOptions & { readonly signal: AbortSignal };

const NO_FIELDS: PlainObject = {};

/** A document in the result of a live query. */
export interface LiveRow {
  readonly key: DocumentKey;
  readonly position: string;
  readonly document: PlainObject;
}

/** The start of a result at one revision: all its documents up to the position `last`, or all if that is undefined. */
export interface LiveSnapshot {
  /** In the order of the query. */
  readonly rows: LiveRow[];
  readonly last: string | undefined;
  readonly revision: number;
}

/** What one revision did to the documents that were or are in the span. */
export interface LiveRevision {
  readonly revision: number;
  /** `row` is undefined if the document is not in the result afterwards. */
  readonly writes: readonly {
    readonly key: DocumentKey;
    readonly wasInSpan: boolean;
    readonly row: LiveRow | undefined;
  }[];
}

/** Reads the result of a live query at one revision, and the writes after it. */
export class LiveSource {
  readonly hasFilter: boolean;
  readonly #channel: CollectionChannel;
  readonly #span: Omit<PageSpan, 'limit'>;
  readonly #ranges: readonly IndexKeyRange[];
  readonly #select: ReturnType<typeof selector>;
  readonly #hasPrefix: PrefixFilter;
  readonly #call: NextCall;

  constructor(
    channel: CollectionChannel,
    { span, filter, hasPrefix = () => true, keysOnly = false }: LiveSelection,
    call: NextCall,
  ) {
    this.hasFilter = filter !== undefined;
    this.#channel = channel;
    this.#span = span;
    this.#ranges = rangesOf(span);
    this.#select = keysOnly ? () => NO_FIELDS : selector(channel.defined, filter);
    this.#hasPrefix = hasPrefix;
    this.#call = call;
  }

  /** Orders two positions as the query does. */
  compare(one: string, other: string): number {
    return this.#span.reverse ? byteOrder(other, one) : byteOrder(one, other);
  }

  /** Reads pages until they have this many documents. Concurrent deletions may leave fewer. */
  async snapshot(count: number): Promise<LiveSnapshot> {
    const rowsByKey = new Map<DocumentKey, LiveRow>();
    let revision: number | undefined;
    for (let page = { ...this.#span, limit: Math.min(count, PAGE_DOCUMENTS_MAX) }; ;) {
      const { documents, last, revision: readRevision } = await this.#channel.page(page, this.#call());
      revision ??= readRevision;
      for (const row of documents.map((json) => this.#rowOf(json)))
        if (row !== undefined) rowsByKey.set(row.key, row);
      const hasMore = last !== undefined && rowsByKey.size < count;
      // Catching up with each page keeps a long read independent of the history's retention.
      if (readRevision > revision && (!hasMore || count === Infinity)) {
        const timeoutMs = this.#call().timeoutMs ?? this.#channel.cluster.timeoutMs;
        revision = await withTimeout(this.#catchUp(rowsByKey, revision, readRevision), timeoutMs);
      }
      if (hasMore) {
        page = { ...pageAfter(page, last), limit: Math.min(2 * page.limit, PAGE_DOCUMENTS_MAX) };
        continue;
      }
      const rows = [...rowsByKey.values()].filter(
        ({ position }) => last === undefined || this.compare(position, last) <= 0,
      );
      return { rows: rows.sort((one, other) => this.compare(one.position, other.position)), last, revision };
    }
  }

  /**
   * Returns an empty snapshot, once it is known that the index was ready at this revision. The events of any other index
   * are incomplete.
   *
   * @throws StoreError REVISION_COMPACTED
   */
  async resume(revision: number): Promise<LiveSnapshot> {
    const { reverse: _, ...span } = this.#span;
    const { revision: now } = await this.#channel.read({ kind: 'count', ...span }, this.#call());
    if (span.index.name !== '' && revision < now && (await this.#wasBuiltBetween(revision, now))) {
      const message = `the index ${span.index.name} of ${JSON.stringify(span.collection)} was not ready yet at revision ${revision}, so it lacks changes since then`;
      const advice = 'Start the live query again without afterRevision.';
      throw new StoreError('REVISION_COMPACTED', message, { advice, indexName: span.index.name });
    }
    return { rows: [], last: undefined, revision };
  }

  /**
   * Yields this revision without writes once the watch is open, and then the later ones that concern the span. With `progress`, also
   * some that do not.
   */
  async *revisionsFrom(
    after: number,
    { progress = false }: { readonly progress?: boolean } = {},
  ): AsyncGenerator<LiveRevision, void, undefined> {
    const { collection, index } = this.#span;
    const start = `${collection}#${index.name}#`;
    // One watch covers all ranges of `anyOf`, and what lies between them.
    const key = start + (this.#ranges[0]?.from ?? '');
    const to = start + (this.#ranges.at(-1)?.to ?? '');
    const target = { machine: COLLECTIONS, key, to, prefix: false, ...(progress && { progress }) };
    await using watch = this.#channel.cluster.watch(
      target,
      { fromRevision: after + 1, signal: this.#call().signal },
      sameEvent,
    );
    yield { revision: after, writes: [] };
    for (;;) {
      const taken = await watch.take();
      if (taken === undefined) throw new StoreError('CLOSED', 'the client was closed');
      for (const [revision, events] of byRevision(taken.events))
        yield { revision, writes: events.map((event) => this.#writeOf(event)) };
      if (progress) yield { revision: taken.revision, writes: [] };
    }
  }

  /**
   * Applies the changes that happened while the pages were read. A document without such a change was read exactly
   * once, and for any other the last change counts. Returns the revision reached.
   */
  async #catchUp(rowsByKey: Map<DocumentKey, LiveRow>, after: number, until: number): Promise<number> {
    for await (const { revision, writes } of this.revisionsFrom(after, { progress: true })) {
      for (const { key, row } of writes) {
        if (row === undefined) rowsByKey.delete(key);
        else rowsByKey.set(key, row);
      }
      if (revision >= until) return revision;
    }
    return until;
  }

  /** An index that is created with its collection has no event of its own, and has seen every write. */
  async #wasBuiltBetween(after: number, until: number): Promise<boolean> {
    const { collection, index } = this.#span;
    const target = { machine: COLLECTIONS, key: `${collection}/`, prefix: false, progress: true };
    const options = { fromRevision: after + 1, signal: this.#call().signal };
    await using watch = this.#channel.cluster.watch(target, options, sameEvent);
    for (;;) {
      const taken = await watch.take();
      if (taken === undefined) throw new StoreError('CLOSED', 'the client was closed');
      const isBuilt = ({ kind, value, revision }: StoreEvent): boolean =>
        kind === 'define' && value === index.name && revision <= until;
      if (taken.events.some(isBuilt)) return true;
      if (taken.revision >= until) return false;
    }
  }

  #writeOf({ kind, value }: StoreEvent): LiveRevision['writes'][number] {
    const { collection, index } = this.#span;
    if (kind === 'drop')
      throw new StoreError('COLLECTION_UNKNOWN', `${JSON.stringify(collection)} was dropped`);
    if (kind === 'drop-index')
      throw new StoreError(
        'INDEX_UNKNOWN',
        `the index ${index.name} of ${JSON.stringify(collection)} was dropped`,
      );
    const { key, document, before } = value as DocumentChange;
    const start = `${index.name}#`;
    const wasInSpan = before.some((entry) =>
      this.#ranges.some(
        ({ from, to, skipped }) =>
          entry >= start + from && entry < start + to && this.#hasPrefix(entry.slice(start.length + skipped)),
      ),
    );
    return {
      key,
      wasInSpan,
      row: document === undefined ? undefined : this.#rowOf(JSON.parse(document) as JsonObject),
    };
  }

  /** Returns undefined if the document is not in the result. */
  #rowOf(json: JsonObject): LiveRow | undefined {
    const key = json[this.#channel.defined.key] as DocumentKey;
    const [position] = positionsIn(this.#span, key, json);
    if (position === undefined || !this.#hasPrefix(position)) return undefined;
    const document = this.#select(json);
    return document && { key, position, document };
  }
}
