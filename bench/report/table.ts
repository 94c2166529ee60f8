import type { BenchmarkResult } from './benchmark-result.ts';
import { formatNumber } from './format-number.ts';

const HEAD = ['BENCHMARK', 'METRIC', 'KVORUM', 'OTHER', 'REACHED', 'LOW..HIGH', 'TARGET', 'MET'];

/** Returns a row of headings, then one row for each threshold. */
export function thresholdRows(results: readonly BenchmarkResult[]): readonly (readonly string[])[] {
  const rows = results.flatMap(({ name, medians, verdicts }) =>
    verdicts.map((each) => {
      const { figure, over, unit = '×', wants, bar, reached, met } = each;
      const sign = wants === 'at least' ? '≥' : '≤';
      const value = medians['kvorum']?.[figure];
      const peerValue = over === undefined ? undefined : medians[over]?.[figure];
      return [
        name,
        figure,
        value === undefined ? '' : formatNumber(value),
        peerValue === undefined ? '' : `${over} ${formatNumber(peerValue)}`,
        reached === undefined
          ? ''
          : `${formatNumber(reached)} ${unit}${ratioNote(reached, value, peerValue)}`,
        each.spread === undefined
          ? ''
          : `${formatNumber(each.spread.low)}..${formatNumber(each.spread.high)}`,
        `${sign} ${bar}`,
        met,
      ];
    }),
  );
  return [HEAD, ...rows];
}

/** Labels a ratio that differs from the quotient of the two medians in its row. */
function ratioNote(ratio: number, value: number | undefined, peerValue: number | undefined): string {
  if (value === undefined || peerValue === undefined) return '';
  return formatNumber(value / peerValue) === formatNumber(ratio) ? '' : ' (median of per-round ratios)';
}

/** Formats the threshold results as a table for a terminal. */
export function table(results: readonly BenchmarkResult[]): string {
  return aligned(thresholdRows(results), (cells) => cells.join('  ').trimEnd());
}

/** Pads every column to the width of its widest cell, and joins the cells of each row with `join`. */
export function aligned(
  rows: readonly (readonly string[])[],
  join: (cells: readonly string[]) => string,
): string {
  const widths = (rows[0] ?? []).map((_, column) => Math.max(...rows.map((row) => row[column]?.length ?? 0)));
  return rows.map((row) => join(row.map((cell, column) => cell.padEnd(widths[column] ?? 0)))).join('\n');
}
