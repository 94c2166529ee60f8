import { crc32 as nativeCrc32 } from '@node-rs/crc32';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { crc32 } from '../../../src/lib/codec/crc32.ts';

test('crc32 gives the same results as zlib, also when continued from earlier bytes', async () => {
  expect(crc32(new TextEncoder().encode('123456789'))).toBe(0xcbf43926);
  const bytes = fc.uint8Array({ maxLength: 1100, size: 'max' });
  await fc.assert(
    fc.property(bytes, bytes, (first, second) => {
      expect(crc32(first)).toBe(nativeCrc32(first));
      expect(crc32(second, crc32(first))).toBe(nativeCrc32(Buffer.concat([first, second])));
    }),
  );
});
