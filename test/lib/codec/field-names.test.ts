import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { msgpackCodec } from '../../../src/lib/codec/msgpack-codec.ts';
import { writePlain } from '../../../src/lib/codec/plain-writer.ts';
import { awkwardValue } from '../../../src/testing/simulation/workloads/awkward-text.ts';

const values = fc
  .tuple(fc.nat(), fc.nat(3))
  .map(([seed, depth]) => awkwardValue(new SeededRandom(seed), depth));
const roundTrip = (value: unknown): unknown => msgpackCodec.decode(msgpackCodec.encode(value));

test('both encoders treat every field name as data', async () => {
  let fastPaths = 0;
  const property = fc.property(values, (value) => {
    if (writePlain(value) !== undefined) fastPaths++;
    // The fast path takes no negative integer, and a large byte array is cut out of a copy.
    for (const neighbour of [0, -1, new Uint8Array(70_000)])
      expect(JSON.stringify((roundTrip([value, neighbour]) as unknown[])[0])).toBe(JSON.stringify(value));
  });
  await fc.assert(property, { numRuns: 500 });
  expect(fastPaths).toBeGreaterThan(50);
});

test('a field named toJSON is data in an object without a prototype, and a method of that name is called', () => {
  expect(roundTrip(Object.assign(Object.create(null), { toJSON: 'yes' }))).toEqual({ toJSON: 'yes' });
  expect(roundTrip({ url: new URL('https://example.com/a') })).toEqual({ url: 'https://example.com/a' });
});
