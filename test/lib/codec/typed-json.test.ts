import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { formatUsualDate, parseDate } from '../../../src/lib/codec/iso-date.ts';
import { fromTypedJson, toTypedJson } from '../../../src/lib/codec/typed-json.ts';

const name = fc.oneof(
  fc.string({ unit: 'binary', maxLength: 3 }),
  fc.constantFrom('$date', '$set', 'toJSON', '1'),
);
const value = fc.anything({
  key: name,
  stringUnit: 'binary',
  values: [
    fc.string(),
    fc.constantFrom('\ud800', '"\\\n'),
    fc.double(),
    fc.boolean(),
    fc.constant(null),
    fc.date(),
  ],
  withBigInt: true,
  withMap: true,
  withSet: true,
  maxDepth: 3,
});

test('the fast path writes the same text as the general one', async () => {
  await fc.assert(
    fc.property(value, (given) => {
      // A bigint sends the whole list through the general path.
      expect(`[{"$bigint":"0"},${toTypedJson(given)}]`).toBe(toTypedJson([0n, given]));
      expect(toTypedJson(fromTypedJson(toTypedJson(given)))).toBe(toTypedJson(given));
    }),
    { numRuns: 2_000 },
  );
});

test('dates are formatted and parsed as by Date, also days beyond the end of a month', async () => {
  const usual = fc.date({ min: new Date('1000-01-01'), max: new Date('9999-12-31'), noInvalidDate: true });
  await fc.assert(
    fc.property(usual, fc.constantFrom('00', '01', '28', '29', '30', '31', '32'), (date, day) => {
      const text = date.toISOString();
      expect(formatUsualDate(date)).toBe(text);
      for (const each of [text, `${text.slice(0, 8)}${day}${text.slice(10)}`])
        expect(parseDate(each).getTime()).toBe(new Date(each).getTime());
    }),
    { numRuns: 3_000 },
  );
});
