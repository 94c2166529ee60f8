import levenshtein from 'damerau-levenshtein';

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
  return levenshtein(one, other).steps;
}
