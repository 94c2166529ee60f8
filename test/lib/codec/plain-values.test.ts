import { createRequire } from 'node:module';
import * as fc from 'fast-check';
import { Packr } from 'msgpackr';
import { expect, test } from 'vitest';
import { dropByteOrderMarks } from '../../../src/core/records/earlier/drop-byte-order-marks.ts';
import { EncodedValue } from '../../../src/lib/base/codec.ts';
import { Slab } from '../../../src/lib/base/slab.ts';
import { tryOr } from '../../../src/lib/base/try-or.ts';
import { checkMsgpack, MSGPACK_DEPTH_MAX } from '../../../src/lib/codec/msgpack-check.ts';
import { msgpackCodec, msgpackViewCodec } from '../../../src/lib/codec/msgpack-codec.ts';
import { PlainReader } from '../../../src/lib/codec/plain-reader.ts';
import { writePlain } from '../../../src/lib/codec/plain-writer.ts';
import { cases } from '../../support/cases.ts';
import { expectSame } from '../../wire/expect-same.ts';

const packr = new Packr({ useRecords: false, mapsAsObjects: true, moreTypes: false });
/** This build of msgpackr has no types. It never uses the native addon, which earlier releases did not ship. */
const { Unpackr } = createRequire(import.meta.url)('msgpackr/unpack-no-eval');
/** The decoder of earlier releases. */
const earlier = new Unpackr({ useRecords: false, mapsAsObjects: true });
const copying = new PlainReader(new Slab());
const viewing = new PlainReader(undefined);

const edges = [
  0,
  0x7f,
  0x80,
  0xff,
  0x100,
  0xffff,
  0x1_0000,
  2 ** 31,
  2 ** 32 - 1,
  2 ** 32,
  1.5,
  -0.25,
  Infinity,
];
const ascii = (maxLength: number): fc.Arbitrary<string> =>
  fc.string({ unit: 'binary-ascii', maxLength, size: 'max' }).filter((text) => text !== '__proto__');
const common = fc.letrec<{ value: unknown }>((tie) => ({
  value: fc.oneof(
    { maxDepth: 4 },
    fc.constantFrom(null, true, false, ...edges),
    fc.nat(),
    ascii(600),
    fc.string({ unit: fc.nat(0xff).map((code) => String.fromCharCode(code)), maxLength: 127, size: 'max' }),
    fc.uint8Array({ maxLength: 300, size: 'max' }),
    fc.array(tie('value'), { maxLength: 20 }),
    fc.dictionary(ascii(20), tie('value'), { noNullPrototype: true }),
  ),
})).value;
const rare = fc.constantFrom(-1, -(2 ** 31), undefined, '€', 'ä'.repeat(128), 'x'.repeat(0x1_0000));

test('common values are encoded exactly as by msgpackr, and both readers decode them', async () => {
  await fc.assert(
    fc.property(common, (value) => {
      const written = Buffer.from(writePlain(value) ?? []);
      expect(written.equals(packr.encode(value))).toBe(true);
      for (const reader of [copying, viewing]) expectSame(reader.read(written), value);
    }),
  );
});

test('the longest byte array with a two-byte length stays on the fast path', () => {
  const value = [new Uint8Array(0xffff).fill(7)];
  for (const reader of [copying, viewing]) expectSame(reader.read(packr.encode(value)), value);
});

test("a value that crosses the end of the encoder's buffer is left to msgpackr", () => {
  const filler = Array.from({ length: 4 * 1024 - 13 }, () => new Uint8Array(1024));
  for (const tail of [
    Array.from({ length: 1_000 }, () => 0.5),
    'x'.repeat(9_000),
    new Uint8Array(9_000),
    new EncodedValue(new Uint8Array(9_000), false),
  ])
    expect(writePlain([filler, tail])?.length).toBeUndefined();
  expect(writePlain([filler, 'x'])).toHaveLength(packr.encode([filler, 'x']).length);
});

test('short texts of two-byte characters are encoded exactly as by msgpackr', async () => {
  const unit = fc.oneof(fc.nat(0x7f), fc.nat(0x7ff)).map((code) => String.fromCharCode(code));
  await fc.assert(
    fc.property(fc.string({ unit, maxLength: 127, size: 'max' }), (text) => {
      expect(Buffer.from(writePlain([text, 1]) ?? []).equals(packr.encode([text, 1]))).toBe(true);
    }),
  );
});

