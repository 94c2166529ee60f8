/** Notices fields whose imported type is probably not what the application expects. */

import type { Client } from '../../client/client.ts';
import { type PlainObject, valueIn } from '../../client/collection/plain-objects.ts';
import { fieldShape, hasKind } from '../../client/collection/shape/shape-variants.ts';
import type { CallOptions } from '../../client/options.ts';
import type { CollectionStatus } from '../../core/machine/features/collection/collection-types.ts';
import type { Conversion } from './convert-fields.ts';
import { type FieldType, LOCAL_TYPES, toType } from './field-types.ts';

/** Compares the types of indexed values, and finds text that looks like another type. */
export class TypeSurvey {
  /** The fields of the documents that `readStored` has seen. */
  readonly storedFields: Set<string> = new Set();
  /** For the key and each indexed field, the types of its values so far. */
  readonly #indexed = new Map<string, Set<string>>();
  /** For each field that stays text, the types to which all its values could be converted. */
  readonly #lookalikes = new Map<string, readonly FieldType[]>();
  /** The fields of `--type` that no document has had so far. */
  readonly #unseen: Set<string>;
  readonly #suspects: readonly FieldType[];
  readonly #conversion: Conversion;

  /** @param suspects - the types that the file's format cannot express */
  constructor(key: string, suspects: readonly FieldType[], conversion: Conversion) {
    this.#indexed.set(key, new Set());
    this.#suspects = conversion.defined === undefined ? suspects : [];
    this.#unseen = new Set(conversion.types.keys());
    this.#conversion = conversion;
  }

  /** Notes the stored types. An index sorts by type, so its two ends show them. */
  async readStored(
    client: Client,
    { name, key, indexes }: CollectionStatus,
    call: CallOptions,
  ): Promise<void> {
    for (const field of indexes.flatMap(({ on }) => on)) this.#indexed.set(field, new Set());
    const collection = await client.collections.open(name, { ...call, defaults: false });
    // An index on a list can only be read by its items.
    const readable = indexes.filter(({ state, each }) => state === 'ready' && each === undefined);
    for (const index of [key, ...readable.map((each) => each.name)]) {
      for (const reverse of [false, true]) {
        const { documents } = await collection.query(index, { ...call, reverse });
        for (const field of documents.flatMap((each) => Object.keys(each))) this.storedFields.add(field);
        for (const [field, types] of this.#indexed)
          for (const each of documents) types.add(typeAt(each, field));
      }
    }
  }

  add(document: PlainObject, line: number): void {
    for (const field of this.#unseen)
      if (Object.hasOwn(document, field) || valueIn(document, field.split('.')) !== undefined)
        this.#unseen.delete(field);
    for (const [field, types] of this.#indexed) {
      const type = typeAt(document, field);
      const others = [...types].filter((each) => each !== '');
      if (type !== '' && others.length > 0 && !types.has(type)) {
        const problem = `line ${line}: ${field} has the type ${type}, but its index holds the type ${others.join(' and ')}`;
        this.#conversion.warn(
          `index ${field}`,
          `${problem}, and a query finds only one type; convert it with --type or --schema`,
        );
      }
      types.add(type);
    }
    for (const [field, value] of Object.entries(document)) {
      const types = this.#lookalikes.get(field) ?? this.#suspects;
      if (value === null || value === '' || types.length === 0) continue;
      const isDeclared =
        this.#conversion.types.has(field) || hasKind(fieldShape(this.#conversion.shape, field), 'text');
      // Digits with a leading zero are an id or a postal code, which must stay text.
      const mayConvert = typeof value === 'string' && !/^0\d+$/.test(value) && !isDeclared;
      this.#lookalikes.set(
        field,
        mayConvert ? types.filter((type) => toType(value, type) !== undefined) : [],
      );
    }
  }

  /** Refuses the flags that name a column which none of the added documents has. */
  checkFlags(): void {
    const { unseen, defined, refuse } = this.#conversion;
    for (const column of unseen)
      refuse(`column ${column}`, `--rename or --ignore names ${column}, which no document has`);
    if (defined === undefined)
      for (const field of this.#unseen)
        refuse(`type ${field}`, `--type names ${field}, which no document has`);
  }

  /** Warns about text that looks like another type, once all documents are added. */
  finish(): void {
    const flags = [...this.#lookalikes].flatMap(([field, [type]]) =>
      type === undefined ? [] : `${field}=${type}`,
    );
    for (const [field, [first, second]] of this.#lookalikes)
      if ([first, second].every((type) => type !== undefined && LOCAL_TYPES.includes(type)))
        this.#conversion.warn(
          `format ${field}`,
          `${field} fits both ${first} and ${second}; choose the right one for --type`,
        );
    if (flags.length > 0)
      this.#conversion.warn(
        'text',
        `some fields stay text; to convert them, add --schema or --type ${flags.join()}`,
      );
  }
}

/** Returns the name of a value's type; empty for null and for a missing field. */
function typeAt(document: PlainObject, field: string): string {
  const value = valueIn(document, field.split('.'));
  if (value === undefined || value === null) return '';
  if (value instanceof Date) return 'date';
  if (value instanceof Uint8Array) return 'bytes';
  return typeof value === 'string' ? 'text' : typeof value;
}
