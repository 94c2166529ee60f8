import { isRecord } from '../../../lib/base/is-object.ts';
import { MalformedMessage, MessageReader } from './message-reader.ts';
import type { MessageWriter } from './message-writer.ts';
import type { ValueCodec } from './value-codecs.ts';

interface Field {
  readonly name: string;
  /** Protobuf field number. */
  readonly number: number;
  readonly kind: ValueCodec<unknown>;
}

type Values = Readonly<Record<string, unknown>>;

/** Table-driven codec for one protobuf message type. It also serves as the `ValueCodec` where the message is nested. */
export class MessageCodec<Read, Written = Read> implements ValueCodec<Written | undefined> {
  readonly wire = 2;
  readonly none = undefined;
  #fields: readonly Field[] = [];
  readonly #byNumber: (Field | undefined)[] = [];
  readonly #byJsonName = new Map<string, Field>();
  #missing: Values = {};

  /** Defines the fields. Call this before any other method. */
  define(fields: readonly Field[]): void {
    this.#fields = fields;
    this.#missing = Object.fromEntries(fields.map(({ name, kind }) => [name, kind.none]));
    for (const field of fields) {
      this.#byNumber[field.number] = field;
      this.#byJsonName.set(field.name, field);
      // JSON may also spell `range_end` as `rangeEnd`.
      const other = field.name.replaceAll(/_([a-z])/g, (_, letter: string) => letter.toUpperCase());
      this.#byJsonName.set(other, field);
    }
  }

  get fields(): readonly Field[] {
    return this.#fields;
  }

  /**
   * Decodes a whole message. Its byte fields are views into `message`, not copies.
   *
   * @throws MalformedMessage
   */
  decode(message: Uint8Array): Read {
    return this.#readFields(new MessageReader(message)) as Read;
  }

  /** Encodes a whole message into the writer. */
  encode(writer: MessageWriter, message: Written): void {
    const values = message as Values;
    for (let at = this.#fields.length - 1; at >= 0; at--) {
      const { name, number, kind } = this.#fields[at] as Field;
      const value = values[name];
      if (value === undefined || kind.isNone(value)) continue;
      if (kind instanceof RepeatedCodec) kind.writeItems(writer, value as readonly unknown[], number);
      else {
        kind.write(writer, value);
        writer.unsigned(number * 8 + kind.wire);
      }
    }
  }

  isNone(message: Written | undefined): boolean {
    return message === undefined;
  }

  read(reader: MessageReader): Written {
    return reader.part(() => this.#readFields(reader)) as Written;
  }

  write(writer: MessageWriter, message: Written): void {
    const before = writer.length;
    this.encode(writer, message);
    writer.endPart(before);
  }

  /** Converts a message to JSON. As in etcd, fields with default values are omitted. */
  toJson(message: Written): Values {
    const values = message as Values;
    const json: Record<string, unknown> = {};
    for (const { name, kind } of this.#fields) {
      const value = values[name];
      if (value !== undefined && !kind.isNone(value)) json[name] = kind.toJson(value);
    }
    return json;
  }

  /**
   * Parses a message from JSON. As in etcd, unknown fields are ignored.
   *
   * @throws MalformedMessage
   */
  fromJson(json: unknown): Written & Read {
    if (!isRecord(json)) throw new MalformedMessage(`${JSON.stringify(json)} is not an object`);
    const values: Record<string, unknown> = { ...this.#missing };
    for (const [name, value] of Object.entries(json)) {
      const field = this.#byJsonName.get(name);
      if (field !== undefined && value !== null) values[field.name] = field.kind.fromJson(value);
    }
    return values as Written & Read;
  }

  #readFields(reader: MessageReader): Values {
    const values: Record<string, unknown> = { ...this.#missing };
    while (!reader.isAtEnd) {
      const tag = reader.unsigned();
      const wireType = tag % 8;
      const field = this.#byNumber[Math.floor(tag / 8)];
      if (field === undefined) reader.skip(wireType);
      else if (field.kind instanceof RepeatedCodec)
        values[field.name] = field.kind.readMore(reader, wireType, values[field.name] as readonly unknown[]);
      else if (wireType === field.kind.wire) values[field.name] = field.kind.read(reader);
      else throw new MalformedMessage(`${field.name} has the wire type ${wireType}`);
    }
    return values;
  }
}

/** Codec of a repeated field. */
export class RepeatedCodec<Item> implements ValueCodec<readonly Item[]> {
  readonly wire = 2;
  readonly none: readonly Item[] = [];
  readonly #kind: ValueCodec<Item>;

  constructor(kind: ValueCodec<Item>) {
    this.#kind = kind;
  }

  isNone(items: readonly Item[]): boolean {
    return items.length === 0;
  }

  read(reader: MessageReader): readonly Item[] {
    return this.readMore(reader, this.wire, this.none);
  }

  /** Reads more items of a repeated field and appends them to `before`. Numbers may arrive one at a time or packed. */
  readMore(reader: MessageReader, wireType: number, before: readonly Item[]): readonly Item[] {
    const items = before === this.none ? [] : (before as Item[]);
    if (wireType === this.#kind.wire) items.push(this.#kind.read(reader));
    else if (wireType === this.wire) reader.part(() => this.#readAll(reader, items));
    else throw new MalformedMessage(`a list has the wire type ${wireType}`);
    return items;
  }

  /** Writes all items in packed encoding, which only numbers support. */
  write(writer: MessageWriter, items: readonly Item[]): void {
    const before = writer.length;
    for (const item of items.toReversed()) this.#kind.write(writer, item);
    writer.endPart(before);
  }

  writeItems(writer: MessageWriter, items: readonly Item[], number: number): void {
    const start = number * 8 + this.wire;
    if (this.#kind.wire === 0) {
      this.write(writer, items);
      writer.unsigned(start);
      return;
    }
    for (let at = items.length - 1; at >= 0; at--) {
      this.#kind.write(writer, items[at] as Item);
      writer.unsigned(start);
    }
  }

  toJson(items: readonly Item[]): unknown {
    return items.map((item) => this.#kind.toJson(item));
  }

  fromJson(json: unknown): readonly Item[] {
    if (!Array.isArray(json)) throw new MalformedMessage(`${JSON.stringify(json)} is not a list`);
    return json.map((item) => this.#kind.fromJson(item));
  }

  #readAll(reader: MessageReader, items: Item[]): void {
    while (!reader.isAtEnd) items.push(this.#kind.read(reader));
  }
}
