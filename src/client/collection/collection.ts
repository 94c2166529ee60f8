import { PAGE_DOCUMENTS_MAX } from '../../core/machine/features/collection/collection-limits.ts';
import { COLLECTIONS } from '../../core/machine/features/collection/collection-requests.ts';
import type {
  CollectionCommand,
  CollectionResult,
  DocumentKey,
  WriteDocument,
} from '../../core/machine/features/collection/collection-types.ts';
import { present } from '../../lib/base/assert.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { performance } from '../../lib/process/node-globals.ts';
import { sleep } from '../../lib/process/retry.ts';
import { refuseUnknownOptions } from '../calls/option-names.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import type { CallOptions, ReadOptions } from '../options.ts';
import { PagedItems } from '../paged-items.ts';
import type { Operation } from '../txn/operations.ts';
import { type Transaction, transact } from '../txn/transact.ts';
import { CollectionChannel, type DefineOptions, sendCommand, sendQuery } from './collection-channel.ts';
import { notReadyError } from './collection-errors.ts';
import type { CollectionTypes, DefinedCollection } from './define-collection.ts';
import {
  type DocumentPage,
  type IndexRange,
  PAGE_OPTIONS,
  type PageOptions,
  Pager,
  RANGE_OPTIONS,
  type QueryOptions,
  spanOf,
  untyped,
} from './index-range.ts';
import { type LiveQuery, liveQuery, type LiveQueryOptions } from './live-query.ts';
import type {
  DocumentOptions,
  DocumentUpdate,
  TransactionCollection,
  UpsertOptions,
} from './transaction-collection.ts';

/** Factories for the operations of `Client.txn` on one collection. */
export interface CollectionOperations<Types extends CollectionTypes> {
  /** Adds a document, which is also the result. A duplicate makes the transaction refused. */
  insert(document: Types['input'], options?: DocumentOptions): Operation<Types['document']>;
  /** Merges a document without reading the stored one. So it writes the defaults of omitted fields, and replaces lists. */
  upsert(document: Types['input'], options?: UpsertOptions): Operation<{ readonly created: boolean }>;
  /** Deletes a document. The result is whether it existed. */
  delete(key: Types['key']): Operation<boolean>;
}

const CALL = { signal: true, timeoutMs: true } as const;
const READ = { ...CALL, consistency: true, maxStaleMs: true, from: true } as const;
const QUERY = { ...RANGE_OPTIONS, ...PAGE_OPTIONS, ...READ } as const;
const WRITE = { ...CALL, ttlMs: true } as const;
/** Interval at which `ready` asks for the state of a backfill. */
const READY_POLL_MS = 50;

/** A client for one collection, defined with `defineCollection`. Reads are linearizable unless their options say otherwise. */
export class Collection<Types extends CollectionTypes = CollectionTypes> {
  readonly #channel: CollectionChannel;
  /** The last transaction on each key that is in progress. */
  readonly #updates = new Map<DocumentKey, Promise<unknown>>();
  readonly name: string;
  /** Operations for `Client.txn`. */
  readonly op: CollectionOperations<Types> = {
    insert: (document, options = {}) => {
      refuseUnknownOptions(options, { call: 'insert()', known: { ttlMs: true } });
      const { checked, write } = this.#prepare('insert', document, options);
      return this.#operation(write, () => checked);
    },
    upsert: (document, options = {}) => {
      refuseUnknownOptions(options, { call: 'upsert()', known: { ttlMs: true, replace: true } });
      const { write } = this.#prepare(options.replace === true ? 'replace' : 'merge', document, options);
      return this.#operation(write, (result) => ({ created: result.kind === 'written' && result.created }));
    },
    delete: (key) =>
      this.#operation(
        { kind: 'delete', ...this.#channel.address(key) },
        (result) => 'existed' in result && result.existed,
      ),
  };

  /** Use `Client.collection`. */
  constructor(channel: ClusterChannel, defined: DefinedCollection<Types>) {
    this.#channel = new CollectionChannel(channel, defined);
    this.name = defined.name;
  }

