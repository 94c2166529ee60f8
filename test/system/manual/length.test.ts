import { expect, test } from 'vitest';
import { filesIn, handwritten } from './pages.ts';

const HANDWRITTEN_WORDS_MAX = 88_000;

test('the hand-written pages outside the reference stay within their total of words', () => {
  const words = filesIn(['src/docs'], /^src\/docs\/(?!reference\/).*\.md$/).flatMap(
    (page) => handwritten(page).match(/\S+/g) ?? [],
  );
  expect(words.length, 'move special cases to the comments of their options').toBeLessThanOrEqual(
    HANDWRITTEN_WORDS_MAX,
  );
});
