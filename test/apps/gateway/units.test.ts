import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { rateLimitText, readRateLimit } from '../../../src/routing/units.ts';

test('formatting a parsed rate limit gives the original text', async () => {
  const limits = fc.tuple(
    fc.integer({ min: 1, max: 1e9 }),
    fc.constantFrom('s', 'm', 'h', 'd'),
    fc.constantFrom('', ' per user', ' per key', ' per address'),
  );
  await fc.assert(
    fc.property(limits, ([requests, unit, per]) => {
      const text = `${requests}/${unit}${per}`;
      const limit = readRateLimit(text);
      expect(limit && rateLimitText(limit)).toBe(text);
    }),
  );
});
