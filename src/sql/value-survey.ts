/**
 * Counts the kinds of the stored values at each path. DuckDB's `from_json` rounds or nulls a value that does not fit the type that
 * it is given, so a type is chosen only after every value has been seen. Counts let a type narrow again when values are removed.
 */

import { declaredNames, fieldShape, itemShape, kindOf } from '../client/collection/shape/shape-variants.ts';
import type { DocumentKey, Shape, ShapeKind } from '../core/machine/features/collection/collection-types.ts';
import type { JsonObject } from '../core/machine/features/collection/document-json.ts';
import { parseDate } from '../lib/codec/iso-date.ts';
import { compareKeys } from './document-blocks.ts';
import type { NamedKeys } from './named-keys.ts';

/** The kinds of value, in the order of a union's members. */
const KINDS = [
  'number',
  'bigint',
  'text',
  'boolean',
  'date',
  'bytes',
  'list',
  'set',
  'map',
  'object',
] as const;

export type Kind = (typeof KINDS)[number];

/** `inexact` counts values that the SQL type of their kind cannot hold, such as an invalid date. */
type Trait = ShapeKind | 'fraction' | 'not finite' | `inexact ${ShapeKind}`;

/** One pass over one document. */
export interface Visit {
  readonly key: DocumentKey;
  /** Adds the document, removes it, or only finds the position of its fields. */
  readonly weight: 1 | -1 | 0;
  /** Whether the document follows all that were added before. */
  readonly isLast: boolean;
  /** The keys that are surveyed however many siblings they have, in lower case. */
  readonly named: NamedKeys;
  /** Collects the paths that have lost their first document. */
  readonly unplaced: Set<ValueSurvey>;
  /** Number of paths that this pass has placed. */
  placed: number;
}

/** An object with more fields has data as its keys, and stays JSON. */
const STRUCT_FIELDS_MAX = 200;
/** Further keys are surveyed separately only if a statement names them. The surplus proves an object wide even after some removals. */
const SURVEYED_FIELDS_MAX = 2 * STRUCT_FIELDS_MAX;

/** The contents of tagged values that their SQL types hold exactly. */
const CONTENTS: Partial<Record<ShapeKind, RegExp>> = {
  number: /^(?:NaN|-?Infinity)$/,
  bigint: /^-?\d{1,38}$/,
  bytes: /^[A-Za-z\d+/]*={0,2}$/,
  date: /^(?:\d{4}|[+-]\d{6})-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d{1,6})?(?:Z|[+-]\d\d:\d\d)$/,
};

/** The values at one path of a collection's documents. */
export class ValueSurvey {
  readonly path: string;
  fields: Map<string, ValueSurvey> = new Map();
  /** The items of lists and sets, and the entries of maps with text keys as if they were objects. */
  readonly inner: { list?: ValueSurvey; set?: ValueSurvey; map?: ValueSurvey } = {};
  readonly #counts: Partial<Record<Trait, number>> = {};
  #total = 0;
  #declared: ShapeKind | undefined;
  /** The values of all fields that have no survey of their own. */
  #skipped: ValueSurvey | undefined;
  /** Fields are ordered by the first document that has them, and then as in that document. */
  #first: Visit | undefined;
  #rank = 0;

  constructor(path: string) {
    this.path = path;
  }

