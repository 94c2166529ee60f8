import { PAGE_DOCUMENTS_MAX } from '../../core/machine/features/collection/collection-limits.ts';
import { COLLECTIONS } from '../../core/machine/features/collection/collection-requests.ts';
import type {
  CollectionCommand,
  CollectionResult,
  DocumentKey,
  DocumentsComparison,
  IndexSpan,
} from '../../core/machine/features/collection/collection-types.ts';
import type { JsonObject } from '../../core/machine/features/collection/document-json.ts';
import { encodeKey, primaryIndex } from '../../core/machine/features/collection/index-keys.ts';
import { byteOrder } from '../../lib/base/binary-string.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { isRecord } from '../../lib/base/is-object.ts';
import { fromTypedJson } from '../../lib/codec/typed-json.ts';
import { refuseUnknownOptions } from '../calls/option-names.ts';
import type { CallOptions } from '../options.ts';
import { mayHaveBytes } from '../stored-values.ts';
import type { CollectionChannel, PreparedWrite, StoredPage } from './collection-channel.ts';
import type { CollectionTypes } from './define-collection.ts';
import {
  type DocumentPage,
  type IndexRange,
  PAGE_OPTIONS,
  pageAfter,
  type PageOptions,
  Pager,
  type PageSpan,
  positionOf,
  RANGE_OPTIONS,
  scanPages,
  spanOf,
  untyped,
} from './index-range.ts';
import { copyOf, type Fieldset, patched } from './plain-objects.ts';

/** Options of a write. */
export interface DocumentOptions {
  /** Time after which the document expires; Infinity for never. Without it, an existing document keeps its expiry time. */
  readonly ttlMs?: number | undefined;
}

/** Options of an upsert. */
export interface UpsertOptions extends DocumentOptions {
  /** Whether to remove the stored fields that the document omits, including those of a newer schema. */
  readonly replace?: boolean | undefined;
}

/** Some fields of a document. Objects are merged recursively, and `undefined` removes a field. */
export type DocumentPatch<Value> = Value extends Date | Uint8Array | Iterable<unknown>
  ? Value
  : Value extends object
    ? { readonly [Name in keyof Value]?: DocumentPatch<Value[Name]> | undefined }
    : Value;

/** A patch, or a function that returns the changed document. It may run several times, so it must have no side effects. */
export type DocumentUpdate<Types extends CollectionTypes> =
  | DocumentPatch<Types['input']>
  | ((document: Types['document']) => Types['input']);

/**
 * The transaction to which a collection adds its reads and writes.
 *
 * @internal
 */
export interface TransactionHost {
  options(): CallOptions;
  compare(comparison: DocumentsComparison): void;
  /** @param onResult - gets the operation's result after the commit */
  add(operation: object, onResult?: (result: unknown) => void): void;
  /** Delays the commit until a write is complete. If it fails and the callback does not catch that, nothing is committed. */
  include<Result>(write: Promise<Result>): Promise<Result>;
}

/** A stored document, and its position in an index. */
interface Positioned {
  readonly json: JsonObject;
  readonly position: string;
}

/** A collection within `Client.transact`. Its methods are those of `Collection`, and its reads see its writes. */
export class TransactionCollection<Types extends CollectionTypes = CollectionTypes> {
  readonly #channel: CollectionChannel;
  readonly #host: TransactionHost;
  /** Text of each document as it was first read; undefined if it did not exist. */
  readonly #read = new Map<DocumentKey, string | undefined>();
  /** Text of each written document; undefined after a deletion. */
  readonly #written = new Map<DocumentKey, string | undefined>();
  /** Revision at which each page was first read. */
  readonly #compared = new Map<string, number>();
  #hasDefinition = false;

  /** @internal */
  constructor(channel: CollectionChannel, host: TransactionHost) {
    this.#channel = channel;
    this.#host = host;
  }

  async get(key: Types['key']): Promise<Types['document'] | undefined> {
    await this.#load(key);
    const text = this.#textOf(key);
    return text === undefined ? undefined : this.#channel.defined.shape.read(JSON.parse(text));
  }

  /** Adds a document. If it is a duplicate, `transact` fails with DUPLICATE. */
  insert(document: Types['input'], options: DocumentOptions = {}): Promise<Types['document']> {
    return this.#host.include(this.#insert(document, options));
  }

  upsert(document: Types['input'], options: UpsertOptions = {}): Promise<{ readonly created: boolean }> {
    return this.#host.include(this.#upsert(document, options));
  }

  update(
    key: Types['key'],
    change: DocumentUpdate<Types>,
    options: DocumentOptions = {},
  ): Promise<Types['document'] | undefined> {
    return this.#host.include(this.#update(key, copyOf(change), options));
  }