test('any text is encoded exactly as by msgpackr, or left to it', async () => {
  const units = fc.array(fc.constantFrom('x', 'ä', 'ж', '€', '😀', '\ud800', '\ufeff'), { maxLength: 3 });
  const length = fc
    .constantFrom(0, 27, 60, 250, 0xffff - 6)
    .chain((least) => fc.nat(8).map((more) => least + more));
  await fc.assert(
    fc.property(units, length, (start, filled) => {
      const value = [start.join('') + 'x'.repeat(filled), 1];
      const [written, encoded] = [writePlain(value), packr.encode(value)];
      expect(written === undefined || encoded.equals(written)).toBe(true);
      if (start.join('').isWellFormed()) expect(viewing.read(encoded)).toEqual(value);
    }),
    { numRuns: cases(1_000) },
  );
});

test('earlier releases decoded any bytes of a text as today, except for a byte order mark', async () => {
  const odd = fc.constantFrom(
    [0xef, 0xbb, 0xbf],
    [0xc3],
    [0xc1, 0x81],
    [0xed, 0xa0, 0x80],
    [0xf0, 0x9f],
    [0xa4],
  );
  const start = fc.array(fc.oneof(odd, fc.array(fc.nat(0xff), { maxLength: 2 })), { maxLength: 4 });
  await fc.assert(
    fc.property(start, fc.nat(80), (parts, filled) => {
      const text = [...parts.flat(), ...Buffer.alloc(filled, 'x')];
      const encoded = Uint8Array.of(0x81, 0xd9, text.length, ...text, 0xd9, text.length, ...text);
      const decoded = viewing.read(encoded);
      // A command is encoded again before it enters the log, and is then valid.
      const logged = msgpackCodec.encode(decoded);
      expect(dropByteOrderMarks(viewing.read(logged))).toEqual(earlier.decode(logged));
      if (text[0] !== 0xef) expect(decoded).toEqual(earlier.decode(encoded));
    }),
    { numRuns: cases(3_000) },
  );
});

test('rare values are encoded by msgpackr, and decode to themselves', async () => {
  await fc.assert(
    fc.property(fc.array(common, { maxLength: 5 }), rare, fc.nat(5), (items, item, at) => {
      for (const value of [items.toSpliced(at, 0, item), { items, item }]) {
        expect(writePlain(value)).toBeUndefined();
        const encoded = packr.encode(value);
        for (const codec of [msgpackCodec, msgpackViewCodec]) expectSame(codec.decode(encoded), value);
      }
    }),
  );
});

test('a value that is too large for the buffer is left to msgpackr', () => {
  const value = Array.from({ length: 70 }, (_, at) => new Uint8Array(60_000).fill(at));
  expect(writePlain(value)).toBeUndefined();
  expect(msgpackCodec.decode(msgpackCodec.encode(value))).toStrictEqual(value);
});

test('an object with more than 65,535 fields is left to msgpackr', () => {
  const value = Object.fromEntries(Array.from({ length: 0x1_0000 }, (_, at) => [`f${at}`, at]));
  expect(writePlain(value)).toBeUndefined();
});

test('incomplete values and extra bytes are not decoded', async () => {
  await fc.assert(
    fc.property(common, fc.nat(), fc.uint8Array({ minLength: 1, maxLength: 3 }), (value, cut, more) => {
      const encoded = packr.encode(value);
      const short = encoded.subarray(0, cut % encoded.length);
      expect(() => viewing.read(short)).toThrow(RangeError);
      expect(() => msgpackCodec.decode(short)).toThrow(Error);
      expect(() => viewing.read(Buffer.concat([encoded, more]))).toThrow('trailing bytes');
    }),
  );
});

test('random bytes are decoded as by msgpackr if they are a plain value, and otherwise refused', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 12 }), (bytes) => {
      try {
        checkMsgpack(bytes);
      } catch {
        expect(() => viewing.read(bytes)).toThrow(RangeError);
        return;
      }
      expect(viewing.read(bytes)).toEqual(packr.decode(bytes));
    }),
    { numRuns: cases(20_000) },
  );
});

test('one reader copies bytes and the other does not, and neither returns Buffers', () => {
  const frame = Buffer.from(packr.encode([Uint8Array.of(1, 2, 3)]));
  const [copied, viewed] = [copying, viewing].map((reader) => reader.read(frame)) as [unknown, unknown];
  frame.fill(0);
  expect(copied).toStrictEqual([Uint8Array.of(1, 2, 3)]);
  expect(viewed).toStrictEqual([new Uint8Array(3)]);
});

test('strings in the same cache slot are not confused', () => {
  const texts = ['abcb', 'aecb', 'abcb', 'axcb', 'a\u0000cb'];
  expect(texts.map((text) => viewing.read(packr.encode(text)))).toStrictEqual(texts);
});

