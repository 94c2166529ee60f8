/** Builds key-value commands and queries in the form that nodes expect. */

import { BATCH_FIELD_BYTES_MAX } from '../../core/machine/framework/limits.ts';
import type {
  KvCommand,
  KvExpectation,
  KvFenced,
  KvExpiryOptions,
  KvQueryRequest,
  KvRangeDetails,
} from '../../core/machine/store/keys/kv-types.ts';
import type { Revision } from '../../lib/base/flavor.ts';
import { isObject } from '../../lib/base/is-object.ts';
import { requireArgument, wrongArgument } from '../../lib/base/require-argument.ts';
import { withoutUndefined } from '../../lib/base/without-undefined.ts';
import { type Bytes, toBinary, toKey, toValue } from '../bytes.ts';
import { LazyBody } from '../calls/call.ts';
import { toLeaseId } from '../lease/lease-id.ts';
import type {
  DeleteOptions,
  Expectation,
  KeyRange,
  ListOptions,
  PutOptions,
  RangeOptions,
  RevisionOptions,
} from './key-types.ts';

/**
 * Creates a put command. Text that is too long for a batch is encoded only when the command is sent, since thousands
 * of commands may be queued until then.
 *
 * @param expect - condition of the put; undefined for none
 */
export function putCommand(
  key: Bytes,
  value: Bytes,
  options: PutOptions,
  expect?: KvExpectation,
): KvCommand | LazyBody {
  const name = toKey(key);
  const { previous } = options ?? {};
  const expiry = expiryOptions(options ?? {});
  const make = (): KvCommand => {
    const command = { kind: 'put', key: name, value: toValue(value) } as const;
    const put = previous === true ? { ...command, previous } : command;
    const withExpiry = expiry === undefined ? put : { ...put, ...expiry };
    return expect === undefined ? withExpiry : { ...withExpiry, expect };
  };
  return typeof value === 'string' && value.length > BATCH_FIELD_BYTES_MAX
    ? new LazyBody(name, value, make)
    : make();
}

function expiryOptions({
  ttlMs,
  lease,
  keepTtl,
  fence,
}: PutOptions): (KvExpiryOptions & KvFenced) | undefined {
  if (ttlMs === undefined && lease === undefined && keepTtl !== true && fence === undefined) return undefined;
  return {
    ...(fence !== undefined && { fence }),
    ...(ttlMs !== undefined && { ttlMs }),
    ...(lease !== undefined && { lease: toLeaseId(typeof lease === 'object' ? lease?.id : lease) }),
    ...(keepTtl === true && { keepTtl }),
  };
}

export function deleteCommand(key: Bytes, options: DeleteOptions): KvCommand & { kind: 'delete' } {
  const { previous, fence } = options ?? {};
  const command = { kind: 'delete', key: toKey(key), ...(fence !== undefined && { fence }) } as const;
  return previous === true ? { ...command, previous } : command;
}

export function deleteRangeCommand(range: KeyRange): KvCommand & { kind: 'delete-prefix' | 'delete-range' } {
  const bounds = toBounds(range);
  return 'prefix' in bounds ? { kind: 'delete-prefix', ...bounds } : { kind: 'delete-range', ...bounds };
}

export function getQuery(key: Bytes, options?: RevisionOptions): KvQueryRequest {
  const revision = options?.revision;
  const get = { kind: 'get', key: toKey(key) } as const;
  return revision === undefined ? get : { ...get, revision };
}

export function rangeQuery(range: KeyRange, options: RangeOptions): KvQueryRequest {
  const { limit, reverse, keysOnly } = options ?? {};
  return {
    kind: 'range',
    ...toBounds(range),
    ...(limit === undefined ? {} : { limit }),
    ...(reverse === true ? { reverse } : {}),
    ...(keysOnly === true ? { keysOnly } : {}),
    ...detailsOf(options),
  };
}

export function countQuery(range: KeyRange, options: KvRangeDetails): KvQueryRequest {
  return { kind: 'range', ...toBounds(range), countOnly: true, ...detailsOf(options) };
}

/**
 * @param revision - revision to read at; undefined for the latest
 * @param after - last key or common prefix of the previous page
 */
export function listQuery(
  prefix: Bytes,
  { delimiter = '/', limit, keysOnly }: ListOptions,
  revision: Revision | undefined,
  after: string | undefined,
): KvQueryRequest {
  return {
    kind: 'list',
    prefix: toBinary(prefix),
    delimiter: toBinary(delimiter),
    ...withoutUndefined({ limit, keysOnly, revision, after }),
  };
}

function detailsOf(options: KvRangeDetails): KvRangeDetails {
  const { revision, sortBy, createRevisionMin, createRevisionMax, modRevisionMin, modRevisionMax } =
    options ?? {};
  return withoutUndefined({
    revision,
    sortBy,
    createRevisionMin,
    createRevisionMax,
    modRevisionMin,
    modRevisionMax,
  });
}

type Bounds = { readonly prefix: string } | { readonly from: string; readonly to?: string };

export function toBounds(range: KeyRange): Bounds {
  if (!isObject(range) || ArrayBuffer.isView(range))
    throw wrongArgument(
      range,
      'an object',
      'a range of keys',
      "{ prefix: 'user/' } or { from: 'a', to: 'n' }",
    );
  if ('prefix' in range) return { prefix: toBinary(range.prefix) };
  const from = toBinary(range.from);
  return range.to === undefined ? { from } : { from, to: toBinary(range.to) };
}

export function toExpectation(expect: Expectation): KvExpectation {
  requireArgument(expect, 'an object', 'the condition', "kv.compareAndSet(key, { value: 'old' }, 'new')");
  const { value, ...numbers } = expect;
  return value === undefined ? numbers : { ...numbers, value: toValue(value) };
}
