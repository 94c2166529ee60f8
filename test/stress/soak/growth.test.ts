import { expect, test } from 'vitest';
import { keepsGrowing } from './growth.ts';

const curve = (valueAt: (at: number) => number): readonly number[] =>
  Array.from({ length: 90 }, (_, at) => valueAt(at));

test('a warm-up, a sawtooth and a single peak are no growth', () => {
  expect(
    keepsGrowing(
      curve((at) => Math.min(at, 30)),
      0,
    ),
  ).toBe(false);
  expect(
    keepsGrowing(
      curve((at) => 100 + 5 * (at % 17)),
      0,
    ),
  ).toBe(false);
  expect(
    keepsGrowing(
      curve((at) => (at === 80 ? 500 : 100)),
      0,
    ),
  ).toBe(false);
});

test('a leak is growth, also under a sawtooth', () => {
  expect(
    keepsGrowing(
      curve((at) => 100 + at),
      0,
    ),
  ).toBe(true);
  expect(
    keepsGrowing(
      curve((at) => 100 + at + 5 * (at % 7)),
      0,
    ),
  ).toBe(true);
  expect(
    keepsGrowing(
      curve((at) => 100 + at),
      30,
    ),
  ).toBe(false);
});
