import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { EncodedValue } from '../../../src/lib/base/codec.ts';
import { MSGPACK_DEPTH_MAX } from '../../../src/lib/codec/msgpack-check.ts';
import { msgpackCodec, msgpackViewCodec } from '../../../src/lib/codec/msgpack-codec.ts';
import { awkwardTexts } from '../../support/awkward-texts.ts';
import { expectSame } from '../../wire/expect-same.ts';

const plainValue = fc.letrec<{ value: unknown }>((tie) => ({
  value: fc.oneof(
    { maxDepth: 4 },
    fc.constantFrom(null, undefined, true, false),
    fc.double({ noNaN: false }).map((number) => (Object.is(number, -0) ? 0 : number)),
    fc.maxSafeInteger(),
    fc.string({ unit: 'binary', maxLength: 100 }),
    awkwardTexts,
    fc.uint8Array({ maxLength: 3000 }),
    fc.array(tie('value'), { maxLength: 20 }),
    fc.dictionary(
      fc.oneof(fc.string(), awkwardTexts).filter((key) => key !== '__proto__'),
      tie('value'),
      { noNullPrototype: true },
    ),
  ),
})).value;

test('every plain value survives encoding and decoding', async () => {
  await fc.assert(
    fc.property(plainValue, (value) => {
      for (const codec of [msgpackCodec, msgpackViewCodec])
        expectSame(codec.decode(codec.encode(value)), value);
    }),
    { examples: [[{ constructor: [1] }]] },
  );
});

test.each([61, 62, 252, 253, 0xffff - 3, 0xffff - 2])(
  'a byte order mark before %i bytes survives',
  (length) => {
    const text = `\ufeff${'x'.repeat(length)}`;
    const value = { [text]: [text, -1] };
    expect(msgpackCodec.decode(msgpackCodec.encode(value))).toStrictEqual(value);
  },
);

test('a pre-encoded part gives the same bytes, whatever surrounds it', async () => {
  const besides = fc.constantFrom<readonly unknown[]>([], ['ä', -1], [new Uint8Array(70_000)]);
  await fc.assert(
    fc.property(plainValue, besides, (part, beside) => {
      const expected = msgpackCodec.encode([part, { part }, ...beside]);
      const encoded = new EncodedValue(msgpackCodec.encode(part), false);
      const value = [encoded, { part: encoded }, ...beside];
      expect(msgpackCodec.encode(value)).toEqual(expected);
      expect(new Uint8Array(msgpackCodec.lend(value))).toEqual(expected);
      expect(msgpackCodec.encodeAfterHeader(3, value).subarray(3)).toEqual(expected);
    }),
  );
});

test('the first items of an array can be decoded without the rest', async () => {
  await fc.assert(
    fc.property(fc.array(plainValue, { maxLength: 40 }), fc.nat(8), fc.nat(20), (items, itemsMax, from) => {
      const encoded = msgpackCodec.encode(items);
      const bytes = new Uint8Array(from + encoded.length + 5).fill(0x91);
      bytes.set(encoded, from);
      const head = msgpackViewCodec.head({ bytes, from, to: from + encoded.length }, itemsMax);
      expectSame(head, items.slice(0, itemsMax));
    }),
  );
});

test('typed arrays and buffers are encoded as their bytes', () => {
  const memory = Uint8Array.from({ length: 80_000 }, (_, at) => at % 251);
  const views = (length: number): readonly unknown[] => [
    new Float32Array(memory.buffer, 8, length / 4),
    new BigInt64Array(memory.buffer, 8, length / 8),
    new Uint8ClampedArray(memory.buffer, 8, length),
    new DataView(memory.buffer, 8, length),
    memory.slice(8, 8 + length).buffer,
    new Uint8Array(new SharedArrayBuffer(length)).fill(1).buffer,
  ];
  const bytes = (length: number): readonly Uint8Array[] => [
    ...Array.from({ length: 5 }, () => memory.slice(8, 8 + length)),
    new Uint8Array(length).fill(1),
  ];
  for (const length of [0, 8, 400, 72_000]) {
    for (const more of [[], [new Uint8Array(70_000)], ['ä', -1]]) {
      const value = { more, views: views(length) };
      for (const codec of [msgpackCodec, msgpackViewCodec])
        expectSame(codec.decode(codec.encode(value)), { more, views: bytes(length) });
    }
    for (const [at, view] of views(length).entries())
      expectSame(msgpackCodec.decode(msgpackCodec.encode(view)), bytes(length)[at]);
  }
});

test('undefined fields and items are preserved', () => {
  const decoded = msgpackCodec.decode(msgpackCodec.encode({ a: undefined, b: [undefined, 1] }));
  expect(decoded).toStrictEqual({ a: undefined, b: [undefined, 1] });
});

