/** Finds the input item from which a schema has made each output item of one list, by comparing their values. */

import { isDeepStrictEqual, types } from 'node:util';
import { DOCUMENT_DEPTH_MAX } from '../../../core/machine/features/collection/collection-limits.ts';
import { groupBy } from '../../../lib/base/group-by.ts';
import { isObject } from '../../../lib/base/is-object.ts';
import { isPlain, ownValue } from '../plain-objects.ts';

/** The values in an item, each as its path, a line break and its text. The items of a nested list share their path. */
type Leaves = ReadonlySet<string>;

/** Returns the text by which the schema is known to replace a leaf's. The leaf's path starts at the value that is paired. */
export type Conversions = (leaf: string) => string | undefined;

/** One value of the item at a position. `number` is NaN unless it is a number or a date. */
interface Cell {
  readonly at: number;
  readonly text: string;
  readonly number: number;
}

/** Average number of candidates that are compared for an item. Beyond it, partners are uncertain. */
const COMPARISONS_MAX = 100;

/**
 * Returns for each output item the position of its partner in the input, or -1 if that is uncertain. Returns undefined if
 * position counts, because no unchanged value has moved.
 */
export function findOrigins(
  input: readonly unknown[],
  output: readonly unknown[],
  conversions?: Conversions,
): readonly number[] | undefined {
  if (contains(output, input, 0)) return undefined;
  const before = input.map((item) => leavesOf(item));
  const results = output.map((item) => leavesOf(item));
  // A text that the schema replaces cannot be unchanged: in the output, it is another item's result.
  const after = withoutComputed(
    before,
    results.map((leaves) => new Set([...leaves].filter((leaf) => conversions?.(leaf) === undefined))),
  );
  if (isInPlace(before, after)) return undefined;
  const origins = matchItems(before, after);
  if (conversions === undefined || !origins.includes(-1)) return origins;
  // The remaining items may be identified by their known results.
  const taken = new Set(origins);
  const byResult = matchItems(
    before.map((leaves) => withResults(leaves, conversions)),
    results,
  );
  return origins.map((origin, at) => {
    const candidate = byResult[at] ?? -1;
    return origin >= 0 || taken.has(candidate) ? origin : candidate;
  });
}

/** Collects the texts of a stored document that its aligned output replaces, and keeps in no item. */
export function conversionsOf(stored: unknown, aligned: unknown): Conversions {
  const results = new Map<string, string>();
  const kept = new Set<string>();
  const visit = (value: unknown, output: unknown, path: string): void => {
    if (Array.isArray(value)) value.forEach((item, at) => visit(item, ownValue(output, at), `${path}[]`));
    else if (isPlain(value))
      for (const name in value) visit(value[name], ownValue(output, name), path + JSON.stringify(name));
    if (typeof value !== 'string' || typeof output !== 'string') return;
    if (value === output) kept.add(textLeaf(path, value));
    else results.set(textLeaf(path, value), output);
  };
  visit(stored, aligned, '');
  return (leaf) => (kept.has(leaf) ? undefined : results.get(leaf));
}

/** Returns the conversions below a path. */
export function within(conversions: Conversions | undefined, path: string): Conversions | undefined {
  return conversions && ((leaf) => conversions(path + leaf));
}

function withResults(leaves: Leaves, conversions: Conversions): Leaves {
  return new Set(
    Array.from(leaves, (leaf) => {
      const result = conversions(leaf);
      return result === undefined ? leaf : textLeaf(pathOf(leaf), result);
    }),
  );
}

function isInPlace(before: readonly Leaves[], after: readonly Leaves[]): boolean {
  if (before.length !== after.length) return false;
  const old = columnsOf(before);
  const now = columnsOf(after);
  const converted = new Set(
    [...now].filter(([path, cells]) => isConverted(old.get(path) ?? [], cells)).map(([path]) => path),
  );
  const rest = after.map((leaves) => new Set([...leaves].filter((leaf) => !converted.has(pathOf(leaf)))));
  // A text may also have moved into a field with another name.
  if (hasMoved(before.map(textsOf), rest.map(textsOf))) return false;
  // Beside a key that stays, a number or flag that seems to move is computed from the position.
  if ([...now].some(([path, cells]) => isKey(cells, after.length) && isDeepStrictEqual(cells, old.get(path))))
    return true;
  return !hasMoved(before, rest);
}

