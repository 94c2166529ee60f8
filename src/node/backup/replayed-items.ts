/** Reads keys and documents from a replayed state. The results are copies, so that the state can be released. */

import {
  documentPrefix,
  type DocumentRecord,
  readCollection,
} from '../../core/machine/features/collection/collection-records.ts';
import { COLLECTIONS } from '../../core/machine/features/collection/collection-requests.ts';
import type {
  CollectionDefinition,
  DocumentKey,
} from '../../core/machine/features/collection/collection-types.ts';
import { definitionOf, encodeKey } from '../../core/machine/features/collection/index-keys.ts';
import { getKv } from '../../core/machine/store/keys/kv-records.ts';
import { KV } from '../../core/machine/store/keys/kv-types.ts';
import { prefixEnd } from '../../core/records/records.ts';
import type { ReadSpaces } from '../../core/records/spaces.ts';
import type { Revision } from '../../lib/base/flavor.ts';

/** One version of a key or a document. */
export interface ItemVersion {
  readonly value: Uint8Array;
  readonly revision: Revision;
  /** Log time at which it expires. */
  readonly expiresMs?: number | undefined;
  readonly isLeased?: boolean;
}

/** @param key - a binary string */
export function readKeyVersion(state: ReadSpaces, key: string): ItemVersion | undefined {
  const record = getKv(state.space(KV), key);
  if (record === undefined) return undefined;
  const { value, modRevision: revision, life: expiry } = record;
  const version = { value: Uint8Array.from(value), revision };
  return typeof expiry === 'string' ? { ...version, isLeased: true } : { ...version, expiresMs: expiry };
}

export function readDocumentVersion(
  state: ReadSpaces,
  name: string,
  key: DocumentKey,
): ItemVersion | undefined {
  const records = state.space(COLLECTIONS);
  const collection = readCollection(records, name);
  const record = collection && records.get<DocumentRecord>(documentPrefix(collection) + encodeKey(key));
  return record && { revision: record[0], value: Buffer.from(record[1]), expiresMs: record[2] ?? undefined };
}

/** Returns a collection's definition without its failed indexes; undefined if it does not exist. */
export function readDefinition(state: ReadSpaces, name: string): CollectionDefinition | undefined {
  const collection = readCollection(state.space(COLLECTIONS), name);
  if (collection === undefined) return undefined;
  return {
    key: collection.key,
    indexes: collection.indexes.filter((index) => index.state !== 'failed').map(definitionOf),
  };
}

export function* documentKeysOf(state: ReadSpaces, name: string): Generator<DocumentKey> {
  const records = state.space(COLLECTIONS);
  const collection = readCollection(records, name);
  if (collection === undefined) return;
  const prefix = documentPrefix(collection);
  for (const [, [, text]] of records.range<DocumentRecord>(prefix, prefixEnd(prefix)))
    yield (JSON.parse(text) as Readonly<Record<string, unknown>>)[collection.key] as DocumentKey;
}
