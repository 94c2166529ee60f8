import type { IndexDefinition } from '../../../core/machine/features/collection/collection-types.ts';

type Bound = 'gt' | 'gte' | 'lt' | 'lte' | 'startsWith' | 'startsWithIgnoreCase';
/** The part of a range that says by which fields it selects. */
type Selection = { readonly equal?: readonly unknown[] | undefined } & Partial<
  Readonly<Record<Bound, unknown>>
>;

/**
 * Returns an optional field of a sparse index about which a range says nothing, although it selects by an earlier field.
 * The range then describes documents that are not in the index.
 *
 * @param mayBeMissing - whether a document may lack the field at a path
 */
export function findOpenField(
  { on, missing, where = [] }: IndexDefinition,
  range: Selection,
  mayBeMissing: (path: string) => boolean,
): string | undefined {
  const selecting = selectingFields(range);
  if (missing !== undefined || selecting === 0) return undefined;
  const isRequired = (path: string): boolean =>
    where.some(({ field, equals }) => field === path && equals !== 'null');
  return on.slice(selecting).find((path) => mayBeMissing(path) && !isRequired(path));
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
