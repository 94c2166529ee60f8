import type { Client } from '../../../client/client.ts';
import {
  accepted,
  collectionError,
  isCollectionRefusal,
} from '../../../client/collection/collection-errors.ts';
import { textOf } from '../../../client/collection/plain-objects.ts';
import type { CallOptions } from '../../../client/options.ts';
import {
  COLLECTION_REQUESTS,
  COLLECTIONS,
} from '../../../core/machine/features/collection/collection-requests.ts';
import type {
  CollectionCommand,
  CollectionDefinition,
  DocumentChange,
  DocumentKey,
  DocumentsComparison,
} from '../../../core/machine/features/collection/collection-types.ts';
import { encodeKey, primaryIndex } from '../../../core/machine/features/collection/index-keys.ts';
import type { StoreEvent } from '../../../core/machine/framework/command.ts';
import { TXN_REQUESTS } from '../../../core/machine/root/txn/txn-requests.ts';
import type { ReadSpaces } from '../../../core/records/spaces.ts';
import { present } from '../../../lib/base/assert.ts';
import {
  documentKeysOf,
  type ItemVersion,
  readDefinition,
  readDocumentVersion,
} from '../../../node/backup/replayed-items.ts';
import type { Reversal, ReversalOutcome, UndoSubject } from './undo-subject.ts';
import { summarizeVersion, type VersionSummary } from './version-summary.ts';

/** The documents of a collection, as they are stored: no schema runs. An id is the primary key as JSON. */
export class DocumentSubject implements UndoSubject {
  readonly #client: Client;
  readonly #call: CallOptions;
  readonly #name: string;
  /** The collection's definition in the replayed state: from before the window, if the collection existed then. */
  #definition: CollectionDefinition | undefined;
  #wasDropped = false;
  /** The definition in the running cluster; undefined if the collection does not exist there. */
  #current: CollectionDefinition | undefined;
  #defined: Promise<unknown> | undefined;

  constructor(client: Client, call: CallOptions, name: string) {
    this.#client = client;
    this.#call = call;
    this.#name = name;
  }

  wants(machine: string, key: string): boolean {
    return machine === COLLECTIONS && key.startsWith(`${this.#name}/`);
  }

  changedBy({ kind, key, value }: StoreEvent): ReturnType<UndoSubject['changedBy']> {
    if (key === `${this.#name}/`) return kind === 'drop' ? 'all' : undefined;
    return { id: JSON.stringify((value as DocumentChange).key) };
  }

  read(state: ReadSpaces, id: string): ItemVersion | undefined {
    this.#definition ??= readDefinition(state, this.#name);
    return readDocumentVersion(state, this.#name, keyOf(id));
  }

  /** Summarizes a document in its canonical form, because writers may store the same fields in different orders. */
  summarize(version: ItemVersion): VersionSummary {
    return summarizeVersion(version, Buffer.from(textOf(JSON.parse(Buffer.from(version.value).toString()))));
  }

  async isPresent(state: ReadSpaces, { isChanged }: { readonly isChanged: boolean }): Promise<boolean> {
    const collection = this.#name;
    this.#current = await this.#client.collections.describe(collection, this.#call);
    if (this.#current === undefined && !isChanged && readDefinition(state, collection) === undefined)
      throw collectionError({ kind: 'refused', collection, reason: 'undefined' });
    return this.#current !== undefined;
  }

  async readCurrent(
    id: string,
    knownVersion: VersionSummary | undefined,
  ): Promise<VersionSummary | undefined> {
    if (this.#current === undefined) return undefined;
    const keyField = (this.#definition ?? this.#current).key;
    const query = { kind: 'get', collection: this.#name, keyField, key: keyOf(id) } as const;
    const { result, revision } = await this.#client.machine(COLLECTION_REQUESTS).query(query, this.#call);
    const { document } = accepted<{ readonly document?: string }>(result);
    if (document === undefined) return undefined;
    // The query does not return the document's own revision, so a transaction without writes checks whether the
    // document is still at the known version.
    if (knownVersion !== undefined) {
      const txn = {
        kind: 'txn',
        compare: [this.#isUnchanged(id, keyField, knownVersion)],
        success: [],
        failure: [],
      } as const;
      const { result: compared } = await this.#client.machine(TXN_REQUESTS).command(txn, this.#call);
      if (compared.kind === 'txn' && compared.succeeded) return knownVersion;
    }
    return this.summarize({ value: Buffer.from(document), revision });
  }

  begin(state: ReadSpaces, { hasLostAll }: { readonly hasLostAll: boolean }): Iterable<string> {
    this.#definition = readDefinition(state, this.#name) ?? this.#definition;
    this.#wasDropped = hasLostAll;
    return hasLostAll ? Array.from(documentKeysOf(state, this.#name), (key) => JSON.stringify(key)) : [];
  }

  nameOf(id: string): string {
    return String(keyOf(id));
  }

  async reverse({ id, current, earlier }: Reversal, ttlMs = 0): Promise<ReversalOutcome> {
    const definition = present(this.#definition, 'a document has its collection');
    const collection = this.#name;
    const keyField = definition.key;
    if (this.#wasDropped && this.#current === undefined) await (this.#defined ??= this.#define(definition));
    const key = keyOf(id);
    const unchanged = this.#isUnchanged(id, keyField, current);
    const body: CollectionCommand =
      earlier === undefined
        ? { kind: 'delete', collection, keyField, key }
        : {
            kind: 'write',
            collection,
            mode: 'replace',
            document: Buffer.from(earlier.read()).toString(),
            ttlMs,
          };
    const success = [{ kind: 'command', machine: COLLECTIONS, body }] as const;
    const txn = { kind: 'txn', compare: [unchanged], success, failure: [] } as const;
    const { result } = await this.#client.machine(TXN_REQUESTS).command(txn, this.#call);
    if (result.kind === 'txn') return { kind: result.succeeded ? 'done' : 'changed' };
    const reason = isCollectionRefusal(result.result)
      ? collectionError(result.result).message
      : result.message;
    return { kind: 'refused', reason };
  }

  #isUnchanged(id: string, keyField: string, version: VersionSummary | undefined): DocumentsComparison {
    const from = encodeKey(keyOf(id));
    return {
      target: 'documents',
      collection: this.#name,
      index: primaryIndex(keyField),
      from,
      to: `${from}\0`,
      ...(version === undefined ? { count: 0 } : { count: 1, revision: version.revision }),
    };
  }

  /** Creates a dropped collection again, with its indexes. */
  async #define(definition: CollectionDefinition): Promise<void> {
    const collection = this.#name;
    const machine = this.#client.machine(COLLECTION_REQUESTS);
    accepted((await machine.command({ kind: 'define', collection, definition }, this.#call)).result);
  }
}

function keyOf(id: string): DocumentKey {
  return JSON.parse(id) as DocumentKey;
}
