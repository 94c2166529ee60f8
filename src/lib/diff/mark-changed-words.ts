import { diffWordsWithSpace } from 'diff';
import { type DiffRow, elide, type NumberedDiff } from './numbered-diff.ts';

/** Maximum number of changed words that are marked in a pair of lines, which limits the time. */
const WORD_EDITS_MAX = 100;

/** Pairs each run of removed lines with the added lines that follow it, in order, and marks the words that differ. */
export function markChangedWords(diff: NumberedDiff): NumberedDiff {
  const { rows } = diff;
  const marked = [...rows];
  let unpaired: (readonly [at: number, row: DiffRow])[] = [];
  for (const [at, row] of rows.entries()) {
    if (row === 'gap' || row.kind === 'same') unpaired = [];
    else if (row.kind === 'removed') unpaired.push([at, row]);
    else {
      const pair = unpaired.shift();
      if (pair !== undefined) [marked[pair[0]], marked[at]] = markWords(pair[1], row);
    }
  }
  return { ...diff, rows: marked };
}

function markWords(removed: DiffRow, added: DiffRow): readonly [DiffRow, DiffRow] {
  const changes = diffWordsWithSpace(removed.parts.join(''), added.parts.join(''), {
    maxEditLength: WORD_EDITS_MAX,
  });
  if (changes === undefined) return [removed, added];
  const partsOf = (side: 'added' | 'removed'): readonly string[] =>
    changes.flatMap((change) => {
      if (change[side]) return ['', change.value];
      return change.added || change.removed ? [] : [elide(change.value), ''];
    });
  return [
    { ...removed, parts: partsOf('removed') },
    { ...added, parts: partsOf('added') },
  ];
}
