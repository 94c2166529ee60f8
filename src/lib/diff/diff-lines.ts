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

/**
 * Finds the shortest edit script (Myers, "An O(ND) Difference Algorithm and Its Variations", section 3). The package `diff`
 * would be a twentieth of the dashboard's page.
 */
function changedLines(before: readonly string[], after: readonly string[]): readonly string[] {
  // `trace[edits][removed]` is the most lines of `before` that a script with that many edits and removals can pass.
  const trace: Int32Array[] = [];
  for (let edits = 0, previous = Int32Array.of(0); edits <= EDITS_MAX; edits++) {
    const row = new Int32Array(edits + 1);
    for (let removed = 0; removed <= edits; removed++) {
      const offset = edits - 2 * removed;
      let at = Math.max(previous[removed] ?? 0, (previous[removed - 1] ?? -1) + 1);
      while (at < before.length && before[at] === after[at + offset]) at++;
      row[removed] = at;
      if (at === before.length && at + offset === after.length)
        return scriptOf(trace, removed, before, after);
    }
    trace.push((previous = row));
  }
  return [...withPrefix('-', before), ...withPrefix('+', after)];
}

/** Follows the trace back from the end of both texts. */
function scriptOf(
  trace: readonly Int32Array[],
  removals: number,
  before: readonly string[],
  after: readonly string[],
): readonly string[] {
  const parts: (readonly string[])[] = [];
  let end = before.length;
  let removed = removals;
  for (const row of trace.toReversed()) {
    const afterAddition = row[removed] ?? -1;
    const afterRemoval = (row[removed - 1] ?? -2) + 1;
    parts.push(withPrefix(' ', before.slice(Math.max(afterAddition, afterRemoval), end)));
    const isAddition = afterAddition >= afterRemoval;
    end = isAddition ? afterAddition : afterRemoval - 1;
    parts.push([isAddition ? `+ ${after[end + row.length - 1 - 2 * removed]}` : `- ${before[end]}`]);
    if (!isAddition) removed--;
  }
  return [...withPrefix(' ', before.slice(0, end)), ...parts.reverse().flat()];
}

function withPrefix(prefix: string, lines: readonly string[]): readonly string[] {
  return lines.map((line) => `${prefix} ${line}`);
}
