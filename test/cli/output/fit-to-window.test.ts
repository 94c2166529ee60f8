import { expect, test } from 'vitest';
import { fitColumns } from '../../../cli/output/fit-columns.ts';
import { fitToWindow } from '../../../cli/output/fit-to-window.ts';

test('lines are truncated to the size of the terminal, if it is known', () => {
  const lines = ['NODE  ADDRESS', 'n1    127.0.0.1:7401', 'n2    127.0.0.1:7402'];
  expect(fitToWindow(lines, { columns: 20, rows: 4 })).toEqual(lines);
  expect(fitToWindow(lines, { columns: 10, rows: 3 })).toEqual(['NODE  ADD…', 'n1    127…']);
  expect(fitToWindow(lines, { columns: 0, rows: 0 })).toEqual(lines);
});

test('a narrow terminal shows the most important columns', () => {
  const headings = ['NODE', 'ROLE', 'TERM', 'UPTIME'];
  const table = { headings, rows: [['n1', 'follower', '7', '3h05m']] };
  const headingsAt = (width?: number): string =>
    fitColumns(table, ['UPTIME', 'TERM'], width).headings.join(' ');
  expect([undefined, 0, 30, 28].map(headingsAt)).toEqual(Array.from({ length: 4 }, () => headings.join(' ')));
  expect(headingsAt(25)).toBe('NODE ROLE TERM');
  expect(headingsAt(9)).toBe('NODE ROLE');
  expect(fitColumns(table, ['UPTIME', 'TERM'], 25).rows).toEqual([['n1', 'follower', '7']]);
});