  /**
   * Creates the collection and its missing indexes, builds failed ones again, and resolves once all are ready. It has no
   * timeout by default. A user who may only read waits for indexes that others have defined.
   *
   * @throws StoreError INDEX_FAILED if documents violate an index, DEFINITION_CONFLICT, INDEX_NOT_READY after `timeoutMs`
   */
  async ready(options: CallOptions = {}): Promise<void> {
    refuseUnknownOptions(options, { call: 'ready()', known: CALL });
    const endMs = performance.now() + (options.timeoutMs ?? Infinity);
    const { cluster, defined } = this.#channel;
    const describe = { kind: 'describe', collection: this.name } as const;
    let refusal: StoreError | undefined;
    let backfilled: number | undefined;
    for (let retry = true; ; retry = false) {
      if (refusal === undefined) refusal = await this.#define({ ...options, retry, backfilled });
      const { status } = await sendQuery(cluster, describe, options);
      const indexes = defined.indexes.map(({ name }) => status?.indexes.find((each) => each.name === name));
      if (refusal !== undefined && indexes.includes(undefined)) throw refusal;
      if (indexes.every((index) => index?.state === 'ready')) return;
      const waiting =
        indexes.find((index) => index?.state === 'failed') ??
        indexes.find((index) => index?.state === 'building');
      if (waiting !== undefined && (waiting.state === 'failed' || performance.now() >= endMs))
        throw notReadyError(this.name, waiting);
      backfilled = waiting?.backfilled;
      await sleep(READY_POLL_MS, { signal: options.signal });
    }
  }

  /** Reads a document; undefined if it does not exist. */
  async get(key: Types['key'], options: ReadOptions = {}): Promise<Types['document'] | undefined> {
    const { document } = await this.#channel.read({ kind: 'get', ...this.#channel.address(key) }, options);
    return document === undefined ? undefined : this.#channel.defined.shape.read(JSON.parse(document));
  }

  /**
   * Adds a document, and returns it with the schema's defaults.
   *
   * @throws StoreError DUPLICATE if another document has its key, or its values in a unique index
   */
  async insert(
    document: Types['input'],
    options: DocumentOptions & CallOptions = {},
  ): Promise<Types['document']> {
    refuseUnknownOptions(options, { call: 'insert()', known: WRITE });
    const { checked, write } = this.#prepare('insert', document, options);
    await this.#channel.write(write, callOf(options));
    return checked;
  }

