import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { KnownShape } from '../../../src/lib/codec/known-shape.ts';
import { MsgpackCodec, msgpackCodec } from '../../../src/lib/codec/msgpack-codec.ts';
import { expectSame } from '../../wire/expect-same.ts';

const shapes = [
  new KnownShape(['key', 'value'], ([key, value]) => ({ key, value })),
  new KnownShape(['key', 'size', 'value'], ([key, size, value]) => ({ key, size, value })),
];
const codecs = [new MsgpackCodec({ bytes: 'copied', shapes }), new MsgpackCodec({ bytes: 'views', shapes })];

const PLAIN = { noNullPrototype: true } as const;
const bytes = fc.uint8Array({ maxLength: 1500, size: 'max' });
const key = fc.oneof(fc.string({ maxLength: 40, size: 'max' }), fc.nat(), bytes);
const value: fc.Arbitrary<unknown> = fc.oneof(
  { weight: 5, arbitrary: bytes },
  fc.record({ key, value: bytes }, PLAIN),
  fc.constantFrom(-1, null, '', '\x7f', 'ä'),
);
const objects = fc.oneof(
  { weight: 4, arbitrary: fc.record({ key, value }, PLAIN) },
  { weight: 4, arbitrary: fc.record({ key, size: fc.nat(), value }, PLAIN) },
  fc.record({ value, key }, PLAIN),
  fc.record({ key, first: value, other: value }, PLAIN),
  fc.record({ key, first: bytes, value: bytes }, PLAIN),
);
const lists = fc.array(objects, { maxLength: 60, size: 'max' });

test('objects with known or similar fields are decoded as by any other codec', async () => {
  await fc.assert(
    fc.property(lists, fc.nat(), (list, cut) => {
      const encoded = msgpackCodec.encode(list);
      const short = encoded.subarray(0, cut % encoded.length);
      for (const codec of codecs) {
        expectSame(codec.decode(encoded), list);
        expect(() => codec.decode(short)).toThrow(Error);
      }
    }),
  );
});

test('values of a long message are copies, and each retains only a small part of the message', () => {
  const list = Array.from({ length: 500 }, (_, at) => ({
    key: `${at}`,
    value: new Uint8Array(at * 3).fill(at),
  }));
  const message = Uint8Array.from(msgpackCodec.encode(list));
  const [codec = msgpackCodec] = codecs;
  const decoded = codec.decode(message) as typeof list;
  message.fill(0);
  expectSame(decoded, list);
  for (const { value: copy } of decoded) expect(copy.buffer.byteLength).toBeLessThanOrEqual(16 * 1024);
});
