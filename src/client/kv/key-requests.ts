/** Builds key-value commands and queries in the form that nodes expect. */

import { BATCH_FIELD_BYTES_MAX } from '../../core/machine/framework/limits.ts';
import type {
  KvCommand,
  KvExpectation,
  KvPut,
  KvQueryRequest,
  KvRangeDetails,
} from '../../core/machine/store/keys/kv-types.ts';
import { isPlainPut } from '../../core/machine/store/kv/kv-requests.ts';
import type { Revision } from '../../lib/base/flavor.ts';
import { readFields } from '../../lib/base/read-fields.ts';
import { requireArgument } from '../../lib/base/require-argument.ts';
import { withoutUndefined } from '../../lib/base/without-undefined.ts';
import { type Bytes, toBinary, toKey, toValue } from '../bytes.ts';
import { LazyBody } from '../calls/call.ts';
import type { PackedPut, PutPacker } from '../calls/packed-put.ts';
import { toLeaseId } from '../lease/lease-id.ts';
import type {
  DeleteOptions,
  Expectation,
  ListOptions,
  PutOptions,
  RangeOptions,
  RevisionOptions,
} from './key-types.ts';
import type { Bounds } from './read-range.ts';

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
  const fields = putFields(options);
  const make = (): KvCommand => {
    const put = { kind: 'put', key: name, value: toValue(value), ...fields } as const;
    return expect === undefined ? put : { ...put, expect };
  };
  return typeof value === 'string' && value.length > BATCH_FIELD_BYTES_MAX
    ? new LazyBody(name, value, make)
    : make();
}

/** Creates a put without a condition. A small one without options is packed for a batch at once. */
export function packedPutCommand(
  packer: PutPacker,
  key: Bytes,
  value: Bytes,
  options: PutOptions,
): KvCommand | LazyBody | PackedPut {
  const put = { kind: 'put', key: toKey(key), value, ...putFields(options) };
  return (isPlainPut(put) ? packer.pack(put.key, value) : undefined) ?? putCommand(key, value, options);
}

/** Packs a put without options. Returns undefined if it is large or invalid; `packedPutCommand` then has its error. */
export function packValidPut(packer: PutPacker, key: Bytes, value: Bytes): PackedPut | undefined {
  try {
    return packer.pack(toKey(key), value);
  } catch {
    return undefined;
  }
}

/** Returns the options that are fields of a put's command. */
function putFields({ previous, fence, ttlMs, lease, keepTtl }: PutOptions): Partial<KvPut> {
  const fields: { -readonly [Name in keyof KvPut]?: KvPut[Name] } = {};
  if (previous === true) fields.previous = previous;
  if (fence !== undefined) fields.fence = fence;
  if (ttlMs !== undefined) fields.ttlMs = ttlMs;
  if (lease !== undefined) fields.lease = toLeaseId(typeof lease === 'object' ? lease?.id : lease);
  if (keepTtl === true) fields.keepTtl = keepTtl;
  return fields;
}

export function deleteCommand(key: Bytes, options: DeleteOptions): KvCommand & { kind: 'delete' } {
  const { previous, fence } = options;
  const command = { kind: 'delete', key: toKey(key), ...(fence !== undefined && { fence }) } as const;
  return previous === true ? { ...command, previous } : command;
}

export function getQuery(key: Bytes, { revision }: RevisionOptions): KvQueryRequest {
  const get = { kind: 'get', key: toKey(key) } as const;
  return revision === undefined ? get : { ...get, revision };
}

export function rangeQuery(bounds: Bounds, options: RangeOptions): KvQueryRequest {
  const { limit, reverse, keysOnly } = options;
  return {
    kind: 'range',
    ...bounds,
    ...(limit === undefined ? {} : { limit }),
    ...(reverse === true ? { reverse } : {}),
    ...(keysOnly === true ? { keysOnly } : {}),
    ...detailsOf(options),
  };
}

export function countQuery(bounds: Bounds, options: KvRangeDetails): KvQueryRequest {
  return { kind: 'range', ...bounds, countOnly: true, ...detailsOf(options) };
}

/**
 * @param revision - revision to read at; undefined for the latest
 * @param after - last key or common prefix of the previous page
 */
export function listQuery(
  prefix: Bytes,
  { delimiter = '/', pageSize: limit, keysOnly }: ListOptions,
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
  const { revision, sortBy, createRevisionMin, createRevisionMax, modRevisionMin, modRevisionMax } = options;
  return withoutUndefined({
    revision,
    sortBy,
    createRevisionMin,
    createRevisionMax,
    modRevisionMin,
    modRevisionMax,
  });
}

export function toExpectation(expect: Expectation): KvExpectation {
  requireArgument(expect, 'an object', 'the condition', "kv.compareAndSet(key, { value: 'old' }, 'new')");
  const known = { value: true, modRevision: true, version: true } as const;
  const { value, ...numbers } = readFields(expect, {
    call: 'a compare-and-swap',
    argument: 'condition',
    known,
  });
  return value === undefined ? numbers : { ...numbers, value: toValue(value) };
}