test('decoded bytes are plain Uint8Arrays, which one codec copies and the other does not', () => {
  const frame = Buffer.from(msgpackCodec.encode([Uint8Array.of(1, 2, 3), new Uint8Array(5000).fill(7)]));
  const copies = msgpackCodec.decode(frame) as Uint8Array[];
  const views = msgpackViewCodec.decode(frame) as Uint8Array[];
  frame.fill(0);
  expect(copies).toStrictEqual([Uint8Array.of(1, 2, 3), new Uint8Array(5000).fill(7)]);
  expect(views).toStrictEqual([Uint8Array.of(0, 0, 0), new Uint8Array(5000)]);
});

test('a large decoded value shares the memory of its message only if it fills most of it', () => {
  const lengths = [
    [100_000],
    [100_000, 30_000],
    [100_000, 60_000],
    [8_000],
    [50_000, 50_000],
    [40_000, 2_000],
  ];
  const shares = lengths.map((each) => {
    const values = each.map((length, at) => new Uint8Array(length).fill(at));
    const message = msgpackCodec.encode(values);
    const decoded = msgpackCodec.decode(message) as Uint8Array[];
    expect(decoded).toStrictEqual(values);
    for (const { buffer, length } of decoded) expect(buffer.byteLength).toBeLessThan(1.35 * length);
    return decoded.map(({ buffer }) => buffer === message.buffer);
  });
  expect(shares).toStrictEqual([
    [true],
    [true, false],
    [false, false],
    [false],
    [false, false],
    [true, false],
  ]);
});

test('small copies that share memory do not overlap', () => {
  const values = Array.from({ length: 200 }, (_, at) => new Uint8Array(at * 5).fill(at));
  expect(msgpackCodec.decode(msgpackCodec.encode(values))).toStrictEqual(values);
});

test('encoded bytes use no more memory than they need, even after a large value', () => {
  for (const codec of [msgpackCodec, msgpackViewCodec]) {
    codec.encode(new Uint8Array(4_000_000));
    expect(codec.encode('small').buffer.byteLength).toBeLessThanOrEqual(16 * 1024);
    expect(codec.encode(new Uint8Array(5000)).buffer.byteLength).toBe(5003);
  }
});

test('encoding does not change bytes that were encoded earlier', () => {
  const values = Array.from({ length: 300 }, (_, at) => new Uint8Array(at * 10).fill(at));
  const encoded = values.map((value) => msgpackCodec.encode(value));
  expect(encoded.map((bytes) => msgpackCodec.decode(bytes))).toStrictEqual(values);
});

test('values that msgpack cannot represent are rejected', () => {
  for (const value of [10n, 2n ** 70n, new Date(0), [Symbol('x')]]) {
    expect(() => msgpackCodec.encode(value)).toThrow(Error);
  }
});

test('encoding and decoding reject values that are nested too deeply', () => {
  const nested = (levels: number): unknown => (levels === 0 ? 1 : [nested(levels - 1)]);
  const deepest = nested(MSGPACK_DEPTH_MAX);
  expect(msgpackCodec.decode(msgpackCodec.encode(deepest))).toStrictEqual(deepest);
  expect(() => msgpackCodec.encode(nested(MSGPACK_DEPTH_MAX + 1))).toThrow('nested deeper');
  expect(() => msgpackCodec.decode(new Uint8Array(100_000).fill(0x91))).toThrow('nested deeper');
});

test.each([
  ['nothing', []],
  ['a cut string', [0xa5, 0x61]],
  ['bytes behind the value', [0x01, 0x02]],
  ['an array longer than the input', [0xdd, 0xff, 0xff, 0xff, 0xff, 0x01]],
  ['a number as a key', [0x81, 0x01, 0x01]],
  ['a record definition', [0xd4, 0x72, 0x40, 0x91, 0xa1, 0x61, 0x01]],
  ['a timestamp', [0xd6, 0xff, 0, 0, 0, 0]],
  ['a 64-bit integer', [0xcf, 0, 0, 0, 0, 0, 0, 0, 1]],
  ['an unused type', [0xc1]],
])('%s is rejected', (_, bytes) => {
  expect(() => msgpackCodec.decode(Uint8Array.from(bytes))).toThrow(RangeError);
});

test('decoding garbage gives a value or an Error, and never changes a prototype', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
      try {
        msgpackCodec.decode(bytes);
      } catch (error) {
        expect(error).toBeInstanceOf(Error);
      }
    }),
  );
  const hostile = Uint8Array.from([0x81, 0xa9, ...Buffer.from('__proto__'), 0x81, 0xa1, 0x61, 0x01]);
  expect((msgpackCodec.decode(hostile) as { a?: number }).a).toBeUndefined();
});

test.each([
  { length: 1, replacements: 3 },
  { length: 63, replacements: 3 },
  { length: 64, replacements: 1 },
])('a lone surrogate in $length characters arrives as in every release', ({ length, replacements }) => {
  const within = (end: string) => {
    const text = 'a'.repeat(length - 1) + end;
    return [
      text,
      { [text]: new Set([text, '\ufffd😀']) },
      new Map([[text, Uint8Array.of(1)]]),
      new Error(text),
    ];
  };
  expect(msgpackCodec.encode(within('\ud83d'))).toEqual(
    msgpackCodec.encode(within('\ufffd'.repeat(replacements))),
  );
});
