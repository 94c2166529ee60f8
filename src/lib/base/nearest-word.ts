/** Returns the known word that was probably meant, for "did you mean" hints: at most a third of its letters differ. */
export function nearestWord(word: string, candidates: Iterable<string>): string | undefined {
  let nearest: string | undefined;
  let least = Infinity;
  for (const each of candidates) {
    const steps = editDistance(word.toLowerCase(), each.toLowerCase());
    if (steps > Math.max(1, Math.floor(each.length / 3)) || steps >= least) continue;
    nearest = each;
    least = steps;
  }
  return nearest;
}

/** Maximum length of a word whose edit distance is computed. Longer words match only if they are equal. */
const LENGTH_MAX = 64;

/** Returns the number of insertions, deletions, substitutions and adjacent swaps (optimal string alignment distance). */
export function editDistance(one: string, other: string): number {
  if (Math.max(one.length, other.length) > LENGTH_MAX) return one === other ? 0 : Infinity;
  let beforeLast: readonly number[] = [];
  let last: readonly number[] = Array.from({ length: other.length + 1 }, (_, position) => position);
  for (let row = 1; row <= one.length; row += 1) {
    const current = [row];
    for (let column = 1; column <= other.length; column += 1) {
      const isSame = one[row - 1] === other[column - 1];
      const isSwapped = one[row - 1] === other[column - 2] && one[row - 2] === other[column - 1];
      current.push(
        Math.min(
          at(last, column) + 1,
          at(current, column - 1) + 1,
          at(last, column - 1) + (isSame ? 0 : 1),
          isSwapped ? at(beforeLast, column - 2) + 1 : Infinity,
        ),
      );
    }
    beforeLast = last;
    last = current;
  }
  return at(last, other.length);
}

function at(row: readonly number[], column: number): number {
  return row[column] ?? Infinity;
}
