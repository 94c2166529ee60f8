import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  describeDurations,
  durationText,
  durationWithin,
  readDuration,
} from '../../../src/lib/text/duration.ts';

test('a duration survives formatting and parsing', async () => {
  await fc.assert(
    fc.property(fc.maxSafeNat(), (timeMs) => {
      expect(durationWithin(durationText(timeMs), { min: 0 })).toBe(timeMs);
    }),
  );
});

test('the parts of a duration add up, whatever their units and spaces', async () => {
  const part = fc.tuple(
    fc.nat(10_000),
    fc.constantFrom('ms', 's', 'm', 'h', 'd', 'w'),
    fc.constantFrom('', ' '),
  );
  await fc.assert(
    fc.property(fc.array(part, { minLength: 1, maxLength: 5 }), (parts) => {
      const words = parts.map(([count, unit, space]) => `${count}${space}${unit}`);
      const sum = words.reduce((before, word) => before + (readDuration(word) ?? Number.NaN), 0);
      expect(readDuration(words.join(''))).toBe(sum);
      expect(
        readDuration(
          words
            .join(' ')
            .toUpperCase()
            .replaceAll(/M(?!S)/g, 'm'),
        ),
      ).toBe(sum);
    }),
  );
});

test('`M` alone is rejected, since it means months to some tools', () => {
  expect(['6M', '6 M', '1h 5 M', '6m', '6MS', '6MIN'].map((text) => readDuration(text))).toEqual([
    undefined,
    undefined,
    3_900_000,
    360_000,
    6,
    360_000,
  ]);
});

test.each([
  '',
  ' ',
  '-1s',
  '5 parsecs',
  '1h30',
  's',
  '1,5h',
  '1s-2s',
  '5 mo',
  '1e3s',
  'P1D',
  'constructor',
  '5',
])('"%s" is rejected as a duration', (text) => {
  expect(readDuration(text)).toBeUndefined();
});

test('durations outside the limits of a setting are rejected, and its description names the limits', () => {
  const rule = { min: 60_000, max: 86_400_000 };
  expect(['59s', '1m', '24h', '25h'].map((text) => durationWithin(text, rule))).toEqual([
    undefined,
    60_000,
    86_400_000,
    undefined,
  ]);
  expect(describeDurations(rule)).toBe('a duration such as `500ms`, `90s`, `1h30m` or `2w`, from 1m to 1d');
});

test('a very long text is rejected quickly', () => {
  for (const text of ['1'.repeat(1e6), '1 '.repeat(5e5), `${'1.'.repeat(5e5)}s`])
    expect(readDuration(text)).toBeUndefined();
});
