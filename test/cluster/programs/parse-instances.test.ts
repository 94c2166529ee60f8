import { expect, test } from 'vitest';
import { parseInstances } from '../../../cluster/programs/autoscaler.ts';

test('an instance count or range is parsed in its common notations', () => {
  for (const text of ['2..8', '2-8', '2...8', ' 2 to 8 ', '2 – 8'])
    expect(parseInstances(text)).toEqual({ min: 2, max: 8 });
  expect(parseInstances('3')).toEqual({ min: 3, max: 3 });
  for (const text of ['', '0', '0..3', '8..2', '1..65', '2..', 'many', '2,8'])
    expect(() => parseInstances(text)).toThrow('such as 2..8');
});
