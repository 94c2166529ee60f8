import { ERROR_FACTS, type ErrorCode, type Outcome } from '../lib/base/errors.ts';
import { type FrameFields, violation } from './message-bytes.ts';
import { BODY_DEPTH_MAX } from './wire-limits.ts';

/**
 * Largest integer accepted in a frame. No index, term, revision or count comes near it, so a larger value is an attack
 * or a bug. JavaScript integers are exact up to 2^53, so an accepted value can still be incremented safely.
 */
export const WIRE_INTEGER_MAX: number = 2 ** 48;

const OUTCOMES: readonly Outcome[] = ['applied', 'not-applied', 'unknown'];

/**
 * Reads and validates the untrusted fields of one row (the array that encodes a frame), in order. If any field has
 * the wrong type or is out of range, the whole message is rejected.
 *
 * @throws StoreError PROTOCOL_VIOLATION, naming the frame and the field
 */
export class FieldReader {
  readonly #frame: string;
  readonly #row: FrameFields;
  #at: number;

  constructor(frame: string, row: FrameFields, skip: number) {
    this.#frame = frame;
    this.#row = row;
    this.#at = skip;
  }

  /** Reads an integer from `min`, 0 by default, to `max`. */
  integer(name: string, min = 0, max: number = WIRE_INTEGER_MAX): number {
    return this.#integer(name, this.#next(), min, max);
  }

  optionalInteger(name: string, min = 0, max: number = WIRE_INTEGER_MAX): number | undefined {
    return this.#absent() ? undefined : this.integer(name, min, max);
  }

  /** Reads an optional integer at the end of the frame. Returns undefined if it is absent. */
  lastInteger(name: string): number | undefined {
    return this.#at === this.#row.length ? undefined : this.integer(name);
  }

  /** Whether all fields have been read. A row may end before its optional fields. */
  get isAtEnd(): boolean {
    return this.#at === this.#row.length;
  }

