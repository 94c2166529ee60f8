import { collectionsIn } from '../core/machine/features/collection/collection-records.ts';
import { COLLECTIONS } from '../core/machine/features/collection/collection-requests.ts';
import { failedIndexesOf } from '../core/machine/features/collection/indexes.ts';
import type { ReadSpaces } from '../core/records/spaces.ts';
import type { Alarm } from '../wire/client-frames.ts';

/** Maximum number of indexes that the alarm lists. */
const NAMED_MAX = 5;

/** Returns one alarm that lists the failed indexes of all collections; none if no index has failed. */
export function indexAlarms(spaces: ReadSpaces | undefined): readonly Alarm[] {
  if (spaces === undefined) return [];
  const failed = collectionsIn(spaces.space(COLLECTIONS)).flatMap((collection) =>
    failedIndexesOf(collection).map((index) => `${index} of ${JSON.stringify(collection.name)}`),
  );
  if (failed.length === 0) return [];
  const others = failed.length > NAMED_MAX ? ` and ${failed.length - NAMED_MAX} more` : '';
  const message =
    `a failed index serves no queries: ${failed.slice(0, NAMED_MAX).join(', ')}${others}. ` +
    '`npx kvorum collection show` gives the cause. Correct it and call ready(), or drop the index';
  return [{ code: 'INDEX_FAILED', kind: 'index-failed', message }];
}
