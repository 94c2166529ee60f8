import { expect, test } from 'vitest';
import { EventRate } from '../../../../src/testing/simulation/monitors/event-rate.ts';

test('more than 100,000 events in one second are reported as a storm', () => {
  const rate = new EventRate();
  for (let second = 1; second <= 3; second++) {
    for (let event = 0; event < 100_000; event++) rate.count(second * 1_000_000 + event);
  }
  expect(() => rate.count(3_999_999)).toThrow('messages cause new ones');
});