  /**
   * Adds a document, or merges it into the one with the same key. Stored fields that it omits stay, so that an old
   * deployment keeps the fields of a new one. A field that is `undefined` is removed, and a list is replaced. If the
   * document has a list of objects or omits a field with a default, the upsert reads the stored one, as `update` does.
   */
  async upsert(
    document: Types['input'],
    options: UpsertOptions & CallOptions = {},
  ): Promise<{ readonly created: boolean; readonly revision: number }> {
    refuseUnknownOptions(options, { call: 'upsert()', known: { ...WRITE, replace: true } });
    const { shape, key: keyField, ttlMs } = this.#channel.defined;
    const merge = options.replace === true ? undefined : shape.upsert(document);
    const checked = merge?.checked ?? shape.check(document);
    const { key } = this.#channel.address(checked[keyField]);
    const write = this.#channel.writeOf(merge ? 'merge' : 'replace', checked, options.ttlMs ?? ttlMs);
    if (merge?.needsStored !== true) return this.#channel.write(write, callOf(options));
    const { tx, created } = await this.#inTurn(key, options, async (collection, attempt) => ({
      ...(await collection.upsert(document, { ttlMs: options.ttlMs })),
      tx: attempt,
    }));
    return { created, revision: present(tx.revision, 'an upsert writes') };
  }

  /**
   * Changes a document, and returns the result; undefined if it does not exist. No concurrent write is lost: after a
   * conflict, the change is applied to the newer document. The timeout is that of `Client.transact`.
   */
  async update(
    key: Types['key'],
    change: DocumentUpdate<Types>,
    options: DocumentOptions & CallOptions = {},
  ): Promise<Types['document'] | undefined> {
    refuseUnknownOptions(options, { call: 'update()', known: WRITE });
    return this.#inTurn(key, options, (collection) =>
      collection.update(key, change, { ttlMs: options.ttlMs }),
    );
  }

  /** Deletes a document. Returns whether it existed. */
  async delete(key: Types['key'], options: CallOptions = {}): Promise<boolean> {
    const command = { kind: 'delete', ...this.#channel.address(key) } as const;
    return (await sendCommand<'done'>(this.#channel.cluster, command, options)).existed;
  }

  /**
   * Reads one page of an index, or of all documents in key order if `index` is the name of the key field.
   *
   * @throws StoreError INDEX_UNKNOWN, INDEX_NOT_READY, INDEX_FAILED, BAD_REQUEST for a cursor of another query
   */
  query<Index extends keyof Types['indexes'] & string>(
    index: Index,
    options?: IndexRange<Types['indexes'][Index]> & PageOptions & ReadOptions,
  ): Promise<DocumentPage<Types['document']>> {
    return this.#query(index, untyped(options));
  }

  /** Yields every document of a query. Each page is a separate read, and `limit` is the page size. */
  scan<Index extends keyof Types['indexes'] & string>(
    index?: Index,
    options?: IndexRange<Types['indexes'][Index]> & PageOptions & ReadOptions,
  ): AsyncGenerator<Types['document'], void, undefined> {
    let next: QueryOptions | undefined = { ...untyped(options), limit: options?.limit ?? PAGE_DOCUMENTS_MAX };
    return new PagedItems(async () => {
      if (next === undefined) return undefined;
      const { documents, cursor } = await this.#query(index, next);
      next = cursor === undefined ? undefined : { ...next, cursor };
      return documents;
    });
  }

  /** Counts the documents of a query, or all documents. The time does not depend on their number. */
  async count<Index extends keyof Types['indexes'] & string>(
    index?: Index,
    range?: IndexRange<Types['indexes'][Index]> & ReadOptions,
  ): Promise<number> {
    const options = untyped(range);
    refuseUnknownOptions<object>(options, { call: 'count()', known: { ...RANGE_OPTIONS, ...READ } });
    const span = spanOf(this.#channel.defined, index, options);
    return (await this.#channel.read({ kind: 'count', ...span }, readOf(options))).count;
  }

  /** Starts a live query: the current result, a `ready` marker, and then each document that enters, changes or leaves. */
  watch<Index extends keyof Types['indexes'] & string>(
    index?: Index,
    options?: IndexRange<Types['indexes'][Index]> & LiveQueryOptions,
  ): LiveQuery<Types['document'], Types['key']> {
    const known = { ...RANGE_OPTIONS, reverse: true, signal: true };
    const given = untyped(options);
    refuseUnknownOptions<object>(given, { call: 'watch()', known });
    return liveQuery(this.#channel, spanOf(this.#channel.defined, index, given), given);
  }

  /** Runs a transaction on one key. Those of one key take turns, since they would only conflict with each other. */
  async #inTurn<Result>(
    key: DocumentKey,
    options: CallOptions,
    body: (collection: TransactionCollection<Types>, tx: Transaction) => Promise<Result>,
  ): Promise<Result> {
    const { cluster, defined } = this.#channel;
    const run = (): Promise<Result> =>
      transact(
        cluster,
        (tx) => body(tx.collection(defined as DefinedCollection<Types>), tx),
        callOf(options),
      );
    const result = this.#updates.get(key)?.then(run, run) ?? run();
    this.#updates.set(key, result);
    try {
      return await result;
    } finally {
      if (this.#updates.get(key) === result) this.#updates.delete(key);
    }
  }

  async #query(index: string | undefined, options: QueryOptions): Promise<DocumentPage<unknown>> {
    refuseUnknownOptions(options, { call: 'query()', known: QUERY });
    const { defined } = this.#channel;
    const pager = new Pager(spanOf(defined, index, options), options);
    const { documents, last, revision } = await this.#channel.page(pager.page, readOf(options));
    return {
      documents: documents.map((json) => defined.shape.read(json)),
      cursor: pager.cursorAt(last),
      revision,
    };
  }

  /** Applies the definition. Returns the error if the user may not write or the store is full, since it may not matter. */
  async #define(options: DefineOptions): Promise<StoreError | undefined> {
    try {
      await this.#channel.define(options);
      return undefined;
    } catch (error) {
      if (error instanceof StoreError && (error.code === 'DENIED' || error.code === 'NO_SPACE')) return error;
      throw error;
    }
  }

  #prepare(
    mode: WriteDocument['mode'],
    document: unknown,
    options: DocumentOptions,
  ): { readonly checked: unknown; readonly write: WriteDocument } {
    const { shape, key, ttlMs } = this.#channel.defined;
    const checked = shape.check(document);
    this.#channel.address(checked[key]);
    return { checked, write: this.#channel.writeOf(mode, checked, options.ttlMs ?? ttlMs) };
  }

  #operation<Result>(
    command: CollectionCommand,
    shape: (result: CollectionResult) => Result,
  ): Operation<Result> {
    const body = command.kind === 'write' ? { definition: this.#channel.definition, ...command } : command;
    return {
      request: { kind: 'command', machine: COLLECTIONS, body },
      shape: (result) => shape(result as CollectionResult),
    };
  }
}

function callOf({ signal, timeoutMs }: CallOptions): CallOptions {
  return { ...(signal !== undefined && { signal }), ...(timeoutMs !== undefined && { timeoutMs }) };
}

function readOf(options: ReadOptions): ReadOptions {
  return Object.fromEntries(Object.entries(options).filter(([name]) => Object.hasOwn(READ, name)));
}
