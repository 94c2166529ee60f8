/** A sparse index omits the documents that lack one of its fields. A range that says nothing about that field would miss them. */

import type {
  CollectionStatus,
  IndexDefinition,
  IndexSpan,
} from '../../../core/machine/features/collection/collection-types.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import type { DefinedCollection } from '../define-collection.ts';
import type { Absence } from '../shape/may-be-missing.ts';
import type { PublishedShapes } from '../shape/published-shapes.ts';

/** Marks a span that is complete only while its index has every document. A symbol survives a spread, but is never sent. */
export const OPEN_FIELD: unique symbol = Symbol('open field');

export type OpenSpan = IndexSpan & { readonly [OPEN_FIELD]?: string };

const OMIT_ADVICE =
  "To find them too, add an index with `missing: 'last'` under a new name. If they are not meant, give that field a bound, or declare `missing: 'omit'` for the index, which needs no rebuild.";
const OPENED_OMIT_ADVICE = "If they are not meant, pass `missing: 'omit'` to collections.open().";

type Bound = 'gt' | 'gte' | 'lt' | 'lte' | 'startsWith' | 'startsWithIgnoreCase';
/** The part of a range that says by which fields it selects. */
type Selection = { readonly equal?: readonly unknown[] | undefined } & Partial<
  Readonly<Record<Bound, unknown>>
>;

/**
 * Returns a field of a sparse index that a document may lack, and about which a range says nothing, although it selects by an
 * earlier field. With `isCountable`, the schema cannot tell whether one does, but the number of the index's entries can.
 */
export function findOpenField(
  { on, missing, each, where = [] }: IndexDefinition,
  range: Selection,
  mayBeMissing: (path: string) => Absence,
): { readonly path: string; readonly isCountable: boolean } | undefined {
  const selecting = selectingFields(range);
  if (missing !== undefined || selecting === 0) return undefined;
  const isRequired = (path: string): boolean =>
    where.some(({ field, equals }) => field === path && equals !== 'null');
  const open = on.slice(selecting).filter((path) => mayBeMissing(path) !== false && !isRequired(path));
  // Fewer entries than documents prove nothing if the index also omits documents for another reason.
  const isCountable =
    each === undefined && where.length === 0 && on.every((path) => mayBeMissing(path) !== true);
  const find = (absence: Absence): string | undefined =>
    open.find((field) => mayBeMissing(field) === absence);
  const path = find(true) ?? find('possibly') ?? (isCountable ? open[0] : undefined);
  if (path !== undefined) return { path, isCountable };
  // Without a shape, a tool has only the numbers, whatever the index.
  const unpublished = find('unpublished');
  return unpublished === undefined ? undefined : { path: unpublished, isCountable: true };
}

/** Like `findOpenField`, for a tool that has the collection's status, and words the refusal itself. */
export function findOmittedField(
  index: IndexDefinition,
  range: Selection,
  { shapes, status }: { readonly shapes: PublishedShapes; readonly status: CollectionStatus },
): string | undefined {
  const open = findOpenField(index, range, (path) => shapes.mayBeMissing(path));
  return open?.isCountable === true && !omitsDocuments(status, index.name) ? undefined : open?.path;
}

/** Whether an index has fewer entries than its collection has documents. */
export function omitsDocuments({ documents, indexes }: CollectionStatus, index: string): boolean {
  return indexes.some(
    ({ name, state, entries = 0 }) => name === index && state === 'ready' && entries < documents,
  );
}

export function omissionError(
  defined: DefinedCollection,
  { name }: IndexDefinition,
  path: string,
): StoreError {
  const message = `the query of ${name} would miss the documents without ${path}, which that index omits`;
  const advice = defined.isStored === true ? OPENED_OMIT_ADVICE : OMIT_ADVICE;
  return new StoreError('BAD_REQUEST', message, { advice, indexName: name });
}

/** Returns by how many of an index's first fields a range selects. */
export function selectingFields({
  equal = [],
  gt,
  gte,
  lt,
  lte,
  startsWith,
  startsWithIgnoreCase,
}: Selection): number {
  const hasBounds = [gt, gte, lt, lte, startsWith, startsWithIgnoreCase].some((bound) => bound !== undefined);
  return equal.length + Number(hasBounds);
}
