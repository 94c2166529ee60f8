import { diffArrays } from 'diff';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { allLines, diffLines } from '../../../src/lib/diff/diff-lines.ts';

function diff(before: string, after: string): string {
  return diffLines(before.split(''), after.split(''))
    .map((line) => line.slice(0, 1).trim() + line.slice(2))
    .join(' ');
}

test('a diff shows the changed lines with their context lines', () => {
  expect(diff('abc', 'abc')).toBe('');
  expect(diff('abcdefghij', 'abcdeXghij')).toBe('… c d e -f +X g h i …');
  expect(diff('abcd', 'bcde')).toBe('-a b c d +e');
  expect(diff('', 'ab')).toBe('+a +b');
  expect(diff('aXb', 'ab')).toBe('a -X b');
  expect(diff('aa', 'aaa')).toBe('a a +a');
});

test('a very large change is shown as one replacement', () => {
  expect(diff('a'.repeat(5_000), 'b'.repeat(5_000))).toBe(
    `${'-a '.repeat(5_000)}${'+b '.repeat(5_000)}`.trim(),
  );
});

test('a very large insertion leaves the lines around it unchanged', () => {
  expect(diff('abcdefgh', `abcd${'X'.repeat(5_000)}efgh`)).toBe(`… b c d ${'+X '.repeat(5_000)}e f g …`);
});

test('a diff has both texts, and as few edits as that of the package `diff`', async () => {
  const lines = fc.array(fc.constantFrom('a', 'b', 'c'), { maxLength: 12 });
  const property = fc.property(lines, lines, (before, after) => {
    const all = allLines(before, after);
    const without = (sign: string) => all.filter((line) => line[0] !== sign).map((line) => line.slice(2));
    expect([without('+'), without('-')]).toEqual([before, after]);
    expect(all).toHaveLength(diffArrays(before, after).flatMap(({ value }) => value).length);
  });
  await fc.assert(property);
});
