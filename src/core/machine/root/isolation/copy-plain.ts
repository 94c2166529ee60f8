import { PlainnessError, VALUE_DEPTH_MAX, ValueTooLargeError } from '../../../records/size-of.ts';
import { RECORD_BYTES_MAX } from '../../framework/limits.ts';
import { discardPromise } from '../../framework/synchronous.ts';

/** The exact limits are checked later. These stop a cyclic value, or one that repeats a large part, from using all memory. */
const DEPTH_MAX = 2 * VALUE_DEPTH_MAX;
const BYTES_MAX = 2 * RECORD_BYTES_MAX;
/** No part counts for more than in `sizeOf`. */
const OBJECT_BYTES = 4;

/** `copyPlain` or `copyCanonical`. */
export type Copy = <T>(value: T) => T;

interface Pass {
  /** Remaining budget. */
  bytes: number;
  readonly isCanonical: boolean;
}

/**
 * Returns a deep copy, as a round trip through the disk would: getters become fields, a `Buffer` a `Uint8Array`, and -0
 * becomes 0. Parts that are not plain stay as they are, for `sizeOf` to reject.
 *
 * @throws PlainnessError, ValueTooLargeError
 */
export function copyPlain<T>(value: T): T {
  if (typeof value !== 'object' && value !== 0) return value;
  return copyPart(value, 0, { bytes: BYTES_MAX, isCanonical: false }) as T;
}

/**
 * Like `copyPlain`, and gives every NaN the same bits. Those of a computed NaN depend on the processor and on how V8 has
 * optimized the code, and nodes compare hashes of them.
 */
export function copyCanonical<T>(value: T): T {
  return copyPart(value, 0, { bytes: BYTES_MAX, isCanonical: true }) as T;
}

function copyPart(value: unknown, depth: number, pass: Pass): unknown {
  if (pass.isCanonical && Number.isNaN(value)) return Number.NaN;
  if (typeof value !== 'object' || value === null) return value === 0 ? 0 : value;
  if (depth >= DEPTH_MAX)
    throw new PlainnessError(`a record or result is nested deeper than ${VALUE_DEPTH_MAX}`);
  if (Array.isArray(value)) return copyItems(value, depth, pass);
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype === Object.prototype || prototype === null) return copyFields(value, depth, pass);
  if (value instanceof Uint8Array) {
    spend(pass, value.length);
    return new Uint8Array(value);
  }
  discardPromise(value);
  return value;
}

function copyItems(items: readonly unknown[], depth: number, pass: Pass): unknown[] {
  const { length } = items;
  spend(pass, length);
  const copy: unknown[] = [];
  for (let at = 0; at < length; at++) copy.push(copyPart(items[at], depth + 1, pass));
  return copy;
}

function copyFields(fields: object, depth: number, pass: Pass): object {
  const copy: Record<string, unknown> = {};
  let count = 0;
  for (const name in fields) {
    if (name === '__proto__') throw new PlainnessError('a record or result has a field named __proto__');
    copy[name] = copyPart((fields as Readonly<Record<string, unknown>>)[name], depth + 1, pass);
    count++;
  }
  spend(pass, count);
  return copy;
}

function spend(pass: Pass, bytes: number): void {
  pass.bytes -= OBJECT_BYTES + bytes;
  if (pass.bytes < 0) throw new ValueTooLargeError(`a record or result has more than ${BYTES_MAX} bytes`);
}
