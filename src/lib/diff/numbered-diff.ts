import { allLines, shownPositions } from './diff-lines.ts';

/** A line of either text, or of both. */
export interface DiffRow {
  readonly kind: 'same' | 'removed' | 'added';
  /** Line number in the first text, from 1; absent for an added line. */
  readonly before?: number;
  /** Line number in the second text; absent for a removed line. */
  readonly after?: number;
  /** The line with its line break, in pieces. Those at odd positions are the changed words. */
  readonly parts: readonly string[];
}

/** A diff as code hosts show it. */
export interface NumberedDiff {
  /** The changed lines with their context. `gap` stands for the unchanged lines between them. */
  readonly rows: readonly (DiffRow | 'gap')[];
  /** Number of rows beyond `DIFF_ROWS_MAX`, which are omitted. */
  readonly omitted: number;
  /** Numbers of lines, including omitted ones. */
  readonly added: number;
  readonly removed: number;
}

/** Maximum number of rows of a diff. */
export const DIFF_ROWS_MAX = 5_000;
/** Number of characters that are shown at each end of a long unchanged piece. */
const CONTEXT_LENGTH = 80;

/** Compares two texts. A line break is part of its line, so a changed one shows. */
export function numberedDiff(before: string, after: string): NumberedDiff {
  const lines = allLines(splitLines(before), splitLines(after));
  const numbers = { before: 0, after: 0 };
  const all = lines.map((line): DiffRow => {
    const parts = [line.slice('+ '.length)];
    if (line.startsWith('+')) return { kind: 'added', after: ++numbers.after, parts };
    if (line.startsWith('-')) return { kind: 'removed', before: ++numbers.before, parts };
    return { kind: 'same', before: ++numbers.before, after: ++numbers.after, parts: parts.map(elide) };
  });
  const shown = shownPositions(lines).map((position) => all[position ?? -1] ?? 'gap');
  const rows = shown.slice(0, DIFF_ROWS_MAX);
  const count = (kind: DiffRow['kind']): number => all.filter((row) => row.kind === kind).length;
  return { rows, omitted: shown.length - rows.length, added: count('added'), removed: count('removed') };
}

function splitLines(text: string): readonly string[] {
  return text.match(/[^\n]*\n|[^\n]+/g) ?? [];
}

/** Shortens unchanged text, so that a change within a very long line is in view. */
export function elide(text: string): string {
  if (text.length <= 4 * CONTEXT_LENGTH) return text;
  const characters = Array.from(text);
  return `${characters.slice(0, CONTEXT_LENGTH).join('')} … ${characters.slice(-CONTEXT_LENGTH).join('')}`;
}