/**
 * Whether a field's values have been converted where they are, even if a result equals another item's input: numbers keep
 * their order, or texts only gain characters. Reordering alone cannot have either effect.
 */
function isConverted(old: readonly Cell[], now: readonly Cell[]): boolean {
  if (haveSameOrder(now, old)) return true;
  return (
    old.length === now.length &&
    !isDeepStrictEqual(old, now) &&
    old.every(({ at, text }, index) => {
      const result = now[index];
      return text.startsWith('"') && result?.at === at && isSubsequence(text, result.text);
    })
  );
}

function isSubsequence(part: string, text: string): boolean {
  let found = 0;
  for (let at = 0; at < text.length; at++) if (text[at] === part[found]) found += 1;
  return found === part.length;
}

/** Whether each item has its own text or number, other than a sequence number, which a sorting schema may have assigned. */
function isKey(cells: readonly Cell[], length: number): boolean {
  const [first = 0, second = 0] = cells.map(({ number }) => number);
  return (
    new Set(cells.map(({ text }) => text)).size === length &&
    cells.every(({ at, text }, index) => at === index && /^["\d]/.test(text)) &&
    !cells.every(({ at, number }) => number === first + at * (first || second))
  );
}

function haveSameOrder(...columns: readonly (readonly Cell[])[]): boolean {
  if (columns.flat().some(({ number }) => Number.isNaN(number))) return false;
  const [one, other] = columns.map((cells) =>
    cells.toSorted((a, b) => a.number - b.number).map(({ at }) => at),
  );
  return isDeepStrictEqual(one, other);
}

/** Returns the values of all items by their path. */
function columnsOf(items: readonly Leaves[]): ReadonlyMap<string, readonly Cell[]> {
  const cells = items.flatMap((leaves, at) =>
    Array.from(leaves, (leaf) => ({
      at,
      path: pathOf(leaf),
      text: valueOf(leaf),
      number: Number.parseFloat(valueOf(leaf)),
    })),
  );
  return groupBy(cells, ({ path }) => path);
}

/** An item's partner has each of its values that occurs in the input, or lacks that field, which may then be a default. */
function matchItems(before: readonly Leaves[], after: readonly Leaves[]): readonly number[] {
  const paths = before.map((leaves) => new Set(Array.from(leaves, pathOf)));
  const holders = positionsOf(before);
  const pathHolders = positionsOf(paths);
  const texts = before.map(joined);
  const all = [...before.keys()];
  const remaining = positionsOf(after);
  const remainders = before.map((leaves) =>
    joined(new Set([...leaves].filter((leaf) => remaining.has(leaf)))),
  );
  const origins = after.map(() => -1);
  let left = COMPARISONS_MAX * before.length;
  // Equal outputs are interchangeable, so they are matched together.
  for (const equals of positionsOf(after.map((leaves) => [joined(leaves)])).values()) {
    const values = [...(after[equals[0] ?? 0] ?? [])].filter((leaf) => holders.has(leaf));
    const candidates = values
      .filter((leaf) => pathHolders.get(pathOf(leaf))?.length === before.length)
      .map((leaf) => holders.get(leaf) ?? all)
      .reduce((fewest, each) => (each.length < fewest.length ? each : fewest), all);
    if (values.length === 0 || candidates.length > Math.max(1, left)) continue;
    left -= candidates.length;
    let matches = candidates.filter((at) =>
      values.every((leaf) => before[at]?.has(leaf) || !paths[at]?.has(pathOf(leaf))),
    );
    if (matches.length > equals.length)
      matches = matches.filter((at) => values.some((leaf) => before[at]?.has(leaf)));
    // If no item was removed, an input with exactly these values has no other partner.
    const exact = joined(new Set(values));
    if (matches.length > equals.length && before.length === after.length)
      matches = matches.filter((at) => remainders[at] === exact);
    const areDuplicates =
      matches.length > equals.length && new Set(matches.map((at) => texts[at])).size === 1;
    if (matches.length === equals.length || areDuplicates)
      for (const [rank, at] of equals.entries()) origins[at] = matches[rank] ?? -1;
  }
  // Of several outputs that claim one input, only one that shares the most values with it is its partner.
  for (const [origin, claims] of positionsOf(origins.map((each) => (each < 0 ? [] : [each])))) {
    const shared = claims.map(
      (at) => [...(after[at] ?? [])].filter((leaf) => before[origin]?.has(leaf)).length,
    );
    const [, second = 0] = shared.toSorted((one, other) => other - one);
    for (const [rank, at] of claims.entries()) if ((shared[rank] ?? 0) <= second) origins[at] = -1;
  }
  return origins;
}

/**
 * Omits the numeric fields that the schema computes, if another field identifies each item. One item's result may equal
 * another's input, as 1 and 100 euros do in cents.
 */
function withoutComputed(before: readonly Leaves[], after: readonly Leaves[]): readonly Leaves[] {
  const holders = positionsOf(before);
  const pathsWith = (count: number) =>
    positionsOf(
      after.map(
        (leaves) =>
          new Set([...leaves].filter((leaf) => (holders.get(leaf)?.length ?? 0) === count).map(pathOf)),
      ),
    );
  const computed = pathsWith(0);
  const hasKey = [...pathsWith(1).values()].some((items) => items.length === after.length);
  const isKept = (leaf: string): boolean => !computed.has(pathOf(leaf)) || !/^[^\n]*\n-?\d/.test(leaf);
  return hasKey ? after.map((leaves) => new Set([...leaves].filter(isKept))) : after;
}

/** Whether a value has left one position, and has appeared at another. */
function hasMoved(before: readonly Leaves[], after: readonly Leaves[]): boolean {
  const gone = new Set(before.flatMap((leaves, at) => [...leaves].filter((leaf) => !after[at]?.has(leaf))));
  return after.some((leaves, at) => [...leaves].some((leaf) => gone.has(leaf) && !before[at]?.has(leaf)));
}

/** Whether the output has every value of the input at the same path. This is the common case, and cheap to check. */
function contains(output: unknown, input: unknown, depth: number): boolean {
  if (input === output || input === undefined) return true;
  if (!isPlain(input) && !Array.isArray(input)) return isDeepStrictEqual(input, output);
  if (depth > DOCUMENT_DEPTH_MAX || (Array.isArray(input) && input.length !== ownValue(output, 'length')))
    return false;
  return Object.keys(input).every((name) =>
    contains(ownValue(output, name), ownValue(input, name), depth + 1),
  );
}

function leavesOf(
  value: unknown,
  path = '',
  leaves = new Set<string>(),
  parents: readonly unknown[] = [],
): Leaves {
  if (typeof value === 'string') return leaves.add(textLeaf(path, value));
  if (types.isDate(value)) return leaves.add(`${path}\n${value.getTime()} ms`);
  if (types.isUint8Array(value)) return leaves.add(`${path}\n#${Buffer.from(value).toString('base64')}`);
  if (!isObject(value)) return value === undefined ? leaves : leaves.add(`${path}\n${value as string}`);
  if (parents.length > DOCUMENT_DEPTH_MAX || parents.includes(value)) return leaves;
  const inner = [...parents, value];
  if (Array.isArray(value) || types.isSet(value) || types.isMap(value))
    for (const item of value as Iterable<unknown>) leavesOf(item, `${path}[]`, leaves, inner);
  else
    for (const [name, each] of Object.entries(value))
      leavesOf(each, path + JSON.stringify(name), leaves, inner);
  return leaves;
}

function textLeaf(path: string, text: string): string {
  return `${path}\n"${text}`;
}

function pathOf(leaf: string): string {
  return leaf.slice(0, leaf.indexOf('\n'));
}

function valueOf(leaf: string): string {
  return leaf.slice(leaf.indexOf('\n') + 1);
}

function textsOf(leaves: Leaves): Leaves {
  return new Set(Array.from(leaves, valueOf).filter((text) => text.startsWith('"')));
}

function joined(leaves: Leaves): string {
  return JSON.stringify([...leaves].sort());
}

/** Returns the positions of the lists that have each value. */
function positionsOf<Value>(lists: readonly Iterable<Value>[]): ReadonlyMap<Value, readonly number[]> {
  const positions = new Map<Value, number[]>();
  for (const [at, list] of lists.entries())
    for (const value of list) if (positions.get(value)?.push(at) === undefined) positions.set(value, [at]);
  return positions;
}
