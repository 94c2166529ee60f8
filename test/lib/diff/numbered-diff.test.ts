import { expect, test } from 'vitest';
import { markChangedWords } from '../../../src/lib/diff/mark-changed-words.ts';
import { DIFF_ROWS_MAX, numberedDiff } from '../../../src/lib/diff/numbered-diff.ts';

/** Writes each row as its numbers and its text, with the marked words in brackets. */
function rowsOf(before: string, after: string): readonly string[] {
  return markChangedWords(numberedDiff(before, after)).rows.map((row) => {
    if (row === 'gap') return row;
    const text = row.parts.map((part, at) => (at % 2 === 1 && part !== '' ? `[${part}]` : part)).join('');
    return `${row.before ?? '-'} ${row.after ?? '-'} ${text}`;
  });
}

test('rows have the line numbers of both texts, and changed words are marked', () => {
  expect(rowsOf('1\n2\n3\n4\nmode: a\nend\n', '1\n2\n3\n4\nmode: b\nnew\nend\n')).toEqual([
    'gap',
    '2 2 2\n',
    '3 3 3\n',
    '4 4 4\n',
    '5 - mode: [a]\n',
    '- 5 mode: [b]\n',
    '- 6 new\n',
    '6 7 end\n',
  ]);
});

test('a changed line break is a difference', () => {
  expect(rowsOf('a\r\nb\n', 'a\nb')).toEqual(['1 - a[\r\n]', '2 - b[\n]', '- 1 a[\n]', '- 2 b']);
});

const line = (value: number): string => JSON.stringify({ a: 'x'.repeat(5_000), value, z: 'y'.repeat(5_000) });

test('a change within a very long line keeps only its context', () => {
  expect(rowsOf(line(1), line(2))[1]).toMatch(/^.{1,200}"value":\[2\].{1,200}$/);
});

test('a diff counts the lines that it omits', () => {
  expect(numberedDiff('', 'a\n'.repeat(DIFF_ROWS_MAX + 7))).toMatchObject({
    added: DIFF_ROWS_MAX + 7,
    removed: 0,
    omitted: 7,
  });
});
