/**
 * An index that is not binary sorts all spellings of a text together, so the span of `startsWith: 'acme/'` also has
 * `ACME/x`. Each position holds the text as `equal` compares it, which tells the client what to omit.
 */

import { encodeValue } from '../../../core/machine/features/collection/index-keys.ts';
import { present } from '../../../lib/base/assert.ts';
import type { DefinedCollection } from '../define-collection.ts';
import { type AnyIndexRange, enclosingSpan } from './index-range.ts';

/** Whether `startsWith` selects a position of its span. */
export type PrefixFilter = (position: string) => boolean;

/** A combining accent, U+0300 to U+036F, in UTF-8. */
const ACCENT = /^(?:\xcc[\x80-\xbf]|\xcd[\x80-\xaf])/;

/** Returns undefined if a valid range selects its whole span. */
export function prefixFilter(
  collection: DefinedCollection,
  indexName: string | undefined,
  { equal, startsWith }: AnyIndexRange,
): PrefixFilter | undefined {
  if (startsWith === undefined || startsWith === '') return undefined;
  const { index, from: equalPart } = enclosingSpan(collection, indexName, { equal });
  if (index.collation === 'binary') return undefined;
  const prefix = comparedText(present(encodeValue(startsWith, index.collation), 'text has an encoding'), 0);
  return (position) => {
    const text = comparedText(position, equalPart.length);
    // A caseless index stores `é` as `e` and an accent.
    const splitsLetter = index.collation === 'caseless' && ACCENT.test(text.slice(prefix.length));
    return text.startsWith(prefix) && !splitsLetter;
  };
}

/** Returns the bytes by which an encoded text equals others. They follow its sort key, unless they are the same. */
function comparedText(encoded: string, start: number): string {
  const end = encoded.indexOf('\0', start);
  return encoded[end + 1] === '\0'
    ? encoded.slice(start + 1, end)
    : encoded.slice(end + 2, encoded.indexOf('\0', end + 2));
}
