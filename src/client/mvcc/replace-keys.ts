/** Compares two states of some keys, and replaces one by the other in one conditional transaction. */

import { TXN_PARTS_MAX, type TxnRequest, type TxnResult } from '../../core/machine/root/txn/txn-requests.ts';
import {
  REVISION_MESSAGE_LENGTH_MAX,
  type RevisionNote,
} from '../../core/machine/store/history/mvcc-requests.ts';
import { RESERVED_PREFIXES } from '../../core/machine/store/keys/kv-limits.ts';
import { StoreError } from '../../lib/base/errors.ts';
import type { Revision } from '../../lib/base/flavor.ts';
import { badRequest } from '../../lib/base/read-fields.ts';
import { binaryText, type Bytes, fromBinary, toBinary } from '../bytes.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import { copyRequest } from '../copy-request.ts';
import type { KeyValue } from '../kv/key-value.ts';
import type { KvClient } from '../kv/kv-client.ts';
import type { CallOptions, ReadOptions, WriteOptions } from '../options.ts';
import { op } from '../txn/operations.ts';
import { failureOf, sendTxn, Txn } from '../txn/txn.ts';

/** One key, or all keys with a prefix. */
export type KeyOrPrefix = Bytes | { readonly prefix: Bytes };

/** A key whose value differs between two states. */
export interface KeyDifference {
  readonly kind: 'create' | 'change' | 'delete';
  /** The key as text. */
  readonly key: string;
  readonly keyBytes: Uint8Array;
  /** The value in the first state; undefined if the key is created. */
  readonly before: Uint8Array | undefined;
  /** The value in the second state; undefined if the key is deleted. */
  readonly after: Uint8Array | undefined;
}

/** The result of replacing the values of some keys, as a rollback does. */
export type Replacement =
  /** The keys have the wanted values at `revision`. Without differences, nothing was written. */
  | { readonly kind: 'replaced'; readonly revision: Revision; readonly differences: readonly KeyDifference[] }
  /** Nothing was written, because one of the keys was changed after the revision `since`. */
  | { readonly kind: 'conflict'; readonly since: Revision };

/** Values by their keys, which are binary strings. */
export type KeyValues = ReadonlyMap<string, Pick<KeyValue, 'value'> & Partial<Pick<KeyValue, 'expires'>>>;

/** The selected keys at one revision. */
export interface KeySnapshot {
  readonly keys: KeyOrPrefix;
  readonly revision: Revision;
  /** The entries by their keys, which are binary strings. */
  readonly entries: ReadonlyMap<string, KeyValue>;
}

/** Maximum number of keys that one replacement writes. Its two comparisons are parts of the transaction too. */
export const REPLACED_KEYS_MAX: number = TXN_PARTS_MAX - 2;

/** Whether a selection is a single key. */
export function isOneKey(keys: KeyOrPrefix): keys is Bytes {
  return typeof keys !== 'object' || keys === null || ArrayBuffer.isView(keys);
}

/** Reads the keys at one revision: by default, the current one. */
export async function readKeySnapshot(
  kv: KvClient,
  keys: KeyOrPrefix,
  options: ReadOptions & { readonly revision?: Revision },
): Promise<KeySnapshot> {
  keys = copyRequest(keys);
  const entries = new Map<string, KeyValue>();
  if (isOneKey(keys)) {
    const { entry, revision } = await kv.read(keys, options);
    if (entry !== undefined) entries.set(toBinary(keys), entry);
    return { keys, entries, revision: options.revision ?? revision };
  }
  let page = await kv.range(keys, options);
  const { revision = page.revision } = options;
  for (; ; page = await kv.range(page.next, { ...options, revision })) {
    for (const entry of page.entries) entries.set(toBinary(entry.keyBytes), entry);
    if (page.next === undefined) return { keys, entries, revision };
  }
}

/** Returns the keys whose values differ, in key order. */
export function compareValues(before: KeyValues, after: KeyValues): readonly KeyDifference[] {
  return [...new Set([...before.keys(), ...after.keys()])].sort().flatMap((key) => {
    const old = before.get(key)?.value;
    const next = after.get(key)?.value;
    if (old !== undefined && next !== undefined && Buffer.compare(old, next) === 0) return [];
    const kind = old === undefined ? 'create' : next === undefined ? 'delete' : 'change';
    return { kind, key: binaryText(key), keyBytes: fromBinary(key), before: old, after: next };
  });
}

