import { MalformedMessage, type MessageReader } from './message-reader.ts';
import type { MessageWriter } from './message-writer.ts';

/** Codec of a field value, for protobuf and JSON. */
export interface ValueCodec<Value> {
  /** Protobuf wire type: 0 for a varint, 2 for length-delimited bytes. */
  readonly wire: 0 | 2;
  /** Default value of an absent field. It is omitted when encoding. */
  readonly none: Value;
  isNone(value: Value): boolean;
  read(reader: MessageReader): Value;
  write(writer: MessageWriter, value: Value): void;
  toJson(value: Value): unknown;
  /** @throws MalformedMessage */
  fromJson(json: unknown): Value;
}

const BASE64 = /^[\w+/-]*={0,2}$/;
const EMPTY: Uint8Array = Buffer.alloc(0);

const bytes: ValueCodec<Uint8Array> = {
  wire: 2,
  none: EMPTY,
  isNone: ({ length }) => length === 0,
  read: (reader) => reader.bytes(),
  write: (writer, value) => {
    writer.raw(value);
    writer.unsigned(value.length);
  },
  toJson: (value) => Buffer.from(value.buffer, value.byteOffset, value.length).toString('base64'),
  fromJson: (json) =>
    typeof json === 'string' && isBase64(json)
      ? Buffer.from(json, 'base64')
      : throwMalformed('a Base64 string', json),
};

const text: ValueCodec<string> = {
  wire: 2,
  none: '',
  isNone: (value) => value === '',
  read: (reader) => {
    const value = reader.bytes();
    return Buffer.from(value.buffer, value.byteOffset, value.length).toString();
  },
  write: (writer, value) => {
    const before = writer.length;
    writer.text(value);
    writer.endPart(before);
  },
  toJson: (value) => value,
  fromJson: (json) => (typeof json === 'string' ? json : throwMalformed('a text', json)),
};

const flag: ValueCodec<boolean> = {
  wire: 0,
  none: false,
  isNone: (value) => !value,
  read: (reader) => reader.unsigned() !== 0,
  write: (writer) => writer.byte(1),
  toJson: (value) => value,
  fromJson: (json) => (typeof json === 'boolean' ? json : throwMalformed('true or false', json)),
};

/** A count, revision or time: a signed 64-bit integer. Values beyond 2 ** 53 are clamped to a safe integer. */
const integer: ValueCodec<number> = {
  wire: 0,
  none: 0,
  isNone: (value) => value === 0,
  read: (reader) => reader.signed(),
  write: (writer, value) =>
    value >= 0 ? writer.unsigned(value) : writer.unsigned64(BigInt.asUintN(64, BigInt(value))),
  toJson: String,
  fromJson: (json) =>
    Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, Number(wholeNumber(json)))),
};

/** An unsigned 32-bit integer. JSON shows it as a number, whereas 64-bit integers are strings. */
const unsigned32: ValueCodec<number> = { ...integer, toJson: (value) => value };

/** A lease or watch id: a signed 64-bit integer. */
const leaseId: ValueCodec<bigint> = {
  wire: 0,
  none: 0n,
  isNone: (value) => value === 0n,
  read: (reader) => BigInt.asIntN(64, reader.unsigned64()),
  write: (writer, value) => writer.unsigned64(BigInt.asUintN(64, value)),
  toJson: String,
  fromJson: (json) => BigInt.asIntN(64, wholeNumber(json)),
};

/** A member or cluster id: an unsigned 64-bit integer. */
const memberId: ValueCodec<bigint> = {
  ...leaseId,
  read: (reader) => reader.unsigned64(),
  fromJson: (json) => BigInt.asUintN(64, wholeNumber(json)),
};

/** TypeScript type of each scalar field kind in the `*_MESSAGES` tables. */
export interface Scalars {
  readonly bytes: Uint8Array;
  readonly text: string;
  readonly flag: boolean;
  readonly integer: number;
  readonly unsigned32: number;
  readonly leaseId: bigint;
  readonly watchId: bigint;
  readonly memberId: bigint;
}

export const SCALARS: { readonly [Name in keyof Scalars]: ValueCodec<Scalars[Name]> } = {
  bytes,
  text,
  flag,
  integer,
  unsigned32,
  leaseId,
  watchId: leaseId,
  memberId,
};

/** Returns the codec of an enum whose values are numbered from 0. An unknown number decodes to the first value. */
export function enumCodec(names: readonly string[]): ValueCodec<string> {
  const [first = ''] = names;
  return {
    wire: 0,
    none: first,
    isNone: (value) => value === first,
    read: (reader) => names[reader.unsigned()] ?? first,
    write: (writer, value) => writer.unsigned(names.indexOf(value)),
    toJson: (value) => value,
    fromJson: (json) =>
      names.find((name, at) => json === name || json === at) ??
      throwMalformed(`one of ${names.join(', ')}`, json),
  };
}

/** Whether the text is valid base64. The check is needed because `Buffer.from` decodes any text without an error. */
function isBase64(text: string): boolean {
  return text.length % 4 === 0 && BASE64.test(text);
}

function wholeNumber(json: unknown): bigint {
  const isWhole = typeof json === 'string' ? /^-?\d{1,20}$/.test(json) : Number.isInteger(json);
  return isWhole ? BigInt(json as string | number) : throwMalformed('an integer', json);
}

function throwMalformed(expected: string, json: unknown): never {
  throw new MalformedMessage(`${JSON.stringify(json)} is not ${expected}`);
}
