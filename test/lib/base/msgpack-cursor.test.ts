import * as fc from 'fast-check';
import { pack } from 'msgpackr';
import { expect, test } from 'vitest';
import { encodedNegatedLength, MsgpackCursor } from '../../../src/lib/base/msgpack-cursor.ts';

const large = fc.constantFrom<unknown>(
  'x'.repeat(70_000),
  Buffer.alloc(300),
  Array.from({ length: 70_000 }, () => 1),
  -(2n ** 40n),
);

test('the cursor skips any value that msgpackr encodes, and reads the binary string after it', async () => {
  await fc.assert(
    fc.property(
      fc.oneof(fc.anything(), fc.date(), large),
      fc.uint8Array({ maxLength: 300, size: 'max' }),
      (value, bytes) => {
        const text = String.fromCharCode(...bytes);
        const cursor = new MsgpackCursor(pack([value, text]));
        expect(cursor.readArrayLength()).toBe(2);
        cursor.skip(1);
        expect(cursor.readBinaryText()).toBe(text);
      },
    ),
  );
});

test.each([1, 0x20, 0x80, 0x8000, 2 ** 31, 2 ** 32].flatMap((edge) => [edge, edge + 1]))(
  'the cursor writes -%i like msgpackr, and reads it back',
  (magnitude) => {
    const bytes = Buffer.alloc(encodedNegatedLength(magnitude));
    const cursor = new MsgpackCursor(bytes);
    cursor.writeNegated(magnitude);
    expect([bytes, cursor.at]).toEqual([pack(-magnitude), bytes.length]);
    expect(new MsgpackCursor(bytes).readMagnitude()).toBe(magnitude);
  },
);