  /** Reads a list of non-negative integers. */
  integers(name: string, lengthMax: number): readonly number[] {
    const values = this.list(name, lengthMax);
    return values.map((value) => this.#integer(name, value, 0, WIRE_INTEGER_MAX));
  }

  /** A string of at most `lengthMax` characters. */
  text(name: string, lengthMax: number): string {
    const value = this.#next();
    if (typeof value !== 'string' || value.length > lengthMax) {
      throw this.#wrong(name, `a string of at most ${lengthMax} characters`);
    }
    return value;
  }

  /** A list of strings of at most `lengthMax` characters each. */
  texts(name: string, countMax: number, lengthMax: number): readonly string[] {
    return this.list(name, countMax).map((value) => {
      if (typeof value === 'string' && value.length <= lengthMax) return value;
      throw this.#wrong(name, `a list of strings of at most ${lengthMax} characters`);
    });
  }

  optionalText(name: string, lengthMax: number): string | undefined {
    return this.#absent() ? undefined : this.text(name, lengthMax);
  }

  /** Reads a binary string, with one character per byte. */
  binaryText(name: string, lengthMax: number): string {
    const value = this.text(name, lengthMax);
    for (let at = 0; at < value.length; at++) {
      if (value.charCodeAt(at) > 0xff) throw this.#wrong(name, 'a string of one character per byte');
    }
    return value;
  }

  optionalBinaryText(name: string, lengthMax: number): string | undefined {
    return this.#absent() ? undefined : this.binaryText(name, lengthMax);
  }

  flag(name: string): boolean {
    const value = this.#next();
    if (typeof value !== 'boolean') throw this.#wrong(name, 'true or false');
    return value;
  }

  bytes(name: string): Uint8Array {
    const value = this.#next();
    if (!(value instanceof Uint8Array)) throw this.#wrong(name, 'bytes');
    return value;
  }

  /** One of the strings in `choices`. */
  choice<T extends string>(name: string, choices: readonly T[]): T {
    const value = this.#next();
    const choice = choices.find((candidate) => candidate === value);
    if (choice === undefined) throw this.#wrong(name, `one of ${choices.join(', ')}`);
    return choice;
  }

  code(name: string): ErrorCode {
    const value = this.#next();
    if (typeof value !== 'string' || !Object.hasOwn(ERROR_FACTS, value))
      throw this.#wrong(name, 'an error code');
    return value as ErrorCode;
  }

  outcome(name: string): Outcome {
    return this.choice(name, OUTCOMES);
  }

  list(name: string, lengthMax: number): readonly unknown[] {
    const value = this.#next();
    if (!Array.isArray(value) || value.length > lengthMax) {
      throw this.#wrong(name, `a list of at most ${lengthMax} items`);
    }
    return value;
  }

  /** Reads a list of nested rows (arrays of fields), calling `read` for each. */
  rows<T>(name: string, lengthMax: number, read: (fields: FieldReader) => T): readonly T[] {
    return this.list(name, lengthMax).map((item) => {
      if (!Array.isArray(item)) throw this.#wrong(name, 'a list of rows');
      return readRow(`${this.#frame} ${name}`, item, 0, read);
    });
  }

  /** Reads a nested row (an array of fields) with `read`. Returns undefined if the field is null. */
  optionalRow<T>(name: string, read: (fields: FieldReader) => T): T | undefined {
    return this.#absent() ? undefined : this.row(name, read);
  }

  row<T>(name: string, read: (fields: FieldReader) => T): T {
    const row = this.#next();
    if (!Array.isArray(row)) throw this.#wrong(name, 'a row');
    return readRow(`${this.#frame} ${name}`, row, 0, read);
  }

  /** Reads a field of any type without validating it. The codec has already verified that it is plain data. */
  plain(name: string): unknown {
    if (this.#at >= this.#row.length) throw this.#wrong(name, 'there');
    return this.#next();
  }

  /**
   * Reads plain data nested at most `BODY_DEPTH_MAX` deep. The limit leaves room to nest the value further, in the log,
   * in snapshots and in events.
   */
  body(name: string): unknown {
    const value = this.plain(name);
    if (!isShallow(value, BODY_DEPTH_MAX)) throw this.#wrong(name, `nested at most ${BODY_DEPTH_MAX} deep`);
    return value;
  }

  /** Rejects the row if it has unread fields. */
  end(): void {
    if (this.#at !== this.#row.length) {
      throw violation(`${this.#frame} has ${this.#row.length} fields instead of ${this.#at}`);
    }
  }

  /** Whether the next field is null; if so, consumes it. */
  #absent(): boolean {
    if (this.#row[this.#at] !== null) return false;
    this.#at++;
    return true;
  }

  #integer(name: string, value: unknown, min: number, max: number): number {
    if (typeof value !== 'number' || !Number.isSafeInteger(value) || value < min || value > max) {
      throw this.#wrong(name, `an integer from ${min} to ${max}`);
    }
    return value;
  }

  #next(): unknown {
    return this.#row[this.#at++];
  }

  #wrong(name: string, expected: string): Error {
    return violation(`${this.#frame}: ${name} must be ${expected}`);
  }
}

/**
 * Decodes a row (an array of fields) with `read`, after skipping its first `skip` fields. `read` must consume all
 * remaining fields.
 */
export function readRow<T>(
  frame: string,
  row: FrameFields,
  skip: number,
  read: (fields: FieldReader) => T,
): T {
  const fields = new FieldReader(frame, row, skip);
  const value = read(fields);
  fields.end();
  return value;
}

function isShallow(value: unknown, depthMax: number): boolean {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return true;
  if (depthMax === 0) return false;
  // Avoids copying the items to an array, since this runs for every request.
  if (Array.isArray(value)) return value.every((item) => isShallow(item, depthMax - 1));
  for (const name in value) {
    if (!isShallow((value as Readonly<Record<string, unknown>>)[name], depthMax - 1)) return false;
  }
  return true;
}
