import { KeyNumbers } from './key-numbers.ts';
import type { RecordTable, Row } from './record-table.ts';

/** Minimum group size for radix sort. Smaller groups of rows are sorted by comparing their keys. */
const MANY_ROWS = 512;
/** Number of bits sorted in one radix sort pass. */
const BITS = 11;
const VALUES: number = 2 ** BITS;

/** Rows whose keys begin with the same `depth` bytes. */
interface Group {
  readonly from: number;
  readonly to: number;
  readonly depth: number;
}

interface Numbered {
  readonly rows: Int32Array;
  /** For each row, an integer made from several positions of its key; see `KeyNumbers`. */
  readonly numbers: Uint32Array;
}

/**
 * Sorts rows by their keys, which are all distinct. Encodes many bytes of each key as one integer, and radix sorts the
 * integers. A comparison sort would read each key about log2(n) times.
 *
 * Rows that are already sorted stay as they are, after a single pass.
 */
export function sortRows(rows: Int32Array, table: RecordTable): void {
  if (isSorted(rows, table)) return;
  const compare = (left: Row, right: Row): number => table.compare(left, right);
  const keys = new KeyNumbers();
  const groups: Group[] = [{ from: 0, to: rows.length, depth: 0 }];
  for (let group = groups.pop(); group !== undefined; group = groups.pop()) {
    const some = rows.subarray(group.from, group.to);
    if (some.length < MANY_ROWS) some.sort(compare);
    else sortGroup(some, group, table, keys, groups);
  }
}

/**
 * Radix sorts a group by the integers that `KeyNumbers` derives from its keys. Each run of rows with equal integers
 * is added to `groups`, to be sorted by later bytes. There may be very many such runs.
 */
function sortGroup(
  rows: Int32Array,
  { from, depth }: Group,
  table: RecordTable,
  keys: KeyNumbers,
  groups: Group[],
): void {
  keys.begin(depth);
  for (let at = 0; at < rows.length; at++) table.see(rows[at] ?? 0, keys);
  keys.rank();
  const numbers = new Uint32Array(rows.length);
  for (let at = 0; at < rows.length; at++) numbers[at] = table.numberOf(rows[at] ?? 0, keys);
  sortNumbers({ rows, numbers }, keys.limit);
  let start = 0;
  for (let at = 1; at <= numbers.length; at++) {
    if (at < numbers.length && numbers[at] === numbers[start]) continue;
    if (at - start > 1) groups.push({ from: from + start, to: from + at, depth: keys.end });
    start = at;
  }
}

/** Least-significant-digit radix sort. Each pass is stable: rows with equal bits keep their order. */
function sortNumbers({ rows, numbers }: Numbered, limit: number): void {
  let from: Numbered = { rows, numbers };
  let into: Numbered = { rows: new Int32Array(rows.length), numbers: new Uint32Array(rows.length) };
  const ends = new Int32Array(VALUES);
  for (let shift = 0; 2 ** shift < limit; shift += BITS) {
    countEnds(ends, from.numbers, shift);
    moveRows(from, into, ends, shift);
    [from, into] = [into, from];
  }
  if (from.rows === rows) return;
  rows.set(from.rows);
  numbers.set(from.numbers);
}

function moveRows(from: Numbered, into: Numbered, ends: Int32Array, shift: number): void {
  for (let at = from.rows.length - 1; at >= 0; at--) {
    const number = from.numbers[at] ?? 0;
    const value = (number >>> shift) & (VALUES - 1);
    const position = (ends[value] ?? 0) - 1;
    ends[value] = position;
    into.rows[position] = from.rows[at] ?? 0;
    into.numbers[position] = number;
  }
}

/**
 * Counting sort step: computes, for each digit (the `BITS` bits from `shift` on), the end offset of its rows in the
 * sorted output.
 */
function countEnds(ends: Int32Array, numbers: Uint32Array, shift: number): void {
  ends.fill(0);
  for (let at = 0; at < numbers.length; at++) {
    const value = ((numbers[at] ?? 0) >>> shift) & (VALUES - 1);
    ends[value] = (ends[value] ?? 0) + 1;
  }
  let end = 0;
  for (let value = 0; value < VALUES; value++) {
    end += ends[value] ?? 0;
    ends[value] = end;
  }
}

function isSorted(rows: Int32Array, table: RecordTable): boolean {
  for (let at = 1; at < rows.length; at++) {
    if (table.compare(rows[at - 1] ?? 0, rows[at] ?? 0) > 0) return false;
  }
  return true;
}
