import type { TxnResult } from '../../core/machine/root/txn/txn-requests.ts';
import type { KvQueryResult, KvRecord, KvRefusal, KvResult } from '../../core/machine/store/keys/kv-types.ts';
import { prefixEnd } from '../../core/records/records.ts';
import { unreachable } from '../../lib/base/assert.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { type Bytes, fromBinary, toBinary } from '../bytes.ts';
import type { Reply } from '../calls/call.ts';
import { fromLeaseId } from '../lease/lease-id.ts';
import { expectKind, unexpectedKind } from '../machine-client.ts';
import { revisionRefused } from '../revision-refused.ts';
import type {
  ConditionFailed,
  DeleteResult,
  KeyRange,
  KeyTime,
  Page,
  PutResult,
  RangeOptions,
} from './key-types.ts';
import { KeyValue } from './key-value.ts';
import type { Bounds } from './read-range.ts';
/** Converts the nodes' replies to the results of key-value calls. */

export function asPut(key: Bytes, { result, index }: Reply): PutResult {
  const put = result as KvResult;
  if (put.kind === 'refused') throw refusal(put.reason);
  if (put.kind !== 'put') throw unexpectedKind(put.kind);
  const { revision, createRevision, version } = put;
  return { kind: 'put', revision, index, createRevision, version, previous: asKeyValue(key, put.previous) };
}

/** Like `asPut`, for a put without options. Only its missing `previous` would need the key. */
export function asPlainPut(reply: Reply): PutResult {
  return asPut('', reply);
}

export function refusal(reason: KvRefusal): StoreError {
  switch (reason) {
    case 'lease-gone':
      return new StoreError('LEASE_GONE', 'the lease of the key has expired or was revoked');
    case 'lease-full':
      return new StoreError('NO_SPACE', 'the lease has reached its key limit', { advice: FULL_LEASE_ADVICE });
    case 'fenced':
      return new StoreError('LOCK_GONE', 'the lock that the write requires is no longer held');
    case 'no-number':
      return new StoreError('BAD_REQUEST', 'the value of the key is not an integer', { reason });
    case 'too-many-keys':
      return new StoreError('BAD_REQUEST', 'the range has more than 10,000 keys: allow `inParts`');
    default:
      return unreachable(reason);
  }
}

const FULL_LEASE_ADVICE = 'Grant another lease for this key.';

export function asTouched({ result }: Reply): KvResult & { readonly kind: 'touch' } {
  return expectKind(result as KvResult, 'touch');
}

export function asKeyTime(reply: Reply): KeyTime | undefined {
  const { exists, leftMs, lease } = asTouched(reply);
  return exists ? { leftMs, lease: lease === undefined ? undefined : fromLeaseId(lease) } : undefined;
}

export function asDeleted(key: Bytes, { result, revision, index }: Reply): DeleteResult {
  const kvResult = result as KvResult;
  if (kvResult.kind === 'refused') throw refusal(kvResult.reason);
  if (kvResult.kind !== 'delete') throw unexpectedKind(kvResult.kind);
  const previous = asKeyValue(key, kvResult.previous);
  return { kind: 'deleted', revision, index, existed: kvResult.deleted === 1, previous };
}

/** Returns how many keys one command deleted, and whether more remain. */
export function asDeletedKeys({ result }: Reply): KvResult & { readonly kind: 'delete-range' } {
  const kvResult = result as KvResult;
  if (kvResult.kind === 'refused') throw refusal(kvResult.reason);
  return expectKind(kvResult, 'delete-range');
}

/** Like `asDeletedKeys`, but undefined if the range has too many keys for the command. */
export function asDeletedPart(reply: Reply): ReturnType<typeof asDeletedKeys> | undefined {
  const result = reply.result as KvResult;
  return result.kind === 'refused' && result.reason === 'too-many-keys' ? undefined : asDeletedKeys(reply);
}

export function asFailed(key: Bytes, { result, revision, index }: Reply): ConditionFailed | undefined {
  const kvResult = result as KvResult;
  if (kvResult.kind !== 'condition-failed') return undefined;
  return { kind: 'condition-failed', revision, index, current: asKeyValue(key, kvResult.current) };
}

function asKeyValue(key: Bytes, record: KvRecord | undefined): KeyValue | undefined {
  return record === undefined ? undefined : new KeyValue(toBinary(key), record);
}

export function asEntry(reply: Reply): KeyValue | undefined {
  const { entry } = asQueryResult(reply, 'get');
  return entry === undefined ? undefined : KeyValue.of(entry);
}

export function asQueryResult<Kind extends KvQueryResult['kind']>(
  { result }: Reply,
  kind: Kind,
): KvQueryResult & { readonly kind: Kind } {
  const queryResult = result as KvQueryResult;
  if (queryResult.kind === kind) return queryResult as KvQueryResult & { readonly kind: Kind };
  throw queryResult.kind === 'refused' ? revisionRefused(queryResult) : unexpectedKind(queryResult.kind);
}

export function asPage(bounds: Bounds, { reverse, sortBy }: RangeOptions, reply: Reply): Page {
  const { entries, more } = asQueryResult(reply, 'range');
  const { revision, index, staleMs } = reply;
  const last = more && sortBy === undefined ? entries.at(-1)?.key : undefined;
  const next = last === undefined ? undefined : restOf(bounds, last, reverse === true);
  return { entries: entries.map(KeyValue.of), revision, index, staleMs, more, next };
}

/** Returns the part of a range after the last key that was read. */
function restOf(bounds: Bounds, last: string, reverse: boolean): KeyRange {
  const [from, to] =
    'prefix' in bounds ? [bounds.prefix, prefixEnd(bounds.prefix)] : [bounds.from, bounds.to];
  if (reverse) return { from: fromBinary(from), to: fromBinary(last) };
  // The immediate successor of a key is that key followed by a zero byte.
  const next = fromBinary(`${last}\0`);
  return to === undefined ? { from: next } : { from: next, to: fromBinary(to) };
}

/**
 * Returns how many keys a deletion of a range has deleted, or a transaction of such deletions.
 *
 * @throws StoreError BAD_REQUEST if they are too many for a transaction
 */
export function countDeleted(result: unknown): number {
  const outcome = result as TxnResult | (KvResult & { readonly kind: 'delete-range' });
  if (outcome.kind === 'refused') throw refusal('too-many-keys');
  return outcome.kind === 'txn'
    ? outcome.results.reduce((sum: number, each) => sum + countDeleted(each), 0)
    : outcome.deleted;
}
