/** A model of a collection that shares no code with the product: a map of documents, filtered and sorted for each query. */

import * as fc from 'fast-check';
import { z } from 'zod';
import {
  type DefinedCollection,
  defineCollection,
} from '../../../src/client/collection/define-collection.ts';

type Key = string | number;
type Value = Key | Date | null;

export interface Item {
  id: Key;
  group: string;
  code?: string | null | undefined;
  rank?: number | null | undefined;
  place?: { at?: Date | undefined; floor?: number | undefined } | undefined;
}

const FIELDS = {
  id: ['id'],
  byCode: ['code'],
  byGroup: ['group', 'rank'],
  byPlace: ['place.at', 'id'],
  bySlot: ['group', 'place.floor'],
} as const;
type IndexName = keyof typeof FIELDS;

export interface ItemTypes {
  document: Item;
  input: Item;
  key: Key;
  indexes: Record<IndexName, readonly Value[]>;
}

export const items = defineCollection('items', {
  schema: z.object({
    id: z.union([z.string(), z.number()]),
    group: z.string(),
    code: z.string().nullish(),
    rank: z.number().nullish(),
    place: z.object({ at: z.date().optional(), floor: z.number().optional() }).optional(),
  }),
  key: 'id',
  ignoreUndefined: true,
  indexes: {
    byCode: { on: FIELDS.byCode, unique: true, collation: 'binary' },
    byGroup: { on: FIELDS.byGroup, missing: 'omit' },
    byPlace: { on: FIELDS.byPlace, missing: 'omit' },
    bySlot: { on: FIELDS.bySlot, unique: true, missing: 'omit' },
  },
}) as unknown as DefinedCollection<ItemTypes>;

export type Write =
  | {
      readonly kind: 'insert' | 'upsert' | 'replace';
      readonly item: Item;
      readonly ttlMs: number | undefined;
    }
  | { readonly kind: 'update'; readonly item: Item; readonly ttlMs: number | undefined }
  | { readonly kind: 'delete'; readonly item: Item; readonly ttlMs?: undefined };

type Bound = Exclude<Value, null>;

export interface Query {
  readonly index: IndexName;
  readonly range: {
    equal: Value[];
    gt?: Bound;
    gte?: Bound;
    lt?: Bound;
    lte?: Bound;
    startsWith?: string;
    startsWithIgnoreCase?: string;
  };
  readonly reverse: boolean;
  readonly limit: number;
}

const VALUES = {
  id: [-1.5, 0, 2, 10, '10', '2', 'a', 'A', 'a\0', 'é/#'],
  group: ['', 'a', 'A', 'ab', 'B'],
  code: [null, 'x', 'X', 'x\0', 'xy', 'y'],
  rank: [null, -10, -0.5, 0, 9, 10],
  'place.at': [new Date(-1), new Date(0), new Date(1e15)],
  'place.floor': [1, 2, 3],
} as const;

/** Few values, so that documents collide. An optional field may be absent, or explicitly undefined. */
const item: fc.Arbitrary<Item> = fc.record(
  {
    id: fc.constantFrom(...VALUES.id),
    group: fc.constantFrom(...VALUES.group),
    code: fc.constantFrom(undefined, ...VALUES.code),
    rank: fc.constantFrom(undefined, ...VALUES.rank),
    place: fc.option(
      fc.record(
        {
          at: fc.constantFrom(undefined, ...VALUES['place.at']),
          floor: fc.constantFrom(undefined, ...VALUES['place.floor']),
        },
        { requiredKeys: [] },
      ),
      { nil: undefined },
    ),
  },
  { requiredKeys: ['id', 'group'] },
);

export const anyWrite: fc.Arbitrary<Write> = fc.oneof(
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('delete'), item }) },
  {
    weight: 5,
    arbitrary: fc.record({
      kind: fc.constantFrom('insert', 'upsert', 'replace', 'update'),
      item,
      ttlMs: fc.constantFrom(undefined, undefined, 1_000, 3_000, Infinity),
    }),
  },
);

export const anyQuery: fc.Arbitrary<Query> = fc
  .tuple(fc.constantFrom(...(Object.keys(FIELDS) as IndexName[])), fc.constantFrom(0, 0, 0, 1, 1, 2))
  .chain(([index, length]) => {
    const values = FIELDS[index].map((field): readonly Value[] => VALUES[field]);
    const equal = fc.tuple(...values.slice(0, length).map((each) => fc.constantFrom(...each)));
    const next = (values[length] ?? []).filter((value) => value !== null);
    const texts = next.filter((value) => typeof value === 'string');
    const bound = (...names: string[]) =>
      next.length === 0
        ? fc.constant({})
        : fc.dictionary(fc.constantFrom(...names), fc.constantFrom(...(names.length > 1 ? next : texts)), {
            maxKeys: 2,
          });
    const bounds = fc.oneof(
      fc.constant({}),
      bound('gt', 'gte', 'lt', 'lte'),
      ...(texts.length > 0 ? [bound('startsWith')] : []),
      ...(texts.length > 0 && index !== 'id' && index !== 'byCode' && index !== 'byPlace'
        ? [bound('startsWithIgnoreCase')]
        : []),
    );
    const range = fc.tuple(equal, bounds).map(([first, rest]) => ({ equal: first, ...rest }));
    return fc.record({
      index: fc.constant(index),
      range,
      reverse: fc.boolean(),
      limit: fc.integer({ min: 1, max: 4 }),
    });
  });

