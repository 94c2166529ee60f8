import { expect, test } from 'vitest';
import { diffLines } from '../../../src/lib/diff/diff-lines.ts';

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
