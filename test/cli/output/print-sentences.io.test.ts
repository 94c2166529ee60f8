import { expect, test } from 'vitest';
import { formatSentences } from '../../../cli/output/print-sentences.ts';
import { run } from '../run-cli.ts';

const HEADINGS = ['ALERT', 'OF', 'TEXT'];
const ROWS = [
  ['node-down', 'n1', 'Node n1 does not answer,\nand the cluster can lose another one.'],
  ['quota', 'all', ''],
];

test('sentences are printed below their rows if the terminal is too narrow', () => {
  const whole = [
    'ALERT      OF   TEXT',
    String.raw`node-down  n1   Node n1 does not answer,\u000aand the cluster can lose another one.`,
    'quota      all',
  ];
  expect(formatSentences(HEADINGS, ROWS, undefined)).toEqual(whole);
  expect(formatSentences(HEADINGS, ROWS, 100)).toEqual(whole);
  expect(formatSentences(HEADINGS, ROWS, 40)).toEqual([
    'ALERT      OF',
    'node-down  n1',
    String.raw`  Node n1 does not answer,\u000aand the`,
    '  cluster can lose another one.',
    'quota      all',
  ]);
});

test('a table with sentences fits even if its other columns are too wide', () => {
  const lines = formatSentences(
    ['SINCE', 'OF', 'STATE', 'TEXT'],
    [['2026-01-31T12:00:00Z', 'orders', 'over since the last node came back', 'It refuses.']],
    50,
  );
  expect(lines).toEqual([
    'SINCE                 OF      STATE',
    '2026-01-31T12:00:00Z  orders  over since the last',
    '                              node came back',
    '  It refuses.',
  ]);
});

test('a request that is in no log gives an error with the next step', async () => {
  const { status, stderr } = await run(['why', 'refused', 'r1', '--log', 'no-such.log']);
  expect(stderr).toMatch(/^error: request r1 was not found: .*\(NOT_FOUND\)\n.*npx kvorum trace/);
  expect(status).toBe(1);
});
