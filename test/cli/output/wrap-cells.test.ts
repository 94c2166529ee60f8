import { expect, test } from 'vitest';
import { formatTable } from '../../../cli/output/output.ts';
import { withAsciiFallback, signsFor } from '../../../cli/output/signs.ts';
import { wrapCells } from '../../../cli/output/wrap-cells.ts';

const HEADINGS = ['ID', 'TEXT', 'COUNT'];
const ROWS = [
  ['b7c1', 'a long text of several words that goes on', '12'],
  ['b7c2', 'short', '3'],
];

test('a long cell wraps, while ids and numbers stay unbroken', () => {
  const lines = formatTable(HEADINGS, wrapCells(HEADINGS, ROWS, 30));
  expect(lines).toEqual([
    'ID    TEXT            COUNT',
    'b7c1  a long text of  12',
    '      several words',
    '      that goes on',
    'b7c2  short           3',
  ]);
});

test('a timestamp stays unbroken beside a shorter text', () => {
  const rows = [['nightly', 'backup.sh of ann', '2026-01-31T12:00:00Z']];
  expect(
    formatTable(['LOCK', 'PROGRAM', 'SINCE'], wrapCells(['LOCK', 'PROGRAM', 'SINCE'], rows, 42)),
  ).toEqual(['LOCK     PROGRAM    SINCE', 'nightly  backup.sh  2026-01-31T12:00:00Z', '         of ann']);
});

test('a long list wraps after a comma', () => {
  const lines = formatTable(['META'], wrapCells(['META'], [['zone=a,region=west']], 12));
  expect(lines).toEqual(['META', 'zone=a,', 'region=west']);
});

test('a table that fits, or is not shown in a terminal, is left unchanged', () => {
  expect(wrapCells(HEADINGS, ROWS, 80)).toBe(ROWS);
  expect(wrapCells(HEADINGS, ROWS, undefined)).toBe(ROWS);
});

test('a word that is longer than its column is split without losing characters', () => {
  const address = `https://example.org/${'a'.repeat(60)}`;
  const lines = formatTable(['URL'], wrapCells(['URL'], [[address]], 40));
  expect(Math.max(...lines.map((line) => line.length))).toBeLessThanOrEqual(40);
  expect(lines.slice(1).join('')).toBe(address);
});

test('a terminal without Unicode support gets ASCII replacements', () => {
  expect(signsFor({ LANG: 'C' }).ellipsis).toBe('...');
  expect(signsFor({ LC_ALL: 'POSIX', LANG: 'en_US.UTF-8' }).us).toBe('us');
  expect(signsFor({ LANG: 'de_DE.utf8' }).us).toBe('µs');
  expect(signsFor({}).us).toBe('µs');
  expect(withAsciiFallback('│  └─ █▁ ≠', signsFor({ LANG: 'C' }))).toBe('|  `- #_ !');
  expect(withAsciiFallback('│  └─ █▁ ≠', signsFor({}))).toBe('│  └─ █▁ ≠');
});
