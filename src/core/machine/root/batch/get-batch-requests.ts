/**
 * A batch of gets: one client's concurrent reads of single keys as one query, with one consistency and one reply. It never
 * enters the log.
 *
 * The reply has only successful reads. The node omits a get that it would refuse, or whose value does not fit, and the client
 * then sends that get alone. So every error of a get has one source.
 */

import { isBinary } from '../../../../lib/base/binary-string.ts';
import { isObject } from '../../../../lib/base/is-object.ts';
import { BATCH_FIELD_BYTES_MAX } from '../../framework/limits.ts';
import type { KvEntry, KvLife, KvQueryResult } from '../../store/keys/kv-types.ts';

/** Maximum number of gets in a batch. Several batches fill a client's window, so that it and the node work at once. */
export const BATCH_GETS_MAX = 128;

export interface GetBatch {
  readonly kind: 'gets';
  readonly keys: readonly string[];
}

/** The entry of each get, in order, or an empty row if its key does not exist. A get with null, or beyond the end, is omitted. */
export type GetBatchResult = readonly (EntryRow | readonly [] | null)[];

type EntryRow = readonly [
  value: Uint8Array,
  createRevision: number,
  modRevision: number,
  version: number,
  life?: KvLife,
];

/** Whether an unparsed query is a get that a batch can carry: it has a valid, short key, and no option. */
export function isBatchGet(machine: string, query: unknown): query is { kind: 'get'; key: string } {
  return machine === 'kv' && hasOnly(query, 'get', 'key') && isBatchKey(query['key']);
}

/** Whether a query is a batch of gets. */
export function isGetBatch(machine: string, query: unknown): query is GetBatch {
  return machine === 'kv' && isObject(query) && query['kind'] === 'gets' && Array.isArray(query['keys']);
}

/** Whether an unparsed query is a valid batch of gets. The parser of `kv` refuses an invalid one as an unknown query. */
export function isValidGetBatch(machine: string, query: unknown): query is GetBatch {
  if (!isGetBatch(machine, query) || !hasOnly(query, 'gets', 'keys')) return false;
  const { keys } = query;
  return keys.length >= 1 && keys.length <= BATCH_GETS_MAX && keys.every(isBatchKey);
}

export function packEntry(entry: KvEntry | undefined): EntryRow | readonly [] {
  if (entry === undefined) return [];
  const { value, createRevision, modRevision, version, life } = entry;
  return life === undefined
    ? [value, createRevision, modRevision, version]
    : [value, createRevision, modRevision, version, life];
}

/** Returns the result that the get would have had alone. */
export function unpackEntry(key: string, row: EntryRow | readonly []): KvQueryResult {
  if (row.length === 0) return { kind: 'get' };
  const [value, createRevision, modRevision, version, expiry] = row;
  const entry = { key, value, createRevision, modRevision, version };
  return { kind: 'get', entry: expiry === undefined ? entry : { ...entry, life: expiry } };
}

function hasOnly(query: unknown, kind: string, field: string): query is Readonly<Record<string, unknown>> {
  if (!isObject(query) || query['kind'] !== kind) return false;
  for (const name in query) if (name !== 'kind' && name !== field) return false;
  return true;
}

function isBatchKey(key: unknown): boolean {
  return typeof key === 'string' && key !== '' && key.length <= BATCH_FIELD_BYTES_MAX && isBinary(key);
}