  get kinds(): readonly Kind[] {
    return KINDS.filter((kind) => this.has(kind) || kind === this.#declared);
  }

  has(trait: Trait): boolean {
    return (this.#counts[trait] ?? 0) > 0;
  }

  /** Whether the SQL type of a kind holds all its values. */
  isExact(kind: Kind): boolean {
    if (kind !== 'object') return kind !== 'map' && !this.has(`inexact ${kind}`);
    // A single field `$object` is an escape, and DuckDB's binding loses a field `__proto__`.
    return !this.#isWide() && !this.fields.has('$object') && !this.fields.has('__proto__');
  }

  field(name: string): ValueSurvey {
    let field = this.fields.get(name);
    if (field === undefined) this.fields.set(name, (field = new ValueSurvey(`${this.path}.${name}`)));
    return field;
  }

  countDocument(document: JsonObject, visit: Visit): void {
    for (const name in document) this.field(name).#count(document[name], visit);
  }

  /** Whether keys were skipped anywhere, so that one which a statement names may be unknown. */
  isPartial(): boolean {
    return this.#skipped !== undefined || this.#children().some((child) => child.isPartial());
  }

  /** Whether an object with skipped keys may have stopped being wide, which only a new survey can show. */
  isOutdated(): boolean {
    return (
      (this.#skipped !== undefined && !this.#isWide()) || this.#children().some((child) => child.isOutdated())
    );
  }

  /** Removes the paths that no document has, and what `declare` has added. Orders the fields. */
  settle(): void {
    this.#declared = undefined;
    if (this.fields.size > 0)
      this.fields = new Map(
        [...this.fields]
          .filter(([, field]) => field.#total > 0)
          .sort(([, a], [, b]) => compareKeys(a.#first?.key ?? 0, b.#first?.key ?? 0) || a.#rank - b.#rank),
      );
    for (const child of this.#children()) child.settle();
  }

  /** Adds the fields that a shape declares. Where no document has a value, its kind counts if it has only one. */
  declare(shape: Shape): void {
    const declared = new Set(shape.map(({ kind }) => (kind === 'integer' ? 'number' : kind)));
    for (const kind of ['null', 'absent'] as const) declared.delete(kind);
    if (this.kinds.length === 0 && declared.size === 1) [this.#declared] = declared;
    for (const name of declaredNames(shape)) this.field(name).declare(fieldShape(shape, name));
    for (const kind of ['list', 'set'] as const)
      if (declared.has(kind)) this.innerOf(kind).declare(itemShape(shape));
  }

  innerOf(kind: 'list' | 'set' | 'map'): ValueSurvey {
    return (this.inner[kind] ??= new ValueSurvey(kind === 'map' ? this.path : `${this.path}[]`));
  }

  /** Returns the paths that have values of several kinds, outside wide objects and maps. */
  mixedPaths(): readonly string[] {
    const { kinds } = this;
    if (kinds.length > 1) return [this.path];
    return kinds.every((kind) => this.isExact(kind))
      ? this.#children().flatMap((child) => child.mixedPaths())
      : [];
  }

  /** Adds the values of another path, for an expression that has those of both. */
  include(other: ValueSurvey): this {
    this.#total += other.#total;
    for (const [trait, count] of Object.entries(other.#counts)) this.#add(trait as Trait, count);
    for (const [name, field] of other.fields) this.field(name).include(field);
    for (const [kind, inner] of Object.entries(other.inner)) this.innerOf(kind as 'list').include(inner);
    if (other.#skipped !== undefined) this.#skippedFields().include(other.#skipped);
    return this;
  }

  /** Returns the values that a computed key can select: those of all fields, text keys of maps, and items of lists. */
  anyField(): ValueSurvey {
    const { map, list } = this.inner;
    const fields = [this, map].flatMap((each) => (each ? [...each.fields.values(), each.#skipped] : []));
    const all = new ValueSurvey(`${this.path}.*`);
    for (const field of [...fields, list]) if (field !== undefined) all.include(field);
    return all;
  }

  #skippedFields(): ValueSurvey {
    return (this.#skipped ??= new ValueSurvey(`${this.path}.*`));
  }

  #isWide(): boolean {
    return [...this.fields.values()].filter((field) => field.#total > 0).length > STRUCT_FIELDS_MAX;
  }

  #children(): readonly ValueSurvey[] {
    return [...Object.values(this.inner), ...this.fields.values(), ...(this.#skipped ? [this.#skipped] : [])];
  }

  #add(trait: Trait, weight: number): void {
    this.#counts[trait] = (this.#counts[trait] ?? 0) + weight;
  }

  #count(json: unknown, visit: Visit): void {
    const { weight } = visit;
    if (this.#total === 0 || !visit.isLast) this.#updateRank(visit);
    this.#total += weight;
    const kind = kindOf(json);
    this.#add(kind, weight);
    if (typeof json === 'number' && !Number.isSafeInteger(json)) this.#add('fraction', weight);
    if (typeof json !== 'object' || json === null) return;
    if (kind === 'object') return this.#countFields(json as JsonObject, visit);
    const content = kind === 'list' ? json : Object.values(json)[0];
    if (kind === 'number') this.#add('not finite', weight);
    if (Array.isArray(content) && (kind === 'list' || kind === 'set'))
      for (const item of content) this.innerOf(kind).#count(item, visit);
    else if (Array.isArray(content) && kind === 'map')
      this.innerOf(kind).#countFields(Object.fromEntries(content.filter(hasTextKey)), visit);
    else if (!isExactContent(kind, content)) this.#add(`inexact ${kind}`, weight);
  }

  #countFields(object: JsonObject, visit: Visit): void {
    for (const name in object) {
      // Once a field has been skipped, admit no new ones: a new name may be a skipped field, whose counts would then be
      // incomplete.
      const hasCapacity = this.#skipped === undefined && this.fields.size < SURVEYED_FIELDS_MAX;
      if (hasCapacity || this.fields.has(name) || visit.named.admit(name.toLowerCase()))
        this.field(name).#count(object[name], visit);
      else this.#skippedFields().#count(object[name], visit);
    }
  }

  #updateRank(visit: Visit): void {
    const { key, weight, unplaced } = visit;
    const first = this.#total === 0 ? undefined : this.#first;
    if (weight < 0) {
      if (this.#total === 1) unplaced.delete(this);
      else if (first?.key === key) unplaced.add(this);
      return;
    }
    const isFirst =
      first === undefined || compareKeys(key, first.key) <= 0 || (weight === 0 && unplaced.has(this));
    if (!isFirst || first === visit) return;
    this.#first = visit;
    this.#rank = visit.placed++;
    unplaced.delete(this);
  }
}

function hasTextKey(entry: unknown): entry is [string, unknown] {
  return Array.isArray(entry) && typeof entry[0] === 'string';
}

function isExactContent(kind: ShapeKind, content: unknown): boolean {
  if (typeof content !== 'string' || CONTENTS[kind]?.test(content) !== true) return false;
  return kind === 'bytes'
    ? content.length % 4 === 0
    : kind !== 'date' || !Number.isNaN(parseDate(content).getTime());
}
