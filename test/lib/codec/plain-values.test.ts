import { createRequire } from 'node:module';
import * as fc from 'fast-check';
import { Packr } from 'msgpackr';
import { expect, test } from 'vitest';
import { dropByteOrderMarks } from '../../../src/core/records/earlier/drop-byte-order-marks.ts';
import { Slab } from '../../../src/lib/base/slab.ts';
import { checkMsgpack } from '../../../src/lib/codec/msgpack-check.ts';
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
  for (const tail of [Array.from({ length: 1_000 }, () => 0.5), 'x'.repeat(9_000), new Uint8Array(9_000)])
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
