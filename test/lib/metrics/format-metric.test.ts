import { expect, test } from 'vitest';
import { rateText } from '../../../src/lib/metrics/format-metric.ts';

test('one request in a minute is not shown as a rate of 0', () => {
  expect([0, 1 / 60, 0.26, 1_234.5, null].map(rateText)).toEqual(['0', '0.02', '0.3', '1,235', '–']);
});
