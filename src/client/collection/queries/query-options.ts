/** Reads the ranges and options of the methods that select documents by an index. */

import { readUntypedFields, requireSelector, type Rules } from '../../../lib/base/read-fields.ts';
import { requireArgument } from '../../../lib/base/require-argument.ts';
import { type AnyIndexRange, RANGE_OPTIONS } from './index-range.ts';
import type { FilteredPageOptions, FilterOptions, QueryOptions } from './pager.ts';

/** The options of `scan`, which are those of a query with `pageSize` in place of `limit`. */
export interface ScanPageOptions<Document> extends Omit<FilteredPageOptions<Document>, 'limit'> {
  /** Number of documents that each read fetches, up to 1,000, which is the default. */
  readonly pageSize?: number | undefined;
}

export const SCAN_OPTIONS: Rules<AnyIndexRange & ScanPageOptions<never>> = {
  ...RANGE_OPTIONS,
  pageSize: 'number',
  offset: 'number',
  reverse: 'boolean',
  cursor: true,
  filter: true,
  scanLimit: true,
};
const { pageSize: _, ...PAGE_OPTIONS } = SCAN_OPTIONS;
export const QUERY_OPTIONS: Rules<AnyIndexRange & FilteredPageOptions<never>> = {
  ...PAGE_OPTIONS,
  limit: 'number',
};

const WIDE_ADVICE = 'Omit it if the range is to be that wide. {} selects all documents.';

/** Returns the options of a `scan` as those of the query of each page. */
export function toPageQuery<Others = object>(options: unknown): QueryOptions & Others {
  const { pageSize, ...query } = options as ScanPageOptions<never>;
  return (pageSize === undefined ? query : { ...query, limit: pageSize }) as QueryOptions & Others;
}

/**
 * Returns the range of a write of many documents, in which an unset value would select more than its caller meant.
 *
 * @param others - the rules of further fields
 * @throws StoreError BAD_REQUEST
 */
export function readWrittenRange(
  range: unknown,
  call: string,
  others: object,
): AnyIndexRange & FilterOptions<never> {
  requireArgument(range, 'an object', `the range of ${call}`, '{ equal: [value] }, or {} for all documents');
  const selectors = { ...RANGE_OPTIONS, filter: true };
  const fields = readUntypedFields(range, { call, argument: 'range', known: { ...selectors, ...others } });
  for (const name in selectors)
    if (name in (range as object))
      requireSelector(Reflect.get(fields, name), `"${name}" in ${call}`, WIDE_ADVICE);
  const { equal }: AnyIndexRange = fields;
  if (Array.isArray(equal) && equal.length === 0) requireSelector('', `"equal" in ${call}`, WIDE_ADVICE);
  return fields;
}
