import { hasMoreFields } from '../../lib/base/has-more-fields.ts';
import { PackedValue } from './record-packer.ts';

/** Maximum nesting depth of a value that a state machine stores or returns. */
export const VALUE_DEPTH_MAX = 60;
/**
 * Additional nesting levels that the store's own records may add around a state machine's value.
 * `VALUE_DEPTH_MAX + WRAPPING_DEPTH_MAX` stays within the codec's depth limit.
 */
export const WRAPPING_DEPTH_MAX = 2;

const NUMBER_BYTES = 9;
const HEADER_BYTES = 5;

/**
 * Returns the approximate stored size of a plain value, which is the same on every node and after a reload.
 *
 * Also verifies that the value is plain: null, booleans, numbers, well-formed strings, bytes, and arrays and plain
 * objects of them. Anything else would not survive a round trip through the disk.
 *
 * @throws PlainnessError that says what is not plain
 */
export function sizeOf(value: unknown, depth = 0): number {
  switch (typeof value) {
    case 'number':
      return NUMBER_BYTES;
    case 'boolean':
      return 1;
    case 'string':
      return HEADER_BYTES + sizeOfText(value);
    case 'object':
      return value === null ? 1 : HEADER_BYTES + sizeOfObject(value, depth);
    default:
      throw new PlainnessError(`a record or result holds ${typeof value}, which is no plain value`);
  }
}

/**
 * Like `sizeOf`, but allows `WRAPPING_DEPTH_MAX` more nesting levels. For the store's own records that wrap an already
 * checked result of a state machine, and so must always be accepted.
 */
export function sizeOfRecord(value: unknown): number {
  return sizeOf(value, -WRAPPING_DEPTH_MAX);
}

/** Returns the length of a string. Rejects a string with a lone surrogate, which storing would change. */
function sizeOfText(text: string): number {
  if (!text.isWellFormed())
    throw new PlainnessError('a record or result holds a string with half a character');
  return text.length;
}

function sizeOfObject(value: object, depth: number): number {
  if (depth >= VALUE_DEPTH_MAX)
    throw new PlainnessError(`a record or result is nested deeper than ${VALUE_DEPTH_MAX}`);
  if (value instanceof Uint8Array) return value.length;
  if (Array.isArray(value)) {
    let bytes = 0;
    // An index loop is faster than `for of`. Both read an array hole as undefined.
    for (let at = 0; at < value.length; at++) {
      const item: unknown = value[at];
      bytes += typeof item === 'number' ? NUMBER_BYTES : sizeOf(item, depth + 1);
    }
    return bytes;
  }
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype !== Object.prototype && prototype !== null) {
    if (value instanceof PackedValue) return value.size - HEADER_BYTES;
    throw new PlainnessError('a record or result holds an object of a class, which is no plain value');
  }
  let bytes = 0;
  // `for in` visits only own fields here, because the prototype is `Object.prototype` or null.
  for (const name in value) {
    if (name === '__proto__') throw new PlainnessError('a record or result has a field named __proto__');
    bytes += 1 + sizeOfText(name) + sizeOf((value as Readonly<Record<string, unknown>>)[name], depth + 1);
  }
  return bytes;
}

/** Size limits for a value that a state machine stores or returns. */
export interface ValueLimits {
  /** Maximum size of the value in bytes, by `sizeOf`. */
  readonly bytesMax: number;
  /** Maximum number of fields in one object. */
  readonly fieldsMax: number;
}

/**
 * Rejects a value that would later be too large for a message or a snapshot.
 *
 * @param what - name of the value in the error message, such as `the result`
 * @param bytes - size of the value, by `sizeOf`
 * @throws ValueTooLargeError that names the limit
 */
export function checkSize(what: string, value: unknown, bytes: number, limits: ValueLimits): void {
  const { bytesMax, fieldsMax } = limits;
  if (bytes > bytesMax) throw new ValueTooLargeError(`${what} has ${bytes} bytes, and may have ${bytesMax}`);
  // Each field counts for at least two bytes, so a value of at most `2 * fieldsMax` bytes needs no field count.
  if (bytes > 2 * fieldsMax && hasMoreFields(value, fieldsMax)) {
    throw new ValueTooLargeError(`${what} holds an object of more than ${fieldsMax} fields`);
  }
}

/** Thrown when a state machine stores or returns a value that is too large. It is reported in the command's outcome. */
export class ValueTooLargeError extends Error {
  override readonly name: string = 'ValueTooLargeError';
}

/**
 * Thrown when a state machine stores or returns a value that is not plain data. This is a bug in the state machine, and
 * is reported in the command's outcome.
 */
export class PlainnessError extends Error {
  override readonly name: string = 'PlainnessError';
}