/** @throws StoreError BAD_REQUEST if the selection includes Kvorum's own keys */
export function checkReplaceable(keys: KeyOrPrefix): void {
  const start = toBinary(isOneKey(keys) ? keys : keys.prefix);
  const reserved = RESERVED_PREFIXES.findLast(
    (prefix) => start.startsWith(prefix) || (!isOneKey(keys) && prefix.startsWith(start)),
  );
  if (reserved !== undefined)
    throw badRequest(
      `${JSON.stringify(binaryText(start))} includes Kvorum's own keys under ${reserved}`,
      'Name a key or a prefix of your own, such as config/.',
    );
}

/** @throws StoreError BAD_REQUEST if a revision cannot have this message */
export function checkMessage(message: string | undefined): void {
  if (message === undefined) return;
  const { length } = Array.from(message);
  if (length === 0 || length > REVISION_MESSAGE_LENGTH_MAX)
    throw badRequest(
      `a message must have 1 to ${REVISION_MESSAGE_LENGTH_MAX} characters, not ${length}`,
      'Say in one sentence why the keys change.',
    );
}

/**
 * Writes what differs between a snapshot and the wanted values, unless any of its keys has changed since.
 *
 * @throws StoreError BAD_REQUEST if a key that differs expires, or the differences exceed one transaction
 */
export async function replaceKeys(
  channel: ClusterChannel,
  { keys, revision, entries }: KeySnapshot,
  wanted: KeyValues,
  note: RevisionNote,
  options: CallOptions & Pick<WriteOptions, 'fence'>,
): Promise<Replacement> {
  const differences = compareValues(entries, wanted);
  checkDifferences(differences, entries, wanted);
  const writes = differences.map(({ keyBytes, after }) =>
    after === undefined ? op.delete(keyBytes) : op.put(keyBytes, after),
  );
  const txn = new Txn(channel);
  // In a range, the first comparison finds puts. The second finds deletions, which raise no key's revision.
  const unchanged = isOneKey(keys)
    ? txn.if(keys, 'modRevision', '=', entries.get(toBinary(keys))?.modRevision ?? 0)
    : txn.if(keys, 'modRevision', '<', revision + 1).if(keys, 'count', '=', entries.size);
  const request = unchanged.do(writes).request as TxnRequest;
  // Without differences, there is no revision to describe.
  const noted = differences.length === 0 ? request : { ...request, ...note };
  return await sendTxn(channel, noted, options, (reply): Replacement => {
    const outcome = reply.result as TxnResult;
    if (outcome.kind === 'refused') throw failureOf(outcome, { isKeyWrite: true });
    return outcome.succeeded
      ? { kind: 'replaced', revision: reply.revision, differences }
      : { kind: 'conflict', since: revision };
  }).catch((error: unknown) => Promise.reject(explainSize(error, differences)));
}

function checkDifferences(
  differences: readonly KeyDifference[],
  current: KeyValues,
  wanted: KeyValues,
): void {
  if (differences.length > REPLACED_KEYS_MAX)
    throw badRequest(
      `${differences.length} keys differ, and one transaction changes at most ${REPLACED_KEYS_MAX}; nothing was changed`,
      'Repeat this for each of several longer prefixes.',
    );
  const changed = differences.map(({ keyBytes }) => toBinary(keyBytes));
  const expires = (values: KeyValues, key: string): boolean => values.get(key)?.expires === true;
  // A key that has the wanted value still differs if it would expire, and should not.
  const expiring =
    changed.find((key) => expires(current, key) || expires(wanted, key)) ??
    [...current.keys()].find((key) => expires(current, key) && !expires(wanted, key));
  if (expiring !== undefined)
    throw badRequest(
      `the key ${JSON.stringify(binaryText(expiring))} has or had a TTL or lease; nothing was changed`,
      'Keep keys that expire under another prefix.',
    );
}

/** A node names only the position of an operation in the transaction, which the caller has not written. */
function explainSize(error: unknown, differences: readonly KeyDifference[]): unknown {
  if (
    !(error instanceof StoreError) ||
    (error.code !== 'VALUE_TOO_LARGE' && error.code !== 'FRAME_TOO_LARGE')
  )
    return error;
  const { key } = differences.reduce((one, other) =>
    (other.after?.length ?? 0) > (one.after?.length ?? 0) ? other : one,
  );
  const message = `${error.message}; nothing was changed. The largest value is that of ${JSON.stringify(key)}`;
  return new StoreError(error.code, message, {
    cause: error,
    advice: 'Make the values smaller, or repeat this for each of several longer prefixes.',
  });
}
