import { once } from 'node:events';
import { Readable } from 'node:stream';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { readBuffered } from '../../../src/lib/process/read-buffered.ts';

test('one call takes every buffered chunk, and the stream ends', async () => {
  await fc.assert(
    fc.property(fc.array(fc.uint8Array()), async (chunks) => {
      const stream = new Readable({ read: () => undefined });
      for (const chunk of [...chunks, null]) stream.push(chunk);
      expect(readBuffered(stream)).toEqual(Buffer.concat(chunks));
      await once(stream, 'end');
    }),
  );
});
