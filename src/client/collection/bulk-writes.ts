/** `deleteMany` and `updateMany` outside a transaction: a sequence of small transactions along an index. */

import type { DocumentKey } from '../../core/machine/features/collection/collection-types.ts';
import { heldEntries, indexEntries } from '../../core/machine/features/collection/index-keys.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { isObject } from '../../lib/base/is-object.ts';
import { CALL_OPTIONS, pickOptions } from '../calls/option-names.ts';
import type { WriteOptions } from '../options.ts';
import { transact } from '../txn/transact.ts';
import type { CollectionChannel } from './collection-channel.ts';
import { isCollectionRefusal } from './collection-errors.ts';
import type { DefinedCollection } from './define-collection.ts';
import {
  type FilterOptions,
  pageAfter,
  type PageSpan,
  type Positioned,
  positioned,
  selector,
} from './pager.ts';
import type { TransactionCollection } from './transaction-collection.ts';

export interface BulkWrite extends FilterOptions<never> {
  readonly span: Omit<PageSpan, 'limit' | 'reverse'>;
  /** Returns the options of the next request. */
  readonly call: () => WriteOptions;
  readonly write: (collection: TransactionCollection, key: DocumentKey) => Promise<unknown>;
  /** Whether a written document may move further along the index, where it must not be written again. */
  readonly mayMove: boolean;
}

/** Maximum number of documents in one step, and of them and their index entries together. A step blocks the nodes for a few ms. */
const STEP = { documents: 100, work: 1_000 } as const;

/** Writes each selected document once, and returns their number. An error that it throws has that number as `count`. */
export async function writeMany(channel: CollectionChannel, bulk: BulkWrite): Promise<number> {
  const written = new Set<DocumentKey>();
  let count = 0;
  try {
    for (
      let page: PageSpan | undefined = { ...bulk.span, limit: STEP.documents, reverse: false };
      page !== undefined;
    ) {
      const { keys, last } = await commitStep(channel, page, bulk, written);
      count += keys.length;
      if (bulk.mayMove) for (const key of keys) written.add(key);
      page = last === undefined ? undefined : pageAfter(page, last);
    }
    return count;
  } catch (error) {
    throw withCount(error, count);
  }
}

/**
 * Reads the start of a page, and writes its documents if none of them has changed. Documents that enter the page meanwhile
 * cause no conflict. After a conflict, or with more work than a transaction allows, the step is half as large.
 */
async function commitStep(
  channel: CollectionChannel,
  page: PageSpan,
  { filter, call, write }: BulkWrite,
  written: ReadonlySet<DocumentKey>,
): Promise<{ readonly keys: readonly DocumentKey[]; readonly last: string | undefined }> {
  const { cluster, defined } = channel;
  const select = selector(defined, filter);
  for (let limit = 2 * page.limit; ;) {
    try {
      return await transact(
        cluster,
        async (tx) => {
          limit = Math.max(1, limit >> 1);
          const read = await channel.page({ ...page, limit }, pickOptions(call(), CALL_OPTIONS));
          const documents = withinStep(defined, positioned(defined, page, read.documents));
          const collection = tx.collection(defined);
          const keys = documents.flatMap(({ key, json }) => {
            const text = JSON.stringify(json);
            if (written.has(key) || (filter !== undefined && select(json) === undefined)) return [];
            collection.noteRead(key, text, read.revision);
            return key;
          });
          for (const key of keys) await write(collection, key);
          return {
            keys,
            last: documents.length < read.documents.length ? documents.at(-1)?.position : read.last,
          };
        },
        call(),
      );
    } catch (error) {
      // The collection may have indexes that this definition lacks.
      const isTooLarge =
        error instanceof StoreError &&
        isCollectionRefusal(error.cause) &&
        error.cause.reason === 'too-much-work';
      if (!isTooLarge || limit === 1) throw error;
    }
  }
}

function withinStep({ indexes }: DefinedCollection, documents: readonly Positioned[]): readonly Positioned[] {
  const lists = indexes.filter(({ each }) => each !== undefined);
  let work = 0;
  const end = documents.findIndex(({ json }) => {
    const isFull = work >= STEP.work;
    work += 1 + indexes.length;
    for (const index of lists) work += heldEntries(indexEntries(index, json)).length;
    return isFull;
  });
  return end === -1 ? documents : documents.slice(0, end);
}

/** Returns the error with the number of documents that were written before it. */
export function withCount(error: unknown, count: number): unknown {
  if (!(error instanceof StoreError) || count === 0) {
    if (isObject(error) && !('count' in error)) Reflect.set(error, 'count', count);
    return error;
  }
  const { code, message, advice, cause, indexName, issues } = error;
  const partial = new StoreError(code, `${message}; ${count} documents were written before`, {
    advice,
    cause,
    indexName,
    issues,
    outcome: 'unknown',
  });
  return Object.assign(partial, { count });
}