  delete(key: Types['key']): Promise<boolean> {
    return this.#host.include(this.#delete(key));
  }

  /** Reads a page. The transaction is retried if that page changes, but not for changes after it. */
  query<Index extends keyof Types['indexes'] & string>(
    index: Index,
    range?: IndexRange<Types['indexes'][Index]> & PageOptions,
  ): Promise<DocumentPage<Types['document']>> {
    return this.#query(index, range);
  }

  /** Yields every document of a query. `limit` is the page size. The transaction is retried if a page that it has read changes. */
  scan<Index extends keyof Types['indexes'] & string>(
    index?: Index,
    range?: IndexRange<Types['indexes'][Index]> & PageOptions,
  ): AsyncGenerator<Types['document'], void, undefined> {
    return scanPages(untyped(range), (page) => this.#query(index, page));
  }

  /** Counts documents. The transaction is retried if that number changes. */
  async count<Index extends keyof Types['indexes'] & string>(
    index?: Index,
    range?: IndexRange<Types['indexes'][Index]>,
  ): Promise<number> {
    refuseUnknownOptions<object>(untyped(range), { call: 'count()', known: RANGE_OPTIONS });
    const span = spanOf(this.#channel.defined, index, untyped(range));
    const written = new Map(this.#written);
    const { count } = await this.#channel.read({ kind: 'count', ...span }, this.#host.options());
    this.#host.compare({ target: 'documents', ...span, count });
    // An inserted document that was not read does not exist yet, or the transaction fails.
    const replaced = parsed(Array.from(written.keys(), (key) => this.#read.get(key)));
    return count - this.#within(span, replaced).length + this.#within(span, parsed(written.values())).length;
  }

  async #query(index: string | undefined, range: unknown): Promise<DocumentPage<unknown>> {
    const options = untyped(range);
    refuseUnknownOptions<object>(options, { call: 'query()', known: { ...RANGE_OPTIONS, ...PAGE_OPTIONS } });
    const { defined } = this.#channel;
    const pager = new Pager(spanOf(defined, index, options), options);
    const { limit, reverse } = pager.page;
    const found: Positioned[] = [];
    for (let rest = pager.page; ;) {
      // Each written document may take the place of one that is read.
      const wanted = Math.min(PAGE_DOCUMENTS_MAX, limit - found.length + this.#written.size);
      const { documents, last, revision } = await this.#readPage({ ...rest, limit: wanted });
      found.push(...documents);
      if (last !== undefined && found.length < limit) {
        rest = pageAfter(rest, last);
        continue;
      }
      found.sort((one, other) => (reverse ? -1 : 1) * byteOrder(one.position, other.position));
      const cursor = pager.cursorAt(found.length > limit ? found[limit - 1]?.position : last);
      return {
        documents: found.slice(0, limit).map(({ json }) => defined.shape.read(json)),
        cursor,
        revision,
      };
    }
  }

  /** Reads a stored page, and returns the documents that this transaction sees in the span that the page covers. */
  async #readPage(
    page: PageSpan,
  ): Promise<Omit<StoredPage, 'documents'> & { readonly documents: Positioned[] }> {
    const { limit: _, reverse, ...span } = page;
    const { documents, last, revision } = await this.#channel.page(page, this.#host.options());
    const covered =
      last === undefined ? span : reverse ? { ...span, from: last } : { ...span, to: `${last}\0` };
    this.#compare({ ...covered, count: documents.length }, revision);
    const keyOf = (json: JsonObject): DocumentKey => json[this.#channel.defined.key] as DocumentKey;
    const unwritten = documents.filter((json) => !this.#written.has(keyOf(json)));
    // The comparison covers these documents, so a write of one needs no further read.
    for (const json of unwritten)
      if (!this.#read.has(keyOf(json))) this.#read.set(keyOf(json), JSON.stringify(json));
    return {
      documents: this.#within(covered, [...unwritten, ...parsed(this.#written.values())]),
      last,
      revision,
    };
  }

  /** Adds the comparison for a page, unless an earlier read of the same page implies it. */
  #compare(span: IndexSpan & { readonly count: number }, revision: number): void {
    const page = JSON.stringify(span);
    // A transaction with one comparison counts as a single read, which is not validated.
    if (this.#compared.size > 1 && (this.#compared.get(page) ?? Infinity) <= revision) return;
    this.#compared.set(page, revision);
    this.#host.compare({ target: 'documents', ...span, revision });
  }

  async #insert(document: Types['input'], options: DocumentOptions): Promise<Types['document']> {
    refuseUnknownOptions(options, { call: 'insert()', known: { ttlMs: true } });
    return this.#write(this.#channel.prepare('insert', document, options.ttlMs));
  }

  async #upsert(document: Types['input'], options: UpsertOptions): Promise<{ readonly created: boolean }> {
    refuseUnknownOptions(options, { call: 'upsert()', known: { ttlMs: true, replace: true } });
    const { shape, key: keyField, ttlMs } = this.#channel.defined;
    const merge = options.replace === true ? undefined : shape.upsert(copyOf(document));
    const checked = merge?.checked ?? shape.created(document);
    const { key } = this.#channel.address(checked[keyField]);
    await this.#load(key);
    const text = this.#textOf(key);
    const merged = merge?.over(text === undefined ? undefined : shape.read(JSON.parse(text))) ?? checked;
    this.#replace(key, merged, options.ttlMs ?? ttlMs);
    return { created: text === undefined };
  }

  async #update(
    key: Types['key'],
    change: DocumentUpdate<Types>,
    options: DocumentOptions,
  ): Promise<Types['document'] | undefined> {
    refuseUnknownOptions(options, { call: 'update()', known: { ttlMs: true } });
    await this.#load(key);
    const text = this.#textOf(key);
    if (text === undefined) return undefined;
    const { shape, name } = this.#channel.defined;
    const stored = shape.read(JSON.parse(text));
    const patch: unknown = typeof change === 'function' ? undefined : change;
    // The function may change its argument, and the dates and bytes in it.
    const result =
      typeof change === 'function' ? (change as (document: unknown) => unknown)(copyOf(stored)) : patch;
    if (!isRecord(result) || result instanceof Promise) {
      const problem = 'needs a patch, or a synchronous function that returns the document';
      throw new StoreError('BAD_REQUEST', `an update of ${JSON.stringify(name)} ${problem}`);
    }
    const changed = patch === undefined ? result : patched(stored, { ...result });
    return this.#replace(key, shape.updated(stored, changed, patch), options.ttlMs);
  }

  async #delete(key: Types['key']): Promise<boolean> {
    await this.#load(key);
    if (this.#textOf(key) === undefined) return false;
    this.#add({ kind: 'delete', ...this.#channel.address(key) });
    this.#written.set(key, undefined);
    return true;
  }

  /** Reads a document, unless the transaction already knows it. */
  async #load(key: DocumentKey): Promise<void> {
    const address = this.#channel.address(key);
    if (this.#written.has(key) || this.#read.has(key)) return;
    const { document, revision } = await this.#channel.read(
      { kind: 'get', ...address },
      this.#host.options(),
    );
    if (this.#read.has(key)) return;
    this.#read.set(key, document);
    const from = encodeKey(key);
    const span = {
      collection: address.collection,
      index: primaryIndex(address.keyField),
      from,
      to: `${from}\0`,
    };
    this.#host.compare({ target: 'documents', ...span, count: Number(document !== undefined), revision });
  }

  #textOf(key: DocumentKey): string | undefined {
    return (this.#written.has(key) ? this.#written : this.#read).get(key);
  }

  #replace(key: DocumentKey, document: Fieldset, ttlMs: number | undefined): Fieldset {
    const { key: keyField, name } = this.#channel.defined;
    if (document[keyField] !== key)
      throw new StoreError(
        'BAD_REQUEST',
        `an update of ${JSON.stringify(name)} cannot change the key ${keyField}`,
      );
    return this.#write(this.#channel.prepareChecked('replace', document, ttlMs));
  }

  #write({ key, write }: PreparedWrite): Fieldset {
    const { definition, defined } = this.#channel;
    if (this.#hasDefinition) this.#add(write);
    else
      this.#add({ ...write, definition }, (result) =>
        this.#channel.reportFailedIndexes(result as CollectionResult),
      );
    this.#hasDefinition = true;
    const { document: text } = write;
    this.#written.set(key, text);
    return mayHaveBytes(text) ? defined.shape.read(JSON.parse(text)) : (fromTypedJson(text) as Fieldset);
  }

  #add(body: CollectionCommand, onResult?: (result: unknown) => void): void {
    this.#host.add({ kind: 'command', machine: COLLECTIONS, body }, onResult);
  }

  /** Returns the documents that are in a span, with their positions. */
  #within(span: IndexSpan, documents: readonly JsonObject[]): Positioned[] {
    return documents.flatMap((json) => {
      const position = positionOf(span.index, json[this.#channel.defined.key] as DocumentKey, json);
      return position !== undefined && position >= span.from && position < span.to ? { json, position } : [];
    });
  }
}

function parsed(texts: Iterable<string | undefined>): readonly JsonObject[] {
  return [...texts].flatMap((text) => (text === undefined ? [] : [JSON.parse(text) as JsonObject]));
}
