import { createHash } from 'node:crypto';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Collation } from '../../../../../src/core/machine/features/collection/collection-types.ts';
import {
  decodeKey,
  encodeKey,
  encodeTextPrefix,
  encodeValue,
  INDEX_END,
} from '../../../../../src/core/machine/features/collection/index-keys.ts';
import { toTypedJson } from '../../../../../src/lib/codec/typed-json.ts';
import { cases } from '../../../../support/cases.ts';

type Value = null | boolean | number | bigint | Date | string | Uint8Array;

const unit = fc.constantFrom(
  '\0',
  '\x01',
  '\x02',
  ' ',
  'a',
  'A',
  'á',
  'a\u0301',
  'b',
  'ß',
  's',
  '\ud7ff',
  '\ud83d',
  '\ude00',
  '\ue000',
  '\uffff',
  '😀',
);
const text = fc.oneof(fc.string({ unit, maxLength: 4 }), fc.string({ unit: 'binary' }));
const years = [
  '-000001-12-31',
  '0000-01-01',
  '1969-12-31',
  '2024-02-29',
  '2024-03-01',
  '9999-12-31',
  '+010000-01-01',
];
/** In the order of the types. */
const TYPES: readonly fc.Arbitrary<Value>[] = [
  fc.constant(null),
  fc.boolean(),
  fc.oneof(
    fc.double({ noNaN: true }),
    fc.constantFrom(-Infinity, -1, -Number.MIN_VALUE, -0, 0, 0.1, 1, Infinity),
  ),
  fc.oneof(fc.bigInt(), fc.bigInt(-110n, 110n)),
  fc.oneof(
    fc.date({ noInvalidDate: true }),
    fc
      .tuple(fc.constantFrom(...years), fc.integer({ min: -2, max: 2 }))
      .map(([day, ms]) => new Date(Date.parse(day) + ms)),
    fc.constantFrom(-8.64e15, 1 - 8.64e15, 8.64e15 - 1, 8.64e15).map((ms) => new Date(ms)),
  ),
  text,
  fc.oneof(fc.uint8Array(), fc.uint8Array({ max: 2, maxLength: 4 })),
];
const pair = fc.oneof(...TYPES.map((type) => fc.tuple(type, type)));
const runs = { numRuns: cases(3_000) };

function encode(value: unknown, collation: Collation = 'binary'): string {
  return encodeValue(JSON.parse(toTypedJson(value)), collation) ?? 'none';
}

function order<Each>(one: Each, other: Each): number {
  return Number(one > other) - Number(one < other);
}

/** Returns something that `<` compares as the value should sort. */
function sortable(value: Value): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString('hex');
  if (typeof value !== 'string') return value;
  return Array.from(value, (character) => character.codePointAt(0)?.toString(16).padStart(6, '0')).join('');
}

test('encoded values sort as the values do, and text by code point', async () => {
  await fc.assert(
    fc.property(
      pair,
      ([one, other]) => order(encode(one), encode(other)) === order(sortable(one), sortable(other)),
    ),
    runs,
  );
});

test('types sort as null, boolean, number, bigint, date, text, bytes', async () => {
  await fc.assert(
    fc.property(fc.tuple(...TYPES), (values) => {
      const encoded = [...values.map((value) => encode(value)), INDEX_END];
      expect(encoded.toSorted()).toEqual(encoded);
    }),
  );
});

test.each(['binary', 'alphabetical'] as const)(
  'no %s encoding is a prefix of that of another value',
  async (collation) => {
    await fc.assert(
      fc.property(fc.oneof(pair, fc.tuple(text, text)), ([one, other]) => {
        const isEqual = order(sortable(one), sortable(other)) === 0;
        const encoded = encode(one, collation);
        return encoded.startsWith(encode(other, collation)) === isEqual && !/[\u0100-\uffff]/.test(encoded);
      }),
      runs,
    );
  },
);

test.each(['binary', 'alphabetical'] as const)(
  'a %s prefix selects every text that starts with it',
  async (collation) => {
    const whole = text.filter((each) => each.isWellFormed());
    await fc.assert(
      fc.property(whole, whole, (start, rest) =>
        encode(start + rest, collation).startsWith(encodeTextPrefix(start, collation)),
      ),
    );
  },
);

test('a key is decoded as it was, and sorts as a binary value', async () => {
  const key = fc.oneof(
    text.filter((each) => each.isWellFormed()),
    fc.double({ noNaN: true, noDefaultInfinity: true }),
  );
  await fc.assert(
    fc.property(key, (each) => decodeKey(encodeKey(each)) === each && encodeKey(each) === encode(each)),
    { ...runs, examples: [['\ufeffa'], ['\x01\x01\0\x01\x02'], [-0]] },
  );
});

test.each([Number.NaN, new Date(Number.NaN), {}, [], new Set(), { $date: 'soon' }])(
  '%o has no order',
  (value) => {
    expect(encode(value)).toBe('none');
  },
);

test.each([
  'ada Ada ADAM Bob bobby Zoe',
  'Apfel Äpfel Arzt Ärzte Maße Mast Öl Ost Über Ufer Zug',
  'cote coté côte côté École élan Ève œuf Ouest',
  'Ávila Çelik İzmir Łódź Lublin Ørsted Oslo Ștefan Świat Việt Žilina',
  'Αθήνα άλφα Βόλος ήλιος Ωμέγα',
  'арбуз Борис ёж Ель иск Йод Юг яма',
  '1 10 2 a a-b ab Zebra Ωμέγα яма 中',
])('alphabetical order agrees with a dictionary: %s', (line) => {
  const words = line.split(' ');
  const sorted = words
    .toReversed()
    .sort((one, other) => order(encode(one, 'alphabetical'), encode(other, 'alphabetical')));
  expect(sorted).toEqual(words.toSorted(new Intl.Collator('en').compare));
});

test('the encoding is the same in every release and on every version of Node, since indexes store it', () => {
  const hash = createHash('sha256');
  for (let code = 0; code <= 0xffff; code++) {
    const character = String.fromCharCode(code);
    hash.update(
      `${encodeValue(character, 'binary')}${encodeValue(`A${character}`, 'alphabetical')}`,
      'latin1',
    );
  }
  for (const value of [null, true, -1.5, Infinity, -12n, new Date(-1e14), new Uint8Array([0, 1, 255])])
    hash.update(encode(value), 'latin1');
  expect(hash.digest('hex')).toBe('80457501cc50321532e467822ad9c20b8ed8c86c06ab0e454e29303e45430e1c');
});
