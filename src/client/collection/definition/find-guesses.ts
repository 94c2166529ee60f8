/** Finds out whether an update has to guess to which value a stored field belongs. It runs no schema, and changes no result. */

import type { Shape } from '../../../core/machine/features/collection/collection-types.ts';
import { getOrInsert } from '../../../lib/base/get-or-insert.ts';
import {
  countTexts,
  firstChange,
  missingPaths,
  type DocumentPath,
  textOf,
  valueIn,
} from '../plain-objects.ts';
import { isAny, partShape } from '../shape/check-shape.ts';

/** `known` and `output` are the schema's aligned outputs for `stored` and `changed`. `result` is `output` with the kept fields. */
export type Versions = Readonly<Record<'stored' | 'known' | 'changed' | 'output' | 'result', unknown>>;

/** A stored field that the schema drops, and what may happen to it, with the cure. */
export interface Guess {
  readonly documentPath: DocumentPath;
  readonly problem: string;
}

interface Update extends Versions {
  readonly input: Shape;
  /** Is `any` wherever a function of the schema sees a value. */
  readonly positional: Shape;
  /** A rewrite stores what it returns, so only the schema's own changes make its result uncertain. */
  readonly isRewrite: boolean;
}

const PROBLEMS = {
  changedList:
    'is unknown to a schema that changes its list, so an item may lose or gain it: change the list in derive()',
  consumed:
    'stays stored although the schema drops it, and may override new values: remove it with a rewrite',
  equalItems:
    'is unknown to the schema, and its item equals another in all known fields: give each item an ID',
  moved:
    'is unknown to the schema, so it does not move there: declare it in all deployments before one writes it',
} as const;

export function findGuesses(update: Update): readonly Guess[] {
  const { stored, known, changed, output, result, input, positional, isRewrite } = update;
  const unknown = missingPaths(stored, known);
  const isChanged = memoizeByPath(
    (path) => firstChange(valueIn(changed, path), valueIn(output, path)) !== undefined,
  );
  const isAmbiguous = memoizeByPath((list) => hasEqualItems(update, list));
  const problemAt = (path: DocumentPath): string | undefined => {
    const first = path.findIndex(isPosition);
    const last = path.findLastIndex(isPosition);
    const list = path.slice(0, Math.max(0, first));
    const parent = path.slice(0, -1);
    if (first >= 0 && isAny(path.slice(0, last).reduce(partShape, positional)) && isChanged(list))
      return PROBLEMS.changedList;
    const isRemoved = isRewrite && valueIn(changed, path) === undefined;
    if (!isRemoved && isAny(parent.reduce(partShape, positional))) {
      const isUnreadable = isAny(parent.reduce(partShape, input));
      if (isUnreadable ? isChanged(list) : path.reduce(partShape, input).length > 0) return PROBLEMS.consumed;
    }
    return !isRewrite && first >= 0 && isAmbiguous(list) ? PROBLEMS.equalItems : undefined;
  };
  const guesses = unknown.flatMap((documentPath) => {
    const problem = problemAt(documentPath);
    return problem === undefined ? [] : [{ documentPath, problem }];
  });
  if (isRewrite) return guesses;
  const fields = new Set(unknown.map((path) => describeField(stored, path)));
  const moved = missingPaths(changed, output).filter((path) => {
    const field = describeField(changed, path);
    return fields.has(field) && describeField(result, path) !== field;
  });
  return [...guesses, ...moved.map((documentPath) => ({ documentPath, problem: PROBLEMS.moved }))];
}

/** Whether a stored item with unknown fields is not passed back, and the items that equal it in the others may be other ones. */
function hasEqualItems(versions: Versions, list: DocumentPath): boolean {
  const textsOf = (version: keyof Versions): readonly string[] => {
    const items = valueIn(versions[version], list);
    return Array.isArray(items) ? items.map(textOf) : [];
  };
  const stored = textsOf('stored');
  const known = textsOf('known');
  const output = textsOf('output');
  const isRebuilt =
    missingPaths(valueIn(versions.changed, list), valueIn(versions.output, list)).length === 0;
  if (isRebuilt && known.join() === output.join()) return false;
  const inStored = countTexts(stored);
  const inChanged = countTexts(textsOf('changed'));
  const inKnown = countTexts(known);
  const inOutput = countTexts(output);
  return stored.some((whole, at) => {
    const part = known[at] ?? '';
    if (whole === part || inChanged(whole) >= inStored(whole) || inOutput(part) === 0) return false;
    return !isRebuilt || inKnown(part) > 1 || inOutput(part) > 1;
  });
}

/** Caches a test of a list, which each of its items needs. */
function memoizeByPath(test: (path: DocumentPath) => boolean): (path: DocumentPath) => boolean {
  const results = new Map<string, boolean>();
  return (path) => getOrInsert(results, JSON.stringify(path), () => test(path));
}

function describeField(document: unknown, path: DocumentPath): string {
  return `${path.at(-1)} ${textOf(valueIn(document, path))}`;
}

function isPosition(name: string | number): boolean {
  return typeof name === 'number';
}