export class Model {
  readonly #stored: Map<Key, { readonly item: Item; readonly leftMs: number }>;

  constructor(from?: Model) {
    this.#stored = new Map(from === undefined ? [] : from.#stored);
  }

  get(key: Key): Item | undefined {
    return this.#stored.get(key)?.item;
  }

  /** Applies a write. Returns its result, or the name of the index that refuses it. */
  write({ kind, item: given, ttlMs }: Write): { readonly result: unknown } | { readonly duplicate: string } {
    const before = this.#stored.get(given.id);
    if (kind === 'delete') return { result: this.#stored.delete(given.id) };
    if (kind === 'update' && before === undefined) return { result: undefined };
    if (kind === 'insert' && before !== undefined) return { duplicate: 'id' };
    const base = kind === 'replace' ? undefined : before?.item;
    const nested = given.place && { place: defined({ ...base?.place, ...defined(given.place) }) };
    const after = defined({ ...base, ...defined(given), ...nested });
    const duplicate = (['byCode', 'bySlot'] as const).find((index) => {
      const equal = valuesOf(after, index);
      if (equal.some((value) => value === null || value === undefined)) return false;
      return this.select({ index, range: { equal: equal as Value[] } }).some(({ id }) => id !== after.id);
    });
    if (duplicate !== undefined) return { duplicate };
    this.#stored.set(after.id, { item: after, leftMs: ttlMs ?? before?.leftMs ?? Infinity });
    return { result: kind === 'insert' || kind === 'update' ? after : { created: before === undefined } };
  }

  advance(ms: number): void {
    for (const [key, { item: each, leftMs }] of this.#stored) {
      if (leftMs <= ms) this.#stored.delete(key);
      else this.#stored.set(key, { item: each, leftMs: leftMs - ms });
    }
  }

  select({ index, range, reverse = false }: Pick<Query, 'index' | 'range'> & { reverse?: boolean }): Item[] {
    const isAlphabetical = (at: number): boolean =>
      index !== 'id' && index !== 'byCode' && at < FIELDS[index].length;
    const found = Array.from(this.#stored.values(), (each) => each.item).filter((each) => {
      const values = valuesOf(each, index);
      if (values.includes(undefined)) return false;
      const { equal, gt, gte, lt, lte, startsWith, startsWithIgnoreCase } = range;
      if (equal.some((value, at) => compare(values[at], value, false) !== 0)) return false;
      const [next, isFolded] = [values[equal.length], isAlphabetical(equal.length)];
      const holds = (bound: Bound | undefined, ...signs: number[]): boolean =>
        bound === undefined ||
        (typeRank(next) === typeRank(bound) && signs.includes(compare(next, bound, isFolded)));
      if (startsWith !== undefined) return typeof next === 'string' && next.startsWith(startsWith);
      if (startsWithIgnoreCase !== undefined)
        return typeof next === 'string' && next.toLowerCase().startsWith(startsWithIgnoreCase.toLowerCase());
      return holds(gt, 1) && holds(gte, 0, 1) && holds(lt, -1) && holds(lte, 0, -1);
    });
    found.sort((one, other) => {
      const others = [...valuesOf(other, index), other.id];
      const signs = [...valuesOf(one, index), one.id].map((value, at) =>
        compare(value, others[at], isAlphabetical(at)),
      );
      return signs.find((sign) => sign !== 0) ?? 0;
    });
    return reverse ? found.reverse() : found;
  }
}

function valuesOf(each: Item, index: IndexName): (Value | undefined)[] {
  const flat = { ...each, 'place.at': each.place?.at, 'place.floor': each.place?.floor };
  return FIELDS[index].map((field) => flat[field]);
}

function typeRank(value: Value | undefined): number {
  return value === null ? 0 : ['number', 'object', 'string'].indexOf(typeof value) + 1;
}

/** The alphabetical order of these few values is that of the English locale, once NUL counts as a character. */
function compare(one: Value | undefined, other: Value | undefined, isAlphabetical: boolean): number {
  if (typeRank(one) !== typeRank(other)) return Math.sign(typeRank(one) - typeRank(other));
  if (typeof one !== 'string' || typeof other !== 'string') return Math.sign(Number(one) - Number(other));
  if (isAlphabetical) return Math.sign(ENGLISH.compare(one.replace('\0', '!'), other.replace('\0', '!')));
  return Buffer.compare(Buffer.from(one), Buffer.from(other));
}

const ENGLISH = new Intl.Collator('en');

function defined<Fields extends object>(fields: Fields): Fields {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as Fields;
}