/** Returns the value inside this many arrays or objects. */
function nested(depth: number, wrap: (inner: unknown) => unknown): unknown {
  return depth === 0 ? 1 : wrap(nested(depth - 1, wrap));
}

test.for([(inner: unknown) => [inner], (inner: unknown) => ({ inner })])(
  'nesting has a limit in %s',
  (wrap) => {
    expect([16, 17].map((depth) => writePlain(nested(depth, wrap)) !== undefined)).toEqual([true, false]);
    const deepest = nested(MSGPACK_DEPTH_MAX, wrap);
    expect(viewing.read(packr.encode(deepest))).toEqual(deepest);
    expect(() => viewing.read(packr.encode(wrap(deepest)))).toThrow('nested deeper');
  },
);

test('values at the boundary between two encodings are encoded exactly as by msgpackr, and decoded', () => {
  const values = [0, 15, 16, 31, 32, 255, 256, 0xffff, 0x1_0000].flatMap((length) => [
    'x'.repeat(length),
    new Uint8Array(length),
    Array.from({ length }, () => 1),
    ...['\x7f', '\x80', '\u07ff', '\u0800'].map((last) => last.padStart(length, 'x')),
    `ä${'\x7f'.repeat(length)}`,
  ]);
  for (const value of [...values, -32, -33, -128, -129, -32_768, -32_769]) {
    const encoded = packr.encode([value, 1]);
    expect(encoded.equals(writePlain([value, 1]) ?? encoded)).toBe(true);
    expect(packr.encode(copying.read(Buffer.from(encoded))).equals(encoded)).toBe(true);
  }
});

const outcomeOf = (decode: () => unknown): unknown => tryOr(decode, 'refused');

test('each type byte is decoded as by msgpackr, or refused, whatever follows it', () => {
  const tails = [
    [],
    [0],
    [1],
    [0, 0],
    [0, 1],
    [1, 0x61],
    [0, 1, 0x61],
    [0, 0, 0, 1, 1],
    [0x3f, 0xc0, 0, 0],
    [0, 0, 0, 1, 0xa0, 1],
  ];
  const inputs = tails.flatMap((tail) =>
    Array.from({ length: 0x20 }, (_, at) => Uint8Array.of(0xc0 + at, ...tail)),
  );
  const expected = inputs.map((bytes) =>
    outcomeOf(() => {
      checkMsgpack(bytes);
      return packr.decode(bytes);
    }),
  );
  expect(inputs.map((bytes) => outcomeOf(() => viewing.read(bytes)))).toEqual(expected);
});

const headOf = (encoded: Uint8Array): unknown =>
  viewing.head({ bytes: Uint8Array.of(0x91, ...encoded), from: 1, to: 1 + encoded.length }, 3);

test('the head of a value is the first items of an array, and undefined for anything else', () => {
  for (const length of [0, 2, 3, 15, 16, 256]) {
    const items = Array.from({ length }, (_, at) => at + 1);
    expect(headOf(packr.encode(items))).toEqual(items.slice(0, 3));
  }
  const others = [[0x01], [0x8f], [0xa0], [0xde, 0, 0], [0x92, 1]];
  expect(others.map((bytes) => headOf(Uint8Array.from(bytes)))).toEqual(others.map(() => undefined));
});

test.for([
  [16_384, 0, 'the message'],
  [16_383, 0, 'own memory'],
  [30_000, 9_993, 'the message'],
  [30_000, 9_994, 'own memory'],
  [1_025, 20_000, 'own memory'],
  [1_024, 20_000, 'a part'],
  [64, 20_000, 'a part'],
  [63, 20_000, 'a slab'],
  [64, 16_317, 'a part'],
  [64, 16_316, 'a slab'],
] as const)('%i bytes that precede %i others are kept in %s', ([length, others, expected]) => {
  const slab = new Slab();
  const message = Uint8Array.from(packr.encode([new Uint8Array(length), 'x'.repeat(others)]));
  const [{ buffer }] = new PlainReader(slab).read(message) as [Uint8Array];
  const kinds = new Map([
    [message.buffer, 'the message'],
    [slab.take(0).buffer, 'a slab'],
  ]);
  expect(kinds.get(buffer) ?? (buffer.byteLength === length ? 'own memory' : 'a part')).toBe(expected);
});

test('the copies of one message are not taken for those of the next', () => {
  for (const byte of [1, 2]) {
    const value = [new Uint8Array(100).fill(byte), 'x'.repeat(20_000)];
    expect(copying.read(packr.encode(value))).toEqual(value);
  }
});
