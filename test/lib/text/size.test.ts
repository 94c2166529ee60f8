import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { readSize, sizeText } from '../../../src/lib/text/size.ts';

test('a unit is a power of 1,000 only if it ends with a plain B', async () => {
  const units = fc.constantFrom('k', 'm', 'g', 't');
  await fc.assert(
    fc.property(fc.nat(1_000), units, fc.constantFrom('', ' '), (count, unit, space) => {
      const power = 'kmgt'.indexOf(unit) + 1;
      const read = (ending: string) => readSize(`${count}${space}${unit}${ending}`);
      expect(['', 'i', 'iB', 'IB'].map(read)).toEqual(Array(4).fill(count * 1_024 ** power));
      expect(['b', 'B'].map(read)).toEqual(Array(2).fill(count * 1_000 ** power));
    }),
  );
});

test('formatting and parsing a size changes at most its last displayed digit', async () => {
  await fc.assert(
    fc.property(fc.nat(2 ** 31 - 1), (bytes) => {
      const read = readSize(sizeText(bytes)) ?? Number.NaN;
      expect(Math.abs(read - bytes)).toBeLessThanOrEqual(bytes / 19);
    }),
  );
});

test.each(['', '-1', 'k', '1 parsec', '1,5k', '99999999t', '1e3', '1.5', '1.5B'])(
  '"%s" is rejected as a size',
  (text) => {
    expect(readSize(text)).toBeUndefined();
  },
);
