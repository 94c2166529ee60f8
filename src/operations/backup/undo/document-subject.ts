import type { Client } from '../../../client/client.ts';
import {
  accepted,
  collectionError,
  isCollectionRefusal,
} from '../../../client/collection/collection-errors.ts';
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

/** The documents of a collection, as they are stored: no schema runs. An id is the primary key as JSON. */
export class DocumentSubject implements UndoSubject {
  readonly #client: Client;
  readonly #call: CallOptions;
  readonly #name: string;
  /** The definition as it was last seen: before the window, if it existed then. */
  #definition: CollectionDefinition | undefined;
  #wasDropped = false;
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
    const [collection, keyField] = [this.#name, definition.key];
    if (this.#wasDropped) await (this.#defined ??= this.#define(definition));
    const [key, from] = [keyOf(id), encodeKey(keyOf(id))];
    const unchanged: DocumentsComparison = {
      target: 'documents',
      collection,
      index: primaryIndex(keyField),
      from,
      to: `${from}\0`,
      ...(current === undefined ? { count: 0 } : { count: 1, revision: current.revision }),
    };
    const body: CollectionCommand =
      earlier === undefined
        ? { kind: 'delete', collection, keyField, key }
        : {
            kind: 'write',
            collection,
            mode: 'replace',
            document: Buffer.from(earlier.value).toString(),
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
