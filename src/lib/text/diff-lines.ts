/** Number of context lines shown before and after a change. */
const CONTEXT_LINES = 3;
/** Maximum number of line pairs to compare, which limits memory use. A larger change is shown as one replacement. */
const PAIRS_MAX = 10_000_000;

/**
 * Returns a line-by-line diff of two texts. Removed lines start with `-`, added lines with `+`, and unchanged lines
 * with a space. Unchanged lines far from any change are replaced by `…`.
 */
export function diffLines(before: readonly string[], after: readonly string[]): readonly string[] {
  const lines = allLines(before, after);
  const isChanged = lines.map((line) => !line.startsWith(' '));
  const isShown = lines.map((_, position) =>
    isChanged.slice(Math.max(0, position - CONTEXT_LINES), position + CONTEXT_LINES + 1).includes(true),
  );
  return lines.flatMap((line, position) => {
    if (isShown[position] === true) return [line];
    return isShown[position - 1] === true || (position === 0 && isShown.includes(true)) ? ['…'] : [];
  });
}

/** Returns the diff with all unchanged lines. Only the lines from the first to the last change are compared (LCS). */
function allLines(before: readonly string[], after: readonly string[]): readonly string[] {
  let start = 0;
  while (start < before.length && start < after.length && before[start] === after[start]) start += 1;
  let same = 0;
  const mostSame = Math.min(before.length, after.length) - start;
  while (same < mostSame && before.at(-1 - same) === after.at(-1 - same)) same += 1;
  const old = before.slice(start, before.length - same);
  const current = after.slice(start, after.length - same);
  return [
    ...withPrefix(' ', before.slice(0, start)),
    ...changedLines(old, current),
    ...withPrefix(' ', before.slice(before.length - same)),
  ];
}

function changedLines(old: readonly string[], current: readonly string[]): readonly string[] {
  if (old.length * current.length > PAIRS_MAX) return [...withPrefix('-', old), ...withPrefix('+', current)];
  const width = current.length + 1;
  // Length of the longest common subsequence of each pair of suffixes.
  const common = new Uint32Array((old.length + 1) * width);
  const at = (row: number, column: number): number => common[row * width + column] ?? 0;
  for (let row = old.length - 1; row >= 0; row -= 1)
    for (let column = current.length - 1; column >= 0; column -= 1)
      common[row * width + column] =
        old[row] === current[column]
          ? at(row + 1, column + 1) + 1
          : Math.max(at(row + 1, column), at(row, column + 1));
  const lines: string[] = [];
  let row = 0;
  let column = 0;
  while (row < old.length || column < current.length) {
    if (row < old.length && column < current.length && old[row] === current[column]) {
      lines.push(`  ${old[row]}`);
      row += 1;
      column += 1;
    } else if (
      column === current.length ||
      (row < old.length && at(row + 1, column) >= at(row, column + 1))
    ) {
      lines.push(`- ${old[row]}`);
      row += 1;
    } else {
      lines.push(`+ ${current[column]}`);
      column += 1;
    }
  }
  return lines;
}

function withPrefix(prefix: string, lines: readonly string[]): readonly string[] {
  return lines.map((line) => `${prefix} ${line}`);
}
