import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { copyBytes } from '../../../src/node/storage/log/copy-bytes.ts';

test('copying into and out of shared memory equals `set`, at every alignment', async () => {
  await fc.assert(
    fc.property(fc.nat(1_500), fc.nat(9), fc.nat(9), (length, offset, at) => {
      const source = Uint8Array.from({ length }, (_, position) => (position % 251) + 1);
      const expected = new Uint8Array(2_000);
      expected.set(source, at);
      const shared = new Uint8Array(new SharedArrayBuffer(2_010), offset, 2_000);
      const back = new Uint8Array(2_000);
      copyBytes(source, shared, at);
      copyBytes(shared.subarray(at, at + length), back, at);
      expect([Buffer.compare(shared, expected), Buffer.compare(back, expected)]).toStrictEqual([0, 0]);
    }),
  );
});
