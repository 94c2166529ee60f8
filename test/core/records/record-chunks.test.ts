import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { RecordChunks } from '../../../src/core/records/record-chunks.ts';
import { binaryBytes, byteOrder } from '../../../src/lib/base/binary-string.ts';
import { allOf, type ByteRange } from '../../../src/lib/base/byte-range.ts';

const unit = fc.constantFrom('a', 'b', '\u0000', '\u007f', '\u0080', '\u00ff');
const keys = fc.oneof(
  fc.string({ unit, maxLength: 5 }),
  fc.nat(300).map((length) => 'k'.repeat(length)),
  fc.constantFrom(128, 16_383, 16_384, 70_000).map((length) => `${'a'.repeat(length - 1)}z`),
);

const values = fc.oneof(
  fc.uint8Array({ maxLength: 40 }),
  fc.constantFrom(127, 16_000).map((length) => new Uint8Array(length).fill(7)),
);

/** Returns the parts as ranges of a larger array. */
function among(parts: readonly Uint8Array[], before: number): ByteRange[] {
  const buffer = new Uint8Array(Buffer.concat([new Uint8Array(before), ...parts, new Uint8Array(1)]));
  let from = before;
  return parts.map((part) => ({ bytes: buffer, from, to: (from += part.length) }));
}

function textOf({ bytes, from, to }: ByteRange): string {
  return Buffer.from(bytes.subarray(from, to)).toString('latin1');
}

test('keys and values are stored unchanged, and keys are ordered by their bytes', async () => {
  const records = fc.array(fc.tuple(keys, values), { minLength: 1, maxLength: 12 });
  await fc.assert(
    fc.property(records, fc.string(), (list, other) => {
      const chunks = new RecordChunks();
      const entries = list.map(([key, value], at) => {
        const [range, behind] = among([binaryBytes(key)!, value], at);
        const [apart] = among([value], 2 * at);
        const chunk =
          at % 3 === 0
            ? chunks.store(key, value)
            : chunks.storeBytes(range!, at % 3 === 1 ? behind! : apart!);
        range!.bytes.subarray(range!.to).fill(0xff);
        return { key, value, range: range!, chunk };
      });
      const gone = entries.pop()!;
      chunks.release(gone.chunk);
      for (const { key, value, chunk } of entries) {
        expect([chunks.textOf(chunk), textOf(chunks.keyOf(chunk))]).toEqual([key, key]);
        const stored = [chunks.valueOf(chunk), allOf(chunks.peekValue(chunk))];
        expect(stored.map(textOf)).toEqual([textOf(allOf(value)), textOf(allOf(value))]);
        for (const text of [other, gone.key, `${key}a`, key.slice(0, -1)]) {
          expect(chunks.is(chunk, text)).toBe(key === text);
          expect(Math.sign(chunks.compareText(chunk, text))).toBe(byteOrder(key, text));
        }
        for (const { key: second, chunk: at, range } of entries) {
          expect(Math.sign(chunks.compare(chunk, at))).toBe(byteOrder(key, second));
          expect(Math.sign(chunks.compareBytes(chunk, range))).toBe(byteOrder(key, second));
          expect(chunks.is(chunk, second)).toBe(key === second);
        }
      }
    }),
  );
});

test('a string with a character above 0xff never matches a key', () => {
  expect(binaryBytes('k\u0100')).toBeUndefined();
  const chunks = new RecordChunks();
  expect(chunks.is(chunks.store('k\u0000', new Uint8Array()), 'k\u0100')).toBe(false);
});
