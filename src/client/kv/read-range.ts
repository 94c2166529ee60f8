import { deletedParts, type KeyBounds, sparedPrefixes } from '../../core/machine/store/keys/kv-limits.ts';
import type { KvCommand } from '../../core/machine/store/keys/kv-types.ts';
import { prefixEnd } from '../../core/records/records.ts';
import { isObject } from '../../lib/base/is-object.ts';
import { badRequest, readUntypedFields, requireSelector } from '../../lib/base/read-fields.ts';
import { wrongArgument } from '../../lib/base/require-argument.ts';
import { type Bytes, toBinary } from '../bytes.ts';
import type { DeletedRange, KeyRange } from './key-types.ts';

/** A range in the form that a node expects. */
export type Bounds = { readonly prefix: string } | { readonly from: string; readonly to?: string };

export type RangeDeletion = KvCommand & { readonly kind: 'delete-prefix' | 'delete-range' };

const FIELDS = { prefix: true, from: true, to: true } as const;
const ADVICE = 'A range is either { prefix } or { from, to }, and options are a separate argument.';
const ALL_ADVICE = 'To delete all keys, write deleteRange({ all: true }). For an open end, omit the bound.';

/** @throws StoreError BAD_REQUEST if the range has a field that its form does not use, such as `to` beside `prefix` */
export function readRange(range: KeyRange, call: string): Bounds {
  const { prefix, from, to } = fieldsOf(range, call, FIELDS);
  if (prefix === undefined)
    return { from: toBinary(from as Bytes), ...(to !== undefined && { to: toBinary(to) }) };
  if (from === undefined && to === undefined) return { prefix: toBinary(prefix) };
  throw badRequest(
    `the range of ${call} has both "prefix" and "${from === undefined ? 'to' : 'from'}"`,
    ADVICE,
  );
}

/**
 * Returns the commands that delete a range.
 *
 * @throws StoreError BAD_REQUEST if a bound is unset or empty
 */
export function readDeletedRange(range: DeletedRange, call: string): readonly RangeDeletion[] {
  const { all, ...bounds } = fieldsOf(range, call, { ...FIELDS, all: true });
  for (const name in FIELDS)
    if (name in range) requireSelector(Reflect.get(range, name), `"${name}" in ${call}`, ALL_ADVICE);
  const hasBounds = Object.keys(bounds).length > 0;
  if (all === undefined ? !hasBounds : all !== true || hasBounds)
    throw badRequest(`the range of ${call} must be { prefix }, { from, to } or { all: true }`, ALL_ADVICE);
  const keys = (bounds.prefix === undefined ? { from: '', ...bounds } : bounds) as KeyRange;
  return deletionsOf(readRange(keys, call));
}

/** Returns the commands that delete the keys within these bounds. Nodes of 0.24 do not spare Kvorum's own by themselves. */
export function deletionsOf(bounds: Bounds): readonly RangeDeletion[] {
  return deletedRanges(bounds).map((each) =>
    'prefix' in each ? { kind: 'delete-prefix', ...each } : { kind: 'delete-range', ...each },
  );
}

/** Returns the ranges that a deletion covers: the given one, or its parts around Kvorum's own keys. It also takes text. */
export function deletedRanges(range: Bounds): readonly Bounds[] {
  const whole = boundsOf(range);
  if (sparedPrefixes(whole).length === 0) return [range];
  return deletedParts(whole).map(([from, to]) => ({ from, ...(to !== undefined && { to }) }));
}

/** Returns the first key of a range, and the first one after it. */
export function boundsOf(range: Bounds): KeyBounds {
  return 'prefix' in range ? [range.prefix, prefixEnd(range.prefix)] : [range.from, range.to];
}

function fieldsOf(
  range: unknown,
  call: string,
  known: object,
): Partial<Record<keyof typeof FIELDS, Bytes>> & { readonly all?: unknown } {
  if (!isObject(range) || ArrayBuffer.isView(range))
    throw wrongArgument(
      range,
      'an object',
      'a range of keys',
      "{ prefix: 'user/' } or { from: 'a', to: 'n' }",
    );
  return readUntypedFields(range, { call, argument: 'range', known, advice: ADVICE });
}
