import { expect, test } from 'vitest';
import { widthOf } from '../../../cli/output/text-width.ts';

test.each([
  ['abc', 3],
  ['e\u0301', 1],
  ['日本', 4],
  ['a\u200cb\u200e\u200b', 2],
  ['🇩🇪', 2],
  ['👨‍👩‍👧', 2],
])('%s is %i columns wide', (text, columns) => {
  expect(widthOf(text)).toBe(columns);
});
