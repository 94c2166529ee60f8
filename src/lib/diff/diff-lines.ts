import { diffArrays } from 'diff';

/** Number of context lines shown before and after a change. */
const CONTEXT_LINES = 3;
/** Maximum number of changed lines, which limits the time. A larger change is shown as one replacement. */
const EDITS_MAX = 2_000;

/**
 * Returns a line-by-line diff of two texts. Removed lines start with `-`, added lines with `+`, and unchanged lines
 * with a space. Unchanged lines far from any change are replaced by `…`.
 */
export function diffLines(before: readonly string[], after: readonly string[]): readonly string[] {
  const lines = allLines(before, after);
  return shownPositions(lines).map((position) => (position === undefined ? '…' : (lines[position] ?? '')));
}

/** Returns the positions of the changed lines and their context, with undefined in place of each run of other lines. */
export function shownPositions(lines: readonly string[]): readonly (number | undefined)[] {
  const isChanged = lines.map((line) => !line.startsWith(' '));
  const isShown = lines.map((_, position) =>
    isChanged.slice(Math.max(0, position - CONTEXT_LINES), position + CONTEXT_LINES + 1).includes(true),
  );
  return lines.flatMap((_, position): (number | undefined)[] => {
    if (isShown[position] === true) return [position];
    return isShown[position - 1] === true || (position === 0 && isShown.includes(true)) ? [undefined] : [];
  });
}

/**
 * Like `diffLines`, but with every unchanged line. It skips the equal lines at both ends, so that they stay unchanged even
 * beside a very large change.
 */
export function allLines(before: readonly string[], after: readonly string[]): readonly string[] {
  const shorter = Math.min(before.length, after.length);
  let head = 0;
  while (head < shorter && before[head] === after[head]) head++;
  let tail = 0;
  while (head + tail < shorter && before.at(-1 - tail) === after.at(-1 - tail)) tail++;
  return [
    ...withPrefix(' ', before.slice(0, head)),
    ...changedLines(before.slice(head, before.length - tail), after.slice(head, after.length - tail)),
    ...withPrefix(' ', before.slice(before.length - tail)),
  ];
}

function changedLines(before: string[], after: string[]): readonly string[] {
  const changes = diffArrays(before, after, { maxEditLength: EDITS_MAX });
  if (changes === undefined) return [...withPrefix('-', before), ...withPrefix('+', after)];
  return changes.flatMap(({ added, removed, value }) => withPrefix(added ? '+' : removed ? '-' : ' ', value));
}

function withPrefix(prefix: string, lines: readonly string[]): readonly string[] {
  return lines.map((line) => `${prefix} ${line}`);
}
